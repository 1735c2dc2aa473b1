/* import_keys.c -- see import_keys.h. */
#include "cli/import/import_keys.h"

#include <string.h>

#include "base/hash_slot.h"

struct command_keys import_keys_begin(const struct resp_command *command)
{
    const struct command *row = command_lookup_words(command->arguments, command->arguments_count);
    if (row == NULL || row->id == COMMAND_SPUBLISH) {
        row = command_by_id(COMMAND_GET);
    }
    struct command_keys keys;
    command_keys_begin_exact(&keys, row, command->arguments, command->arguments_count);
    return keys;
}

bool import_keys_next(struct command_keys *keys, struct slice *key)
{
    struct command_key found;
    if (!command_keys_next(keys, &found)) {
        return false;
    }
    *key = keys->arguments[found.argument];
    return true;
}

uint32_t import_keys_count(const struct resp_command *command)
{
    struct command_keys keys = import_keys_begin(command);
    uint32_t count = 0;
    for (struct slice key; import_keys_next(&keys, &key);) {
        count++;
    }
    return count;
}

static bool is_pattern_option(struct slice word)
{
    return slice_is_word(word, "by") || slice_is_word(word, "get");
}

static bool is_store_option(struct slice word)
{
    return slice_is_word(word, "store") || slice_is_word(word, "storedist");
}

static bool is_wide(struct slice pattern, uint32_t slot)
{
    const uint8_t *star = pattern.size == 0 ? NULL : memchr(pattern.bytes, '*', pattern.size);
    if (star == NULL) {
        return false;
    }
    struct slice prefix = slice_of(pattern.bytes, (size_t)(star - pattern.bytes));
    return hash_slot_tag(prefix).size == prefix.size || hash_slot(prefix) != slot;
}

bool import_keys_has_wide_pattern(const struct resp_command *command)
{
    const struct slice *words = command->arguments;
    for (uint32_t i = 2; slice_is_word(words[0], "sort") && i + 1 < command->arguments_count; i++) {
        if (is_pattern_option(words[i]) && is_wide(words[i + 1], hash_slot(words[1]))) {
            return true;
        }
        i += is_store_option(words[i]) || is_pattern_option(words[i]);
    }
    return false;
}
