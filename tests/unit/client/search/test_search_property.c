/* test_search_property.c -- random queries through three nodes agree with a scan of the keys. */
#include <stdio.h>

#include "lib/unit.h"
#include "sim/lab_search.h"
#include "unit/replica/three_nodes.h"
#include "wire/reply_reader.h"

enum { SEEDS = 24, ROUNDS = 60, WAIT_MS_MAX = 2000, PAUSE_MS_MAX = 40 };

struct round {
    struct lab_client *client;
    uint32_t commands_count;
};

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
    for (uint32_t ms = 0; client->replies_count < before + round->commands_count; ms++) {
        if (ms == WAIT_MS_MAX) {
            return "a command is not answered";
        }
        lab_run_for(&lab, 1);
    }
    struct lab_search_answer answers[LAB_SEARCH_COMMANDS_MAX] = {0};
    struct slice replies = buf_slice(&client->replies);
    for (uint32_t i = 0; i < round->commands_count; i++) {
        const struct slice reply = reply_take_whole(&replies);
        if (reply_is_error(reply, "") && !lab_search_expects(reply)) {
            (void)fprintf(stderr, "%.*s", (int)reply.size, (const char *)reply.bytes);
            return "a command has failed";
        }
        answers[i].reply = reply;
    }
    const char *problem = lab_search_judge(search, answers);
    buf_clear(&client->replies);
    return problem;
}

static struct lab_search_figures run_seed(uint64_t seed)
{
    (void)open_three(seed);
    expect(&clients[0], "CONFIG SET json-and-search yes", "+OK\r\n");
    struct round round = {0};
    const struct lab_search_setup setup = {
        .seed = seed, .keys_count = LAB_SEARCH_KEYS_MAX, .send = send_command, .context = &round};
    struct lab_search *search = lab_search_create(&setup);
    const char *problem = NULL;
    for (uint32_t i = 0; i < ROUNDS && problem == NULL; i++) {
        round.client = &clients[prng_below(&lab.prng, 3)];
        problem = run_round(search, &round);
        lab_run_for(&lab, prng_below(&lab.prng, 2) * prng_below(&lab.prng, PAUSE_MS_MAX));
    }
    if (problem != NULL) {
        lab_fail(&lab, "%s", problem);
    }
    const struct lab_search_figures figures = lab_search_figures(search);
    lab_search_destroy(search);
    close_three();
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
