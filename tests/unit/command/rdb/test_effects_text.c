/* test_effects_text.c -- the very commands that a replica of Redis gets: the cheapest ones that
 * repeat a change, joined where they can be, and none beyond the limit of a unit. */
#include "command/rdb/effects.h"

#include "base/level.h"
#include "command/rdb/effects_internal.h"
#include "kv/block/blocks.h"
#include "kv/keyspace/keyspace_change.h"
#include "kv/value.h"
#include "lib/unit_text.h"
#include "unit/command/command_lab.h"
#include "wire/resp_parser.h"

#define MARK "MARK-MARK-MARK-MARK-"

static struct effects effects;
static struct keyspace *keyspace;

/* Ends the unit. Its commands are separated by "; ", and "?" stands for a word of over 20 bytes. */
static const char *take_unit(void)
{
    static const struct resp_limits limits = {
        .arguments_max = 2000, .bulk_bytes_max = 1 << 20, .inline_bytes_max = 100};
    struct slice left;
    struct buf out = {0};
    struct resp_parser *parser = resp_parser_create();
    CU_ASSERT(effects_end(&effects, &left));
    while (left.size > 0) {
        struct resp_command command;
        const char *error = NULL;
        CU_ASSERT_EQUAL_FATAL(resp_parse(parser, left, &limits, &command, &error), PARSE_DONE);
        for (uint32_t i = 0; i < command.arguments_count; i++) {
            const struct slice word = command.arguments[i];
            buf_append_format(&out, "%s", i > 0 ? " " : buf_size(&out) > 0 ? "; " : "");
            buf_append_slice(&out, word.size > EFFECTS_MARK_BYTES ? SLICE_LITERAL("?") : word);
        }
        left = slice_of(left.bytes + command.consumed, left.size - command.consumed);
    }
    resp_parser_destroy(parser);
    effects_clear(&effects);
    return unit_text_take(&out);
}

/* Begins with a reader that has selected database 0. */
static void begin(void)
{
    keyspace = command_lab_open(LEVEL_LATEST);
    effects_init(&effects, keyspace, (const uint8_t *)MARK);
    keyspace_set_recorder(keyspace, &effects.recorder);
    (void)command_lab_run("SET k v");
    EXPECT_TEXT(take_unit(), "SELECT 0; SET k v");
}

static void end(void)
{
    command_lab_close();
    effects_deinit(&effects);
}

/* Each row is a command and its effects; NULL: they do not matter. */
static void check_rows(const char *const rows[][2], size_t count)
{
    begin();
    for (size_t i = 0; i < count; i++) {
        (void)command_lab_run("%s", rows[i][0]);
        EXPECT_TEXT(take_unit(), rows[i][1] == NULL ? "..." : rows[i][1]);
    }
    end();
}

UNIT_TEST(effects_text, a_change_at_an_end_of_a_list_is_a_push_or_a_pop)
{
    static const char *const rows[][2] = {
        {"RPUSH l b c d e f", "RPUSH l b c d e f"},
        {"LINSERT l BEFORE b a", "LPUSH l a"},
        {"LINSERT l AFTER f g", "RPUSH l g"},
        {"LREM l 1 a", "LPOP l 1"},
        {"LREM l 1 g", "RPOP l 1"},
        {"LREM l 1 d", "MULTI; LSET l 2 " MARK "; LREM l -1 " MARK "; EXEC"},
        {"LREM l 1 c", "MULTI; LSET l 1 " MARK "; LREM l 1 " MARK "; EXEC"},
        {"LTRIM l 1 0", "UNLINK l"},
        {"MSET a 1 b 2", NULL},
        {"DEL a b", "UNLINK a b"},
    };
    check_rows(rows, sizeof(rows) / sizeof(rows[0]));
}

UNIT_TEST(effects_text, search_indexes_are_defined_for_redisearch)
{
    static const char *const rows[][2] = {
        {"FT.CREATE i PREFIX 1 p SCHEMA a TEXT", "FT.CREATE i ON HASH PREFIX 1 p SCHEMA a TEXT"},
        {"FT.ALTER i SCHEMA ADD b TAG", "FT.ALTER i SCHEMA ADD b TAG"},
        {"FT.ALIASADD x i", "FT.ALIASUPDATE x i"},
        {"FT.ALIASDEL x", "FT._ALIASDELIFX x"},
        {"FT.ALIASADD y i", NULL},
    };
    begin();
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        (void)command_lab_run("%s", rows[i][0]);
        EXPECT_TEXT(take_unit(), rows[i][1] == NULL ? "..." : rows[i][1]);
    }
    keyspace_flush(keyspace, 1);
    EXPECT_TEXT(take_unit(), "MULTI; SELECT 1; FLUSHDB; SELECT 0; FT.CREATE i ... a TEXT b TAG; "
                             "FT.ALIASUPDATE y i; EXEC");
    (void)command_lab_run("FT.DROPINDEX i");
    EXPECT_TEXT(take_unit(), "MULTI; FT._ALIASDELIFX y; FT._DROPINDEXIFX i; EXEC");
    end();
}

