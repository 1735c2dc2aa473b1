/* ctl_replace.c -- quorumctl shard replace: shows the plan, asks, and runs it. */
#include <stdio.h>
#include <string.h>

#include "archive/archive_choice.h"
#include "base/mem.h"
#include "base/number.h"
#include "cli/ctl_clock.h"
#include "cli/ctl_commands.h"
#include "cli/ctl_interrupt.h"
#include "cli/ctl_profile.h"
#include "cli/ctl_text.h"
#include "cli/replace/replace_link.h"
#include "cli/replace/replace_text.h"
#include "cli/shard/shard_complain.h"
#include "cli/shard/shard_progress.h"

enum {
    SURVEY_PATIENCE_MS = 5000, /* enough for an election */
    DRAW_EVERY_MS = 200,
};

struct job {
    const struct ctl_options *options;
    struct replace replace;
    struct replace_link link;
    struct replace_source source;
    uint32_t shown_stages; /* a bit for each */
    double loading_since_ms;
    double drawn_ms;
};

/* ---- The host ---- */

static enum replace_answer ask(void *context, uint32_t shard, const struct slice *words,
                               struct buf *reply)
{
    return replace_link_ask(&((struct job *)context)->link, shard, words, reply);
}

static uint64_t pause_briefly(void *context)
{
    (void)context;
    ctl_link_pause();
    return (uint64_t)ctl_clock_ms(CLOCK_MONOTONIC);
}

static void show_progress(void *context, enum replace_stage stage, uint64_t keys)
{
    static const char *const lines[] = {[REPLACE_AWAITS_SILENCE] =
                                            "Checking that the shard has no leader.",
                                        [REPLACE_FENCES] = "Shutting out the former nodes.",
                                        [REPLACE_LOADS] = "Loading the new nodes.",
                                        [REPLACE_OPENS] = "Opening the shard.",
                                        [REPLACE_SETTLES] = "Waiting for the other shards."};
    struct job *job = context;
    const double now_ms = ctl_clock_ms(CLOCK_MONOTONIC);
    const uint64_t all = job->replace.plan.keys;
    if ((job->shown_stages >> stage & 1) == 0) {
        job->shown_stages |= 1u << stage;
        job->loading_since_ms = now_ms;
        shard_progress_hide();
        printf("%s\n", lines[stage]);
        (void)fflush(stdout);
    } else if (keys > 0 && keys <= all && now_ms >= job->drawn_ms + DRAW_EVERY_MS) {
        job->drawn_ms = now_ms;
        shard_progress_show(&(struct shard_progress){(double)keys / (double)all, all,
                                                     (now_ms - job->loading_since_ms) / 1000});
    }
}

/* ---- The command ---- */

static enum ctl_exit fail(const struct job *job)
{
    const struct slice error =
        ctl_is_interrupted() ? SLICE_LITERAL("interrupted") : buf_slice(&job->replace.error);
    shard_progress_hide();
    (void)shard_complain("%.*s", (int)error.size, (const char *)error.bytes);
    return shard_complain("%s",
                          (job->shown_stages >> REPLACE_FENCES & 1) != 0
                              ? "the replacement is not complete; the same command continues it"
                              : "nothing was changed");
}

static bool fits_memory(const struct job *job)
{
    const uint64_t limit = job->replace.group->memory_limit_bytes;
    const bool is_maxmemory = limit == replace_maxmemory(&job->replace);
    char needed[CTL_SIZE_BYTES];
    char available[CTL_SIZE_BYTES];
    if (limit == 0 || job->replace.plan.memory_bytes <= limit ||
        ctl_options_has(job->options, CTL_OPTION_IGNORE_MEMORY)) {
        return true;
    }
    ctl_text_size(needed, job->replace.plan.memory_bytes);
    ctl_text_size(available, limit);
    const char *remedy = "Give them more memory, or try with --ignore-memory";
    if (is_maxmemory && job->replace.shard == SHARD_FIRST) {
        remedy = "That is the cluster's maxmemory, which cannot change until shard 0 serves. Add "
                 "--ignore-memory, and raise maxmemory afterwards";
    } else if (is_maxmemory) {
        remedy = "Raise the cluster's maxmemory, or try with --ignore-memory";
    }
    (void)shard_complain(
        "the data takes about %s, and the new nodes can hold %s; nothing was changed. %s", needed,
        available, remedy);
    return false;
}

