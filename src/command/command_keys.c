/* command_keys.c -- see command_keys.h. */
#include "command/command_keys.h"

#include "base/limits.h"
#include "base/number.h"
#include "command/migrate_options.h"

/* Channels of the sharded kind are specified like keys, so that clients find their node. */
bool command_has_keys(const struct command *command)
{
    const char *specs = command->key_specs;
    return specs != NULL && strncmp(specs, "not_key", strlen("not_key")) != 0;
}

/* Whether all that BITFIELD is told is GET; what it does not understand might be anything. */
static bool only_reads_fields(const struct command_keys *keys)
{
    for (uint32_t i = 2; i < keys->count; i++) {
        uint32_t left = keys->count - i - 1;
        if (left >= 2 && slice_is_word(keys->arguments[i], "get")) {
            i += 2;
        } else if (left >= 1 && slice_is_word(keys->arguments[i], "overflow")) {
            i++;
        } else {
            return false;
        }
    }
    return true;
}

/* SET reads the old value only if GET or a comparison is among its options; BITFIELD writes if told
 * to. */
static struct slice flags_of(const struct command_keys *keys, const struct key_spec *spec)
{
    if (keys->command->id == COMMAND_BITFIELD) {
        return only_reads_fields(keys) ? SLICE_LITERAL("RO/access")
                                       : SLICE_LITERAL("RW/access/update");
    }
    if (keys->command->id != COMMAND_SET) {
        return spec->flags;
    }
    for (uint32_t i = 3; i < keys->count; i++) {
        struct slice word = keys->arguments[i];
        if (slice_is_word(word, "get") || slice_is_word(word, "ifeq") ||
            slice_is_word(word, "ifne") || slice_is_word(word, "ifdeq") ||
            slice_is_word(word, "ifdne")) {
            return SLICE_LITERAL("RW/access/update");
        }
    }
    return SLICE_LITERAL("OW/update");
}

/* SORT's destination: behind the last STORE that is no operand of another option. 0: none. */
static int64_t find_sort_store(const struct command_keys *keys)
{
    int64_t found = 0;
    for (uint32_t i = 2; i + 1 < keys->count; i++) {
        struct slice word = keys->arguments[i];
        if (slice_is_word(word, "store")) {
            found = (int64_t)i + 1;
            i += keys->is_exact;
        } else if (slice_is_word(word, "limit")) {
            i += 2;
        } else if (slice_is_word(word, "by") || slice_is_word(word, "get")) {
            i++;
        }
    }
    return found;
}

/* The position after STREAMS. A group or a consumer may have that name, too. 0: none. */
static int64_t find_streams(const struct command_keys *keys)
{
    for (uint32_t i = 1; i + 1 < keys->count; i++) {
        if (slice_is_word(keys->arguments[i], "streams")) {
            return (int64_t)i + 1;
        }
        i += slice_is_word(keys->arguments[i], "group") ? 2 : 0;
    }
    return 0;
}

/* GEORADIUS writes to the operand of its last STORE or STOREDIST. 0: that is not this keyword. */
static int64_t find_geo_store(const struct command_keys *keys, const struct key_spec *spec)
{
    int64_t found = 0;
    for (uint32_t i = (uint32_t)spec->first; i + 1 < keys->count; i++) {
        struct slice word = keys->arguments[i];
        if (slice_is_word(word, "store") || slice_is_word(word, "storedist")) {
            i++;
            found = slice_is_same_word(word, spec->keyword) ? i : 0;
        }
    }
    return found;
}

/* The position after the keyword of a specification. 0: none. */
static int64_t find_keyword(const struct command_keys *keys, const struct key_spec *spec)
{
    enum command_id id = keys->command->id;
    if (keys->is_exact && id == COMMAND_XREADGROUP) {
        return find_streams(keys);
    }
    if (keys->is_exact && (id == COMMAND_GEORADIUS || id == COMMAND_GEORADIUSBYMEMBER)) {
        return find_geo_store(keys, spec);
    }
    for (uint32_t i = (uint32_t)spec->first; i + 1 < keys->count; i++) {
        if (slice_is_same_word(keys->arguments[i], spec->keyword)) {
            return (int64_t)i + 1;
        }
    }
    return 0;
}

/* Finds the first and the last key's position of a specification, none if the last one is less;
 * false when there are not as many as it says. */
