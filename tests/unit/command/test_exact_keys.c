/* test_exact_keys.c -- for every short sequence of options, ACL checks each key that the handler
 * reads or changes. Keys, groups and consumers may have the names of options. */
#include <stdio.h>

#include "command/command_keys.h"
#include "lib/unit_text.h"
#include "unit/command/play.h"

enum { WORDS_MAX = 16 };

static struct {
    struct buf used; /* the keys of the command that runs, each followed by a blank */
    const char *command;
    uint32_t count; /* of the keys that this command has used */
    uint32_t unchecked;
} seen;

static void on_key(void *context, enum keyspace_event event, uint32_t database, struct slice key)
{
    (void)context;
    (void)event;
    (void)database;
    buf_append_slice(&seen.used, key);
    buf_append_byte(&seen.used, ' ');
}

static void begin(void *context, struct keyspace *keyspace)
{
    keyspace_set_listener(keyspace, on_key, context);
}

static bool is_checked(const struct slice *words, uint32_t count, struct slice name)
{
    struct command_keys keys;
    struct command_key key;
    command_keys_begin_exact(&keys, command_lookup_words(words, count), words, count);
    while (command_keys_next(&keys, &key)) {
        if (slice_equals(words[key.argument], name)) {
            return true;
        }
    }
    return false;
}

static void look(void *context, const char *line)
{
    (void)context;
    struct slice words[WORDS_MAX];
    const uint32_t count = unit_text_split(line + strlen("> "), words, WORDS_MAX);
    struct slice used = buf_slice(&seen.used);
    for (struct slice key; (key = slice_take_word(&used)).size > 0;) {
        seen.count += unit_begins(line + strlen("> "), seen.command);
        if (!is_checked(words, count, key) && seen.unchecked++ == 0) {
            printf("'%s' uses '%.*s' unchecked\n", line, (int)key.size, (const char *)key.bytes);
        }
    }
    buf_clear(&seen.used);
}

static void end(void *context)
{
    (void)context;
}

/* Runs the setup and the command, with all sequences of up to `length` of the options. */
static void try_all(const char *setup, const char *command, const char *options, uint32_t length)
{
    struct slice words[WORDS_MAX];
    const uint32_t count = unit_text_split(options, words, WORDS_MAX);
    struct buf text = {0};
    struct buf out = {0};
    uint32_t sequences = 1;
    for (uint32_t size = 1; size <= length; size++) {
        sequences *= count;
        for (uint32_t number = 0; number < sequences; number++) {
            buf_append_format(&text, "%s> %s", setup, command);
            for (uint32_t i = 0, left = number; i < size; i++, left /= count) {
                buf_append_byte(&text, ' ');
                buf_append_slice(&text, words[left % count]);
            }
            buf_append_byte(&text, '\n');
        }
    }
    seen.command = command;
    seen.count = seen.unchecked = 0;
    play_run_watched(buf_slice(&text), &out, &(struct play_watcher){NULL, begin, look, end});
    CU_ASSERT(seen.count > 10);
    CU_ASSERT_EQUAL(seen.unchecked, 0);
    buf_deinit(&seen.used);
    buf_deinit(&text);
    buf_deinit(&out);
}

UNIT_TEST(command_exact_keys, of_georadius)
{
    const char *setup = "> GEOADD k 1 1 m\n";
    try_all(setup, "GEORADIUS k 1 1 9 km", "store storedist count 1 a", 6);
    try_all(setup, "GEORADIUSBYMEMBER k m 9 km", "store storedist asc a b", 5);
}

UNIT_TEST(command_exact_keys, of_sort)
{
    try_all("> SADD k 1\n", "SORT k", "store by get limit 1 a", 5);
}

UNIT_TEST_LARGE(command_exact_keys, of_stream_reads)
{
    const char *setup = "> DEL 0\n> XGROUP CREATE 0 0 0 MKSTREAM\n";
    try_all(setup, "XREADGROUP", "group streams noack 0", 8);
    try_all(setup, "XREAD", "streams count group 0 1", 6);
}