static void print_plan(const struct job *job)
{
    struct buf text = {0};
    replace_text_put_plan(&job->replace, &job->source, &text);
    ctl_text_flush(&text);
    buf_deinit(&text);
}

/* After a fence, no former node can be recovered any more. */
static bool has_remnant(const struct job *job)
{
    const struct shard_id group = replace_lost_group(&job->replace);
    struct ctl_target node;
    if (replace_is_pending(&job->replace) ||
        !replace_link_find_remnant(&job->link, &group, &node)) {
        return false;
    }
    (void)shard_complain(
        "the node at %s:%d still runs with the data of shard %u, which may be newer than any "
        "backup; nothing was changed. To keep that data, start the shard's other nodes, or use "
        "quorumctl recover; see docs/recovery.md. To discard it, stop that node, and run this "
        "command again",
        node.host, node.port, job->replace.shard);
    return true;
}

/* Returns CTL_OK if the operator wants the plan, and with --dry-run. */
static enum ctl_exit propose(struct job *job)
{
    struct replace *replace = &job->replace;
    if (has_remnant(job)) {
        return CTL_NO;
    }
    if (!replace_check_contact(replace)) {
        return fail(job);
    }
    const enum ctl_exit answer =
        job->options->backup == NULL ? CTL_OK : replace_source_open(&job->source, replace);
    if (answer != CTL_OK) {
        return answer;
    }
    if (!replace_plan(replace)) {
        return fail(job);
    }
    print_plan(job);
    if (!fits_memory(job)) {
        return CTL_NO;
    }
    printf("The former nodes of shard %u can never serve again. Shut down any that still run.\n",
           replace->shard);
    const bool asks =
        (job->options->given & (CTL_BIT(CTL_OPTION_YES) | CTL_BIT(CTL_OPTION_DRY_RUN))) == 0;
    return !asks || ctl_confirm("Type 'replace' to continue: ", "replace")
               ? CTL_OK
               : shard_complain("not confirmed; nothing was changed");
}

static enum ctl_exit run_job(struct job *job)
{
    struct replace *replace = &job->replace;
    for (uint32_t i = 0; i < job->link.view.count; i++) {
        replace->known_shards |= UINT64_C(1) << job->link.view.shards[i].number;
    }
    /* The survey would first complain about the shard that is really lost. */
    if (ctl_shards_find(&job->link.view, replace->shard) == NULL) {
        return shard_complain(REPLACE_NO_SUCH_SHARD, replace->shard);
    }
    if (replace_link_finds_leader(&job->link, replace->shard)) {
        return shard_complain(REPLACE_NOT_LOST, replace->shard);
    }
    /* A shard that serves must take part, because it may have accepted slots or hold locks. */
    for (uint32_t i = 0; i < LIMIT_SHARDS; i++) {
        if ((replace->also_lost >> i & 1) != 0 && replace_link_finds_leader(&job->link, i)) {
            replace->also_lost &= ~(UINT64_C(1) << i);
            (void)shard_complain("warning: shard %u has a leader, so --exclude %u is ignored", i,
                                 i);
        }
    }
    job->link.patience_ms = SURVEY_PATIENCE_MS;
    if (!replace_survey(replace)) {
        return fail(job);
    }
    const bool was_open = replace_is_open(replace);
    const enum ctl_exit answer = was_open ? CTL_OK : propose(job);
    if (was_open) {
        printf("These nodes have already replaced shard %u. They keep their data, and this run "
               "loads nothing.\nTo replace the shard again with other data, stop these nodes, and "
               "start empty ones.\n",
               replace->shard);
    }
    if (answer != CTL_OK || ctl_options_has(job->options, CTL_OPTION_DRY_RUN)) {
        return answer;
    }
    const struct slot_set planned = replace->plan.slots;
    job->link.patience_ms = CTL_LINK_PATIENCE_MS;
    ctl_interrupt_catch();
    if (!replace_run(replace)) {
        return fail(job);
    }
    if (memcmp(&planned, &replace->plan.slots, sizeof(planned)) != 0) {
        printf("A move ended meanwhile, which has changed the plan.\n");
        print_plan(job);
    }
    printf("Shard %u serves again, as generation %llu.\n", replace->shard,
           (unsigned long long)replace->group->generations.own.number);
    return CTL_OK;
}

