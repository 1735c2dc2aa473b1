/* test_log_fetch.c -- entries for an archiver: which are served, and how long their files stay. */
#include <poll.h>
#include <stdio.h>
#include <unistd.h>

#include "base/prng.h"
#include "lib/unit.h"
#include "storage/log/kept_log.h"
#include "storage/log/log_fetch.h"
#include "unit/storage/small_data.h"

enum { INDEX_MAX = 200 };

static struct fixture fixture;

/* The payloads that one fetch returns, a character each; "" if the entry is gone. */
static const char *fetch(uint64_t index, uint64_t committed_index)
{
    static char text[INDEX_MAX];
    struct log_fetch *fetch = log_fetch_begin(fixture.store, index, committed_index);
    const struct log_fetched *fetched;
    while ((fetched = log_fetch_outcome(fetch)) == NULL) {
        struct pollfd done = {.fd = log_store_descriptor(fixture.store), .events = POLLIN};
        CU_ASSERT_EQUAL_FATAL(poll(&done, 1, FIXTURE_WAIT_MS_MAX), 1);
        (void)log_store_completed(fixture.store);
    }
    (void)snprintf(text, sizeof(text), "%s", fetched->result == RESULT_BUSY ? "later" : "");
    for (uint32_t i = 0; i < fetched->count; i++) {
        CU_ASSERT_EQUAL(fetched->entries[i].index, index + i);
        text[i] = (char)fetched->entries[i].payload->bytes[0];
        text[i + 1] = '\0';
    }
    log_fetch_end(fetch);
    return text;
}

static void open_with(const char *script)
{
    fixture_init(&fixture);
    small_log(&fixture, script);
    fixture_reopen(&fixture);
}

UNIT_TEST(log_fetch, only_committed_entries_are_served_from_kept_full_and_current_files)
{
    open_with("ab|cd|e<f|gh!|ij");
    const char *expected[] = {"ab", "b", "cd", "d", "e", "f", "gh", "h", "later"};
    for (uint64_t index = 1; index <= 9; index++) {
        CU_ASSERT_STRING_EQUAL(fetch(index, 0), expected[index - 1]);
    }
    CU_ASSERT_STRING_EQUAL(fetch(9, 9), "i");
    log_fetch_end(log_fetch_begin(fixture.store, 1, 0)); /* ended while it is under way */
    fixture_deinit(&fixture);
}

UNIT_TEST(log_fetch, damage_hides_only_the_entries_that_depend_on_it)
{
    open_with("ab!|cde!|fg!|hi!|j<");
    fixture_close(&fixture);
    fixture_sql_on(&fixture, "kept-log/raft.db.2", "UPDATE log SET chain = 1 WHERE idx = 5");
    fixture_sql_on(&fixture, "kept-log/raft.db.3", "UPDATE state SET term = 99");
    fixture_reopen(&fixture);
    CU_ASSERT_STRING_EQUAL(fetch(3, 0), "cd");
    CU_ASSERT_STRING_EQUAL(fetch(5, 0), "");
    CU_ASSERT_STRING_EQUAL(fetch(6, 0), "");
    CU_ASSERT(fixture_message_has("index 5") && fixture_message_has("raft.db.3 is damaged"));
    CU_ASSERT_STRING_EQUAL(fetch(8, 0), "hi");
    CU_ASSERT_EQUAL(unlink(small_path(&fixture, "kept-log/raft.db.1")), 0);

    fixture_reopen(&fixture);
    CU_ASSERT_STRING_EQUAL(fetch(1, 0), "");
    fixture_deinit(&fixture);
}

/* ---- Random histories ---- */

struct history {
    struct raft_db db;
    struct prng prng;
    char log[INDEX_MAX];       /* by index */
    char committed[INDEX_MAX]; /* 0: not committed here, so it must not be served */
    uint64_t reset_index;      /* the entries after the last reset must be served */
};

static void persist(struct history *history, struct raft_persist unit, bool compacts)
{
    struct raft_db *db = &history->db;
    db->is_row_wanted = true;
    CU_ASSERT(raft_db_begin(db) == RESULT_OK && raft_db_put_unit(db, &unit) == RESULT_OK &&
              raft_db_commit(db) == RESULT_OK);
    if (compacts && db->state.commit_index > db->state.base_index) {
        CU_ASSERT_EQUAL(small_log_compact(db, db->state.commit_index), RESULT_OK);
    }
}

