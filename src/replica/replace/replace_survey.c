/* replace_survey.c -- asks the leaders for their reports, and checks that the shard may be
 * replaced.
 */
#include "replica/replace/replace_internal.h"

#include <stdarg.h>
#include <stdio.h>

#include "base/level.h"
#include "base/min_max.h"
#include "base/number.h"
#include "replica/shard/shards.h"

enum { ERROR_BYTES = 1024 };

bool replace_fail(struct replace *replace, const char *format, ...)
{
    char text[ERROR_BYTES];
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(text, sizeof(text), format, arguments);
    va_end(arguments);
    buf_clear(&replace->error);
    buf_append_slice(&replace->error, slice_of_string(text));
    return false;
}

void replace_note(const struct replace *replace, enum replace_stage stage, uint64_t keys)
{
    if (replace->host.on_progress != NULL) {
        replace->host.on_progress(replace->host.context, stage, keys);
    }
}

static void forget_survivors(struct replace *replace)
{
    for (uint32_t i = 0; i < LIMIT_SHARDS; i++) {
        replacement_report_destroy(replace->survivors[i]);
        replace->survivors[i] = NULL;
    }
}

void replace_deinit(struct replace *replace)
{
    forget_survivors(replace);
    replacement_report_destroy(replace->group);
    buf_deinit(&replace->call_rows);
    buf_deinit(&replace->error);
}

/* ---- Requests ---- */

static bool explain(struct replace *replace, uint32_t shard, enum replace_answer answer,
                    struct slice cause)
{
    const int size = (int)cause.size;
    const char *text = (const char *)cause.bytes;
    if (shard == REPLACE_NEW_GROUP) {
        return replace_fail(replace,
                            answer == REPLACE_REFUSED
                                ? "the new nodes refuse: %.*s"
                                : "the new nodes have no leader (%.*s). Start a majority of them",
                            size, text);
    }
    if (answer == REPLACE_REFUSED) {
        return replace_fail(replace, "shard %u refuses: %.*s", shard, size, text);
    }
    if (shard == SHARD_FIRST) {
        return replace_fail(
            replace,
            "shard 0 has no leader (%.*s). Start it, or recover it from quorum loss. "
            "If it is lost too, replace it first, with --exclude %u",
            size, text, replace->shard);
    }
    return replace_fail(
        replace,
        "shard %u has no leader (%.*s). Start it, or recover it from quorum loss. If "
        "it is lost too, add --exclude %u, and replace it next",
        shard, size, text, shard);
}

bool replace_ask(struct replace *replace, uint32_t shard, const char *request, struct slice data,
                 struct buf *reply)
{
    char digits[NUMBER_INT64_BYTES];
    const struct slice words[REPLACE_WORDS] = {
        SLICE_LITERAL("QUORUM"), SLICE_LITERAL("REPLACE-SHARD"), slice_of_string(request),
        slice_of(digits, number_format_uint64(replace->shard, digits)), data};
    const enum replace_answer answer =
        replace->host.ask(replace->host.context, shard, words, reply);
    return answer == REPLACE_ANSWERED || explain(replace, shard, answer, buf_slice(reply));
}

static bool check_sender(struct replace *replace, uint32_t shard,
                         const struct replacement_report *report)
{
    if (shard == REPLACE_NEW_GROUP) {
        return replace->group == NULL || shard_id_equals(&replace->group->group, &report->group) ||
               replace_fail(replace, "the new nodes have lost their data. Run the command again");
    }
    if (report->generations.rejection != REJECTION_NONE) {
        const char *cause = shard_rejection_text(report->generations.rejection);
        return explain(replace, shard, REPLACE_NO_LEADER, slice_of_string(cause));
    }
    if (report->state.standing != SHARD_MEMBER || report->state.number != shard ||
        !(shard_id_is_zero(&replace->cluster) ||
          shard_id_equals(&replace->cluster, &report->state.cluster))) {
        return explain(replace, shard, REPLACE_NO_LEADER,
                       SLICE_LITERAL("other nodes answer at its addresses"));
    }
    replace->cluster = report->state.cluster;
    return true;
}

static bool ask_for_report(struct replace *replace, uint32_t shard, const char *request,
                           struct slice data)
{
    struct buf reply = {0};
    struct replacement_report *report = NULL;
    if (replace_ask(replace, shard, request, data, &reply) &&
        (report = replacement_report_decode(buf_slice(&reply))) == NULL) {
        (void)replace_fail(replace,
                           "a report cannot be read. Use the quorumctl of the nodes' version");
    }
    buf_deinit(&reply);
    const bool is_taken = report != NULL && check_sender(replace, shard, report);
    struct replacement_report **kept =
        shard == REPLACE_NEW_GROUP ? &replace->group : &replace->survivors[shard];
    replacement_report_destroy(is_taken ? *kept : report);
    *kept = is_taken ? report : *kept;
    return is_taken;
}

