/* keyspace_log.c -- changes on their way into the log that change feeds read (change_log.h). */
#include "kv/keyspace/keyspace_internal.h"

void keyspace_set_change_log(struct keyspace *keyspace, struct change_log *changes)
{
    keyspace->changes = changes;
}

void keyspace_set_cause(struct keyspace *keyspace, uint16_t cause)
{
    if (keyspace->changes != NULL) {
        keyspace->changes->cause = cause;
    }
}

static enum change_kind change_of(const struct mutation *mutation)
{
    if (mutation->kind == MUTATION_EXPIRED) {
        return CHANGE_EXPIRED;
    }
    return mutation_is_removal(mutation) ? CHANGE_REMOVED : CHANGE_WRITTEN;
}

void keyspace_log_change(const struct keyspace *keyspace, const struct mutation *mutation)
{
    uint64_t index = keyspace->window.applied_index;
    struct slice none = slice_of(NULL, 0);
    if (mutation->kind == MUTATION_SWAP_DATABASES) {
        change_log_add(keyspace->changes, index, CHANGE_DATABASE, mutation->database, none);
        change_log_add(keyspace->changes, index, CHANGE_DATABASE, (uint32_t)mutation->number, none);
    } else if (mutation->kind != MUTATION_FLUSH) {
        if (mutation->database < LIMIT_DATABASES &&
            !keyspace_is_hidden(keyspace, mutation->database, mutation->key)) {
            change_log_add(keyspace->changes, index, change_of(mutation), mutation->database,
                           mutation->key);
        }
    } else if (keyspace_keys_count(keyspace, mutation->database) > 0) {
        change_log_add(keyspace->changes, index, CHANGE_DATABASE, mutation->database, none);
    }
}
