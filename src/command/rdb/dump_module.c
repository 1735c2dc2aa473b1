/* dump_module.c -- the frame around the fields of a module's value: see dump_internal.h. */
#include "command/rdb/dump_internal.h"
#include "command/rdb/module_codec.h"

static const struct module_codec *const codecs[VALUE_TYPE_COUNT] = {
    [VALUE_TYPE_JSON] = &json_codec,     [VALUE_TYPE_BLOOM] = &bloom_codec,
    [VALUE_TYPE_CUCKOO] = &cuckoo_codec, [VALUE_TYPE_CMS] = &count_min_codec,
    [VALUE_TYPE_TOP_K] = &top_k_codec,   [VALUE_TYPE_T_DIGEST] = &t_digest_codec,
};

void dump_put_module(struct buf *out, const struct container *container)
{
    const struct module_codec *codec = codecs[container->type];
    rdb_put_length(out, rdb_module_id(value_type_name(container->type), codec->version));
    codec->write(container, out);
    rdb_put_length(out, RDB_MODULE_END);
}

void dump_get_module(struct dump_reader *reader, const struct keyspace *keyspace,
                     struct dump_value *out)
{
    const uint64_t id = dump_get_length(reader);
    struct module_reader fields = {.bytes = &reader->bytes,
                                   .version = (uint32_t)(id % RDB_MODULE_VERSIONS),
                                   .room = reader->room};
    for (enum value_type type = 0; type < VALUE_TYPE_COUNT && out->container == NULL; type++) {
        if (codecs[type] != NULL && rdb_module_id(value_type_name(type), fields.version) == id) {
            out->type = type;
            out->container = keyspace_create_container(keyspace, type);
            codecs[type]->read(&fields, out->container);
        }
    }
    (void)module_require(&fields, out->container != NULL, "Quorum does not have this type");
    (void)module_require(&fields, dump_get_length(reader) == RDB_MODULE_END,
                         "it has more fields than its version has");
    out->problem = fields.problem;
    reader->bad = reader->bad || fields.problem != NULL;
    buf_deinit(&fields.scratch);
}