UNIT_TEST(effects_text, synonyms_and_suggestions_are_sent_as_commands)
{
    static const char *const rows[][2] = {
        {"FT.CREATE i SCHEMA a TEXT PHONETIC dm:en", "FT.CREATE i ... a TEXT PHONETIC dm:en"},
        {"FT.SYNUPDATE i g Boy child", "FT.SYNUPDATE i g boy child"},
        {"FT.SYNUPDATE i g child kid", "FT.SYNUPDATE i g kid"},
        {"FT.SYNUPDATE i h SKIPINITIALSCAN SKIPINITIALSCAN",
         "FT.SYNUPDATE i h SKIPINITIALSCAN skipinitialscan"},
        {"FT.SUGADD s Lima 2 PAYLOAD p", "FT.SUGADD s Lima 2 PAYLOAD p"},
        {"FT.SUGADD s Lima 1 INCR", "FT.SUGADD s Lima 3 PAYLOAD p"},
        {"FT.SUGADD s Oslo 1", "FT.SUGADD s Oslo 1"},
        {"FT.SUGADD s Oslo -1 INCR", "MULTI; FT.SUGADD s Oslo 1; FT.SUGADD s Oslo -1 INCR; EXEC"},
        {"FT.SUGDEL s Lima", "FT.SUGDEL s Lima"},
    };
    begin();
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        (void)command_lab_run("%s", rows[i][0]);
        EXPECT_TEXT(take_unit(), rows[i][1]);
    }
    keyspace_flush(keyspace, 1);
    EXPECT_TEXT(take_unit(), "...FT.CREATE i ...; FT.SYNUPDATE i g boy child kid; ...; EXEC");
    end();
}

UNIT_TEST(effects_text, a_stream_is_sent_whole_only_if_redis_would_refuse_xsetid)
{
    static const char *const rows[][2] = {
        {"XADD x 1 f v", "XADD x 1-0 f v"},
        {"XSETID x 2", "XSETID x 2-0 ENTRIESADDED 1 MAXDELETEDID 0-0"},
        {"XADD x 5 f v", NULL},
        {"XDEL x 5", "XDEL x 5-0"},
        {"XSETID x 5", "XSETID x 5-0 ENTRIESADDED 2 MAXDELETEDID 5-0"},
        {"XSETID x 6 ENTRIESADDED 1", "XSETID x 6-0 ENTRIESADDED 1 MAXDELETEDID 5-0"},
        {"XSETID x 2 MAXDELETEDID 0 MAXDELETEDID 0", "RESTORE x ..."},
        {"XSETID x 3 MAXDELETEDID 0 MAXDELETEDID 1", "RESTORE x ..."},
        {"XGROUP CREATE x g 0", "XGROUP CREATE x g 0-0 MKSTREAM ENTRIESREAD -1"},
    };
    check_rows(rows, sizeof(rows) / sizeof(rows[0]));
}

UNIT_TEST(effects_text, a_node_that_is_trimmed_from_the_middle_is_deleted_entry_by_entry)
{
    static const char *const rows[][2] = {
        {"QUORUM SET stream-node-max-entries 2", NULL},
        {"XADD x 1 f v", NULL},
        {"XADD x 2 f v", NULL},
        {"XADD x 3 f v", NULL},
        {"XADD x 4 f v", NULL},
        {"XADD x 5 f v", NULL},
        {"XGROUP CREATE x g 0", NULL},
        {"XREADGROUP GROUP g c STREAMS x >", NULL},
        {"XACK x g 3 4", NULL},
        {"XTRIM x MAXLEN ~ 1 ACKED", "XDEL x 3-0 4-0"},
    };
    check_rows(rows, sizeof(rows) / sizeof(rows[0]));
}

static void add(uint32_t database, const char *key, struct slice member)
{
    static const char name[] = "SADD";
    const struct element_change change = {.database = database, .key = slice_of_string(key)};
    effects_add(&effects, &change, name, member, slice_of(NULL, 0));
}

