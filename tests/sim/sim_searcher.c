/* sim_searcher.c -- see sim_searcher.h. */
#include "sim/sim_searcher.h"

#include "base/hash.h"
#include "command/command_modules.h"
#include "replica/service.h"

enum { SEEDS_ONE_IN = 4, KEYS_MIN = 6, KEYS_MAX = 12, PACE_MS = 60, MOVE_ONE_IN = 2 };

_Static_assert((int)LAB_SEARCH_COMMANDS_MAX <= (int)SIM_LINE_COMMANDS_MAX, "a round fits a line");

static void send_command(void *context, const struct slice *arguments, uint32_t count)
{
    (void)sim_asker_send(context, arguments, count);
}

static void ask(struct sim_asker *asker)
{
    struct sim_searcher *searcher = asker->context;
    if (asker->line.sim->has_old_shards ||
        !modules_are_all_on(replica_keyspace(asker->line.client.node->replica))) {
        return;
    }
    if (searcher->search == NULL) {
        struct lab_search_setup setup = {.send = send_command, .context = asker};
        setup.seed = sim_asker_below(asker, UINT64_MAX);
        setup.keys_count = KEYS_MIN + (uint32_t)sim_asker_below(asker, KEYS_MAX - KEYS_MIN + 1);
        for (uint32_t i = 0; i < LAB_SEARCH_TAGS; i++) {
            setup.tags[i] = sim_asker_tag(asker, i);
        }
        searcher->search = lab_search_create(&setup);
    }
    if (lab_search_suits_level(
            searcher->search, keyspace_level(replica_keyspace(asker->line.client.node->replica)))) {
        lab_search_ask(searcher->search);
    }
}

static void judge(struct sim_asker *asker)
{
    struct sim_searcher *searcher = asker->context;
    struct lab_search_answer answers[SIM_LINE_COMMANDS_MAX] = {0};
    for (uint32_t i = 0; i < asker->answers_count; i++) {
        if (asker->answers[i].outcome == SIM_DONE) {
            answers[i].reply = buf_slice(&asker->answers[i].reply);
        }
        answers[i].may_come_late = asker->answers[i].outcome == SIM_MAYBE;
    }
    const char *problem = lab_search_judge(searcher->search, answers);
    if (problem != NULL) {
        lab_fail(&asker->line.sim->lab, "searcher: %s", problem);
    }
    searcher->queries = lab_search_figures(searcher->search).queries;
    /* The next query often goes to another node than the last write. */
    if (sim_asker_below(asker, MOVE_ONE_IN) == 0) {
        sim_line_hang_up(&asker->line);
    }
}

void sim_searcher_init(struct sim_searcher *searcher, struct sim *sim, uint64_t seed)
{
    static const struct sim_asker_hooks hooks = {ask, judge};
    if (hash_mix(seed, 64) % SEEDS_ONE_IN == 0) {
        sim_asker_init(&searcher->asker, sim, "searcher", &hooks, searcher);
        searcher->asker.line.client.is_plain = true;
        searcher->asker.expects = lab_search_expects;
        searcher->asker.pace_ms += PACE_MS;
    }
}

void sim_searcher_act(struct sim_searcher *searcher, bool may_begin)
{
    if (searcher->asker.hooks != NULL) {
        sim_asker_act(&searcher->asker, may_begin);
    }
}

static void ask_queries(struct sim_asker *asker)
{
    const struct sim_searcher *searcher = asker->context;
    lab_search_ask_queries(searcher->search);
}

void sim_searcher_check_end(struct sim_searcher *searcher)
{
    static const struct sim_asker_hooks hooks = {ask_queries, judge};
    /* If keys have expired since the last scan, only the second round can be compared. */
    for (uint32_t i = 0; i < 2 && searcher->search != NULL; i++) {
        if (lab_search_has_index(searcher->search)) {
            sim_asker_run_round(&searcher->asker, &hooks);
        }
    }
}

void sim_searcher_close(struct sim_searcher *searcher)
{
    if (searcher->asker.hooks != NULL) {
        sim_asker_close(&searcher->asker);
    }
    if (searcher->search != NULL) {
        lab_search_destroy(searcher->search);
    }
}
