/* test_search_rounds.c -- late pages, large cursors and scores, on one shard and on three. */
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>

#include "base/hash.h"
#include "command/search/search_node.h"
#include "lib/set_option.h"
#include "lib/unit_text.h"
#include "replica/replica_internal.h"
#include "replica/service.h"
#include "unit/client/forward/forward_lab.h"
#include "unit/client/search/spare_room.h"
#include "wire/reply_reader.h"
#include "wire/shard/shard_message.h"

enum { DOCUMENTS = 90, LINE_BYTES = 256, BODY_BYTES = 100 * 1000, PAGE_ROWS = 7 };

#define FOR_BOTH_LAYOUTS(shards) for (uint32_t(shards) = 1; (shards) <= 3; (shards) += 2)
#define CURSOR "FT.AGGREGATE i @n:[0,1000] LOAD 2 @n @body"

static struct lab_client *client;

static const char *ask(const char *format, ...) PRINTF_LIKE(1, 2);

static const char *ask(const char *format, ...)
{
    char line[4 * LINE_BYTES];
    va_list list;
    va_start(list, format);
    (void)vsnprintf(line, sizeof(line), format, list);
    va_end(list);
    return forward_lab_ask(client, line);
}

/* The words are spread unevenly, so that the shards have different statistics. */
static void add_documents(uint32_t body_bytes)
{
    static const char *const words[] = {"walk", "walks", "walking", "wall", "red", "rare", "blue"};
    EXPECT_TEXT(ask("CONFIG SET json-and-search yes"), "+OK\r\n");
    EXPECT_TEXT(ask("FT.CREATE i SCHEMA n NUMERIC t TEXT u TEXT g TAG h TAG"), "+OK\r\n");
    for (uint32_t i = 0; i < DOCUMENTS; i++) {
        char key[LINE_BYTES];
        const char tag = (char)('a' + i % 7 % 3);
        const uint64_t dice = hash_mix(1, i);
        const uint32_t choices = 3 + 2 * (i % 7 % 3);
        (void)snprintf(key, sizeof(key), "%02u{%c}", i, tag);
        (void)ask("HSET %s n %u t %s,%s u %s g %s h %s", key, i, words[dice % choices],
                  words[dice / 16 % choices], words[dice / 256 % choices],
                  words[dice / 4096 % choices], words[i % 2]);
        static char text[BODY_BYTES];
        const struct slice arguments[] = {SLICE_LITERAL("HSET"), slice_of_string(key),
                                          SLICE_LITERAL("body"),
                                          slice_of(memset(text, 'x', body_bytes), body_bytes)};
        lab_client_send(client, arguments, 4);
        EXPECT_TEXT(lab_client_hear(client, 1000), ":1\r\n");
    }
}

static void open_shards(uint32_t shards, uint32_t body_bytes)
{
    shards == 1 ? shard_lab_open(1, 1) : forward_lab_open(1);
    client = shard_lab_client(shards / 2);
    use_up_spare_room(client->node->replica);
    add_documents(body_bytes);
}

static void close_shards(void)
{
    shard_lab.count == 1 ? shard_lab_close() : forward_lab_close();
}

static long count_loads(const char *profile)
{
    const char *loader = strstr(profile, "+Loader");
    const char *counter = loader == NULL ? NULL : strstr(loader, "+Counter\r\n:");
    return counter == NULL ? -1 : strtol(counter + strlen("+Counter\r\n:"), NULL, 10);
}

UNIT_TEST(search_rounds, a_late_page_loads_only_its_own_documents)
{
    FOR_BOTH_LAYOUTS(shards)
    {
        open_shards(shards, 1);
        const char *reply = ask("FT.PROFILE i SEARCH QUERY * SORTBY n RETURN 1 n LIMIT 80 2");
        EXPECT_TEXT(
            reply, "*2\r\n*5\r\n:90\r\n$5\r\n80{a}\r\n*2\r\n$1\r\nn\r\n$2\r\n80\r\n$5\r\n81{b}...");
        CU_ASSERT_EQUAL(count_loads(reply), 2);
        reply = ask("FT.PROFILE i AGGREGATE QUERY * LOAD 1 @body APPLY upper(@body) AS body LIMIT "
                    "88 5");
        EXPECT_TEXT(reply, "*2\r\n*3\r\n:90\r\n*2\r\n$4\r\nbody\r\n$1\r\nX\r\n*2\r\n...");
        CU_ASSERT_EQUAL(count_loads(reply), 2);
        EXPECT_TEXT(ask("FT.SEARCH i * LIMIT 90 10;FT.AGGREGATE i * LOAD * LIMIT 90 10"),
                    "*1\r\n:90\r\n*1\r\n:90\r\n");
        close_shards();
    }
}

