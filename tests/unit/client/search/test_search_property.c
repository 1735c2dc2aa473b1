/* test_search_property.c -- random queries through three nodes or three shards agree with a scan of
 * the keys. */
#include <inttypes.h>
#include <stdio.h>

#include "lib/unit.h"
#include "sim/lab_search.h"
#include "unit/client/forward/forward_lab.h"
#include "unit/client/search/spare_room.h"
#include "unit/replica/three_nodes.h"
#include "wire/reply_reader.h"

enum { SEEDS = 24, SHARDS_ONE_IN = 4, ROUNDS = 60, WAIT_MS_MAX = 2000, PAUSE_MS_MAX = 40 };

struct round {
    struct lab_client *client;
    bool has_shards;
    uint32_t commands_count;
    struct buf replies[LAB_SEARCH_COMMANDS_MAX];
};

static void run_for(const struct round *round, uint64_t ms)
{
    round->has_shards ? shard_lab_run(ms) : lab_run_for(&lab, ms);
}

/* False: the client does not get that many replies. */
static bool await_replies(const struct round *round, uint32_t count)
{
    for (uint32_t ms = 0; ms < WAIT_MS_MAX && round->client->replies_count < count; ms++) {
        run_for(round, 1);
    }
    return round->client->replies_count >= count;
}

/* Replaces the first page of a cursor with one reply that has all rows. False: a read has failed.
 */
static bool read_cursor(const struct round *round, struct buf *reply)
{
    struct lab_client *client = round->client;
    struct slice page = buf_slice(reply);
    struct buf rows = {0};
    uint64_t count = 0;
    int64_t total = -1;
    int64_t id = 1;
    while (id != 0 && page.size > 0 && reply_take(&page).count == 2) {
        const uint64_t size = reply_take(&page).count - 1;
        const int64_t first = reply_take(&page).integer;
        total = total < 0 ? first : total;
        count += size;
        for (uint64_t i = 0; i < size; i++) {
            buf_append_slice(&rows, reply_take_whole(&page));
        }
        id = reply_take(&page).integer;
        buf_clear(&client->replies);
        if (id != 0) {
            char line[64];
            const uint32_t before = client->replies_count;
            (void)snprintf(line, sizeof(line), "FT.CURSOR READ items %" PRId64, id);
            lab_client_say(client, line);
            (void)await_replies(round, before + 1);
            page = buf_slice(&client->replies);
        }
    }
    buf_clear(reply);
    buf_append_format(reply, "*%" PRIu64 "\r\n:%" PRId64 "\r\n", count + 1, total);
    buf_append_slice(reply, buf_slice(&rows));
    buf_deinit(&rows);
    return id == 0;
}

static void send_command(void *context, const struct slice *arguments, uint32_t count)
{
    struct round *round = context;
    round->commands_count++;
    lab_client_send(round->client, arguments, count);
}

/* Returns what is wrong, or NULL. Without faults every command must be answered. */
static const char *run_round(struct lab_search *search, struct round *round)
{
    struct lab_client *client = round->client;
    const uint32_t before = client->replies_count;
    round->commands_count = 0;
    lab_search_ask(search);
    if (!await_replies(round, before + round->commands_count)) {
        return "a command is not answered";
    }
    struct lab_search_answer answers[LAB_SEARCH_COMMANDS_MAX] = {0};
    struct slice replies = buf_slice(&client->replies);
    for (uint32_t i = 0; i < round->commands_count; i++) {
        const struct slice reply = reply_take_whole(&replies);
        if (reply_is_error(reply, "") && !lab_search_expects(reply)) {
            (void)fprintf(stderr, "%.*s", (int)reply.size, (const char *)reply.bytes);
            return "a command has failed";
        }
        buf_clear(&round->replies[i]);
        buf_append_slice(&round->replies[i], reply);
    }
    for (uint32_t i = 0; i < round->commands_count; i++) {
        const struct slice reply = buf_slice(&round->replies[i]);
        if (reply.size > 5 && memcmp(reply.bytes, "*2\r\n*", 5) == 0 &&
            !read_cursor(round, &round->replies[i])) {
            return "a cursor has failed";
        }
        answers[i].reply = buf_slice(&round->replies[i]);
    }
    const char *problem = lab_search_judge(search, answers);
    buf_clear(&client->replies);
    return problem;
}

static struct lab_search_figures run_seed(uint64_t seed)
{
    struct round round = {.has_shards = seed % SHARDS_ONE_IN == 0};
    struct prng prng;
    prng_init(&prng, seed);
    if (round.has_shards) {
        forward_lab_open(1);
    } else {
        (void)open_three(seed);
        expect(&clients[0], "CONFIG SET json-and-search yes", "+OK\r\n");
    }
    const struct lab_search_setup setup = {.seed = seed,
                                           .keys_count = LAB_SEARCH_KEYS_MAX,
                                           .has_cursors = true,
                                           .send = send_command,
                                           .context = &round};
    struct lab_search *search = lab_search_create(&setup);
    const char *problem = NULL;
    for (uint32_t i = 0; i < ROUNDS && problem == NULL; i++) {
        const uint32_t node = (uint32_t)prng_below(&prng, 3);
        round.client = round.has_shards ? shard_lab_client(node) : &clients[node];
        if (node > 0) {
            use_up_spare_room(round.client->node->replica);
        }
        problem = run_round(search, &round);
        run_for(&round, prng_below(&prng, 2) * prng_below(&prng, PAUSE_MS_MAX));
    }
    if (problem != NULL) {
        lab_fail(round.client->node->lab, "seed %" PRIu64 ": %s", seed, problem);
    }
    for (uint32_t i = 0; i < LAB_SEARCH_COMMANDS_MAX; i++) {
        buf_deinit(&round.replies[i]);
    }
    const struct lab_search_figures figures = lab_search_figures(search);
    lab_search_destroy(search);
    round.has_shards ? shard_lab_close() : close_three();
    return figures;
}

/* SEARCH_SEEDS in the environment asks for a longer run. */
UNIT_TEST(search_property, queries_agree_with_a_scan_of_the_keys)
{
    const char *wanted = getenv("SEARCH_SEEDS");
    const uint64_t seeds = wanted == NULL ? SEEDS : strtoull(wanted, NULL, 10);
    struct lab_search_figures sum = {0};
    for (uint64_t seed = 1; seed <= seeds && lab.failures == 0; seed++) {
        const struct lab_search_figures figures = run_seed(seed);
        sum.queries += figures.queries;
        sum.matches += figures.matches;
    }
    CU_ASSERT(sum.queries > seeds * ROUNDS);
    CU_ASSERT(sum.matches > 2 * sum.queries);
}
