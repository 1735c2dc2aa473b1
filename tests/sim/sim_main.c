/* sim_main.c -- the simulator's command line; what it takes comes from the environment, by way of
 * make:
 *
 *     make sim SEED=n               one run, twice: both must come out the same
 *     make sim SEEDS=n [SEED=base]  n runs from a base that is drawn, or given
 *          JOBS=n                   in so many processes
 *          HISTORY=file             writes down what the clients of the (last) run saw
 *          SIM_LOGGER=1             shows what the nodes log
 *          CLOCKS=wild              runs for leases alone: with clocks that they allow for no read
 *                                   may be stale, with others the checker must find one
 *          LIVENESS=1               checks recovery under load instead (sim_liveness.h)
 *          ARCHIVES=n               archives the logs of every run up to n times, with other faults
 *     make sim-shards ...           the same with several shards (sim_shards.h), but for CLOCKS
 *
 * SIGINT ends it after the present run. The first line names seed and commit, the last one says how
 * to do it again. Ends at the first run that fails, with exit status 1; every 20th run is made
 * twice and the two are compared. A kind of fault that is significantly rarer than its floor
 * (lab_fault.h, lab_floor.h) fails the search, too. So does an exception of an oracle that is
 * significantly more common than its ceiling (lab_excuse.h).
 */
#include <inttypes.h>
#include <malloc.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/time.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "base/logger.h"
#include "base/min_max.h"
#include "base/slab.h"
#include "base/version.h"
#include "sim/lab_excuse.h"
#include "sim/lab_floor.h"
#include "sim/lab_rows.h"
#include "sim/sim_replace.h"
#include "sim/sim_shards.h"

enum {
    JOBS_MAX = 64,
    TWICE_EVERY = 20,
    /* Processor time of one run: it hangs. */
    RUN_SECONDS_MAX = 60,
    LINE_BYTES = 80,
};

/* What a process leaves for its parent; shared memory. */
struct job {
    uint64_t seed;           /* of the present run */
    char replay[LINE_BYTES]; /* how to see it again, for signal handlers */
    bool has_failed;
    uint64_t twice;
    double cpu_seconds;
    struct sim_totals totals;
};

struct plan {
    uint64_t base;
    uint64_t runs;
    uint32_t jobs_count;
    const char *history_file;
    struct job *jobs;
};

static bool has_shards;
static bool checks_liveness;
static struct job *own_job; /* for signal handlers */
static volatile sig_atomic_t is_stopped;

static uint64_t number_from(const char *name, uint64_t otherwise)
{
    const char *text = getenv(name);
    return text == NULL || *text == '\0' ? otherwise : strtoull(text, NULL, 10);
}

static uint64_t draw_seed(void)
{
    struct timespec now;
    (void)clock_gettime(CLOCK_REALTIME, &now);
    return ((uint64_t)now.tv_sec * 1000000000u + (uint64_t)now.tv_nsec) % 1000000000000u;
}

/* An assertion failed, or the run does not end. */
static void on_fatal(int signal_number)
{
    const char *reason = signal_number == SIGPROF ? "the run does not end" : "the run crashed";
    own_job->has_failed = true;
    (void)!write(STDERR_FILENO, reason, strlen(reason));
    (void)!write(STDERR_FILENO, own_job->replay, strlen(own_job->replay));
    _exit(1);
}

/* What the core says when it stops the process; altered states are the run's to judge. */
static void print_error(enum logger_level level, const char *line, void *context)
{
    (void)level;
    (void)context;
    if (strstr(line, "have diverged") == NULL && strstr(line, "has diverged") == NULL) {
        (void)fprintf(stderr, "%s\n", line);
    }
}

/* The present run is the last. */
static void on_stop(int signal_number)
{
    (void)signal_number;
    is_stopped = 1;
}

static void watch_run(void)
{
    struct itimerval limit = {.it_value = {.tv_sec = RUN_SECONDS_MAX}};
    (void)setitimer(ITIMER_PROF, &limit, NULL);
}

