/* test_search_upkeep.c -- indexes beside the work that no client asks for, and beside old shards.
 */
#include <stdio.h>

#include "base/level.h"
#include "lib/unit_text.h"
#include "replica/apply/work.h"
#include "replica/replica_internal.h"
#include "unit/client/forward/forward_lab.h"

enum { INDEXES = 200, KEYS = 100, LINE_BYTES = 64 };

static void ask_each(const char *head, uint32_t count, const char *tail)
{
    for (uint32_t i = 0; i < count; i++) {
        char line[LINE_BYTES];
        (void)snprintf(line, sizeof(line), "%s%u %s", head, i, tail);
        CU_ASSERT_NOT_EQUAL(shard_lab_ask(0, line)[0], '-');
    }
}

static void open_overlapping(uint32_t shards)
{
    shard_lab_open(shards, 1);
    shard_lab_expect(0, "CONFIG SET json-and-search yes", "+OK");
    ask_each("FT.CREATE i", INDEXES, "SCHEMA n NUMERIC");
    ask_each("HSET {a}", KEYS, "n 1");
    shard_lab_run(1000);
}

/* From now on, the leader pauses wherever it may. Returns its count of pauses. */
static const uint64_t *count_pauses(uint32_t site)
{
    struct work *work = shard_lab_leader(site)->replica->work;
    work->looks_max = 1;
    work->pauses = 0;
    return &work->pauses;
}

UNIT_TEST(search_upkeep, expiry_and_eviction_pause_under_many_indexes)
{
    for (int evicts = 0; evicts < 2; evicts++) {
        open_overlapping(1);
        ask_each("PEXPIRE {a}", evicts ? 0 : KEYS, "60000");
        shard_lab_expect(0, "CONFIG SET maxmemory-policy allkeys-random", "+OK");
        const uint64_t *pauses = count_pauses(0);
        shard_lab_expect(0, evicts ? "CONFIG SET maxmemory 1" : "PING", "+");
        shard_lab_run(61000);
        CU_ASSERT(*pauses >= 10);
        shard_lab_expect(0, "DBSIZE", ":0");
        shard_lab_close();
    }
}

UNIT_TEST(search_upkeep, both_ends_of_a_move_pause_under_many_indexes)
{
    open_overlapping(2);
    const uint64_t *pauses[] = {count_pauses(0), count_pauses(1)};
    CU_ASSERT_EQUAL(shard_lab_move(SHARD_LAB_SLOT_A, 1), MOVE_DONE);
    CU_ASSERT(*pauses[0] >= 3 && *pauses[1] >= 3);
    shard_lab_expect(1, "FT.SEARCH i7 * LIMIT 0 0", "*1\r\n:100\r\n");
    shard_lab_close();
}

/* Each script pauses for a value, and then drops all that has arrived meanwhile. */
UNIT_TEST(search_upkeep, an_index_gets_its_cold_value_between_writes_that_fill_the_cache)
{
    enum { WRITERS = 3 };
    static struct lab_client writers[WRITERS];
    uint32_t sent[WRITERS] = {0};
    shard_lab_open(1, 1);
    struct lab_node *node = shard_lab_leader(0);
    shard_lab_expect(0, "CONFIG SET json-and-search yes", "+OK");
    node->replica->options.memory.value_bytes_max = 1;
    ask_each("HSET doc:", 4, "n 1 text some-text-that-is-long-enough");
    ask_each("SETRANGE cold:", 4, "999 x");
    shard_lab_run(1000);
    node->rows.delay_ms = 20;
    for (uint32_t i = 0; i < WRITERS; i++) {
        lab_client_open(&writers[i], node, NULL);
    }
    lab_client_say(shard_lab_client(0), "FT.CREATE i PREFIX 1 doc: SCHEMA n NUMERIC");
    lab_client_say(shard_lab_client(0), "FT.SEARCH i * LIMIT 0 0");
    for (uint32_t ms = 0; ms < 3000; ms++) {
        const uint32_t i = ms % WRITERS;
        if (writers[i].replies_count == sent[i]) {
            sent[i]++;
            lab_client_say(&writers[i], "EVAL for\ti=0,3\tdo\tredis.call('BITCOUNT','cold:'..i)end"
                                        "\tredis.call('INCR','n') 0");
        }
        shard_lab_run(1);
    }
    EXPECT_TEXT(lab_client_hear(shard_lab_client(0), 0), "+OK\r\n*1\r\n:4\r\n");
    for (uint32_t i = 0; i < WRITERS; i++) {
        CU_ASSERT(sent[i] > 3 && sent[i] < 100);
        lab_client_deinit(&writers[i]);
    }
    shard_lab_close();
}

UNIT_TEST(search_upkeep, an_index_that_an_old_shard_cannot_use_is_refused)
{
    forward_lab_open_at(5);
    struct lab_node *first = shard_lab_leader(0);
    first->level = LEVEL_LATEST;
    lab_crash(first);
    lab_start(first);
    shard_lab_run(5000);
    shard_lab_expect(0, "CONFIG SET json-and-search yes", "+OK");
    for (uint32_t site = 0; site < 2; site++) {
        shard_lab_expect(site, "FT.CREATE i SCHEMA t TEXT PHONETIC dm:en",
                         "-ERR 'PHONETIC' is not");
        shard_lab_expect(site, "FT.CREATE i LANGUAGE Chinese SCHEMA t TEXT",
                         "-ERR 'LANGUAGE chinese'");
    }
    shard_lab_expect(0, "FT.CREATE i SCHEMA v VECTOR FLAT 6 TYPE INT8 DIM 1 DISTANCE_METRIC L2",
                     "-ERR 'INT8' is not");
    shard_lab_expect(0, "FT.CREATE i SCHEMA phonetic TEXT language TAG", "+OK");
    shard_lab_expect(0, "FT.ALTER i SCHEMA ADD t TEXT PHONETIC dm:en", "-ERR 'PHONETIC' is not");
    forward_lab_close();
}
