/* import_mark.c -- see import_mark.h. */
#include "command/transfer/import_mark.h"

#include "kv/keyspace/keyspace.h"
#include "kv/keyspace/keyspace_peek.h"
#include "kv/value.h"

#define ROW SLICE_LITERAL("I")

void import_mark_set(struct keyspace *keyspace)
{
    struct value value = value_of_bytes(ROW);
    keyspace_set(keyspace, KEYSPACE_LIBRARY, ROW, &value, KEYSPACE_NEVER);
}

void import_mark_clear(struct keyspace *keyspace)
{
    (void)keyspace_delete(keyspace, KEYSPACE_LIBRARY, ROW);
}

bool import_mark_is_set(struct keyspace *keyspace)
{
    return keyspace_peek(keyspace, KEYSPACE_LIBRARY, ROW) != NULL;
}