uint64_t replace_maxmemory(const struct replace *replace)
{
    const struct replacement_report *newest = replace_newest(replace);
    return newest == NULL ? 0 : newest->maxmemory_bytes;
}

bool replace_refresh(struct replace *replace, uint32_t shard)
{
    char digits[NUMBER_INT64_BYTES];
    const size_t size = number_format_uint64(replace_maxmemory(replace), digits);
    return ask_for_report(replace, shard, "REPORT", slice_of(digits, size));
}

bool replace_send_bytes(struct replace *replace, uint32_t shard, struct slice step)
{
    return ask_for_report(replace, shard, "STEP", step);
}

bool replace_send(struct replace *replace, uint32_t shard, struct shard_step step)
{
    struct buf bytes = {0};
    step.shard = replace->shard;
    for (uint32_t i = 0; i < LIMIT_SHARDS; i++) {
        step.token =
            max_u64(step.token, replace->survivors[i] == NULL ? 0 : replace->survivors[i]->mark);
    }
    shard_step_encode(&step, &bytes);
    const bool is_sent = replace_send_bytes(replace, shard, buf_slice(&bytes));
    buf_deinit(&bytes);
    return is_sent;
}

/* ---- What the reports show ---- */

const struct replacement_report *replace_newest(const struct replace *replace)
{
    const struct replacement_report *newest = NULL;
    for (uint32_t i = 0; i < LIMIT_SHARDS; i++) {
        const struct replacement_report *report = replace->survivors[i];
        if (report != NULL &&
            (newest == NULL || report->catalog->version > newest->catalog->version)) {
            newest = report;
        }
    }
    return newest;
}

struct catalog_replacement replace_latest(const struct replace *replace, uint32_t shard)
{
    const struct catalog_shard *newest = &replace_newest(replace)->catalog->shards[shard];
    struct catalog_replacement latest = newest->replacement;
    for (uint32_t i = 0; i < LIMIT_SHARDS; i++) {
        const struct catalog_shard *listed =
            replace->survivors[i] == NULL ? newest : &replace->survivors[i]->catalog->shards[shard];
        if (listed->replacement.generation > latest.generation &&
            shard_id_equals(&listed->id, &newest->id)) {
            latest = listed->replacement;
        }
    }
    return latest;
}

struct shard_id replace_lost_group(const struct replace *replace)
{
    const struct shard_id *id = &replace_newest(replace)->catalog->shards[replace->shard].id;
    const struct catalog_replacement latest = replace_latest(replace, replace->shard);
    struct shard_generation known = {.number = 0};
    for (uint32_t i = 0; i < LIMIT_SHARDS; i++) {
        const struct shard_record *record =
            replace->survivors[i] == NULL
                ? NULL
                : &replace->survivors[i]->generations.records[replace->shard];
        if (record != NULL && shard_id_equals(&record->id, id) &&
            record->position.generation.number > known.number) {
            known = record->position.generation;
        }
    }
    return latest.is_pending ? latest.lost_group : known.group;
}

bool replace_is_pending(const struct replace *replace)
{
    return replace_latest(replace, replace->shard).is_pending;
}

static bool is_chosen(const struct replace *replace)
{
    const struct catalog_replacement latest = replace_latest(replace, replace->shard);
    return latest.generation != 0 && shard_id_equals(&latest.group, &replace->group->group);
}

static bool has_taken_place(const struct replace *replace, enum shard_rejection rejection)
{
    const struct shard_generations *generations = &replace->group->generations;
    return is_chosen(replace) && generations->rejection == rejection &&
           replace->group->state.standing == SHARD_MEMBER &&
           generations->own.number >= replace_latest(replace, replace->shard).generation;
}

bool replace_is_adopted(const struct replace *replace)
{
    return has_taken_place(replace, REJECTION_UNOPENED);
}

bool replace_is_open(const struct replace *replace)
{
    return has_taken_place(replace, REJECTION_NONE);
}