/* CLOCKS=wild. Returns the exit status. */
static int try_clocks(const struct plan *plan)
{
    enum { WILD_RUNS_MIN = 100 }; /* fewer may have no stale read, as when one seed is repeated */
    struct sim_totals allowed = {0};
    struct sim_totals wild = {0};
    logger_set_level(LOGGER_ERROR);
    while (allowed.runs < plan->runs && allowed.failed == 0) {
        (void)sim_run(plan->base + allowed.runs, SIM_CLOCKS_ALLOWED, &allowed, NULL);
    }
    while (wild.runs < max_u64(plan->runs, WILD_RUNS_MIN) && wild.not_linearizable == 0) {
        (void)sim_run(plan->base + wild.runs, SIM_CLOCKS_WILD, &wild, NULL);
    }
    bool is_right = allowed.failed == 0 && wild.not_linearizable > 0;
    printf("%" PRIu64 " runs with clocks that leases allow for: %s\n"
           "%" PRIu64 " with others: %s\n%d passed, %d failed\n",
           allowed.runs, allowed.failed == 0 ? "no read was stale" : "one failed", wild.runs,
           wild.not_linearizable > 0 ? "a stale read, as it has to be" : "no stale read was found",
           is_right, !is_right);
    return is_right ? 0 : 1;
}

static const char *target_name(void)
{
    static char name[64];
    const int size = snprintf(name, sizeof(name), "%s%s", has_shards ? "sim-shards" : "sim",
                              checks_liveness      ? " LIVENESS=1"
                              : lab_rows_are_drawn ? " COLD=1"
                                                   : "");
    if (sim_archive_histories > 0) {
        (void)snprintf(name + size, sizeof(name) - (size_t)size, " ARCHIVES=%" PRIu64,
                       sim_archive_histories);
    }
    return name;
}

static uint64_t run_seed(uint64_t seed, struct sim_totals *totals, struct buf *history)
{
    slab_trim_silently();
    uint64_t trace;
    if (checks_liveness) {
        trace = sim_liveness_run(seed, has_shards, totals);
    } else if (has_shards) {
        trace = sim_shards_run(seed, totals, history);
        trace ^= sim_replace_run(seed, totals);
    } else {
        trace = sim_run(seed, SIM_CLOCKS_DRAWN, totals, history);
    }
    lab_excuse_collect(totals->excused);
    return trace;
}

static void add(struct sim_totals *sum, const struct sim_totals *one)
{
    sum->runs += one->runs;
    sum->failed += one->failed;
    sum->calm_runs += one->calm_runs;
    sum->simulated_ms += one->simulated_ms;
    sum->replies += one->replies;
    sum->unknowns += one->unknowns;
    sum->refusals += one->refusals;
    sum->entries += one->entries;
    sum->packets += one->packets;
    sum->turns += one->turns;
    sum->snapshots += one->snapshots;
    sum->installs += one->installs;
    sum->log_reads += one->log_reads;
    sum->replays += one->replays;
    sum->changes += one->changes;
    sum->judged += one->judged;
    sum->typed += one->typed;
    sum->entered += one->entered;
    sum->sketched += one->sketched;
    sum->points += one->points;
    for (int i = 0; i < SIM_ARCHIVE_COUNTS; i++) {
        sum->archives.counts[i] += one->archives.counts[i];
        sum->archives.squares[i] += one->archives.squares[i];
    }
    if (one->configurations_max > sum->configurations_max) {
        sum->configurations_max = one->configurations_max;
    }
    for (int i = 0; i < SIM_SHARD_COUNTS; i++) {
        sum->shards[i] += one->shards[i];
        sum->shard_squares[i] += one->shard_squares[i];
    }
    for (int i = 0; i < LAB_FAULTS; i++) {
        sum->faults.counts[i] += one->faults.counts[i];
        sum->squares.counts[i] += one->squares.counts[i];
    }
    for (int i = 0; i < LIVE_EVENTS; i++) {
        sum->live[i] += one->live[i];
    }
    for (int i = 0; i < LAB_EXCUSES; i++) {
        sum->excused[i] += one->excused[i];
    }
}

static void add_run(struct sim_totals *sum, struct sim_totals *run)
{
    for (int i = 0; i < SIM_SHARD_COUNTS; i++) {
        run->shard_squares[i] = run->shards[i] * run->shards[i];
    }
    for (int i = 0; i < LAB_FAULTS; i++) {
        run->squares.counts[i] = run->faults.counts[i] * run->faults.counts[i];
    }
    add(sum, run);
}

