/* test_shard_feed.c -- the change feed of all shards, and INFO keyspace. */
#include <stdio.h>

#include "base/mem.h"
#include "client/pubsub/change_position.h"
#include "client/session_internal.h"
#include "lib/unit.h"
#include "replica/shard/shards_internal.h"
#include "unit/replica/shard_lab.h"
#include "wire/reply_reader.h"

#define SLOT SHARD_LAB_SLOT_A

static struct lab_client reader;
static char position[256]; /* of the last message */
static char events[4096];

static void connect_to(struct lab_node *node)
{
    if (reader.session != NULL) {
        lab_client_close(&reader);
    }
    lab_client_deinit(&reader);
    lab_client_open(&reader, node, NULL);
    reader.session->is_on_plain_port = true;
}

static void keep_changes(struct lab *site)
{
    for (uint32_t i = 0; i < site->options.nodes_count; i++) {
        SET_OPTION(site->nodes[i].replica, changes_log_bytes, 1 << 20);
    }
}

static void open_lab(uint32_t shards_count, uint32_t nodes_count)
{
    shard_lab_open(shards_count, nodes_count);
    for (uint32_t i = 0; i < shards_count; i++) {
        keep_changes(shard_lab.labs[i]);
    }
    reader = (struct lab_client){.node = NULL};
    connect_to(shard_lab_leader(0));
}

static void close_lab(void)
{
    if (reader.session != NULL) {
        lab_client_close(&reader);
    }
    lab_client_deinit(&reader);
    shard_lab_close();
}

static void note(struct slice text)
{
    size_t used = strlen(events);
    (void)snprintf(events + used, sizeof(events) - used, "%.*s ", (int)text.size, text.bytes);
}

/* The keys, types and values of the changes that come within a time; or the text of a gap or of an
 * error. */
static const char *hear(uint64_t ms)
{
    struct slice rest = slice_of_string(lab_client_hear(&reader, ms));
    events[0] = '\0';
    while (rest.size > 0) {
        struct reply_element message = reply_take(&rest);
        if (message.kind == REPLY_KIND_ERROR) {
            note(message.text);
            continue;
        }
        struct slice kind = reply_take(&rest).text;
        struct slice place = reply_take(&rest).text;
        struct reply_element body = reply_take(&rest);
        (void)snprintf(position, sizeof(position), "%.*s", (int)place.size, place.bytes);
        if (slice_is_word(kind, "gap")) {
            note(kind);
            note(body.text);
        }
        for (uint64_t i = 0; slice_is_word(kind, "change") && i < body.count; i++) {
            struct reply_element element = reply_take(&rest);
            if (i >= 2) {
                note(element.kind == REPLY_KIND_NULL ? SLICE_LITERAL("null") : element.text);
            }
        }
    }
    return events;
}

static const char *resume(struct lab_node *node, const char *how, const char *at)
{
    char words[512];
    (void)snprintf(words, sizeof(words), "QUORUM CHANGES %s %s", how, at);
    connect_to(node);
    lab_client_say(&reader, words);
    return hear(3000);
}

static void begin(const char *words)
{
    position[0] = '\0';
    lab_client_say(&reader, words);
    CU_ASSERT_STRING_EQUAL(hear(300), "");
    CU_ASSERT(position[0] != '\0');
}

static void set(uint32_t site, const char *key)
{
    char words[sizeof("SET  v") + sizeof(position)];
    (void)snprintf(words, sizeof(words), "SET %s v", key);
    shard_lab_expect(site, words, "+OK");
}

static void move(uint32_t to)
{
    CU_ASSERT_EQUAL(shard_lab_move(SLOT, to), MOVE_DONE);
}

UNIT_TEST(shard_feed, keeps_the_order_of_a_slot_that_moves)
{
    char start[sizeof(position)];
    char legacy[sizeof(position)];
    open_lab(1, 1);
    begin("QUORUM CHANGES");
    memcpy(legacy, position, sizeof(position));
    set(0, "{a}0");
    keep_changes(shard_lab_grow(1));
    keep_changes(shard_lab_grow(1));
    move(2);
    set(2, "{a}1");
    CU_ASSERT_STRING_EQUAL(hear(300), "{a}0 {a}1 ");
    memcpy(start, position, sizeof(position));
    set(2, "{a}2");
    move(1);
    set(1, "{a}3");
    move(0);
    set(0, "{a}4");
    move(2);
    set(2, "{a}5");
    CU_ASSERT_STRING_EQUAL(hear(300), "{a}2 {a}3 {a}4 {a}5 ");
    for (uint32_t i = 0; i < 3; i++) {
        struct lab_node *node = shard_lab_leader(i);
        CU_ASSERT_STRING_EQUAL(resume(node, "AFTER", legacy), "{a}0 {a}1 {a}2 {a}3 {a}4 {a}5 ");
        CU_ASSERT_STRING_EQUAL(resume(node, "AFTER", start), "{a}2 {a}3 {a}4 {a}5 ");
        CU_ASSERT_STRING_EQUAL(resume(node, "FROM", start), "{a}1 {a}2 {a}3 {a}4 {a}5 ");
        CU_ASSERT_STRING_EQUAL(resume(node, "AFTER", position), "");
    }
    close_lab();
}

