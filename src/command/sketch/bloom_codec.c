/* bloom_codec.c -- the RDB encoding of the type, which cannot be read yet. */
#include "command/rdb/module_codec.h"

static void read_value(struct module_reader *reader, struct container *container)
{
    (void)container;
    (void)module_require(reader, false, "Quorum does not have this type");
}

const struct module_codec bloom_codec = {.read = read_value};
