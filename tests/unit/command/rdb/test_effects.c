/* test_effects.c -- whatever commands do, their effects do the same to a second keyspace. The plays
 * show all that commands can do, so each is run with its effects repeated elsewhere, by the same
 * handlers, and both compared after every line.
 */
#include <dirent.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/level.h"
#include "base/limits.h"
#include "command/admin/retry_store.h"
#include "command/command.h"
#include "command/rdb/dump.h"
#include "command/rdb/effects.h"
#include "command/scripting/script_clock.h"
#include "command/search/catalog.h"
#include "kv/keyspace/keyspace_change.h"
#include "kv/keyspace/keyspace_journal.h"
#include "kv/keyspace/value_digest.h"
#include "kv/stream/stream_group.h"
#include "lib/unit.h"
#include "script/script.h"
#include "unit/command/play.h"
#include "wire/resp_parser.h"

struct mirror {
    const char *play;
    struct keyspace *original;
    struct keyspace *copy;
    struct effects effects;
    struct script_engine *scripts;
    uint32_t database; /* SELECTed */
    uint32_t effects_seen;
    uint32_t differences;
    struct effects_place sections[4]; /* where the open sections of the undo journal began */
    uint32_t depth;
};

static const struct resp_limits limits = {LIMIT_COMMAND_ARGUMENTS, LIMIT_BULK_BYTES,
                                          LIMIT_INLINE_BYTES, false};

/* ---- Repeating ---- */

static void fail(struct mirror *mirror, const char *line, const char *what, struct slice detail)
{
    mirror->differences++;
    (void)fprintf(stderr, "%s: after '%s': %s: %.*s\n", mirror->play, line, what,
                  (int)(detail.size < 400 ? detail.size : 400), (const char *)detail.bytes);
}

static void repeat(struct mirror *mirror, const struct resp_command *given, const char *line)
{
    struct buf bytes = {0};
    struct reply reply = {.out = &bytes, .protocol = REPLY_RESP2};
    const struct command *command =
        command_resolve(given->arguments, given->arguments_count, &reply);
    struct prng prng;
    prng_init(&prng, 2);
    if (command != NULL && command->id == COMMAND_SELECT) {
        mirror->database = (uint32_t)atoi((const char *)given->arguments[1].bytes);
        CU_ASSERT(mirror->database < LIMIT_DATABASES);
    } else if (command != NULL && command->handler != NULL) {
        struct command_context context = {.keyspace = mirror->copy,
                                          .command = command,
                                          .database = mirror->database,
                                          .arguments = given->arguments,
                                          .arguments_count = given->arguments_count,
                                          .reply = &reply,
                                          .now_ms = keyspace_clock(mirror->copy),
                                          .estimate_ms = keyspace_clock(mirror->copy),
                                          .told_ms = keyspace_clock(mirror->copy),
                                          .prng = &prng,
                                          .scripts = mirror->scripts,
                                          .clock = &(struct script_clock){0},
                                          .bulk_bytes_max = LIMIT_BULK_BYTES};
        command->handler(&context);
        if (command->id == COMMAND_FLUSHDB) {
            catalog_flush(mirror->copy); /* as RediSearch does for any database */
        }
    }
    struct slice answer = buf_slice(&bytes);
    if (answer.size > 0 && answer.bytes[0] == '-') {
        fail(mirror, line, "an effect was refused", answer);
    }
    buf_deinit(&bytes);
}

/* Quorum lacks RediSearch's removals that accept a missing name, so the public commands stand in.
 */
static bool repeat_removal(struct mirror *mirror, const struct resp_command *given,
                           const char *line)
{
    const bool is_alias = slice_is_word(given->arguments[0], "ft._aliasdelifx");
    if (!is_alias && !slice_is_word(given->arguments[0], "ft._dropindexifx")) {
        return false;
    }
    struct slice words[] = {slice_of_string(is_alias ? "FT.ALIASDEL" : "FT.DROPINDEX"),
                            given->arguments[1]};
    struct catalog_entry entry;
    if (catalog_find(mirror->copy, words[1], &entry)) {
        repeat(mirror, &(struct resp_command){.arguments = words, .arguments_count = 2}, line);
    }
    return true;
}

