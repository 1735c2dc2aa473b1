/* call_stale.c -- finds out whether the keys of a read are as its origin expects. */
#include "replica/call/calls_internal.h"

#include "command/command_slots.h"
#include "command/command_support.h"
#include "kv/keyspace/keyspace_history.h"
#include "kv/keyspace/keyspace_peek.h"
#include "replica/apply/prefetch.h"

static bool names_changed_key(struct replica *replica, const struct command_arguments *arguments,
                              uint64_t index)
{
    const struct command *command = command_lookup_words(arguments->slices, arguments->count);
    struct command_slots walk;
    if (command == NULL || !command_accepts_count(command, arguments->count)) {
        return false;
    }
    command_slots_begin(&walk, command, arguments->slices, arguments->count);
    for (struct slice key; command_slots_next(&walk, &key);) {
        if (keyspace_may_differ_from(replica->keyspace, arguments->database, key, index)) {
            return true;
        }
    }
    return false;
}

/* The holder of a lock may still see an expired key, so that key counts too. */
static bool stores_any(struct keyspace *keyspace, struct slice keys)
{
    struct bytes_reader reader = bytes_reader_of(keys);
    for (struct call_key key; call_key_next(&reader, &key);) {
        if (keyspace_peek_stored(keyspace, key.database, key.name) != NULL) {
            return true;
        }
    }
    return false;
}

bool call_is_stale(struct replica *replica, const struct call *call)
{
    if ((call->flags & CALL_CHECKS_INDEX) == 0) {
        return call_checks_absence(call) && stores_any(replica->keyspace, call->keys);
    }
    const uint64_t index = call->token;
    if (index >= replica->applied_index &&
        keyspace_next_expiry(replica->keyspace) > keyspace_clock(replica->keyspace)) {
        return index > replica->applied_index;
    }
    struct bytes_reader reader = bytes_reader_of(call->keys);
    for (struct call_key key; call_key_next(&reader, &key);) {
        if (keyspace_may_differ_from(replica->keyspace, key.database, key.name, index)) {
            return true;
        }
    }
    reader = bytes_reader_of(call->commands);
    struct bytes_reader ahead = reader;
    prefetch_commands(replica, &ahead);
    while (bytes_left(&reader) > 0 &&
           batch_get_command(&reader, &replica->arguments) == RESULT_OK) {
        if (names_changed_key(replica, &replica->arguments, index)) {
            return true;
        }
    }
    return index > replica->applied_index;
}