UNIT_TEST(effects_text, only_changes_of_one_key_in_one_database_are_joined)
{
    begin();
    add(0, "ab", SLICE_LITERAL("1"));
    add(0, "ab", SLICE_LITERAL("2"));
    add(0, "a", SLICE_LITERAL("3"));
    add(0, "b", SLICE_LITERAL("4"));
    add(1, "b", SLICE_LITERAL("5"));
    EXPECT_TEXT(take_unit(), "MULTI; SADD ab 1 2; SADD a 3; SADD b 4; SELECT 1; SADD b 5; EXEC");
    end();
}

UNIT_TEST(effects_text, a_command_takes_no_more_after_1000_arguments_or_64_kib)
{
    /* "$1 k" takes 7 bytes, and the frame of the large member 10. */
    static const uint8_t large[64 * 1024 - 17];
    begin();
    for (int i = 0; i < 998; i++) {
        add(0, "k", SLICE_LITERAL("m"));
    }
    add(0, "k", SLICE_LITERAL("last"));
    add(0, "k", SLICE_LITERAL("next"));
    EXPECT_TEXT(take_unit(), "MULTI; SADD k m ... m last; SADD k next; EXEC");
    add(0, "k", slice_of(large, sizeof(large) - 1));
    add(0, "k", SLICE_LITERAL("last"));
    EXPECT_TEXT(take_unit(), "SADD k ? last");
    add(0, "k", slice_of(large, sizeof(large)));
    add(0, "k", SLICE_LITERAL("next"));
    EXPECT_TEXT(take_unit(), "MULTI; SADD k ?; SADD k next; EXEC");
    end();
}

UNIT_TEST(effects_text, a_unit_beyond_its_limit_is_dropped_and_the_next_one_is_whole)
{
    static const char written[] = "*1\r\n$5\r\nMULTI\r\n*3\r\n$3\r\nSET\r\n$1\r\nk\r\n";
    struct slice unit;
    begin();
    effects.bytes_max = strlen(written) + 30;
    (void)command_lab_run("SET k %030d", 0);
    EXPECT_TEXT(take_unit(), "SET k ?");
    (void)command_lab_run("SET k %031d", 0);
    CU_ASSERT_FALSE(effects_end(&effects, &unit));
    effects_clear(&effects);
    effects.bytes_max = 200;
    (void)command_lab_run("SET k %0200d", 0);
    (void)command_lab_run("SET k small");
    CU_ASSERT_FALSE(effects_end(&effects, &unit));
    effects_clear(&effects);
    (void)command_lab_run("SET k v");
    EXPECT_TEXT(take_unit(), "SET k v");
    end();
}

UNIT_TEST(effects_text, a_message_or_a_library_needs_no_other_database)
{
    const struct value library = value_of_bytes(SLICE_LITERAL("f \ncode"));
    begin();
    add(3, "k", SLICE_LITERAL("m"));
    (void)take_unit();
    effects_add_message(&effects, "PUBLISH", SLICE_LITERAL("c"), SLICE_LITERAL("m"));
    EXPECT_TEXT(take_unit(), "PUBLISH c m");
    keyspace_set(keyspace, KEYSPACE_LIBRARY, SLICE_LITERAL("lname"), &library, KEYSPACE_NEVER);
    EXPECT_TEXT(take_unit(), "FUNCTION LOAD REPLACE code");
    effects_forget_database(&effects);
    effects_add_message(&effects, "PUBLISH", SLICE_LITERAL("c"), SLICE_LITERAL("m"));
    EXPECT_TEXT(take_unit(), "SELECT 0; PUBLISH c m");
    end();
}

/* Each letter of the steps is a splice (s) or a reported command (c). */
static const char *change_blocks(const char *steps)
{
    struct keyspace_change change;
    struct container *container =
        keyspace_change_begin(&change, keyspace, 0, SLICE_LITERAL("b"), VALUE_TYPE_BLOOM);
    for (const char *step = steps; *step != '\0'; step++) {
        if (*step == 's') {
            blocks_splice(container, (struct block_range){0, 0, 0}, SLICE_LITERAL("x"));
        } else {
            blocks_tell_command(container, "BF.ADD", &SLICE_LITERAL("item"), 1);
        }
    }
    (void)keyspace_change_end(&change);
    return take_unit();
}

UNIT_TEST(effects_text, a_change_of_blocks_is_the_commands_that_it_reports)
{
    begin();
    EXPECT_TEXT(change_blocks("ssc"), "BF.ADD b item");
    EXPECT_TEXT(change_blocks("csc"), "MULTI; BF.ADD b item; BF.ADD b item; EXEC");
    EXPECT_TEXT(change_blocks("c"), "");
    end();
}
