/* test_replay.c -- replays of logs that are written by hand, and the settling of their states. */
#include "base/level.h"
#include "kv/keyspace/keyspace_peek.h"
#include "kv/value.h"
#include "lib/unit.h"
#include "lib/unit_log.h"
#include "replica/replay/replay_internal.h"
#include "replica/replay/replay_settle.h"
#include "replica/replica_internal.h"
#include "replica/shard/shards.h"
#include "unit/replica/replay/made_log.h"

/* With PART_STEPS, it needs between one and a hundred permits. */
#define LONG_SCRIPT "EVAL for\ti=1,20000\tdo\tend\tredis.call('set','a','done') 0"

enum { PART_STEPS = 5000, PERMITS = 100 };

static struct made_log logs[2];
static struct made_log *const made = &logs[0];
static struct replay *replay;
static uint32_t begins;
static uint64_t window_bytes;
static uint64_t part_steps;

static void open_logs(uint32_t shards_count)
{
    made_log_init(&logs[0], 0, shards_count);
    made_log_init(&logs[1], 1, 2);
    window_bytes = 0;
    part_steps = PART_STEPS;
}

static void close_logs(void)
{
    replay_destroy(replay);
    replay = NULL;
    made_log_deinit(&logs[0]);
    made_log_deinit(&logs[1]);
}

static enum result begin(void *context, struct replica_restore **out)
{
    struct made_log *log = context;
    log->read_count = 0;
    begins++;
    CU_ASSERT_EQUAL_FATAL(replica_restore_begin(&log->meta, out), RESULT_OK);
    CU_ASSERT_EQUAL(replica_restore_rows(*out, buf_slice(&log->rows)), RESULT_OK);
    return replica_restore_end(*out);
}

static enum result run(struct made_log *log, uint64_t last_index)
{
    replay_destroy(replay);
    replay = NULL;
    begins = 0;
    return replay_run(
        &(struct replay_input){
            log, begin, made_log_next, last_index, window_bytes, part_steps, {0}},
        &replay);
}

static void run_to(uint64_t last_index)
{
    CU_ASSERT_EQUAL_FATAL(run(made, last_index), RESULT_OK);
}

static bool fails(uint64_t last_index, enum result expected, const char *message)
{
    unit_log_keep(LOGGER_ERROR);
    const enum result result = run(made, last_index);
    return unit_log_count_kept(message) == 1 && result == expected;
}

/* "-": there is no such key, not even an expired one. */
static bool has(const char *key, const char *expected)
{
    char scratch[NUMBER_INT64_BYTES];
    const struct item *item =
        keyspace_peek_stored(replay_keyspace(replay), 0, slice_of_string(key));
    const struct value value = item == NULL ? value_of_bytes(SLICE_LITERAL("-"))
                                            : keyspace_item_value(replay_keyspace(replay), item);
    return slice_equals(value_text(&value, scratch), slice_of_string(expected));
}

/* ---- Replaying ---- */

UNIT_TEST(replay, stops_reading_at_the_mark_that_covers_the_last_entry)
{
    open_logs(0);
    const uint64_t index = made_log_command(made, "SET a 1");
    (void)made_log_mark(made, index - 1);
    (void)made_log_command(made, "SET a 2");
    const uint64_t covering = made_log_mark(made, index);
    (void)made_log_command(made, "SET a 3");
    run_to(index);
    CU_ASSERT(has("a", "1"));
    CU_ASSERT_EQUAL(MADE_SNAPSHOT_INDEX + made->read_count, covering);
    close_logs();
}

/* The test holds one reference to each payload, and the replay the others. */
static enum result next_within_window(void *log, struct raft_entry *out)
{
    enum { HELD_MAX = 100 };
    CU_ASSERT(made->read_count < HELD_MAX ||
              made->entries[made->read_count - HELD_MAX].payload->references == 1);
    return made_log_next(log, out);
}

UNIT_TEST(replay, holds_only_a_window_of_a_log_without_marks)
{
    open_logs(0);
    for (uint32_t i = 0; i < 2000; i++) {
        (void)made_log_command(made, "INCR a");
    }
    const struct replay_input input = {
        made, begin, next_within_window, MADE_SNAPSHOT_INDEX + 1000, 4000, 0, {0}};
    made->count = 1000;
    CU_ASSERT_EQUAL_FATAL(replay_run(&input, &replay), RESULT_OK);
    CU_ASSERT(has("a", "1000"));
    made->count = 2000;
    window_bytes = 4000;
    run_to(input.last_index);
    CU_ASSERT(replay->replica->status.last_index < input.last_index + 100);
    close_logs();
}