static bool run_one(struct job *job, uint64_t seed, bool is_twice, struct buf *history)
{
    job->seed = seed;
    (void)snprintf(job->replay, sizeof(job->replay), "\nreplay: make %s SEED=%" PRIu64 "\n",
                   target_name(), seed);
    watch_run();
    struct sim_totals run = {0};
    uint64_t trace = run_seed(seed, &run, history);
    add_run(&job->totals, &run);
    if (is_twice && job->totals.failed == 0) {
        struct sim_totals again = {0};
        if (run_seed(seed, &again, NULL) != trace) {
            (void)fprintf(stderr, "SEED=%" PRIu64 ": a second run took another course\n", seed);
            job->totals.failed++;
        }
        job->twice++;
    }
    job->has_failed = job->totals.failed > 0;
    return !job->has_failed;
}

static bool has_any_failed(const struct plan *plan)
{
    for (uint32_t i = 0; i < plan->jobs_count; i++) {
        if (plan->jobs[i].has_failed) {
            return true;
        }
    }
    return false;
}

static bool write_file(const char *name, struct slice text)
{
    FILE *file = fopen(name, "we");
    bool is_written = file != NULL && fwrite(text.bytes, 1, text.size, file) == text.size;
    is_written = file != NULL && fclose(file) == 0 && is_written;
    if (!is_written) {
        (void)fprintf(stderr, "cannot write %s\n", name);
    }
    return is_written;
}

/* Every jobs_count'th seed, from the number'th on. */
static void run_job(const struct plan *plan, uint32_t number)
{
    struct job *job = &plan->jobs[number];
    struct buf history = {0};
    own_job = job;
    logger_set_sink(print_error, NULL);
    logger_set_level(getenv("SIM_LOGGER") == NULL ? LOGGER_ERROR : LOGGER_NOTICE);
    (void)signal(SIGABRT, on_fatal);
    (void)signal(SIGSEGV, on_fatal);
    (void)signal(SIGPROF, on_fatal);
    (void)signal(SIGINT, on_stop);
    (void)signal(SIGTERM, on_stop);
    for (uint64_t i = number; i < plan->runs && !has_any_failed(plan) && !is_stopped;
         i += plan->jobs_count) {
        buf_clear(&history);
        bool is_twice = plan->runs == 1 || i % TWICE_EVERY == 0;
        (void)run_one(job, plan->base + i, is_twice, plan->history_file == NULL ? NULL : &history);
    }
    if (plan->history_file != NULL && !write_file(plan->history_file, buf_slice(&history))) {
        job->has_failed = true;
    }
    buf_deinit(&history);
    job->cpu_seconds = (double)clock() / CLOCKS_PER_SEC;
}

static void run_jobs(const struct plan *plan)
{
    if (plan->jobs_count == 1) {
        run_job(plan, 0);
        return;
    }
    pid_t children[JOBS_MAX];
    (void)fflush(stdout);
    for (uint32_t i = 0; i < plan->jobs_count; i++) {
        children[i] = fork();
        if (children[i] == 0) {
            run_job(plan, i);
            _exit(0);
        }
    }
    for (uint32_t i = 0; i < plan->jobs_count; i++) {
        int status = 0;
        if (children[i] < 0 || waitpid(children[i], &status, 0) < 0 || status != 0) {
            plan->jobs[i].has_failed = true;
        }
    }
}

/* ---- The summary ---- */

/* Prints the number of each kind of fault; returns how many are under their floor. */
static uint32_t print_faults(const struct sim_totals *totals)
{
#define FAULT_ROW(name, words, ...) {words, {__VA_ARGS__}},
    static const struct {
        const char *words;
        struct lab_floor floor;
    } kinds[] = {LAB_FAULT_TABLE(FAULT_ROW)};
#undef FAULT_ROW
    uint32_t under = 0;
    uint64_t sum = 0;
    for (int i = 0; i < LAB_FAULTS; i++) {
        under += lab_floor_print(&kinds[i].floor, kinds[i].words, totals->faults.counts[i],
                                 totals->squares.counts[i], totals->runs);
        sum += i == LAB_QUERY_COMPARED ? 0 : totals->faults.counts[i];
    }
    printf("  %12" PRIu64 " faults in all\n", sum);
    return under;
}

/* Returns how many floors and ceilings the search has violated. */
static uint32_t print_safety(const struct sim_totals *totals)
{
    printf("%" PRIu64 " operations judged (at most %" PRIu64 " configurations a run)\n",
           totals->judged, totals->configurations_max);
    printf("%" PRIu64 " commands of all types, %" PRIu64 " transactions in ledgers, %" PRIu64
           " increments in JSON and sketches\n",
           totals->typed, totals->entered, totals->sketched);
    if (!has_shards) {
        printf("%" PRIu64 " points of archives restored\n", totals->points);
    }
    uint32_t violations = has_shards ? sim_shards_print(totals) : print_faults(totals);
    violations += sim_archive_print(&totals->archives, totals->runs);
    return violations + lab_excuse_print(totals->excused, totals->runs);
}