static void repeat_all(struct mirror *mirror, const char *line)
{
    struct slice told;
    CU_ASSERT(effects_end(&mirror->effects, &told));
    struct resp_parser *parser = resp_parser_create();
    while (told.size > 0) {
        struct resp_command command;
        const char *error = NULL;
        if (resp_parse(parser, told, &limits, &command, &error) != PARSE_DONE) {
            fail(mirror, line, "no command", told);
            break;
        }
        if (!repeat_removal(mirror, &command, line)) {
            repeat(mirror, &command, line);
        }
        mirror->effects_seen++;
        told = slice_of(told.bytes + command.consumed, told.size - command.consumed);
    }
    resp_parser_destroy(parser);
    effects_clear(&mirror->effects);
}

/* ---- Comparing ---- */

static void forget_seen(struct stream *stream)
{
    for (uint32_t i = 0; i < stream_groups_count(stream); i++) {
        const struct stream_group *group = stream_group_at(stream, i);
        for (uint32_t j = 0; j < stream_consumers_count(group); j++) {
            stream_consumer_set_times(stream_consumer_at(group, j), 0, 0);
        }
    }
}

/* Of what a server of Redis 7.0 can be told, whatever became of the value before. */
static uint64_t digest(const struct keyspace *keyspace, const struct item *item)
{
    struct value value = keyspace_item_value(keyspace, item);
    struct buf payload = {0};
    struct dump_value read = {0};
    dump_write_plain(&value, &payload);
    uint64_t result = 0;
    if (dump_read(keyspace, buf_slice(&payload), &read) == RESULT_OK && read.container != NULL) {
        if (read.type == VALUE_TYPE_STREAM) {
            forget_seen(stream_of(read.container));
        }
        value.container = read.container;
    }
    result = value_digest(&value);
    dump_release(&read);
    buf_deinit(&payload);
    return result;
}

struct comparison {
    struct mirror *mirror;
    const char *line;
    uint32_t database;
    uint64_t count;
};

static void compare_key(const struct item *item, void *context)
{
    struct comparison *comparison = context;
    struct mirror *mirror = comparison->mirror;
    struct slice key = keyspace_item_key(item);
    const struct item *other =
        keyspace_lookup_read(mirror->copy, comparison->database, key, KEYSPACE_UNTOUCHED);
    comparison->count++;
    if (other == NULL) {
        fail(mirror, comparison->line, "missing", key);
    } else if (keyspace_item_expiry(item) != keyspace_item_expiry(other)) {
        fail(mirror, comparison->line, "expires at another time", key);
    } else if (digest(mirror->original, item) != digest(mirror->copy, other)) {
        fail(mirror, comparison->line, "differs", key);
    }
}

static void count_key(const struct item *item, void *context)
{
    (void)item;
    *(uint64_t *)context += 1;
}

static void look(void *context, const char *line)
{
    struct mirror *mirror = context;
    keyspace_set_clock(mirror->copy, keyspace_clock(mirror->original));
    repeat_all(mirror, line);
    while (mirror->effects.inexact.count > 0) {
        effects_correct(&mirror->effects);
        repeat_all(mirror, line);
    }
    if (keyspace_next_expiry(mirror->original) <= keyspace_clock(mirror->original)) {
        return; /* fields that are over and not removed yet are still there in the other */
    }
    for (uint32_t i = 0; i < LIMIT_DATABASES; i++) {
        struct comparison comparison = {mirror, line, i, 0};
        uint64_t count = 0;
        keyspace_for_each(mirror->original, i, compare_key, &comparison);
        keyspace_for_each(mirror->copy, i, count_key, &count);
        if (count != comparison.count) {
            fail(mirror, line, "another number of keys", SLICE_LITERAL(""));
        }
    }
}