UNIT_TEST(shard_feed, resumes_after_each_change_of_a_random_history)
{
    enum { WRITES = 40 };
    char at[sizeof(position)];
    char expected[sizeof(events)] = "";
    size_t starts[WRITES];
    struct prng prng;
    uint32_t owner = 0;
    prng_init(&prng, 46);
    open_lab(4, 1);
    begin("QUORUM CHANGES");
    char(*positions)[sizeof(position)] = mem_alloc_zeroed(WRITES, sizeof(position));
    for (uint32_t i = 0; i < WRITES; i++) {
        for (uint64_t moves = prng_next(&prng) % 3; moves > 0; moves--) {
            owner = (owner + 1 + (uint32_t)(prng_next(&prng) % 3)) % 4;
            move(owner);
        }
        memcpy(positions[i], position, sizeof(position));
        (void)snprintf(at, sizeof(at), "{a}%u", i);
        set(owner, at);
        starts[i] = strlen(expected);
        (void)snprintf(expected + starts[i], sizeof(expected) - starts[i], "{a}%u ", i);
        CU_ASSERT_STRING_EQUAL(hear(300), expected + starts[i]);
    }
    for (uint32_t i = 0; i < WRITES; i++) {
        CU_ASSERT_STRING_EQUAL(resume(shard_lab_leader(i % 4), "AFTER", positions[i]),
                               expected + starts[i]);
    }
    mem_free(positions);
    close_lab();
}

UNIT_TEST(shard_feed, goes_on_without_a_shard_but_holds_back_the_keys_that_it_gave_away)
{
    char start[sizeof(position)];
    open_lab(3, 1);
    move(1);
    begin("QUORUM CHANGES");
    memcpy(start, position, sizeof(position));
    set(1, "{a}1");
    move(2);
    set(2, "{a}2");
    set(0, "b");
    struct lab_node *source = shard_lab_leader(1);
    lab_pause(source);
    connect_to(shard_lab_leader(0));
    lab_client_say(&reader, "QUORUM CHANGES");
    CU_ASSERT(unit_begins(hear(10000), "CLUSTERDOWN shard 1 is not available"));
    CU_ASSERT_STRING_EQUAL(resume(shard_lab_leader(0), "AFTER", start), "b ");
    lab_resume(source);
    CU_ASSERT_STRING_EQUAL(hear(3000), "{a}1 {a}2 ");
    close_lab();
}

UNIT_TEST(shard_feed, asks_every_node_before_changes_are_gone)
{
    char start[sizeof(position)];
    open_lab(2, 3);
    move(1);
    begin("QUORUM CHANGES");
    memcpy(start, position, sizeof(position));
    set(1, "a");
    shard_lab_run(500);
    CU_ASSERT(unit_begins(resume(shard_lab_leader(1), "AFTER", "999999"), "ERR shard 0 has a log"));
    struct lab *site = shard_lab.labs[1];
    for (uint32_t i = 1; i <= 3; i++) {
        CU_ASSERT_STRING_EQUAL(resume(shard_lab_leader(0), "AFTER", start), "a ");
        struct replica *replica = site->nodes[(shard_lab_leader(1)->number + i - 1) % 3].replica;
        change_log_restart(&replica->changes, replica->applied_index + 1);
    }
    CU_ASSERT(unit_begins(resume(shard_lab_leader(0), "AFTER", start), "GONE shard 1 no longer"));
    char words[512];
    (void)snprintf(words, sizeof(words), "QUORUM CHANGES AFTER %s", start);
    shard_lab_expect(0, words, "-ERR that position is from the feed of all shards");
    close_lab();
}