static uint32_t print_summary(const struct plan *plan)
{
    struct sim_totals totals = {0};
    uint64_t twice = 0;
    double cpu_seconds = 0;
    for (uint32_t i = 0; i < plan->jobs_count; i++) {
        add(&totals, &plan->jobs[i].totals);
        twice += plan->jobs[i].twice;
        cpu_seconds += plan->jobs[i].cpu_seconds;
    }
    double simulated_seconds = (double)totals.simulated_ms / 1000;
    printf("%" PRIu64 " runs (%" PRIu64 " to the calm end, %" PRIu64 " made twice), %.2f hours "
           "simulated in %.1f s of processor time: %.0f times as fast\n",
           totals.runs, totals.calm_runs, twice, simulated_seconds / 3600, cpu_seconds,
           cpu_seconds > 0 ? simulated_seconds / cpu_seconds : 0);
    printf("%" PRIu64 " turns, %" PRIu64 " packets, %" PRIu64 " entries, %" PRIu64
           " replies (%" PRIu64 " unknown, %" PRIu64 " refused), %" PRIu64 " changes of members\n",
           totals.turns, totals.packets, totals.entries, totals.replies, totals.unknowns,
           totals.refusals, totals.changes);
    printf("%" PRIu64 " snapshots, %" PRIu64 " fetched, %" PRIu64
           " entries read back for followers, %" PRIu64 " replays compared\n",
           totals.snapshots, totals.installs, totals.log_reads, totals.replays);
    const uint32_t violations =
        checks_liveness ? sim_liveness_print(&totals, has_shards) : print_safety(&totals);
    bool has_failed = has_any_failed(plan);
    printf("%" PRIu64 " passed, %d failed\n", totals.runs - (totals.runs > 0 && has_failed),
           (has_failed || violations > 0) ? 1 : 0);
    return violations;
}

static void print_replay(const struct plan *plan)
{
    for (uint32_t i = 0; i < plan->jobs_count; i++) {
        if (plan->jobs[i].has_failed) {
            printf("replay: make %s SEED=%" PRIu64 "\n", target_name(), plan->jobs[i].seed);
            return;
        }
    }
    printf("replay: make %s SEED=%" PRIu64, target_name(), plan->base);
    if (plan->runs > 1) {
        printf(" SEEDS=%" PRIu64, plan->runs);
    }
    printf("\n");
}

int main(void)
{
    struct plan plan = {.runs = number_from("SEEDS", 1)};
    const char *file = getenv("HISTORY");
    /* Each run allocates what the last one has freed, so giving it back would only cost time. */
    (void)mallopt(M_MMAP_THRESHOLD, 16 << 20);
    (void)mallopt(M_TRIM_THRESHOLD, 256 << 20);
    has_shards = number_from("WITH_SHARDS", 0) != 0;
    checks_liveness = number_from("LIVENESS", 0) != 0;
    lab_rows_are_drawn = !checks_liveness && number_from("COLD", 0) != 0;
    sim_archive_histories = number_from("ARCHIVES", 0);
    plan.base = number_from("SEED", 0);
    plan.base = plan.base == 0 ? draw_seed() : plan.base;
    plan.jobs_count = (uint32_t)number_from("JOBS", 1);
    if (plan.jobs_count == 0 || plan.jobs_count > JOBS_MAX || plan.jobs_count > plan.runs) {
        plan.jobs_count = 1;
    }
    plan.history_file = file == NULL || *file == '\0' ? NULL : file;
    plan.jobs = mmap(NULL, plan.jobs_count * sizeof(*plan.jobs), PROT_READ | PROT_WRITE,
                     MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    if (plan.jobs == MAP_FAILED) {
        return 2;
    }
    printf("SEED=%" PRIu64 " SEEDS=%" PRIu64 " commit %s\n", plan.base, plan.runs,
           version_commit());
    const char *clocks = getenv("CLOCKS");
    if (clocks != NULL && strcmp(clocks, "wild") == 0) {
        return try_clocks(&plan);
    }
    run_jobs(&plan);
    uint32_t violations = print_summary(&plan);
    print_replay(&plan);
    return has_any_failed(&plan) || violations > 0 ? 1 : 0;
}
