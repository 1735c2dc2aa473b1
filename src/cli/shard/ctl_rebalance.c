/* ctl_rebalance.c -- quorumctl rebalance, and quorumctl shard drain, move and remove. */
#include <stdio.h>
#include <string.h>

#include "base/mem.h"
#include "base/number.h"
#include "cli/ctl_clock.h"
#include "cli/ctl_commands.h"
#include "cli/ctl_interrupt.h"
#include "cli/shard/shard_admit.h"
#include "cli/shard/shard_complain.h"
#include "cli/shard/shard_measure.h"
#include "cli/shard/shard_mover.h"
#include "cli/shard/shard_review.h"
#include "cli/source_options.h"

enum goal { GOAL_EVEN, GOAL_DRAIN, GOAL_MOVE, GOAL_REMOVE };

static const char *const goal_commands[] = {[GOAL_EVEN] = "rebalance",
                                            [GOAL_DRAIN] = "shard drain",
                                            [GOAL_MOVE] = "shard move",
                                            [GOAL_REMOVE] = "shard remove"};

/* What GOAL_EVEN evens out. */
enum measure { BY_SLOTS, BY_SIZE, BY_LOAD, MEASURES };

static const char *const measure_names[MEASURES] = {"slots", "size", "load"};

struct job {
    const struct ctl_options *options;
    enum goal goal;
    enum measure by;
    uint32_t shard;        /* to drain, to move to, or to remove */
    const char *address;   /* the Raft address that names that shard, or NULL */
    struct slot_set slots; /* to move */
    uint64_t named;        /* a bit for each shard that the command line names */
    uint64_t excluded;
    struct ctl_link link;
    struct shard_lock lock;
    struct shard_weights *weights;
    struct shard_plan plan;
};

/* ---- Reaching the cluster ---- */

/* False, with the cause in why: the shards that --wait-for-shards asks for are not all there. */
static bool has_shards(struct job *job, char why[CTL_SHARD_TEXT_BYTES])
{
    const struct ctl_shards *view = &job->link.view;
    if (shard_lock_refresh(&job->lock) != LINK_OK) {
        (void)snprintf(why, CTL_SHARD_TEXT_BYTES, "no node responds (%s)", job->link.error);
        return false;
    }
    uint32_t online = 0;
    for (uint32_t i = 0; i < view->count && view->standing != CTL_STANDING_JOINING; i++) {
        online += view->shards[i].is_online;
    }
    (void)snprintf(why, CTL_SHARD_TEXT_BYTES, "%u online%s%.400s", online,
                   view->problem[0] == '\0' ? "" : "; ", view->problem);
    return online >= job->options->awaited_shards || view->standing == CTL_STANDING_UNKNOWN ||
           view->standing == CTL_STANDING_REMOVED;
}

static void await_shards(struct job *job)
{
    char said[CTL_SHARD_TEXT_BYTES] = "";
    char why[CTL_SHARD_TEXT_BYTES];
    while (!has_shards(job, why) && ctl_remedy(job->link.error)[0] == '\0' &&
           !ctl_is_interrupted()) {
        if (strcmp(why, said) != 0) {
            printf("Waiting for %llu shards: %s.\n",
                   (unsigned long long)job->options->awaited_shards, why);
            (void)fflush(stdout);
            memcpy(said, why, sizeof(said));
        }
        ctl_link_pause();
    }
}

static enum ctl_exit check_shards(const struct job *job)
{
    const struct ctl_shards *view = &job->link.view;
    uint32_t receivers = 0;
    for (uint32_t i = 0; i < LIMIT_SHARDS; i++) {
        bool exists = ctl_shards_find(view, i) != NULL;
        if (!exists && (job->named >> i & 1) != 0) {
            return shard_complain("there is no shard %u; quorumctl shards lists the shards", i);
        }
        if (exists && ctl_shards_find(view, i)->has_conflict) {
            return shard_complain(CTL_SHARD_CONFLICT "; " CTL_SHARD_CONFLICT_REMEDY, i);
        }
        receivers += exists && (job->excluded >> i & 1) == 0;
    }
    if (receivers == 0) {
        return shard_complain(
            "no shard is left to take slots. Exclude fewer shards, or add one with --shard-of");
    }
    return CTL_OK;
}

