/* command_slots.c -- see command_slots.h. */
#include "command/command_slots.h"

#include "base/number.h"
#include "command/command_search.h"
#include "kv/keyspace/keyspace_slots.h"

/* Scripts are frequent, so their key specification is not parsed for every call. */
static void begin_script(struct command_slots *walk, const struct slice *arguments, uint32_t count)
{
    int64_t declared = 0;
    const bool is_valid =
        count > 2 && number_parse_int64(arguments[2], &declared) && declared <= count - 3;
    walk->is_searched = false;
    walk->keys.arguments = arguments;
    walk->keys.next = 3;
    walk->keys.last = is_valid ? 2 + declared : -1;
    walk->keys.step = 1;
}

void command_slots_begin(struct command_slots *walk, const struct command *command,
                         const struct slice *arguments, uint32_t count)
{
    if (command_runs_script(command)) {
        begin_script(walk, arguments, count);
        return;
    }
    walk->is_searched = (command->flags & COMMAND_FLAG_MOVABLEKEYS) != 0;
    if (walk->is_searched) {
        command_keys_begin_exact(&walk->keys, command, arguments, count);
        return;
    }
    /* A client may always unsubscribe. */
    bool has_keys = command->first_key > 0 && command->id != COMMAND_SUNSUBSCRIBE;
    int64_t last = command->last_key < 0 ? (int64_t)count + command->last_key : command->last_key;
    walk->keys.arguments = arguments;
    walk->keys.next = command->first_key;
    walk->keys.last = !has_keys ? -1 : last < count ? last : (int64_t)count - 1;
    walk->keys.step = command->key_step;
}

bool command_slots_next(struct command_slots *walk, struct slice *key)
{
    struct command_keys *keys = &walk->keys;
    struct command_key found = {.argument = (uint32_t)keys->next};
    if (walk->is_searched ? !command_keys_next(keys, &found) : keys->next > keys->last) {
        return false;
    }
    keys->next += walk->is_searched ? 0 : keys->step;
    *key = keys->arguments[found.argument];
    return true;
}

bool command_slots_find_unserved(const struct command_context *context, uint32_t *slot)
{
    struct command_slots walk;
    struct slice key;
    if (keyspace_serves_all(context->keyspace) && !keyspace_has_guard(context->keyspace)) {
        return false;
    }
    command_slots_begin(&walk, context->command, context->arguments, context->arguments_count);
    while (command_slots_next(&walk, &key)) {
        if (!keyspace_serves(context->keyspace, key)) {
            *slot = hash_slot(key);
            return true;
        }
    }
    return false;
}

bool command_uses_other_keys(const struct command *command)
{
    return command_runs_script(command) || command_has(command, TRAIT_USES_OTHER_KEYS);
}

bool command_replaces_database(const struct command *command)
{
    return command_has(command, TRAIT_FLUSHES) || command->id == COMMAND_SWAPDB;
}

bool command_concerns_all_keys(const struct command *command)
{
    return command_replaces_database(command) || command->id == COMMAND_KEYS ||
           command->id == COMMAND_SCAN || command->id == COMMAND_DBSIZE ||
           command->id == COMMAND_RANDOMKEY || command_is_label_query(command);
}