UNIT_TEST(replay, follows_the_decisions_about_a_script_after_the_cut)
{
    for (uint32_t ends = 0; ends <= 1; ends++) {
        open_logs(0);
        window_bytes = 300;
        const uint64_t index = made_log_command(made, LONG_SCRIPT);
        for (uint32_t part = 0; part < PERMITS; part++) {
            (void)made_log_command(made, "SET a later");
            (void)made_log_permit(made, (struct entry_script){index, part, ends && part == 1});
        }
        run_to(index);
        CU_ASSERT(has("a", ends ? "-" : "done"));
        close_logs();
    }
}

UNIT_TEST(replay, stops_an_undecided_script_and_undoes_its_writes)
{
    open_logs(0);
    run_to(made_log_command(made, LONG_SCRIPT));
    CU_ASSERT(has("a", "-"));
    close_logs();
    open_logs(0);
    run_to(made_log_command(
        made, "EVAL redis.call('set','b','1')for\ti=1,20000\tdo\tend\tredis.call('incr','b') 0"));
    CU_ASSERT(has("b", "-"));
    close_logs();
}

UNIT_TEST(replay, does_not_run_a_skipped_command)
{
    open_logs(0);
    const uint64_t index = made_log_command(made, "SET a 1");
    (void)made_log_command(made, "SET b 1");
    (void)made_log_mark(made, index - 1);
    const uint64_t skip_index = made_log_skip(made, index);
    unit_log_keep(LOGGER_DEBUG);
    for (uint64_t last_index = index; last_index <= skip_index; last_index++) {
        run_to(last_index);
        CU_ASSERT(has("a", "-") && has("b", last_index > index ? "1" : "-"));
        CU_ASSERT_EQUAL(begins, 1);
    }
    CU_ASSERT_EQUAL(unit_log_count_kept("entry"), 0); /* a node would log the SKIP */
    close_logs();
}

UNIT_TEST(replay, begins_again_if_a_skip_comes_after_its_command_has_run)
{
    open_logs(0);
    window_bytes = 300;
    const uint64_t index = made_log_command(made, "SET a 1");
    const uint64_t mark_index = made_log_mark(made, index);
    for (uint32_t i = 0; i < 20; i++) {
        (void)made_log_command(made, "INCR b");
    }
    run_to(made_log_skip(made, index));
    CU_ASSERT(has("a", "-") && has("b", "20") && begins == 2);
    run_to(mark_index - 1);
    CU_ASSERT(has("a", "1")); /* as the cluster had it at that point */
    close_logs();
}

UNIT_TEST(replay, refuses_a_snapshot_that_has_a_skipped_command)
{
    open_logs(0);
    CU_ASSERT(
        fails(made_log_skip(made, MADE_SNAPSHOT_INDEX), RESULT_CONFLICT, "use an older snapshot"));
    close_logs();
}

UNIT_TEST(replay, compares_its_state_with_the_logged_hashes)
{
    open_logs(0);
    (void)made_log_check(made, MADE_SNAPSHOT_INDEX - 1, 5); /* of a state before the snapshot */
    (void)made_log_command(made, "SET a 1");
    const uint64_t first = made_log_check(made, 0, 0);
    run_to(first);
    const uint64_t hash = keyspace_state_hash(replay_keyspace(replay));
    const uint64_t second = made_log_check(made, first, hash);
    run_to(second);
    CU_ASSERT(fails(made_log_check(made, second, hash + 1), RESULT_CORRUPT,
                    "differs from the cluster's"));
    close_logs();
}

UNIT_TEST(replay, refuses_a_log_that_it_cannot_follow)
{
    open_logs(0);
    const uint64_t first = made_log_command(made, "SET a 1");
    const uint64_t second = made_log_command(made, "SET a 2");
    CU_ASSERT(fails(second + 1, RESULT_CORRUPT, "the log ends at entry 12"));
    CU_ASSERT(fails(first - 2, RESULT_INVALID, "is newer than entry 9"));
    made->entries[1].payload->bytes[0] = 99;
    CU_ASSERT(fails(second, RESULT_VERSION, "a later version"));
    CU_ASSERT_EQUAL(run(made, first), RESULT_OK);
    made->entries[1].index++;
    CU_ASSERT(fails(second, RESULT_CORRUPT, "cannot follow entry 11"));
    close_logs();
}