static enum ctl_exit reach_cluster(struct job *job)
{
    if (ctl_options_has(job->options, CTL_OPTION_WAIT_FOR_SHARDS)) {
        await_shards(job);
    }
    if (ctl_is_interrupted()) {
        return CTL_NO;
    }
    if (shard_lock_refresh(&job->lock) != LINK_OK) {
        return ctl_complain(&job->link.at, job->link.error);
    }
    char why[CTL_SHARD_COMPLAINT_BYTES];
    if (!ctl_shards_are_current(&job->link.view, why)) {
        return ctl_complain(&job->link.at, why);
    }
    if (job->link.view.standing == CTL_STANDING_ALONE && job->goal != GOAL_EVEN) {
        return shard_complain(
            "the cluster is not sharded. To add a shard, start its nodes with --shard-of");
    }
    if (job->address != NULL) {
        const struct ctl_shard *shard = ctl_shards_find_at(&job->link.view, job->address);
        if (shard == NULL) {
            return shard_complain(
                "no shard has a node with the Raft address %s; quorumctl shards lists the shards",
                job->address);
        }
        job->shard = shard->number;
        job->named |= UINT64_C(1) << job->shard;
        job->excluded |= (uint64_t)(job->goal == GOAL_DRAIN) << job->shard;
    }
    return check_shards(job);
}

/* ---- Moving slots ---- */

static void plan_with_weights(struct job *job)
{
    const struct ctl_shards *view = &job->link.view;
    shard_plan_release(&job->plan);
    if (job->goal == GOAL_EVEN) {
        shard_plan_even(view, job->weights, job->excluded, &job->plan);
    } else if (job->goal == GOAL_DRAIN) {
        shard_plan_drain(view, job->weights, job->shard, job->excluded, &job->plan);
    } else {
        shard_plan_move(view, job->weights, &job->slots, job->shard, &job->plan);
    }
}

/* Measuring reads through all keys, so it waits until there is something to move. A shard that
 * cannot tell, such as one of version 0.3.0, keeps its estimates. False: it was interrupted. */
static bool make_plan(struct job *job)
{
    char error[CTL_ERROR_BYTES];
    uint64_t wanted = 0;
    shard_weights_estimate(&job->link.view, job->weights);
    plan_with_weights(job);
    for (const struct planned_move *move = job->plan.moves;
         move != job->plan.moves + job->plan.count; move++) {
        wanted |= UINT64_C(1) << move->from | UINT64_C(1) << move->to;
    }
    bool is_measured = wanted == 0 || shard_measure_data(&job->lock, wanted, job->weights, error);
    if (ctl_is_interrupted()) {
        return false;
    }
    plan_with_weights(job);
    if (!is_measured && shard_plan_totals(&job->plan).keys > 0) {
        printf("Assuming that slots are equally large, because they cannot be measured (%s).\n",
               error);
    }
    return true;
}

static void print_result(const struct job *job)
{
    if (job->link.view.standing == CTL_STANDING_ALONE) {
        puts("The cluster is not sharded, so there is nothing to move.");
    } else if (job->goal == GOAL_EVEN) {
        puts("The slots are spread evenly.");
    } else if (job->goal == GOAL_MOVE) {
        printf("Shard %u owns these slots.\n", job->shard);
    } else if (job->shard == 0) {
        puts("Shard 0 owns no slots. It keeps the catalog of the cluster, so its nodes must keep "
             "running.\nTo keep it empty, always use --exclude 0 when you rebalance or drain.");
    } else {
        printf("Shard %u owns no slots. Remove it before the next rebalance fills it again: "
               "quorumctl shard remove %u\n",
               job->shard, job->shard);
    }
}