UNIT_TEST(search_rounds, a_late_page_sorts_by_a_field_that_an_apply_names_first)
{
    FOR_BOTH_LAYOUTS(shards)
    {
        open_shards(shards, 1);
        EXPECT_TEXT(ask("FT.AGGREGATE i * APPLY @n*2 AS twice SORTBY 2 @n DESC LIMIT 10 1"),
                    "...$5\r\ntwice\r\n$3\r\n158\r\n");
        close_shards();
    }
}

UNIT_TEST(search_rounds, an_expensive_query_leaves_the_writes_of_its_transaction_their_budget)
{
    FOR_BOTH_LAYOUTS(shards)
    {
        open_shards(shards, BODY_BYTES);
        EXPECT_TEXT(ask("CONFIG SET command-max-steps 1000000"), "+OK\r\n");
        EXPECT_TEXT(
            ask("MULTI;SET a 1;FT.AGGREGATE i * LOAD 1 @body APPLY upper(lower(upper(@body))) "
                "AS x GROUPBY 1 @x;SET b 1;SET c 1;EXEC"),
            "...*4\r\n+OK\r\n-ERR ...\r\n+OK\r\n+OK\r\n");
        close_shards();
    }
}

/* The client's own shard, which has 82{c}, sends its keys long before the others do. */
UNIT_TEST(search_rounds, a_page_starts_over_if_one_of_its_documents_changes)
{
    open_shards(3, 1);
    forward_lab_lose_answers(1);
    (void)forward_lab_say(client, "FT.SEARCH i * SORTBY n RETURN 1 n LIMIT 82 1");
    shard_lab_run(20);
    struct lab_client writer = {0};
    lab_client_open(&writer, client->node, NULL);
    forward_lab_expect(&writer, "HSET 82{c} n -1", ":0");
    lab_client_close(&writer);
    lab_client_deinit(&writer);
    forward_lab_heal();
    EXPECT_TEXT(lab_client_hear(client, 5000),
                "*3\r\n:90\r\n$5\r\n81{b}\r\n*2\r\n$1\r\nn\r\n$2\r\n81\r\n");
    close_shards();
}

/* Notes the n of each row, and returns the cursor. */
static int64_t take_page(const char *text, uint32_t *rows, uint32_t seen[DOCUMENTS])
{
    struct slice reply = slice_of_string(text);
    CU_ASSERT_FATAL(unit_text_check(text, "*2\r\n*...", true));
    (void)reply_take(&reply);
    *rows = (uint32_t)reply_take(&reply).count - 1;
    (void)reply_take(&reply);
    for (uint32_t i = 0; i < *rows; i++) {
        struct slice row = reply_take_whole(&reply);
        CU_ASSERT_FATAL(row.size > BODY_BYTES);
        (void)reply_take(&row);
        (void)reply_take(&row);
        const unsigned long n = strtoul((const char *)reply_take(&row).text.bytes, NULL, 10);
        CU_ASSERT_FATAL(n < DOCUMENTS);
        seen[n]++;
    }
    return reply_take(&reply).integer;
}

static void read_to_end(int64_t cursor, uint32_t seen[DOCUMENTS])
{
    for (uint32_t rows; cursor != 0;) {
        cursor = take_page(ask("FT.CURSOR READ i %" PRId64, cursor), &rows, seen);
        CU_ASSERT(cursor == 0 || rows == PAGE_ROWS);
    }
}

UNIT_TEST(search_rounds, a_large_cursor_leaves_out_only_documents_that_no_longer_match)
{
    FOR_BOTH_LAYOUTS(shards)
    {
        open_shards(shards, BODY_BYTES);
        uint32_t seen[DOCUMENTS] = {0};
        uint32_t rows;
        const int64_t cursor =
            take_page(ask(CURSOR " FILTER @n<500 SORTBY 2 @n DESC WITHCURSOR COUNT %d", PAGE_ROWS),
                      &rows, seen);
        CU_ASSERT(rows == PAGE_ROWS && seen[DOCUMENTS - 1] == 1);
        EXPECT_TEXT(ask("DEL 00{a};HSET 01{b} n 2000;HSET 02{c} n 600;HSET 03{a} t other"),
                    ":1\r\n:0\r\n:0\r\n:0\r\n");
        if (shards > 1) {
            CU_ASSERT_EQUAL(shard_lab_move(SHARD_LAB_SLOT_A, 0), MOVE_DONE);
        }
        read_to_end(cursor, seen);
        for (uint32_t n = 0; n < DOCUMENTS; n++) {
            CU_ASSERT_EQUAL(seen[n], n > 2);
        }
        close_shards();
    }
}