static bool find_range(const struct command_keys *keys, struct key_spec *spec, int64_t *last)
{
    int64_t count = keys->count;
    if (spec->is_unknown || spec->keyword.size > 0) {
        bool has_sort_store = spec->is_unknown && slice_is_word(spec->flags, "ow/update");
        spec->first = has_sort_store     ? find_sort_store(keys)
                      : spec->is_unknown ? 0
                                         : find_keyword(keys, spec);
        int64_t half = spec->limit > 0 ? (count - spec->first) / spec->limit - 1 : 0;
        *last = spec->first > 0 ? spec->first + half : -1;
        return spec->limit == 0 || (spec->first > 0 && half >= 0);
    }
    if (!spec->is_counted) {
        *last = spec->last < 0 ? count + spec->last : spec->first + spec->last;
        return spec->first < count;
    }
    int64_t numkeys = 0;
    if (spec->first >= count || !number_parse_int64(keys->arguments[spec->first], &numkeys) ||
        numkeys < 1 || numkeys > (count - spec->first - 1) / spec->step) {
        return false;
    }
    *last = spec->first + numkeys * spec->step;
    spec->first++;
    return true;
}

enum { MIGRATE_ARGUMENTS_MIN = 6 };

/* MIGRATE has one key, or those behind KEYS. */
static void begin_migrate(struct command_keys *keys)
{
    struct migrate_options options;
    if (keys->count < MIGRATE_ARGUMENTS_MIN ||
        migrate_options_read(keys->arguments, keys->count, &options) != NULL) {
        keys->is_broken = true;
        return;
    }
    keys->next = options.first_key;
    keys->last = (int64_t)options.first_key + options.keys_count - 1;
    keys->flags = SLICE_LITERAL("RW/access/delete");
}

void command_keys_begin(struct command_keys *keys, const struct command *command,
                        const struct slice *arguments, uint32_t count)
{
    *keys = (struct command_keys){
        .command = command, .arguments = arguments, .count = count, .last = -1, .step = 1};
    if (command->id == COMMAND_MIGRATE) {
        begin_migrate(keys);
    } else if (command_has_keys(command)) {
        keys->specs = command->key_specs;
    }
}

/* Redis specifies no keys for DEBUG. */
static const char *find_debug_specs(struct slice subcommand)
{
    if (slice_is_word(subcommand, "object") || slice_is_word(subcommand, "digest-value")) {
        return "RO/access@2:-1";
    }
    return slice_is_word(subcommand, "diverge") ? "OW/update@2" : NULL;
}

void command_keys_begin_exact(struct command_keys *keys, const struct command *command,
                              const struct slice *arguments, uint32_t count)
{
    command_keys_begin(keys, command, arguments, count);
    keys->is_exact = true;
    if (command->id == COMMAND_DEBUG && count > 2) {
        keys->specs = find_debug_specs(arguments[1]);
    }
}

bool command_keys_next(struct command_keys *keys, struct command_key *out)
{
    struct key_spec spec;
    while (keys->next > keys->last && command_next_key_spec(&keys->specs, &spec)) {
        if (!find_range(keys, &spec, &keys->last)) {
            keys->last = -1;
            if ((keys->command->flags & COMMAND_FLAG_NO_MANDATORY_KEYS) == 0) {
                keys->is_broken = true;
                return false;
            }
            continue;
        }
        keys->last = keys->last < keys->count ? keys->last : (int64_t)keys->count - 1;
        keys->next = spec.first;
        keys->step = spec.step;
        keys->flags = flags_of(keys, &spec);
    }
    if (keys->next > keys->last) {
        return false;
    }
    *out = (struct command_key){(uint32_t)keys->next, keys->flags};
    keys->next += keys->step;
    return true;
}

uint32_t command_target_database(const struct command_context *given)
{
    const enum command_id id = given->command->id;
    uint32_t at = id == COMMAND_MOVE ? 2 : 0;
    for (uint32_t i = 3; id == COMMAND_COPY && i + 1 < given->arguments_count; i++) {
        at = slice_is_word(given->arguments[i], "db") ? i + 1 : at;
    }
    uint64_t database = LIMIT_DATABASES;
    bool is_valid = at != 0 && number_parse_uint64(given->arguments[at], &database) &&
                    database < LIMIT_DATABASES;
    return is_valid ? (uint32_t)database : given->database;
}

struct slice command_key_pattern(const struct command *command, const struct slice *arguments,
                                 uint32_t count)
{
    struct slice pattern = command->id == COMMAND_KEYS ? arguments[1] : SLICE_LITERAL("*");
    for (uint32_t i = 2; command->id == COMMAND_SCAN && i + 1 < count; i += 2) {
        pattern = slice_is_word(arguments[i], "match") ? arguments[i + 1] : pattern;
    }
    return pattern;
}