/* Prints the plan. False: it must not run. */
static bool review(struct job *job)
{
    const struct ctl_shards *view = &job->link.view;
    /* The operator may take longer than the lease. After this, the link locks again. */
    ctl_link_disconnect(&job->link);
    shard_review_print(view, &job->plan);
    if (job->goal != GOAL_MOVE && !ctl_options_has(job->options, CTL_OPTION_TO)) {
        shard_review_print_drains(view, &job->plan, ~job->excluded, job->goal == GOAL_DRAIN);
    }
    if (!shard_review_online(view, &job->plan) || !shard_review_disks(view, &job->plan) ||
        !shard_review_capacity(view, job->weights, &job->plan) ||
        (!ctl_options_has(job->options, CTL_OPTION_IGNORE_MEMORY) &&
         !shard_review_memory(view, job->weights, &job->plan))) {
        return false;
    }
    if (shard_review_warn_of_sentinel_clients(view, &job->plan) &&
        !ctl_options_has(job->options, CTL_OPTION_YES) &&
        !ctl_options_has(job->options, CTL_OPTION_DRY_RUN) &&
        !ctl_confirm("Type yes to move the slots anyway: ", "yes")) {
        (void)shard_complain("nothing was moved; --yes moves the slots without asking");
        return false;
    }
    return true;
}

/* Lets later drains know of this one, even if it is interrupted. False: the cluster cannot record
 * it, and the link has the cause. */
static bool record_drain(struct job *job)
{
    enum { TRIES_MAX = 3 };
    if (job->goal != GOAL_DRAIN || ctl_options_has(job->options, CTL_OPTION_DRY_RUN) ||
        ctl_shards_find(&job->link.view, job->shard)->drained == CTL_FACT_YES) {
        return true;
    }
    enum link_result result = LINK_RETRY;
    for (int i = 0; i < TRIES_MAX && result == LINK_RETRY; i++) {
        result = ctl_link_request(&job->link, "MARK-DRAINED", NULL, job->shard, NULL);
    }
    return result == LINK_OK;
}

/* Reviews the plan, and carries it out unless this is a dry run. */
static bool execute(struct job *job)
{
    bool is_possible = review(job);
    double begun_ms = ctl_clock_ms(CLOCK_MONOTONIC);
    if (ctl_options_has(job->options, CTL_OPTION_DRY_RUN)) {
        puts("This was a dry run: nothing was moved.");
        return is_possible;
    }
    if (!is_possible) {
        return false;
    }
    (void)record_drain(job); /* it is tried again, and reported, when the shard is empty */
    if (!shard_mover_run(&job->lock, &job->plan)) {
        return false;
    }
    printf("Finished the plan in %.1f s.\n", (ctl_clock_ms(CLOCK_MONOTONIC) - begun_ms) / 1000);
    return true;
}

/* Waits for other moves, unless this is a dry run. */
static bool prepare(struct job *job)
{
    if (!ctl_options_has(job->options, CTL_OPTION_DRY_RUN)) {
        return shard_mover_await_others(&job->lock) && check_shards(job) == CTL_OK;
    }
    for (uint32_t i = 0; i < job->link.view.moves_count; i++) {
        if (ctl_move_is_running(&job->link.view.moves[i])) {
            puts("Moves are running. This plan does not count them.");
            break;
        }
    }
    return true;
}

/* A shard may register, or somebody may move slots, while a plan runs. So it plans again, until
 * nothing is left to do. */