static void take_step(struct history *history)
{
    struct raft_db_state state = history->db.state;
    uint64_t open = state.last_index - state.commit_index;
    uint64_t drawn = prng_below(&history->prng, 20);
    if (drawn < 10) {
        uint64_t index =
            state.last_index + 1 - (drawn < 2 ? prng_below(&history->prng, open + 1) : 0);
        const char text[] = {(char)('A' + prng_below(&history->prng, 58)), '\0'};
        history->log[index] = text[0];
        CU_ASSERT_EQUAL(small_log_put(&fixture, &history->db, index, text), RESULT_OK);
    } else if (drawn < 15 && history->db.has_row) {
        CU_ASSERT_EQUAL(small_log_next_file(&history->db, 0), RESULT_OK);
    } else if (drawn < 19) {
        uint64_t index = state.commit_index + prng_below(&history->prng, open + 1);
        for (uint64_t i = state.commit_index + 1; i <= index; i++) {
            history->committed[i] = history->log[i];
        }
        persist(history, (struct raft_persist){.commit_index = index}, drawn >= 17);
    } else {
        history->reset_index = state.commit_index + 1 + prng_below(&history->prng, open + 2);
        persist(history,
                (struct raft_persist){.reset_index = history->reset_index, .reset_term = 1}, false);
    }
}

static void check_random_histories(uint32_t seeds)
{
    for (uint64_t seed = 1; seed <= seeds; seed++) {
        struct history history = {.reset_index = 0};
        struct kept_log kept;
        prng_init(&history.prng, seed);
        fixture_init(&fixture);
        CU_ASSERT_EQUAL_FATAL(small_log_open(&fixture, &history.db), RESULT_OK);
        kept_log_open(&kept, fixture.directory);
        kept.needed_after = 0;
        history.db.kept = &kept;
        for (int step = 0; step < 50; step++) {
            take_step(&history);
        }
        uint64_t commit_index = history.db.state.commit_index;
        raft_db_close(&history.db, false);
        kept_log_close(&kept);
        fixture.options.awaits_archives = true;
        fixture_reopen(&fixture);
        for (uint64_t index = 1; index <= commit_index; index++) {
            const char *text = fetch(index, 0);
            CU_ASSERT(strncmp(text, history.committed + index, strlen(text)) == 0);
            CU_ASSERT(text[0] != '\0' || index <= history.reset_index);
        }
        CU_ASSERT_STRING_EQUAL(fixture_messages(), "");
        fixture_deinit(&fixture);
    }
}

UNIT_TEST(log_fetch, serves_only_committed_entries_with_a_few_seeds)
{
    check_random_histories(5);
}

UNIT_TEST(log_fetch, no_overwritten_or_abandoned_entry_is_served)
{
    check_random_histories(40);
}

/* ---- Retention ---- */

/* The runner ends a test that waits for ever. */
static void tick_until(const char *name, bool exists, uint32_t days)
{
    while (small_exists(&fixture, name) != exists) {
        (void)log_store_keep(fixture.store, days, false);
        (void)usleep(1000);
    }
}

UNIT_TEST(log_fetch, a_file_waits_in_the_log_for_an_archiver_that_keeps_up)
{
    open_with("a|b|c|d|e!");
    log_store_keep_for_archives(fixture.store, 0);
    log_store_compact(fixture.store, 4);
    fixture_append_many(&fixture, 10);
    CU_ASSERT_STRING_EQUAL(fetch(2, 0), "b");
    CU_ASSERT(small_exists(&fixture, "raft.db.1"));
    log_store_keep_for_archives(fixture.store, 4);
    while (small_exists(&fixture, "raft.db.3")) {
        (void)usleep(1000);
    }
    CU_ASSERT_FALSE(small_exists(&fixture, "kept-log"));
    fixture_deinit(&fixture);
}

UNIT_TEST(log_fetch, only_files_that_were_kept_for_an_archive_go_when_it_has_them)
{
    open_with("a!|b<|c|d|e|f!"); /* keep-log has kept a, and is off now */
    log_store_keep_for_archives(fixture.store, 2);
    log_store_compact(fixture.store, 5);
    tick_until("raft.db.4", false, 0);
    fixture_close(&fixture);
    CU_ASSERT_STRING_EQUAL(small_read_text(&fixture, "kept-log/raft.db.2-needed"), "3\n");
    small_write_text(&fixture, "kept-log/raft.db.4-needed", "1"); /* cut short by a crash */
    fixture.options.awaits_archives = true;
    fixture_reopen(&fixture);
    fixture_append_many(&fixture, 3);
    CU_ASSERT_STRING_EQUAL(fetch(3, 0), "c");
    log_store_keep_for_archives(fixture.store, 4);
    tick_until("kept-log/raft.db.3-needed", false, 0);
    CU_ASSERT_STRING_EQUAL(fetch(4, 0), "");
    CU_ASSERT_STRING_EQUAL(fetch(5, 0), "e");
    (void)log_store_keep(fixture.store, 1, false);
    log_store_keep_for_archives(fixture.store, UINT64_MAX);
    tick_until("kept-log/raft.db.4-needed", false, 1);
    CU_ASSERT_STRING_EQUAL(fetch(5, 0), "e");
    CU_ASSERT_STRING_EQUAL(fetch(1, 0), "a");
    fixture_deinit(&fixture);
}