/* The new group is no survivor, although it may have registered as a further shard. */
uint32_t replace_find_unasked(const struct replace *replace)
{
    const struct replacement_report *newest = replace_newest(replace);
    const struct replacement_report *group = replace->group;
    for (uint32_t i = 0; i < LIMIT_SHARDS; i++) {
        const bool is_survivor =
            newest != NULL ? newest->catalog->shards[i].exists &&
                                 !shard_id_equals(&newest->catalog->shards[i].id, &group->group)
                           : (replace->known_shards >> i & 1) != 0 &&
                                 (i == SHARD_FIRST || i != group->state.number);
        if (is_survivor && i != replace->shard && (replace->also_lost >> i & 1) == 0 &&
            replace->survivors[i] == NULL) {
            return i;
        }
    }
    return SHARD_NONE;
}

/* ---- Checks ---- */

static bool check_cluster(struct replace *replace)
{
    const struct shard_catalog *catalog = replace_newest(replace)->catalog;
    if (!catalog->shards[replace->shard].exists) {
        return replace_fail(replace, REPLACE_NO_SUCH_SHARD, replace->shard);
    }
    for (uint32_t i = 0; i < LIMIT_SHARDS; i++) {
        if (catalog->shards[i].exists && shard_id_is_zero(&catalog->shards[i].id)) {
            return replace_fail(
                replace,
                "shard %u has not started since the cluster was restored. Restore it "
                "from the same backup with quorumctl restore",
                i);
        }
        if (replace->survivors[i] != NULL && replace->survivors[i]->level < LEVEL_GENERATIONS) {
            return replace_fail(
                replace,
                "shard %u is at feature level %u, and replacing a shard needs level "
                "5. Upgrade its nodes, and remove max-feature-level",
                i, replace->survivors[i]->level);
        }
    }
    return true;
}

static bool check_rivals(struct replace *replace)
{
    const struct catalog_replacement latest = replace_latest(replace, replace->shard);
    return !latest.is_pending || is_chosen(replace) || replace->is_forced ||
           replace_fail(
               replace,
               "other nodes are already replacing shard %u. Name one of them with --with to "
               "continue. If they are lost too, add --force",
               replace->shard);
}

/* Nodes below that level cannot read the FINISH calls of such transactions. */
static bool check_level_of_transactions(struct replace *replace)
{
    for (uint32_t i = 0; i < LIMIT_SHARDS && replace->group->level < LEVEL_RECEIPTS; i++) {
        const struct replacement_report *report = replace->survivors[i];
        if (report != NULL && report->level >= LEVEL_RECEIPTS &&
            buf_size(&report->owed) + buf_size(&report->awaited) > 0) {
            return replace_fail(
                replace,
                "the new nodes are at feature level %u, and the waiting transactions "
                "of shard %u need level 6. Upgrade them, and remove max-feature-level",
                replace->group->level, i);
        }
    }
    return true;
}

static bool check_group(struct replace *replace)
{
    const struct replacement_report *group = replace->group;
    const struct shard_catalog *catalog = replace_newest(replace)->catalog;
    const uint32_t listed = shard_catalog_find(catalog, &group->group);
    const uint32_t replaced = shard_catalog_find_replaced(catalog, &group->group);
    bool is_free = false;
    if (group->level < LEVEL_GENERATIONS) {
        return replace_fail(replace,
                            "the new nodes are at feature level %u, and replacing a shard "
                            "needs level 5. Upgrade them, and remove max-feature-level",
                            group->level);
    }
    if (group->generations.rejection == REJECTION_UNOPENED) {
        is_free = shard_id_equals(&group->state.cluster, &replace->cluster) &&
                  group->state.number == replace->shard;
    } else if (group->generations.rejection == REJECTION_LOST_DATA) {
        is_free = shard_id_equals(&group->generations.left_cluster, &replace->cluster);
        if (is_free && group->keys > 0 && !replace->is_forced) {
            return replace_fail(replace,
                                "the new nodes took %llu keys before they were rejected. Add "
                                "--force to discard those",
                                (unsigned long long)group->keys);
        }
    } else {
        is_free =
            adoption_is_harmless(&group->state, group->catalog, group->keys, &replace->cluster);
    }
    is_free &= replaced == SHARD_NONE || replaced == replace->shard;
    is_free &= listed == SHARD_NONE ||
               (listed != replace->shard && shard_catalog_is_empty(catalog, listed));
    return is_free ||
           replace_fail(replace, "the nodes that --with names have keys or slots, or belong to "
                                 "another cluster. Start new nodes with empty data directories");
}

/* A leader reports every few seconds, so only a longer silence shows that there is none. After a
 * fence, the former nodes no longer count. */
static bool may_have_leader(const struct replace *replace, const struct replacement_report *report)
{
    return report != NULL && !replace_is_pending(replace) &&
           (report->silent_ms <= SHARD_SILENT_MS_MAX || report->is_awaiting);
}