/* ---- Settling ---- */

static enum result add_records(void *shares, struct slice rows)
{
    struct state_row row;
    enum result result = RESULT_OK;
    for (struct bytes_reader reader = bytes_reader_of(rows);
         result == RESULT_OK && bytes_left(&reader) > 0;) {
        result = state_row_decode(&reader, &row);
        result = result == RESULT_OK ? replay_shares_add(shares, 0, &row) : result;
    }
    return result;
}

/* Leaves the state of shard 1 in replay. */
static enum result settle(void)
{
    struct replay_shares shares = {.count = 0};
    const struct replica_state_meta *meta = NULL;
    run_to(made_log_last(&logs[0]));
    CU_ASSERT_EQUAL(replay_save(replay, add_records, &shares, &meta), RESULT_OK);
    CU_ASSERT_EQUAL_FATAL(run(&logs[1], made_log_last(&logs[1])), RESULT_OK);
    const enum result result = replay_settle(replay, &shares);
    replay_shares_deinit(&shares);
    return result;
}

static void commit(uint64_t lock, const char *share)
{
    (void)made_log_commit(&logs[0], &(struct made_commit){.lock = lock, .share = share});
}

UNIT_TEST(replay_settle, runs_committed_shares_and_drops_the_other_locks)
{
    open_logs(2);
    const uint64_t lock = made_log_lock(&logs[1], "a", NULL);
    (void)made_log_lock(&logs[1], "a", "SET a queued");
    (void)made_log_lock(&logs[1], "{a}2", "SET {a}2 undecided");
    (void)made_log_commit(&logs[0], &(struct made_commit){NULL, lock, "INCR a", 5000});
    commit(99, "INCR {a}finished");
    CU_ASSERT_EQUAL(settle(), RESULT_OK);
    CU_ASSERT(has("a", "1") && has("{a}2", "-") && has("{a}finished", "-"));
    CU_ASSERT_FALSE(replay->replica->has_locks);
    CU_ASSERT(shards_token(replay->replica, replay->replica->applied_index) >= 5000);
    close_logs();
}

UNIT_TEST(replay_settle, runs_shared_locks_in_the_order_of_their_commits)
{
    open_logs(2);
    const uint64_t locks[] = {
        made_log_lock(&logs[1], "a", "APPEND a w"), made_log_lock(&logs[1], "a", "APPEND a x"),
        made_log_lock(&logs[1], "a", "APPEND a y"), made_log_lock(&logs[1], "a", "APPEND a z")};
    commit(locks[2], NULL);
    commit(locks[3], NULL);
    commit(locks[1], NULL);
    (void)made_log_join(&logs[0]); /* the commits of one entry have the same token */
    commit(locks[0], NULL);
    CU_ASSERT_EQUAL(settle(), RESULT_OK);
    CU_ASSERT(has("a", "yzxw"));
    close_logs();
}

UNIT_TEST(replay_settle, lets_a_share_see_a_key_that_has_expired_since_its_lock)
{
    open_logs(2);
    (void)made_log_command(&logs[1], "SET a x PX 20");
    (void)made_log_command(&logs[1], "SET {a}2 x PX 20");
    commit(made_log_lock(&logs[1], "a", NULL), "PERSIST a");
    logs[1].clock_ms += 100;
    (void)made_log_mark(&logs[1], 0);
    CU_ASSERT_EQUAL(settle(), RESULT_OK);
    CU_ASSERT_PTR_NOT_NULL(keyspace_peek(replay_keyspace(replay), 0, SLICE_LITERAL("a")));
    CU_ASSERT(
        has("{a}2", "x")); /* the lock has delayed its removal, and settling removes nothing */
    CU_ASSERT_EQUAL(keyspace_clock(replay_keyspace(replay)), logs[1].clock_ms);
    close_logs();
}