static enum ctl_exit move_slots(struct job *job)
{
    enum { PLANS_MAX = 5 };
    for (int plans = 0; plans < PLANS_MAX; plans++) {
        if (!prepare(job) || !make_plan(job)) {
            return CTL_NO;
        }
        if (job->plan.count == 0) {
            if (!record_drain(job)) {
                printf("The cluster did not record this drain, which needs feature level 6 (%s). "
                       "To be sure that later drains leave the shard empty, use --exclude %u.\n",
                       job->link.error, job->shard);
            }
            print_result(job);
            return CTL_OK;
        }
        if (!execute(job)) {
            return CTL_NO;
        }
        if (ctl_options_has(job->options, CTL_OPTION_DRY_RUN)) {
            return CTL_OK;
        }
    }
    return shard_complain("the slot map keeps changing. Stop whatever else moves slots or adds "
                          "shards, and run this command again");
}

/* ---- Balancing by size or load ---- */

static bool measure(struct job *job)
{
    char error[CTL_ERROR_BYTES];
    shard_weights_estimate(&job->link.view, job->weights);
    bool is_measured =
        shard_measure_data(&job->lock, ~job->excluded, job->weights, error) &&
        (job->by == BY_SIZE || shard_measure_load(&job->lock, ~job->excluded, job->weights, error));
    if (!is_measured && !ctl_is_interrupted()) {
        (void)shard_complain("cannot measure the slots (%s), so nothing was moved. --by %s needs "
                             "online shards of version 0.4.0 or later, and a user who may run "
                             "CLUSTER SLOT-STATS; --by slots does not",
                             error, measure_names[job->by]);
    }
    return is_measured && !ctl_is_interrupted();
}

/* It plans only once, because weights keep changing. */
static enum ctl_exit balance_slots(struct job *job)
{
    /* Nodes sample their operations, so with fewer than these a plan would follow chance. */
    enum { OPERATIONS_A_SECOND_MIN = 5000 };
    if (!prepare(job) || !measure(job)) {
        return CTL_NO;
    }
    struct shard_balance_result result;
    const struct shard_balance balance = {.shards = &job->link.view,
                                          .weights = job->weights,
                                          .values = job->by == BY_SIZE ? job->weights->bytes
                                                                       : job->weights->operations,
                                          .excluded = job->excluded};
    shard_balance_plan(&balance, &job->plan, &result);
    if (job->by == BY_LOAD && result.mean / SHARD_MEASURE_LOAD_SECONDS < OPERATIONS_A_SECOND_MIN) {
        printf("The shards average under %d operations a second, which is too little to balance.\n",
               OPERATIONS_A_SECOND_MIN);
        return CTL_OK;
    }
    if (result.mean == 0) {
        puts("The shards hold no data, so there is nothing to balance.");
        return CTL_OK;
    }
    if (job->plan.count > 0 && !execute(job)) {
        return CTL_NO;
    }
    shard_review_print_balance(&balance, &result);
    if (job->plan.count == 0) {
        puts(result.uneven == 0 ? "The shards are balanced." : "No move would improve this.");
    }
    return CTL_OK;
}

static enum ctl_exit reach_goal(struct job *job)
{
    bool is_unattended = ctl_options_has(job->options, CTL_OPTION_WAIT_FOR_SHARDS);
    if (job->link.view.standing == CTL_STANDING_ALONE) {
        print_result(job);
        return CTL_OK;
    }
    if (!ctl_options_has(job->options, CTL_OPTION_DRY_RUN) &&
        !shard_lock_take(&job->lock, goal_commands[job->goal], is_unattended)) {
        return CTL_NO;
    }
    job->weights = mem_alloc(sizeof(*job->weights));
    enum ctl_exit status = job->by == BY_SLOTS ? move_slots(job) : balance_slots(job);
    mem_free(job->weights);
    return status;
}

/* ---- Removing a shard ---- */