static bool await_silence(struct replace *replace)
{
    /* The clocks may differ, and the last report may still have been under way. */
    enum { UNDER_WAY_MS = 1000, WAIT_MS_MAX = 4 * SHARD_SILENT_MS_MAX };
    const uint64_t begun_ms = replace->host.pause(replace->host.context);
    for (uint32_t i = 0; i < LIMIT_SHARDS; i++) {
        while (may_have_leader(replace, replace->survivors[i])) {
            replace_note(replace, REPLACE_AWAITS_SILENCE, 0);
            const uint64_t waited_ms = replace->host.pause(replace->host.context) - begun_ms;
            if (!replace_refresh(replace, i)) {
                return false;
            }
            if (replace->survivors[i]->silent_ms <
                minus_u64(waited_ms - waited_ms / 8, UNDER_WAY_MS)) {
                return replace_fail(replace, REPLACE_NOT_LOST, replace->shard);
            }
            if (waited_ms > WAIT_MS_MAX && may_have_leader(replace, replace->survivors[i])) {
                return replace_fail(
                    replace,
                    "the leader of shard %u has not run long enough to confirm that shard %u is "
                    "lost. Run the command again once its nodes have stopped restarting",
                    i, replace->shard);
            }
        }
    }
    return true;
}

bool replace_survey(struct replace *replace)
{
    forget_survivors(replace);
    if (!replace_refresh(replace, REPLACE_NEW_GROUP)) {
        return false;
    }
    for (uint32_t shard; (shard = replace_find_unasked(replace)) != SHARD_NONE;) {
        if (!replace_refresh(replace, shard)) {
            return false;
        }
    }
    if (replace_newest(replace) == NULL) {
        return replace_fail(replace,
                            "no other shard is left. Restore the cluster with quorumctl restore");
    }
    /* Now it can report its memory limit under the cluster's maxmemory. */
    if (!check_cluster(replace) || !replace_refresh(replace, REPLACE_NEW_GROUP)) {
        return false;
    }
    return replace_is_open(replace) ||
           (await_silence(replace) && check_rivals(replace) && check_group(replace) &&
            check_level_of_transactions(replace));
}

/* ---- Contact ---- */

static const struct replacement_report *report_of(const struct replace *replace, uint32_t shard)
{
    return shard == REPLACE_NEW_GROUP ? replace->group : replace->survivors[shard];
}

static bool explain_silence(struct replace *replace, uint32_t from, uint32_t to)
{
    if (to == REPLACE_NEW_GROUP) {
        return replace_fail(replace,
                            "shard %u cannot reach the new nodes. They need the cluster's "
                            "secret or certificates, and their Raft ports must be open to "
                            "all nodes. The logs of both sides name the cause",
                            from);
    }
    return replace_fail(replace,
                        "the new nodes cannot reach shard %u. Its Raft ports must be open to them, "
                        "and they must be able to resolve its addresses and verify its "
                        "certificates. The logs of the new nodes name the cause",
                        to);
}

/* Each node dials its own connections, so one direction proves nothing about the other. */
static bool check_direction(struct replace *replace, uint32_t from, uint32_t to)
{
    enum { WAIT_MS_MAX = 10000 };
    const struct shard_id sender = report_of(replace, from)->group;
    struct buf roster = {0};
    bool is_well = true;
    shard_roster_encode(&report_of(replace, to)->roster, &roster);
    for (uint64_t until_ms = 0;
         is_well && !shard_id_equals(&report_of(replace, to)->greeter, &sender);) {
        is_well = ask_for_report(replace, from, "GREET", buf_slice(&roster));
        const uint64_t now_ms = replace->host.pause(replace->host.context);
        until_ms = until_ms == 0 ? now_ms + WAIT_MS_MAX : until_ms;
        is_well = is_well && (now_ms > until_ms ? explain_silence(replace, from, to)
                                                : replace_refresh(replace, to));
    }
    buf_deinit(&roster);
    return is_well;
}

bool replace_check_contact(struct replace *replace)
{
    for (uint32_t i = 0; i < LIMIT_SHARDS; i++) {
        if (replace->survivors[i] != NULL && !(check_direction(replace, i, REPLACE_NEW_GROUP) &&
                                               check_direction(replace, REPLACE_NEW_GROUP, i))) {
            return false;
        }
    }
    /* The report of a greeting lacks the memory limit under the cluster's maxmemory. */
    return replace_refresh(replace, REPLACE_NEW_GROUP);
}