UNIT_TEST(replay_settle, lets_a_long_script_finish_even_after_a_skipped_command)
{
    open_logs(2);
    commit(made_log_lock(&logs[1], "a", NULL), LONG_SCRIPT);
    (void)made_log_skip(&logs[1], made_log_command(&logs[1], "SET {a}2 x"));
    CU_ASSERT_EQUAL(settle(), RESULT_OK);
    CU_ASSERT(has("a", "done"));
    close_logs();
}

UNIT_TEST(replay_settle, refuses_a_commit_whose_lock_still_waits)
{
    open_logs(2);
    (void)made_log_lock(&logs[1], "a", NULL);
    commit(made_log_lock(&logs[1], "a", NULL), "SET a x");
    unit_log_keep(LOGGER_ERROR);
    CU_ASSERT_EQUAL(settle(), RESULT_CORRUPT);
    CU_ASSERT_EQUAL(unit_log_count_kept("not of one point"), 1);
    close_logs();
}

/* ---- A restore and the cluster agree about a share ---- */

#define SET_SCRIPT "EVAL redis.call('set','a','x') 1 a"

/* No command here needs a permit, or uses up its origin's share of an entry. */
static void open_shards(void)
{
    open_logs(2);
    part_steps = UINT32_MAX;
}

static struct made_commit lock_and_commit(const char *key, const char *share, bool is_shared)
{
    logs[1].announced = share;
    const struct made_commit result = {.lock =
                                           made_log_lock(&logs[1], key, is_shared ? share : NULL),
                                       .share = is_shared ? NULL : share};
    (void)made_log_commit(&logs[0], &result);
    return result;
}

/* Leaves the cluster's state of shard 1 in replay. */
static void finish(const struct made_commit *transaction)
{
    CU_ASSERT_EQUAL_FATAL(run(&logs[1], made_log_finish(&logs[1], transaction)), RESULT_OK);
}

static bool exists(const char *key)
{
    return keyspace_peek(replay_keyspace(replay), 0, slice_of_string(key)) != NULL;
}

/* Only origins of earlier versions put a script into a shared lock. */
UNIT_TEST(replay_settle, a_script_in_a_shared_lock_uses_no_key_outside_it)
{
    open_shards();
    const struct made_commit transaction =
        lock_and_commit("a", "EVAL redis.call('set','{a}2','x') 1 a", true);
    CU_ASSERT(settle() == RESULT_OK && !exists("{a}2"));
    finish(&transaction);
    CU_ASSERT_FALSE(exists("{a}2"));
    close_logs();
}

/* Each refuses its share, which otherwise creates the key a. */
static const struct limit {
    const char *share;
    uint32_t conditions;
    uint64_t data_bytes_max;
    uint64_t string_bytes_max;
} limits[] = {
    {SET_SCRIPT, .conditions = BATCH_DISK_IS_LOW},
    {SET_SCRIPT, .conditions = BATCH_IS_FULL},
    {SET_SCRIPT, .conditions = BATCH_LACKS_REPLICAS},
    {"SADD a x", .data_bytes_max = 1},
    {"SETRANGE a 2000000 x", .data_bytes_max = 1 << 20},
    {"SETRANGE a 2000000 x", .string_bytes_max = 1 << 20},
};

static void impose(const struct limit *limit, bool is_imposed)
{
    logs[1].conditions = is_imposed ? limit->conditions : 0;
    logs[1].data_bytes_max = is_imposed ? limit->data_bytes_max : 0;
    logs[1].string_bytes_max = is_imposed ? limit->string_bytes_max : 0;
}

UNIT_TEST(lock_limits, a_share_has_the_limits_of_its_grant_in_a_restore_and_in_the_cluster)
{
    for (size_t i = 0; i < 4 * sizeof(limits) / sizeof(*limits); i++) {
        const struct limit *limit = &limits[i / 4];
        const bool is_refused = (i & 1) != 0;
        open_shards();
        impose(limit, is_refused);
        const struct made_commit transaction = lock_and_commit("a", limit->share, (i & 2) != 0);
        CU_ASSERT(settle() == RESULT_OK && exists("a") == !is_refused);
        impose(limit, !is_refused);
        finish(&transaction);
        CU_ASSERT_EQUAL(exists("a"), !is_refused);
        if (is_refused) { /* the next command of the same entry has that entry's limits again */
            (void)made_log_command(&logs[1], limit->share);
            CU_ASSERT(run(&logs[1], made_log_join(&logs[1])) == RESULT_OK && exists("a"));
        }
        close_logs();
    }
}