/* Returns what is wrong with the command line, or NULL. */
static const char *read_line(const struct ctl_options *options, struct ctl_target *new_node,
                             uint64_t *shard)
{
    if (options->arguments_count != 2 ||
        !number_parse_uint64(slice_of_string(options->arguments[1]), shard) ||
        *shard >= LIMIT_SHARDS) {
        return "replace needs the number of the lost shard, as quorumctl shards lists it";
    }
    if (options->with == NULL || !ctl_profile_target_at(options, options->with, new_node)) {
        return "replace needs --with HOST:PORT, the Redis address of one of the new nodes";
    }
    if ((options->backup != NULL) == ctl_options_has(options, CTL_OPTION_EMPTY)) {
        return "replace needs either --from with an archive or a backup, or --empty";
    }
    if (options->backup == NULL && (options->given & SOURCE_OPTIONS) != 0) {
        return "--until, --log, --cluster and --encryption-key need --from, such as with an "
               "archive "
               "or a series of backups";
    }
    if (options->backup != NULL && strcmp(options->backup, "-") == 0 &&
        (options->given & (CTL_BIT(CTL_OPTION_YES) | CTL_BIT(CTL_OPTION_DRY_RUN))) == 0) {
        return "--from - leaves no input for the confirmation; add --dry-run or --yes";
    }
    if (*shard != SHARD_FIRST && (options->excluded_shards >> SHARD_FIRST & 1) != 0) {
        return "if shard 0 is lost too, replace it first, and name the other lost shards with "
               "--exclude";
    }
    return ctl_options_has(options, CTL_OPTION_TO) ? "only drain takes --to" : NULL;
}

/* For the lost shard's log in an archive. */
static const char *read_until(const struct ctl_options *options, uint64_t shard,
                              struct ctl_moment *out, struct archive_group *group)
{
    if (options->until == NULL) {
        return NULL;
    }
    if (archive_parse_entry(options->until, group, &out->index)) {
        return out->index != 0 && (group->number == SHARD_NONE || group->number == shard)
                   ? NULL
                   : "--until must name an entry of the lost shard";
    }
    *group = (struct archive_group){.number = SHARD_NONE};
    return ctl_moment_parse(options->until, 0, out) && out->is_time
               ? NULL
               : "--until takes a time, such as 2026-12-21T17:00:00Z, or for an archive "
                 "SHARD:INDEX";
}

enum ctl_exit ctl_shard_replace(const struct ctl_options *options)
{
    struct ctl_target new_node;
    uint64_t shard = 0;
    struct ctl_moment until = {.is_time = false};
    struct archive_group group = {.number = SHARD_NONE};
    const char *mistake = read_line(options, &new_node, &shard);
    struct source_request request = {.kind = SOURCE_FILE};
    if (mistake == NULL && options->backup != NULL &&
        source_request_read(&request, "shard", options->backup, options) != CTL_OK) {
        return CTL_USAGE;
    }
    request.may_guess_cluster = true; /* The data of another cluster is refused in any case. */
    if (request.kind == SOURCE_ARCHIVE) {
        mistake = read_until(options, shard, &until, &group);
    }
    if (mistake != NULL) {
        return ctl_usage("shard", mistake);
    }
    struct job *job = mem_alloc_zeroed(1, sizeof(*job));
    job->options = options;
    job->source.request = request;
    job->source.until = until;
    job->source.until_group = group.id;
    job->replace.host = (struct replace_host){job, ask, pause_briefly, show_progress};
    job->replace.shard = job->link.lost_shard = (uint32_t)shard;
    job->replace.also_lost = options->excluded_shards & ~(UINT64_C(1) << shard);
    job->replace.is_forced = ctl_options_has(options, CTL_OPTION_FORCE);
    const enum ctl_exit answer =
        replace_link_open(&job->link, &options->target, &new_node) ? run_job(job) : CTL_NO;
    replace_link_close(&job->link);
    replace_source_close(&job->source);
    replace_deinit(&job->replace);
    mem_free(job);
    return answer;
}
