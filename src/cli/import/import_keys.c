/* import_keys.c -- see import_keys.h. */
#include "cli/import/import_keys.h"

#include <string.h>

#include "base/hash_slot.h"
#include "base/number.h"

enum shape {
    NO_KEYS,
    ONE_KEY,
    TWO_KEYS,
    ALL_KEYS,    /* up to the last argument */
    COUNTED,     /* the argument before the first key is their number */
    COUNTED_TO,  /* the same, after a destination */
    WITH_OPTION, /* one key, and a destination after STORE or STOREDIST */
};

struct form {
    const char *verb;
    enum shape shape;
    uint8_t first;
    uint8_t step;
};

static const struct form forms[] = {
    {"set", ONE_KEY, 1, 1}, /* the most frequent command ends the search at once */
    {"del", ALL_KEYS, 1, 1},
    {"unlink", ALL_KEYS, 1, 1},
    {"mset", ALL_KEYS, 1, 2},
    {"msetnx", ALL_KEYS, 1, 2},
    {"msetex", COUNTED, 2, 2},
    {"rename", TWO_KEYS, 1, 1},
    {"renamenx", TWO_KEYS, 1, 1},
    {"copy", TWO_KEYS, 1, 1},
    {"smove", TWO_KEYS, 1, 1},
    {"lmove", TWO_KEYS, 1, 1},
    {"blmove", TWO_KEYS, 1, 1},
    {"rpoplpush", TWO_KEYS, 1, 1},
    {"brpoplpush", TWO_KEYS, 1, 1},
    {"zrangestore", TWO_KEYS, 1, 1},
    {"geosearchstore", TWO_KEYS, 1, 1},
    {"sinterstore", ALL_KEYS, 1, 1},
    {"sunionstore", ALL_KEYS, 1, 1},
    {"sdiffstore", ALL_KEYS, 1, 1},
    {"pfmerge", ALL_KEYS, 1, 1},
    {"pfcount", ALL_KEYS, 1, 1},
    {"bitop", ALL_KEYS, 2, 1},
    {"zinterstore", COUNTED_TO, 3, 1},
    {"zunionstore", COUNTED_TO, 3, 1},
    {"zdiffstore", COUNTED_TO, 3, 1},
    {"cms.merge", COUNTED_TO, 3, 1},
    {"tdigest.merge", COUNTED_TO, 3, 1},
    {"json.mset", ALL_KEYS, 1, 3},
    {"lmpop", COUNTED, 2, 1},
    {"zmpop", COUNTED, 2, 1},
    {"eval", COUNTED, 3, 1},
    {"evalsha", COUNTED, 3, 1},
    {"fcall", COUNTED, 3, 1},
    {"sort", WITH_OPTION, 1, 1},
    {"georadius", WITH_OPTION, 1, 1},
    {"georadiusbymember", WITH_OPTION, 1, 1},
    {"xgroup", ONE_KEY, 2, 1},
    {"xinfo", ONE_KEY, 2, 1},
    {"memory", ONE_KEY, 2, 1},
    {"pfdebug", ONE_KEY, 2, 1},
    {"flushall", NO_KEYS, 1, 1},
    {"flushdb", NO_KEYS, 1, 1},
    {"swapdb", NO_KEYS, 1, 1},
    {"function", NO_KEYS, 1, 1},
    {"script", NO_KEYS, 1, 1},
    {"publish", NO_KEYS, 1, 1},
};

static struct form find_form(struct slice verb)
{
    for (size_t i = 0; i < sizeof(forms) / sizeof(forms[0]); i++) {
        if (slice_is_word(verb, forms[i].verb)) {
            return forms[i];
        }
    }
    return (struct form){NULL, ONE_KEY, 1, 1};
}

static bool is_pattern_option(struct slice word)
{
    return slice_is_word(word, "by") || slice_is_word(word, "get");
}

static bool is_store_option(struct slice word)
{
    return slice_is_word(word, "store") || slice_is_word(word, "storedist");
}

/* The last STORE counts. A member or a pattern may look like the option. */
static uint32_t find_destination(const struct resp_command *command)
{
    const struct slice *words = command->arguments;
    uint32_t destination = 0;
    for (uint32_t i = slice_is_word(words[0], "sort") ? 2 : 5; i + 1 < command->arguments_count;
         i++) {
        destination = is_store_option(words[i]) ? i + 1 : destination;
        i += is_store_option(words[i]) || is_pattern_option(words[i]);
    }
    return destination;
}

struct import_keys import_keys_find(const struct resp_command *command)
{
    struct form form = find_form(command->arguments[0]);
    struct import_keys keys = {.first = form.first, .step = form.step};
    if (form.shape == NO_KEYS || command->arguments_count <= form.first) {
        return keys;
    }
    uint32_t most = (command->arguments_count - form.first + form.step - 1) / form.step;
    uint64_t count = form.shape == ALL_KEYS ? most : form.shape == TWO_KEYS ? 2 : 1;
    if ((form.shape == COUNTED || form.shape == COUNTED_TO) &&
        !number_parse_uint64(command->arguments[form.first - 1], &count)) {
        count = 0;
    }
    keys.destination =
        form.shape == WITH_OPTION ? find_destination(command) : form.shape == COUNTED_TO;
    keys.count = (count < most ? (uint32_t)count : most) + (keys.destination != 0);
    return keys;
}

struct slice import_keys_at(const struct import_keys *keys, const struct resp_command *command,
                            uint32_t index)
{
    bool is_destination = keys->destination != 0 && index + 1 == keys->count;
    return command
        ->arguments[is_destination ? keys->destination : keys->first + index * keys->step];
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