static enum ctl_exit remove_shard(struct job *job)
{
    const struct ctl_shard *shard = ctl_shards_find(&job->link.view, job->shard);
    struct buf nodes = {0};
    for (uint32_t i = 0; i < shard->nodes_count; i++) {
        buf_append_format(&nodes, "  %s at %s\n", shard->nodes[i].id, shard->nodes[i].raft);
    }
    buf_append_byte(&nodes, '\0');
    enum link_result result = ctl_link_request(&job->link, "REMOVE-SHARD", NULL, job->shard, NULL);
    if (result == LINK_OK) {
        printf("Shard %u was removed. Stop its nodes, and delete their data directories:\n%s",
               job->shard, (const char *)buf_slice(&nodes).bytes);
    }
    buf_deinit(&nodes);
    return result == LINK_OK ? CTL_OK : ctl_complain(&job->link.at, job->link.error);
}

/* ---- Command lines ---- */

static enum ctl_exit run_job(struct job *job)
{
    enum { ANSWER_SECONDS = 4 }; /* leaves time to renew the lease through another node */
    job->link = (struct ctl_link){.named = job->options->target, .answer_seconds = ANSWER_SECONDS};
    job->lock = (struct shard_lock){.link = &job->link, .lease_ms = SHARD_LOCK_LEASE_MS};
    job->named |= job->options->excluded_shards;
    job->excluded |= job->options->excluded_shards;
    ctl_interrupt_catch();
    enum ctl_exit status = reach_cluster(job);
    if (status == CTL_OK && job->goal == GOAL_REMOVE) {
        status = remove_shard(job);
    } else if (status == CTL_OK) {
        status = reach_goal(job);
        if (ctl_options_has(job->options, CTL_OPTION_DRY_RUN)) {
            shard_review_print_scripts(&job->link.view);
        }
    }
    shard_lock_release(&job->lock);
    ctl_link_close(&job->link);
    shard_plan_release(&job->plan);
    if (status != CTL_OK && ctl_is_interrupted()) {
        (void)shard_complain(
            "interrupted. Finished moves remain; run the command again to continue");
    }
    return status;
}

static enum ctl_exit run_rebalance(const struct ctl_options *options)
{
    if (options->awaited_shards > LIMIT_SHARDS) {
        return ctl_usage("rebalance", "a cluster has at most 64 shards (--wait-for-shards)");
    }
    struct job job = {.options = options, .goal = GOAL_EVEN};
    while (options->by != NULL && strcmp(options->by, measure_names[job.by]) != 0) {
        if (++job.by == MEASURES) {
            return ctl_usage("rebalance", "--by must be slots, size or load");
        }
    }
    return run_job(&job);
}

#define OPTIONS_OF_MOVES                                                                           \
    (CTL_BIT(CTL_OPTION_DRY_RUN) | CTL_BIT(CTL_OPTION_YES) | CTL_BIT(CTL_OPTION_IGNORE_MEMORY))
#define OPTIONS_OF_DRAIN (CTL_BIT(CTL_OPTION_TO) | CTL_BIT(CTL_OPTION_EXCLUDE))
#define OPTIONS_OF_REPLACE                                                                         \
    (CTL_BIT(CTL_OPTION_WITH) | CTL_BIT(CTL_OPTION_FROM_BACKUP) | CTL_BIT(CTL_OPTION_EMPTY) |      \
     SOURCE_OPTIONS)

/* These return what is wrong with the command line, or NULL. */

static const char *read_action(const struct ctl_options *options, struct job *job)
{
    const char *action = options->arguments[0];
    int count = options->arguments_count;
    if (strcmp(action, "drain") == 0 && count == 2) {
        job->goal = GOAL_DRAIN;
        return NULL;
    }
    if (strcmp(action, "remove") == 0 && count == 2) {
        job->goal = GOAL_REMOVE;
        return (options->given & (OPTIONS_OF_MOVES | OPTIONS_OF_DRAIN)) == 0
                   ? NULL
                   : "remove takes only the options of the connection";
    }
    if (strcmp(action, "move") != 0 || count != 3) {
        return "the arguments must be drain N, move SLOTS N, remove N, replace N, or admit. To add "
               "a shard, use quorumctl init add-shard, or start its nodes with shard-of";
    }
    job->goal = GOAL_MOVE;
    if (!slot_set_parse(slice_of_string(options->arguments[1]), &job->slots)) {
        return "SLOTS are numbers from 0 to 16383, or ranges of them, such as 0-99,105";
    }
    return (options->given & OPTIONS_OF_DRAIN) == 0 ? NULL : "only drain takes --to and --exclude";
}

