/* test_ctl_top.c -- quorumctl top from one look to the next: rates, and nodes that come and go. */
#include <jansson.h>
#include <stdatomic.h>
#include <stdio.h>

#include "unit/cli/canned_node.h"
#include "unit/cli/command_line.h"

enum { A, B, C, NODES };

static struct canned_node nodes[NODES];
static atomic_int asked[NODES]; /* how often each was asked for INFO */
/* For each node a letter for each INFO: '+' answers, '-' refuses. The last letter repeats. */
static const char *const *plans;

/* With each answer a second has passed, in which node N ran 10 * N + 10 commands and one SET. */
static void answer(int node, const char *words, struct buf *reply)
{
    struct buf info = {0};
    if (unit_begins(words, "COMMAND")) {
        buf_append_format(reply, "*1\r\n*3\r\n+set\r\n:3\r\n*1\r\n+write\r\n");
        return;
    }
    if (!unit_begins(words, "INFO")) {
        return;
    }
    int count = ++asked[node];
    int steps = (int)strlen(plans[node]);
    if (plans[node][(count < steps ? count : steps) - 1] == '-') {
        buf_append_format(reply, "-ERR down\r\n");
        return;
    }
    buf_append_format(&info,
                      "raft_node_id:%c\r\nraft_role:%s\r\nraft_term:1\r\nserver_time_usec:%d\r\n"
                      "total_commands_processed:%d\r\ncmdstat_set:calls=%d\r\n",
                      'a' + node, node == B ? "leader" : "follower", count * 1000000,
                      (10 * node + 10) * (count + 7), count);
    for (int i = 0; i < NODES; i++) {
        buf_append_format(&info, "node%d:id=%c,role=voter,redis=127.0.0.1:%d\r\n", i, 'a' + i,
                          nodes[i].port);
    }
    buf_append_format(reply, "$%zu\r\n%.*s\r\n", buf_size(&info), (int)buf_size(&info),
                      (const char *)buf_slice(&info).bytes);
    buf_deinit(&info);
}

static void answer_a(const char *words, struct buf *reply)
{
    answer(A, words, reply);
}

static void answer_b(const char *words, struct buf *reply)
{
    answer(B, words, reply);
}

static void answer_c(const char *words, struct buf *reply)
{
    answer(C, words, reply);
}

/* Appends "COMMANDS/WRITES " for each node, "? " without rates, or its error. */
static void summarize(const char *line, struct buf *out)
{
    json_t *look = json_loadb(line, strcspn(line, "\n"), 0, NULL);
    const json_t *all = json_object_get(look, "nodes");
    for (size_t i = 0; i < json_array_size(all); i++) {
        const json_t *node = json_array_get(all, i);
        const json_t *commands = json_object_get(node, "commands_per_second");
        if (json_is_false(json_object_get(node, "reachable"))) {
            buf_append_format(out, "(%s) ", json_string_value(json_object_get(node, "error")));
        } else if (json_is_null(commands)) {
            buf_append_format(out, "? ");
        } else {
            buf_append_format(out, "%.0f/%.0f ", json_real_value(commands),
                              json_real_value(json_object_get(node, "writes_per_second")));
        }
    }
    buf_append_byte(out, '\n');
    json_decref(look);
}

/* Runs top against a, as quickly as it goes; returns a line for each look after the first. */
static const char *watch(uint64_t count, const char *const *with_plans)
{
    static void (*const scripts[])(const char *, struct buf *) = {answer_a, answer_b, answer_c};
    struct buf summary = {0};
    plans = with_plans;
    for (int i = 0; i < NODES; i++) {
        asked[i] = 0;
        canned_open(&nodes[i], true);
        nodes[i].script = scripts[i];
    }
    const struct ctl_options options = {.given =
                                            CTL_BIT(CTL_OPTION_EVERY) | CTL_BIT(CTL_OPTION_JSON),
                                        .target = {.host = "127.0.0.1", .port = nodes[A].port},
                                        .count = count};
    unit_capture_begin();
    enum ctl_exit status = ctl_command_top.run(&options);
    const char *out = unit_capture_end().out;
    CU_ASSERT_EQUAL(status, count == 0 ? CTL_NO : CTL_OK);
    for (const char *end = strchr(out, '\n'); end != NULL; end = strchr(out, '\n')) {
        summarize(out, &summary);
        out = end + 1;
    }
    for (int i = 0; i < NODES; i++) {
        canned_close(&nodes[i]);
    }
    return unit_text_take(&summary);
}

#define WATCH(count, ...) watch(count, (const char *const[]){__VA_ARGS__})
#define DOWN "(ERR down) "

UNIT_TEST(ctl_top, compares_each_node_with_its_own_former_look)
{
    EXPECT_TEXT(WATCH(1, "+", "+", "+"), "10/1 20/1 30/1 \n");
    EXPECT_TEXT(WATCH(0, "-", "+", "+"), "");
}

UNIT_TEST(ctl_top, a_node_that_comes_back_has_no_rates_for_one_look)
{
    EXPECT_TEXT(WATCH(2, "+", "+", "-+"), "10/1 20/1 ? \n10/1 20/1 30/1 \n");
    EXPECT_TEXT(WATCH(2, "+", "+", "+-+"), "10/1 20/1 " DOWN "\n10/1 20/1 ? \n");
}

UNIT_TEST(ctl_top, keeps_the_members_while_no_node_answers)
{
    EXPECT_TEXT(WATCH(2, "+-+", "+-+", "-"), DOWN DOWN DOWN "\n? ? " DOWN "\n");
    /* In the silent look, each node that had answered was asked once, and no other. */
    CU_ASSERT_EQUAL(asked[A], 3);
    CU_ASSERT_EQUAL(asked[B], 3);
    CU_ASSERT_EQUAL(asked[C], 2);
}

UNIT_TEST(ctl_top, asks_another_member_and_later_returns_to_the_named_node)
{
    EXPECT_TEXT(WATCH(2, "+--+", "++-", "-"), DOWN "20/1 " DOWN "\n? " DOWN DOWN "\n");
}
