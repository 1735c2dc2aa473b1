/* test_quarantine_page.c -- which deaths a page counts, and which suspect stops a node. */
#include "replica/apply/apply.h"
#include "replica/quarantine/quarantine.h"
#include "replica/step.h"
#include "unit/replica/lone.h"

enum { TERM = 2, FIRST = ENTRY_PAYLOAD_HEADER_BYTES + BATCH_HEADER_BYTES };

static void die(struct applying_page *page, uint64_t index, uint64_t term, uint32_t offset)
{
    page->index = index;
    page->term = term;
    page->offset = offset;
    quarantine_read_page(page, &(struct raft_start){0});
}

static uint32_t deaths_of(const struct applying_page *page, struct suspect wanted)
{
    for (uint32_t i = 0; i < APPLYING_PAGE_SUSPECTS; i++) {
        const struct suspect *row = &page->suspects[i];
        if (row->index == wanted.index && row->term == wanted.term &&
            row->offset == wanted.offset) {
            return row->deaths;
        }
    }
    return 0;
}

/* A follower with two entries, 2 and 3, of two commands each. Returns the second one's offset. */
static uint32_t open_with_commands(struct slice user)
{
    struct buf commands = {0};
    lone_open(3);
    lone_follow(2);
    lone_put_command(&commands, "SET a 1", &(struct command_tail){.user = user});
    uint32_t second = FIRST + (uint32_t)buf_size(&commands);
    lone_put_command(&commands, "DEL a", NULL);
    for (uint64_t sequence = 1; sequence <= 2; sequence++) {
        (void)lone_append_batch((struct batch_header){2, 1, sequence, 2, 0}, buf_slice(&commands));
    }
    buf_deinit(&commands);
    return second;
}

static void review(struct applying_page *page)
{
    quarantine_init(lone, page);
    quarantine_review(lone);
}

UNIT_TEST(replica_quarantine_page, deaths_add_up_only_in_the_same_command_of_the_same_entry)
{
    struct applying_page page = {.version = APPLYING_PAGE_VERSION};
    const struct suspect suspects[] = {{5, 2, 60, 0}, {5, 2, 61, 0}, {5, 3, 60, 0}, {6, 2, 60, 0}};
    for (uint32_t deaths = 1; deaths <= 2; deaths++) {
        for (size_t i = 0; i < COUNT(suspects); i++) {
            die(&page, suspects[i].index, suspects[i].term, suspects[i].offset);
            CU_ASSERT_EQUAL(deaths_of(&page, suspects[i]), deaths);
        }
    }
    for (uint64_t index = 10; index < 10 + APPLYING_PAGE_SUSPECTS; index++) {
        die(&page, index, 2, 60);
    }
    CU_ASSERT_EQUAL(deaths_of(&page, suspects[0]), 2);
    page.version++;
    die(&page, 5, 2, 60);
    CU_ASSERT_EQUAL(deaths_of(&page, suspects[0]), 0);
}

UNIT_TEST(replica_quarantine_page, the_entries_before_a_suspect_in_the_log_are_committed)
{
    static const struct raft_entry entries[] = {{.index = 4, .term = 2},
                                                {.index = 5, .term = 2},
                                                {.index = 6, .term = 2},
                                                {.index = 7, .term = 2}};
    static const struct {
        struct suspect suspect;
        uint64_t commit_index;
    } cases[] = {{{6, 2, 60, 1}, 5}, {{6, 1, 60, 1}, 4}, {{7, 2, 60, 1}, 4}, {{4, 2, 60, 1}, 4}};
    for (size_t i = 0; i < COUNT(cases); i++) {
        struct applying_page page = {APPLYING_PAGE_VERSION, .suspects = {cases[i].suspect}};
        struct raft_start start = {
            .snapshot_index = 3, .entries = entries, .entries_count = 3, .commit_index = 4};
        quarantine_read_page(&page, &start);
        CU_ASSERT_EQUAL(start.commit_index, cases[i].commit_index);
    }
}

UNIT_TEST(replica_quarantine_page, the_first_entry_with_two_deaths_that_is_in_the_log_stops_a_node)
{
    static const struct {
        struct applying_page page;
        uint64_t index;
    } cases[] = {
        {{.suspects = {{2, TERM, FIRST, 1}}}, 0},
        {{.suspects = {{2, TERM + 1, FIRST, 2}}}, 0},
        {{.suspects = {{4, TERM, FIRST, 2}}}, 0},
        {{.suspects = {{2, TERM, 9999, 2}}}, 0},
        {{.suspects = {{2, TERM, FIRST + 1, 2}}}, 0},
        {{.suspects = {{3, TERM, FIRST, 2}}}, 3},
        {{.suspects = {{3, TERM, FIRST, 2}, {2, TERM, FIRST, 2}}}, 2},
        {{.suspects = {{2, TERM, FIRST, 2}, {3, TERM, FIRST, 2}}}, 2},
    };
    for (size_t i = 0; i < COUNT(cases); i++) {
        struct applying_page page = cases[i].page;
        (void)open_with_commands(slice_of(NULL, 0));
        review(&page);
        const struct quarantined_command *command = replica_quarantined(lone);
        CU_ASSERT_EQUAL(command == NULL ? 0 : command->position.index, cases[i].index);
        lone_close();
    }
}

UNIT_TEST(replica_quarantine_page, a_retry_frees_one_command_and_the_log_names_the_next)
{
    uint32_t second = open_with_commands(slice_of(NULL, 0));
    struct raft_event saved = {.type = RAFT_EVENT_SNAPSHOT_SAVED, .snapshot_index = 1};
    CU_ASSERT_EQUAL(replica_step(lone, &saved), RESULT_OK);
    struct applying_page page = {.suspects = {{2, TERM, FIRST, 2}, {2, TERM, second, 2}}};
    unit_log_keep(LOGGER_NOTICE);
    review(&page);
    quarantine_review(lone);
    CU_ASSERT_EQUAL(unit_log_count_kept("'set' of user 'default' in entry 2 (number 1 of"), 1);
    ASSERT_LOGS(replica_retry_quarantined(lone), "'del' of user 'default' in entry 2 (number 2", 1);
    ASSERT_LOGS(replica_retry_quarantined(lone), "the quarantine at entry 2 has ended", 1);
    CU_ASSERT_PTR_NULL(replica_quarantined(lone));
    ASSERT_LOGS(quarantine_review(lone), "has ended", 0);
    lone_pass(1000);
    lone_commit(2);
    (void)apply_committed(lone);
    quarantine_review(lone);
    CU_ASSERT_EQUAL(page.suspects[0].deaths + page.suspects[1].deaths, 0);
    lone_close();
}

UNIT_TEST(replica_quarantine_page, the_name_of_a_user_is_made_printable_and_cut_to_fit)
{
    char user[QUARANTINE_NAME_BYTES] = "\n !~\x7f";
    char expected[QUARANTINE_NAME_BYTES] = "\?\?!~?";
    memset(user + 5, 'u', sizeof(user) - 5);
    memset(expected + 5, 'u', sizeof(expected) - 6);
    struct applying_page page = {.suspects = {{2, TERM, FIRST, 2}}};
    (void)open_with_commands(slice_of(user, sizeof(user)));
    review(&page);
    CU_ASSERT_PTR_NOT_NULL_FATAL(replica_quarantined(lone));
    CU_ASSERT_STRING_EQUAL(replica_quarantined(lone)->user, expected);
    lone_close();
}