static const char *read_shards(const struct ctl_options *options, struct job *job)
{
    uint64_t number = 0;
    const char *text = options->arguments[options->arguments_count - 1];
    job->address = strchr(text, ':') != NULL ? text : NULL;
    if ((job->address == NULL && !number_parse_uint64(slice_of_string(text), &number)) ||
        number >= LIMIT_SHARDS || options->to >= LIMIT_SHARDS) {
        return "a shard is a number from 0 to 63, as quorumctl shards lists it";
    }
    if (job->address == NULL) {
        job->shard = (uint32_t)number;
        job->named = UINT64_C(1) << number;
        job->excluded = job->goal == GOAL_DRAIN ? job->named : 0;
    }
    if (!ctl_options_has(options, CTL_OPTION_TO)) {
        return NULL;
    }
    job->named |= UINT64_C(1) << options->to;
    job->excluded = ~(UINT64_C(1) << options->to);
    return job->address == NULL && options->to == number
               ? "--to must name another shard than the drained one"
               : NULL;
}

static enum ctl_exit run_shard(const struct ctl_options *options)
{
    struct job job = {.options = options};
    if (strcmp(options->arguments[0], "replace") == 0) {
        return ctl_shard_replace(options);
    }
    if ((options->given & OPTIONS_OF_REPLACE) != 0) {
        return ctl_usage("shard",
                         "only replace takes --with, --from, --until, --empty, --cluster and "
                         "--encryption-key");
    }
    if (strcmp(options->arguments[0], "admit") == 0) {
        bool is_bare = options->arguments_count == 1 &&
                       (options->given & ~(CTL_OPTIONS_NODE | CTL_BIT(CTL_OPTION_YES) |
                                           CTL_BIT(CTL_OPTION_FORCE))) == 0;
        return is_bare ? shard_admit(options)
                       : ctl_usage("shard", "admit takes only --force, --yes, and the options that "
                                            "name one of the rejected nodes");
    }
    if (ctl_options_has(options, CTL_OPTION_FORCE)) {
        return ctl_usage("shard", "only admit and replace take --force");
    }
    const char *mistake = read_action(options, &job);
    mistake = mistake != NULL ? mistake : read_shards(options, &job);
    return mistake != NULL ? ctl_usage("shard", mistake) : run_job(&job);
}

#define EXITS                                                                                      \
    "0 success, or nothing to do; 1 refused, failed or interrupted, as\n"                          \
    "the message explains; 2 invalid command line"

#define HELP_OF_MOVES                                                                              \
    "  --dry-run            print and check the plan, but move nothing. Also name\n"               \
    "                       the scripts whose keys span slots\n"                                   \
    "  --ignore-memory      start even if a target lacks memory. A cache then\n"                   \
    "                       evicts keys to make room. Any other target still\n"                    \
    "                       refuses keys that do not fit\n"                                        \
    "  -y, --yes            do not ask before the first slots leave a cluster whose\n"             \
    "                       nodes have a Sentinel port\n"