/* In dialect 1, the query matches all documents. In dialect 2, it matches only some. */
UNIT_TEST(search_rounds, a_large_cursor_keeps_its_dialect)
{
    FOR_BOTH_LAYOUTS(shards)
    {
        open_shards(shards, BODY_BYTES);
        uint32_t seen[DOCUMENTS] = {0};
        uint32_t rows;
        const int64_t cursor = take_page(
            ask("FT.AGGREGATE i -absent\twall LOAD 2 @n @body WITHCURSOR COUNT 7"), &rows, seen);
        EXPECT_TEXT(ask("FT.CONFIG SET DEFAULT_DIALECT 2"), "+OK\r\n");
        read_to_end(cursor, seen);
        for (uint32_t n = 0; n < DOCUMENTS; n++) {
            CU_ASSERT_EQUAL(seen[n], 1);
        }
        close_shards();
    }
}

UNIT_TEST(search_rounds, a_cursor_ends_when_a_transaction_replaces_its_index)
{
    FOR_BOTH_LAYOUTS(shards)
    {
        open_shards(shards, BODY_BYTES);
        uint32_t seen[DOCUMENTS] = {0};
        uint32_t rows;
        const int64_t cursor = take_page(ask(CURSOR " WITHCURSOR COUNT 7"), &rows, seen);
        EXPECT_TEXT(ask("FT.ALTER i SCHEMA ADD z TAG"), "+OK\r\n");
        EXPECT_TEXT(ask("FT.CURSOR READ i %" PRId64, cursor), "*2\r\n...");
        (void)ask("MULTI;FT.DROPINDEX i;FT.CREATE i PREFIX 1 e: SCHEMA n NUMERIC;EXEC");
        EXPECT_TEXT(ask("FT.CURSOR READ i %" PRId64, cursor), "-Cursor not found...");
        close_shards();
    }
}

UNIT_TEST(search_rounds, a_hundred_large_cursors_without_spare_room_take_little_memory)
{
    enum { CURSORS = 100 };
    open_shards(1, BODY_BYTES);
    const struct search_node *node = replica_search(client->node->replica);
    uint32_t seen[DOCUMENTS] = {0};
    uint32_t rows;
    for (int i = 0; i < CURSORS; i++) {
        CU_ASSERT(take_page(ask(CURSOR " WITHCURSOR COUNT 1"), &rows, seen) != 0);
    }
    CU_ASSERT(search_node_bytes(node) - CURSORS_BYTES_MAX < (uint64_t)CURSORS * 4 * BODY_BYTES);
    close_shards();
}

UNIT_TEST(search_rounds, scripts_and_transactions_read_a_large_cursor)
{
    FOR_BOTH_LAYOUTS(shards)
    {
        open_shards(shards, BODY_BYTES);
        uint32_t seen[DOCUMENTS] = {0};
        uint32_t rows;
        const int64_t id = take_page(ask(CURSOR " WITHCURSOR COUNT %d", PAGE_ROWS), &rows, seen);
        const char *replies = ask("MULTI;FT.CURSOR READ i %" PRId64 ";EXEC", id);
        CU_ASSERT_EQUAL(take_page(replies + strlen("+OK\r\n+QUEUED\r\n*1\r\n"), &rows, seen), id);
        CU_ASSERT_EQUAL(
            take_page(
                ask("EVAL_RO return(redis.call(unpack(ARGV))) 0 FT.CURSOR READ i %" PRId64, id),
                &rows, seen),
            id);
        read_to_end(id, seen);
        for (uint32_t n = 0; n < DOCUMENTS; n++) {
            CU_ASSERT_EQUAL(seen[n], 1);
        }
        close_shards();
    }
}

UNIT_TEST(search_rounds, a_cursor_of_all_shards_is_not_read_from_one)
{
    open_shards(3, BODY_BYTES);
    uint32_t seen[DOCUMENTS] = {0};
    uint32_t rows;
    const int64_t id = take_page(ask(CURSOR " WITHCURSOR COUNT 50"), &rows, seen);
    EXPECT_TEXT(ask("CLIENT ROUTING SHARD;FT.CURSOR READ i %" PRId64, id),
                "+OK\r\n-TRYAGAIN ...several shards...");
    read_to_end(take_page(ask(CURSOR " WITHCURSOR COUNT %d", PAGE_ROWS), &rows, seen), seen);
    CU_ASSERT(seen[82] == 1 && seen[81] == 0);
    close_shards();
}

