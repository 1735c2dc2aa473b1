/* test_batch_requeue.c -- batches that are postponed, taken back, or applied in part. */
#include "base/limits.h"
#include "lib/unit_text.h"
#include "replica/write/batch_requeue.h"
#include "wire/entry_payload.h"

#define COUNT(table) (sizeof(table) / sizeof((table)[0]))

enum { OPENED_MS = 100, NOW_MS = 150 };

static char owners[3]; /* the clients a, b and c */

/* A command is its client's letter and a digit, and '|' closes a batch: "a1b1|a2". */
static void fill(struct batches *batches, const char *layout)
{
    batches_init(batches);
    batches->now_ms = OPENED_MS;
    while (*layout != '\0') {
        if (*layout == '|') {
            batches_close_open(batches);
            layout++;
            continue;
        }
        struct slice name = slice_of((const uint8_t *)layout, 2);
        (void)batches_add(batches, &(struct waiter){.client = &owners[*layout - 'a']},
                          &(struct given_command){.arguments_count = 1, .arguments = &name});
        layout += 2;
    }
    batches->now_ms = NOW_MS;
}

/* Appends the commands of a batch, and checks that each still has its own waiter. */
static void describe(struct batch *batch, struct buf *out)
{
    struct command_arguments arguments = {0};
    struct bytes_reader reader = bytes_reader_of(buf_slice(&batch->commands));
    for (uint32_t i = 0; i < batch->commands_count; i++) {
        CU_ASSERT_EQUAL_FATAL(batch_get_command(&reader, &arguments), RESULT_OK);
        buf_append_slice(out, arguments.slices[0]);
        CU_ASSERT_PTR_EQUAL(batch->waiters[i].client, &owners[arguments.slices[0].bytes[0] - 'a']);
        batch->waiters[i].client = NULL;
    }
    CU_ASSERT_EQUAL(bytes_left(&reader), 0);
    CU_ASSERT_EQUAL(batch->arguments_count, batch->commands_count);
    if (batch->is_postponed) {
        buf_append_format(out, "@%u", (unsigned)batch->opened_ms);
    }
    command_arguments_deinit(&arguments);
}

/* Removes all unsent batches and returns their layout. A postponed one ends with "@opened_ms". */
static const char *drain(struct batches *batches)
{
    struct buf text = {0};
    for (struct batch *batch; (batch = batches_first_unsent(batches)) != NULL;) {
        buf_append(&text, "|", buf_size(&text) > 0);
        describe(batch, &text);
        batches_remove(batches, batch);
    }
    CU_ASSERT_EQUAL(batches->bytes, 0);
    CU_ASSERT_EQUAL(batches->postponed_count, 0);
    batches_deinit(batches);
    const char *layout = unit_text_take(&text);
    buf_deinit(&text);
    return layout;
}

UNIT_TEST(replica_batch_requeue, a_postponed_client_goes_last_and_keeps_its_order)
{
    static const struct {
        const char *before;
        uint64_t own_ms;
        const char *after;
    } cases[] = {
        {"", 10, ""},
        {"a1a2|a3", 10, "a1a2@110|a3@110"},
        {"b1|c1", 10, "b1|c1"},
        {"a1|b1", 10, "b1|a1@110"},
        {"b1|a1", 10, "b1|a1@110"},
        {"a1b1", 10, "b1|a1@110"},
        {"a1b1a2|c1|b2a3", 10, "b1|c1|b2|a1a2@110|a3@110"},
        {"a1", 0, "a1@100"},
        {"a1", 49, "a1@149"},
        {"a1", 51, "a1@150"}, /* never in the future */
    };
    for (size_t i = 0; i < COUNT(cases); i++) {
        struct batches batches;
        fill(&batches, cases[i].before);
        batches_postpone(&batches, &owners[0], cases[i].own_ms);
        EXPECT_TEXT(drain(&batches), cases[i].after);
    }
}

UNIT_TEST(replica_batch_requeue, a_moved_command_may_fill_its_new_batch)
{
    static const uint8_t value[LIMIT_ENTRY_BYTES_SOFT];
    const struct slice large = slice_of(value, sizeof(value));
    struct batches batches;
    fill(&batches, "b1");
    (void)batches_add(&batches, &(struct waiter){.client = &owners[0]},
                      &(struct given_command){.arguments_count = 1, .arguments = &large});
    batches_postpone(&batches, &owners[0], 0);
    struct batch *moved = batches_next_unsent(&batches, batches_first_unsent(&batches));
    CU_ASSERT_PTR_NOT_NULL_FATAL(moved);
    CU_ASSERT_TRUE(moved->is_postponed);
    CU_ASSERT_PTR_EQUAL(moved->waiters[0].client, &owners[0]);
    moved->waiters[0].client = NULL;
    batches_remove(&batches, moved);
    EXPECT_TEXT(drain(&batches), "b1");
}

UNIT_TEST(replica_batch_requeue, waits_add_up_and_no_client_moves_nothing)
{
    struct batches batches;
    fill(&batches, "a1");
    batches_postpone(&batches, &owners[0], 10);
    batches_postpone(&batches, &owners[0], 20);
    CU_ASSERT_EQUAL(batches.postponed_count, 1);
    batches_postpone(&batches, NULL, 5);
    EXPECT_TEXT(drain(&batches), "a1@130");
}

UNIT_TEST(replica_batch_requeue, sent_batches_return_to_the_front_without_their_done_commands)
{
    static const char *const after[] = {"a1b1a2|c1|b2", "b1a2|c1|b2", "a2|c1|b2", "c1|b2"};
    for (uint32_t done = 0; done < COUNT(after); done++) {
        struct batches batches;
        fill(&batches, "a1b1a2|c1|b2");
        batches_mark_sent(&batches, batches_first_unsent(&batches));
        batches_mark_sent(&batches, batches_first_unsent(&batches));
        struct batch *first = batches_first_sent(&batches);
        for (uint32_t i = 0; i < done; i++) {
            first->waiters[i].client = NULL;
        }
        batches_drop_done(&batches, first, done);
        batches_take_back(&batches, 7);
        CU_ASSERT_EQUAL(batches.sent_count, 0);
        CU_ASSERT_EQUAL(batches.next_sequence, 7);
        CU_ASSERT_EQUAL(batches_peek_unsent(&batches)->sequence, 0);
        EXPECT_TEXT(drain(&batches), after[done]);
    }
}

UNIT_TEST(replica_batch_requeue, the_rest_of_a_batch_is_dropped_only_if_nobody_needs_it)
{
    static const struct {
        bool is_given_up;
        bool is_owed;
        bool is_watched;
        uint64_t commands_left;
    } cases[] = {
        {false, false, false, 1},
        {true, false, false, 0},
        {true, true, false, 1},
        {true, false, true, 1},
    };
    for (size_t i = 0; i < COUNT(cases); i++) {
        struct batches batches;
        fill(&batches, "a1a2");
        struct batch *batch = batches_first_unsent(&batches);
        batches_mark_sent(&batches, batch);
        batch->waiters[0].client = NULL;
        batch->waiters[1].client = NULL;
        batch->is_given_up = cases[i].is_given_up;
        batch->is_owed = cases[i].is_owed;
        batch->is_watched = cases[i].is_watched;
        batches_drop_done(&batches, batch, 1);
        batches_take_back(&batches, 1);
        CU_ASSERT_EQUAL(batches_count_commands(&batches), cases[i].commands_left);
        batches_deinit(&batches);
    }
}