/* Only shard 0 takes options, so it is the participant here. */
UNIT_TEST(lock_limits, a_share_has_the_budgets_of_its_grant)
{
    static const char *const options[] = {
        "QUORUM SET command-max-growth 90000000", "QUORUM SET command-max-growth 1000000",
        "QUORUM SET command-max-steps 90000000", "QUORUM SET command-max-steps 1000000"};
    for (uint32_t i = 0; i < 4; i++) {
        const bool is_refused = (i & 1) != 0;
        open_shards();
        made->home = 1;
        (void)made_log_command(made, options[i]);
        const uint64_t lock = made_log_lock(made, "b", "SETRANGE b 9000000 x");
        (void)made_log_command(made, options[i ^ 1]);
        (void)made_log_finish(made, &(struct made_commit){.lock = lock});
        run_to(made_log_command(made, "SETRANGE {b}2 9000000 x"));
        CU_ASSERT(exists("b") == !is_refused && exists("{b}2") == is_refused);
        close_logs();
    }
}

UNIT_TEST(lock_limits, a_lock_of_an_earlier_level_runs_as_in_a_restore_once_the_level_has_risen)
{
    for (uint32_t rises = 0; rises <= 1; rises++) {
        open_shards();
        made_log_set_level(&logs[1], LEVEL_LIMITS_AT_LOCK - 1);
        logs[1].conditions = BATCH_DISK_IS_LOW;
        const struct made_commit transaction = lock_and_commit("a", SET_SCRIPT, true);
        CU_ASSERT(settle() == RESULT_OK && exists("a"));
        if (rises) {
            (void)made_log_raise_level(&logs[1]);
        }
        finish(&transaction);
        CU_ASSERT_EQUAL(exists("a"), rises); /* old entries replay as they did */
        close_logs();
    }
}

UNIT_TEST(lock_limits, concurrent_shares_do_not_each_get_all_free_memory)
{
    for (uint32_t is_shared = 0; is_shared <= 1; is_shared++) {
        open_shards();
        logs[1].data_bytes_max = 5 << 19;
        struct made_commit transactions[3];
        transactions[0] = lock_and_commit("{a}0", "SETRANGE {a}0 1000000 x", is_shared);
        logs[1].clock_ms += 1000; /* A lock would wait for a more recent reservation. */
        transactions[1] = lock_and_commit("{a}1", "SETRANGE {a}1 1000000 x", is_shared);
        logs[1].clock_ms += 1000;
        transactions[2] = lock_and_commit("{a}2", "SETRANGE {a}2 1000000 x", is_shared);
        for (uint32_t i = 0; i < 3; i++) {
            CU_ASSERT(settle() == RESULT_OK && exists("{a}0") && exists("{a}1") && !exists("{a}2"));
            finish(&transactions[is_shared ? i : 2 - i]);
        }
        CU_ASSERT(exists("{a}0") && exists("{a}1") && !exists("{a}2"));
        close_logs();
    }
}

UNIT_TEST(lock_limits, a_lock_that_has_waited_gets_the_memory_that_is_free_at_its_grant)
{
    open_shards();
    const struct made_commit first = lock_and_commit("a", "DEL a", false);
    (void)lock_and_commit("a", "SETRANGE a 2000000 x", false);
    logs[1].data_bytes_max = 1 << 20;
    finish(&first);
    CU_ASSERT(settle() == RESULT_OK && !exists("a"));
    close_logs();
}

UNIT_TEST(lock_limits, a_restore_pops_the_same_random_member_as_the_cluster)
{
    open_shards();
    (void)made_log_command(&logs[1], "EVAL for\ti=1,300\tdo\tredis.call('sadd','a','m'..i)end 1 a");
    const struct made_commit transaction =
        lock_and_commit("a", "EVAL redis.call('set','a',redis.call('spop','a')) 1 a", true);
    CU_ASSERT_EQUAL_FATAL(settle(), RESULT_OK);
    char member[8];
    uint32_t number = 0;
    do {
        (void)snprintf(member, sizeof(member), "m%u", ++number);
    } while (!has("a", member) && number < 300);
    finish(&transaction);
    CU_ASSERT(has("a", member));
    close_logs();
}