UNIT_TEST(search_rounds, a_cursor_scans_more_keys_than_it_holds)
{
    enum { FIRST = 100 * 1000, MANY = 42 * 1000 };
    FOR_BOTH_LAYOUTS(shards)
    {
        open_shards(shards, 1);
        for (int i = 0; i < 3; i++) {
            EXPECT_TEXT(
                ask("EVAL for\ti=%d,%d,3\tdo\tredis.call('HSET','d'..i..KEYS[1],'n',-1,'m',i)"
                    "end 1 {%c}",
                    FIRST + i, FIRST + MANY - 1, 'a' + i),
                "$-1\r\n");
        }
        const char *reply =
            ask("FT.AGGREGATE i @n:[-1,-1] LOAD 6 @__key @m AS %040d @n @t WITHCURSOR", 0);
        EXPECT_TEXT(reply, "*2\r\n*1001\r\n:42000\r\n...");
        long next = FIRST;
        for (long long id = 1; id != 0; reply = ask("FT.CURSOR READ i %lld", id)) {
            for (const char *at = reply; (at = strchr(at, 'd')) != NULL; at++) {
                CU_ASSERT_FATAL(strtol(at + 1, NULL, 10) == next++);
            }
            id = strtoll(strrchr(reply, ':') + 1, NULL, 10);
        }
        CU_ASSERT_EQUAL(next, FIRST + MANY);
        close_shards();
    }
}

UNIT_TEST(search_rounds, a_small_cursor_keeps_its_instant)
{
    FOR_BOTH_LAYOUTS(shards)
    {
        open_shards(shards, 1);
        const char *page = ask(CURSOR " WITHCURSOR COUNT 89");
        const long long cursor = strtoll(strrchr(page, ':') + 1, NULL, 10);
        EXPECT_TEXT(ask("DEL 89{c};FT.CURSOR GC i 0;FT.CURSOR READ i %lld", cursor),
                    ":1\r\n:0\r\n...$2\r\n89\r\n...:0\r\n");
        close_shards();
    }
}

/* One pipeline, in which queries with and without statistics take turns. */
static const char *ask_for_scores(const char *scorer)
{
    static const char *const queries[] = {
        "walk|rare", "@n:[5,50]",   "@u:walks", "wal*", "@g:{red|walk}|@h:{walk}",
        "red,blue",  "%bluu%|-wall"};
    struct buf line = {0};
    for (size_t i = 0; i < sizeof(queries) / sizeof(queries[0]); i++) {
        buf_append_format(&line, "FT.SEARCH i %s WITHSCORES SCORER %s RETURN 1 n LIMIT %zu 5;",
                          queries[i], scorer, i);
    }
    buf_append_format(&line,
                      "FT.AGGREGATE i walk|rare SCORER %s ADDSCORES LOAD 1 @n SORTBY 2 "
                      "@__score DESC LIMIT 9 9",
                      scorer);
    const char *replies = forward_lab_ask(client, unit_text_take(&line));
    buf_deinit(&line);
    return replies;
}

UNIT_TEST(search_rounds, shards_score_as_one_index_does_also_while_slots_move)
{
    static const char *const scorers[] = {"TFIDF", "TFIDF.DOCNORM", "BM25", "BM25STD"};
    struct buf expected[4] = {0};
    FOR_BOTH_LAYOUTS(shards)
    {
        open_shards(shards, 1);
        (void)ask("DEL 05{c} 06{a};HSET 07{a} t rare");
        for (size_t i = 0; i < 4; i++) {
            const struct slice replies = slice_of_string(ask_for_scores(scorers[i]));
            if (shards == 1) {
                EXPECT_NO_TEXT((const char *)replies.bytes, "...\n-...");
                buf_append_slice(&expected[i], replies);
            }
            CU_ASSERT(slice_equals(replies, buf_slice(&expected[i])));
        }
        if (shards > 1) {
            (void)shard_lab_begin_move(SHARD_LAB_SLOT_A, 1);
            for (int i = 0; i < 500 && shard_lab_state(2)->move.phase != MOVE_RELEASED; i++) {
                CU_ASSERT(slice_equals(slice_of_string(ask_for_scores("BM25STD")),
                                       buf_slice(&expected[3])));
            }
        }
        close_shards();
    }
    for (size_t i = 0; i < 4; i++) {
        buf_deinit(&expected[i]);
    }
}