UNIT_TEST(shard_feed, has_a_gap_only_if_a_removed_shard_was_not_read)
{
    char early[sizeof(position)];
    char late[sizeof(position)];
    open_lab(2, 1);
    move(1);
    begin("QUORUM CHANGES");
    memcpy(early, position, sizeof(position));
    set(1, "{a}1");
    move(0);
    set(0, "{a}2");
    CU_ASSERT_STRING_EQUAL(hear(300), "{a}1 {a}2 ");
    memcpy(late, position, sizeof(position));
    shard_lab_expect(0, "QUORUM REMOVE-SHARD 1", "+OK");
    shard_lab_run(4000);
    set(0, "{a}3");
    CU_ASSERT_STRING_EQUAL(hear(300), "{a}3 ");
    CU_ASSERT_PTR_NULL(strchr(position, '.'));
    CU_ASSERT_STRING_EQUAL(resume(shard_lab_leader(0), "AFTER", late), "{a}3 ");
    keep_changes(shard_lab_grow(1)); /* with the same number */
    move(1);
    set(2, "{a}4");
    CU_ASSERT_STRING_EQUAL(resume(shard_lab_leader(2), "AFTER", late), "{a}3 {a}4 ");
    CU_ASSERT(unit_begins(resume(shard_lab_leader(0), "AFTER", early), "gap shard 1 was removed"));
    close_lab();
}

UNIT_TEST(shard_feed, applies_filters_and_permissions_to_other_shards)
{
    char start[sizeof(position)];
    open_lab(2, 1);
    move(1);
    shard_lab_expect(0, "ACL SETUSER u on nopass +@pubsub ~{a}x*", "+OK");
    begin("QUORUM CHANGES MATCH *1 VALUES");
    memcpy(start, position, sizeof(position));
    set(1, "{a}x1");
    set(1, "{a}x2");
    set(1, "{a}y1");
    CU_ASSERT_STRING_EQUAL(hear(300), "{a}x1 string v {a}y1 string v ");
    CU_ASSERT_STRING_EQUAL(resume(shard_lab_leader(0), "DB 1 AFTER", start), "");
    connect_to(shard_lab_leader(0));
    CU_ASSERT_STRING_EQUAL(lab_client_ask(&reader, "AUTH u any", 300), "+OK\r\n");
    begin("QUORUM CHANGES VALUES");
    set(1, "{a}y2");
    set(1, "{a}x3");
    CU_ASSERT_STRING_EQUAL(hear(300), "{a}x3 string null ");
    move(0);
    CU_ASSERT_STRING_EQUAL(resume(shard_lab_leader(0), "VALUES MATCH *x1 AFTER", start),
                           "{a}x1 moved null ");
    close_lab();
}

UNIT_TEST(shard_feed, positions_are_read_as_they_are_written)
{
    static const char *const good[] = {"0", "12-3", "12.7_1.55.9", "12-1.7_1.55.9_1.56.3-2"};
    static const char *const bad[] = {
        "",          "12.",           "12.7",           "12_1.55.9",
        "12.7_1.55", "12.7_0.55.9",   "12.7_64.5.9",    "12.7_1.55.9_",
        "12.7_1..9", "12.7_1.55.9.1", "1.7_1.5.9_1.5.9"};
    struct change_position read;
    for (size_t i = 0; i < sizeof(good) / sizeof(good[0]); i++) {
        struct buf text = {0};
        CU_ASSERT(change_position_read(slice_of_string(good[i]), false, &read));
        change_position_write(&read, 0, &text);
        CU_ASSERT(slice_equals(buf_slice(&text), slice_of_string(good[i])));
        buf_deinit(&text);
    }
    for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++) {
        CU_ASSERT_FALSE(change_position_read(slice_of_string(bad[i]), false, &read));
    }
}

static bool counts(const char *lines)
{
    return strstr(lab_client_ask(&reader, "INFO keyspace", 250), lines) != NULL;
}

UNIT_TEST(shard_keyspace, counts_all_shards_also_while_one_is_down)
{
    open_lab(2, 3);
    connect_to(lab_follower(shard_lab.labs[0]));
    move(1);
    set(0, "b");
    shard_lab_expect(1, "SET a 1 EX 1000", "+OK");
    CU_ASSERT(counts("\r\ndb0:keys=2,expires=1,avg_ttl=0\r\n\r\n"));
    CU_ASSERT_PTR_NOT_NULL(strstr(shard_lab_ask(0, "INFO keyspace"), "db0:keys=1,expires=0"));
    (void)shard_lab_begin_move(SLOT, 0);
    for (int i = 0; i < 4; i++) {
        CU_ASSERT(counts("db0:keys=2,"));
    }
    (void)shard_lab_settle();
    move(1);
    shard_lab_run(4000);
    for (uint32_t i = 0; i < 3; i++) {
        lab_crash(&shard_lab.labs[1]->nodes[i]);
    }
    set(0, "{b}2");
    CU_ASSERT(counts("db0:keys=3,expires=1,"));
    close_lab();
}