/* ---- Plays ---- */

/* Forgets the effects of what is undone, as a node does. */
static void follow_section(void *context, enum journal_event event)
{
    struct mirror *mirror = context;
    if (event == JOURNAL_BEGUN) {
        mirror->sections[mirror->depth++] = effects_place(&mirror->effects);
        return;
    }
    mirror->depth--;
    if (event == JOURNAL_UNDONE) {
        effects_rewind(&mirror->effects, &mirror->sections[mirror->depth]);
    }
}

static void begin(void *context, struct keyspace *keyspace)
{
    struct mirror *mirror = context;
    static const uint8_t mark[EFFECTS_MARK_BYTES] = "no element is so";
    mirror->original = keyspace;
    mirror->copy = keyspace_create(3);
    keyspace_set_settings(mirror->copy, LEVEL_LATEST, 0);
    effects_init(&mirror->effects, keyspace, mark);
    keyspace_set_recorder(keyspace, &mirror->effects.recorder);
    keyspace_journal_observe(keyspace, follow_section, mirror);
}

static void end(void *context)
{
    struct mirror *mirror = context;
    keyspace_set_recorder(mirror->original, NULL);
    effects_deinit(&mirror->effects);
    keyspace_destroy(mirror->copy);
}

static int is_play(const struct dirent *entry)
{
    const char *ending = strrchr(entry->d_name, '.');
    return ending != NULL && strcmp(ending, ".txt") == 0;
}

static void mirror_play(struct mirror *mirror, const char *path)
{
    struct buf text = {0};
    struct buf out = {0};
    const struct play_watcher watcher = {mirror, begin, look, end};
    FILE *file = fopen(path, "rb");
    CU_ASSERT_PTR_NOT_NULL_FATAL(file);
    size_t size = 0;
    do {
        size = fread(buf_reserve(&text, 65536), 1, 65536, file);
        buf_commit(&text, size);
    } while (size > 0);
    (void)fclose(file);
    mirror->play = path;
    play_run_watched(buf_slice(&text), &out, &watcher);
    buf_deinit(&text);
    buf_deinit(&out);
}

UNIT_TEST(effects, do_what_commands_did)
{
    struct mirror mirror = {.scripts = script_engine_create()};
    struct dirent **entries = NULL;
    int count = scandir("tests/plays/commands", &entries, is_play, alphasort);
    CU_ASSERT(count > 0);
    for (int i = 0; i < count; i++) {
        char path[512];
        (void)snprintf(path, sizeof(path), "tests/plays/commands/%s", entries[i]->d_name);
        mirror_play(&mirror, path);
        free(entries[i]);
    }
    free(entries);
    CU_ASSERT_EQUAL(mirror.differences, 0);
    CU_ASSERT(mirror.effects_seen > 1000);
    script_engine_destroy(mirror.scripts);
}

/* Databases that no client gets to are told to nobody. */
UNIT_TEST(effects, kept_answers_are_none)
{
    struct mirror mirror = {.play = "answers"};
    struct keyspace *keyspace = keyspace_create(1);
    const struct retry_id id = {.id = SLICE_LITERAL("writer")};
    const struct retry_answer answer = {
        .number = 1, .index = 1, .protocol = REPLY_RESP2, .reply = SLICE_LITERAL("+OK\r\n")};
    struct slice told;
    keyspace_set_applied_index(keyspace, 1);
    begin(&mirror, keyspace);
    retry_store_keep(keyspace, &id, &answer);
    CU_ASSERT_EQUAL(retry_store_last(keyspace, &id), 1);
    CU_ASSERT(effects_end(&mirror.effects, &told));
    CU_ASSERT_EQUAL(told.size, 0);
    end(&mirror);
    keyspace_destroy(keyspace);
}