static bool is_no_step(struct lab_node *from, struct lab_node *to, struct slice bytes)
{
    struct shard_message message;
    (void)from;
    (void)to;
    return shard_message_decode(bytes, &message) && message.type != SHARD_MESSAGE_STEP;
}

UNIT_TEST(search_rounds, an_index_without_a_scan_has_the_later_writes_of_its_transaction)
{
    FOR_BOTH_LAYOUTS(shards)
    {
        open_shards(shards, 1);
        client = shard_lab_client(0);
        (void)ask("MULTI");
        (void)ask("FT.CREATE new SKIPINITIALSCAN SCHEMA n NUMERIC");
        for (int tag = 'a'; tag <= 'c'; tag++) {
            (void)ask("HSET {%c} n 1", tag);
        }
        shard_lab.filter = is_no_step; /* so the definition arrives after the writes */
        lab_client_say(client, "EXEC");
        shard_lab_run(200);
        shard_lab.filter = NULL;
        EXPECT_TEXT(lab_client_hear(client, 5000), "*4\r\n+OK...");
        EXPECT_TEXT(ask("FT.SEARCH new * LIMIT 0 0"), "*1\r\n:3\r\n");
        close_shards();
    }
}

UNIT_TEST(search_rounds, below_their_level_a_query_takes_one_round)
{
    forward_lab_open_at(5);
    client = shard_lab_client(0);
    add_documents(1);
    forward_lab_heal();
    EXPECT_TEXT(ask("FT.SEARCH i walk|wall|red SORTBY n WITHSCORES RETURN 1 n LIMIT 20 1"),
                "*4\r\n...");
    CU_ASSERT_EQUAL(forward_lab_count(CALL_READ), 2);
    EXPECT_TEXT(ask("FT.PROFILE i SEARCH QUERY *"), "-ERR ...not supported...");
    forward_lab_close();
}

/* Returns a hash of all pages. The cursors must free needed_bytes after the second one. */
static uint64_t hash_pages(const char *steps, uint64_t needed_bytes)
{
    struct cursors *cursors = search_node_cursors(replica_search(client->node->replica));
    const char *reply = ask("FT.AGGREGATE i %s WITHCURSOR COUNT %d", steps, PAGE_ROWS);
    uint64_t hash = 0;
    for (uint32_t page = 1; reply[0] == '*'; page++) {
        const char *end = strrchr(reply, ':');
        const uint64_t id = strtoull(end + 1, NULL, 10);
        hash = hash_bytes(hash, slice_of(reply, (size_t)(end - reply)));
        if (id == 0) {
            CU_ASSERT(page > 2);
            return hash;
        }
        if (page == 2) {
            cursors_end_use(cursors);
            cursors_give_way(cursors, needed_bytes);
            CU_ASSERT_EQUAL(
                cursors_figures(cursors, slice_of(NULL, 0)).bytes<BODY_BYTES, needed_bytes> 0);
        }
        reply = ask("FT.CURSOR READ i %" PRIu64, id);
    }
    CU_FAIL("a page has failed");
    return 0;
}

UNIT_TEST(search_rounds, a_cursor_that_frees_its_rows_returns_the_same_pages)
{
    static const char *const queries[] = {
        "* LOAD 2 @n @body FILTER @n%2", "walk|wall ADDSCORES LOAD * SORTBY 2 @__score DESC",
        "* LOAD 2 @n @body SORTBY 2 @n DESC MAX 80 FILTER @n%9 SORTBY 1 @t LIMIT 3 60"};
    FOR_BOTH_LAYOUTS(shards)
    {
        open_shards(shards, BODY_BYTES);
        cursors_drop_index(search_node_cursors(replica_search(client->node->replica)),
                           SLICE_LITERAL("none"));
        for (size_t i = 0; i < sizeof(queries) / sizeof(queries[0]); i++) {
            CU_ASSERT_EQUAL(hash_pages(queries[i], 1), hash_pages(queries[i], 0));
        }
        close_shards();
    }
}

UNIT_TEST(search_rounds, a_query_that_waits_for_an_expiry_reports_no_progress)
{
    open_shards(3, 1);
    struct lab_node *other = shard_lab_leader(2);
    SET_OPTION(client->node->replica, request_timeout_ms, 1000);
    EXPECT_TEXT(ask("PEXPIRE 00{a} 100"), ":1\r\n");
    other->disk.stalls_until_ms = other->lab->now_ms + 10000;
    shard_lab_run(200);
    lab_client_say(client, "FT.SEARCH i * NOCONTENT TIMEOUT 0");
    EXPECT_TEXT(lab_client_hear(client, 2100), "-CLUSTERDOWN...");
    shard_lab_close();
}
