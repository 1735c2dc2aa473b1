/* definitions_rows.c -- definitions as rows of the keyspace's library. */
#include "replica/shard/definitions_internal.h"

#include "command/admin/cluster_options.h"
#include "command/scripting/script_store.h"
#include "command/search/catalog.h"
#include "kv/keyspace/keyspace_limits.h"
#include "kv/keyspace/keyspace_peek.h"
#include "kv/value.h"
#include "script/digest.h"

enum definition_kind definitions_kind_of(struct slice key)
{
    if (key.size < 2) {
        return DEFINITION_NONE;
    }
    switch (key.bytes[0]) {
    case 'u':
        return DEFINITION_USER;
    case 'f':
    case 'l':
        return DEFINITION_FUNCTION;
    case 's':
        return key.size == 1 + SCRIPT_DIGEST_BYTES ? DEFINITION_SCRIPT : DEFINITION_NONE;
    case CATALOG_ROW:
        return catalog_row_is_shared(key) ? DEFINITION_INDEX : DEFINITION_NONE;
    case KEYSPACE_OPTION: /* the pause of expiry has no level, and belongs to one shard */
        return cluster_options_level_of_name(slice_of(key.bytes + 1, key.size - 1)) != 0
                   ? DEFINITION_OPTION
                   : DEFINITION_NONE;
    default:
        return DEFINITION_NONE;
    }
}

bool definitions_is_code(const struct item *row)
{
    enum definition_kind kind = definitions_kind_of(keyspace_item_key(row));
    return kind == DEFINITION_FUNCTION || kind == DEFINITION_INDEX ||
           (kind == DEFINITION_SCRIPT && script_store_is_loaded(keyspace_row_value(row).string));
}

struct slice definitions_read(const struct replica *replica, struct slice key)
{
    const struct item *item = keyspace_peek(replica->keyspace, KEYSPACE_LIBRARY, key);
    return item == NULL ? slice_of(NULL, 0) : keyspace_row_value(item).string;
}

uint64_t definitions_read_number(const struct replica *replica, struct slice key)
{
    struct slice value = definitions_read(replica, key);
    return value.size < sizeof(uint64_t) ? 0 : bytes_read_u64(value.bytes);
}

void definitions_write(struct replica *replica, struct slice key, struct slice value)
{
    struct value kept = value_of_bytes(value);
    if (value.size == 0) {
        (void)keyspace_delete(replica->keyspace, KEYSPACE_LIBRARY, key);
    } else {
        keyspace_set(replica->keyspace, KEYSPACE_LIBRARY, key, &kept, KEYSPACE_NEVER);
    }
}

struct slice definitions_rules_of(struct slice value)
{
    return value.size == 0
               ? value
               : slice_of(value.bytes + sizeof(uint64_t), value.size - sizeof(uint64_t));
}

bool definitions_have_script(const struct replica *replica, const void *digest)
{
    char key[1 + SCRIPT_DIGEST_BYTES] = "s";
    memcpy(key + 1, digest, SCRIPT_DIGEST_BYTES);
    return script_store_is_loaded(definitions_read(replica, slice_of(key, sizeof(key))));
}