const struct ctl_command ctl_command_rebalance = {
    .name = "rebalance",
    .summary = "spread the slots, data or load evenly over the shards",
    .usage = "[--by slots|size|load] [--dry-run]\n"
             "       [--exclude N] [--wait-for-shards N]\n"
             "       [--ignore-memory] [--yes] [-h HOST] [-p PORT] [-a PASSWORD]",
    .help = "Moves slots until the shards are even in what --by names. Meanwhile the\n"
            "cluster keeps serving. A move that is rolled back for a passing cause, such as\n"
            "an election, is repeated. Only one rebalance or drain runs at a time.\n\n"
            "Ctrl-C cancels the running moves. Run the command again to continue, also if it\n"
            "was killed. See docs/sharding.md.\n\n"
            "  --by slots           give every shard the same number of slots, and choose\n"
            "                       those that keep the data even. This is the default\n"
            "  --by size            bring every shard's data within 10 % of the mean, as far\n"
            "                       as memory allows, and name slots that are too heavy\n"
            "  --by load            the same for operations, which it watches for 3 seconds\n"
            "  --exclude N          leave shard N as it is, for example a drained shard 0.\n"
            "                       N may be a list, such as 0,4-5\n"
            "  --wait-for-shards N  first wait, without a time limit, until a node responds\n"
            "                       and N shards are online\n" HELP_OF_MOVES,
    .exits = EXITS ".",
    .options = CTL_OPTIONS_NODE | OPTIONS_OF_MOVES | CTL_BIT(CTL_OPTION_EXCLUDE) |
               CTL_BIT(CTL_OPTION_WAIT_FOR_SHARDS) | CTL_BIT(CTL_OPTION_BY),
    .run = run_rebalance,
};

const struct ctl_command ctl_command_shard = {
    .name = "shard",
    .summary = "move slots, or drain, remove, replace or admit a shard",
    .usage = "drain N | move SLOTS N | remove N | admit [--force]\n"
             "       | replace N --with HOST:PORT (--from SOURCE | --empty) [--force]\n"
             "       " SOURCE_USAGE "\n"
             "       [--to N] [--exclude N] [--dry-run] [--ignore-memory] [--yes]\n"
             "       [-h HOST] [-p PORT] [-a PASSWORD]",
    .help = "  drain N       move all slots of shard N to the shards that have the fewest.\n"
            "                Drained shards get none, unless only they are left\n"
            "  move SLOTS N  move slots, such as 0-99,105, to shard N\n"
            "  remove N      remove shard N, which must own no slots. Then stop its nodes and\n"
            "                delete their data. Shard 0 can be drained, but not removed\n"
            "  replace N     make new, empty nodes shard N, whose nodes are all lost. It\n"
            "                shows what will be lost, and asks unless --yes is given. -h\n"
            "                and -p name a node of another shard. Run it again to\n"
            "                continue. See docs/recovery.md\n"
            "  admit         let the nodes at HOST:PORT serve as their shard, although they\n"
            "                were rejected as a copy. See docs/recovery.md\n\n"
            "For drain, move and remove, N may be the Raft address of a node of the shard.\n"
            "Slots move as with quorumctl rebalance: the cluster keeps serving, Ctrl-C\n"
            "cancels the running moves, and running the command again continues. See\n"
            "docs/sharding.md.\n\n"
            "  --with HOST:PORT     the Redis or TLS address of one of the new nodes\n"
            "  --from SOURCE        take the data from SOURCE. It may need space in $TMPDIR\n"
            "  --empty              give the new nodes no data\n"
            "  -f, --force          admit even if the shard is running on other nodes.\n"
            "                       Replace even if other new nodes have begun to, or if\n"
            "                       these took keys before they were rejected\n"
            "  --to N               drain to shard N only\n"
            "  --exclude N          do not drain to shard N, which may be a list: 0,4-5.\n"
            "                       For replace: shard N is lost for good too\n" HELP_OF_MOVES
            "\n" SOURCE_HELP,
    .exits = EXITS "; 4 replace cannot read its source,\nor write a temporary file.",
    .options = CTL_OPTIONS_NODE | OPTIONS_OF_MOVES | OPTIONS_OF_DRAIN | OPTIONS_OF_REPLACE |
               CTL_BIT(CTL_OPTION_FORCE),
    .arguments_min = 1,
    .arguments_max = 3,
    .run = run_shard,
};
