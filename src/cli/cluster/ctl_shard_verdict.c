/* ctl_shard_verdict.c -- see ctl_shard_verdict.h. */
#include "cli/cluster/ctl_shard_verdict.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/mem.h"
#include "cli/ctl_text.h"

/* Smaller differences between shards are not worth a line. */
enum { UNEVEN_SLOTS_PERCENT = 10, UNEVEN_MEMORY_BYTES = 64 * 1024 * 1024 };

#define OFFLINE_REMEDY                                                                             \
    "start its nodes; if they run, ask one of them with quorumctl doctor, and check that all "     \
    "shards reach each other's Raft ports; if only a standby is left, recover it "                 \
    "(docs/standby.md); if all are lost, or their replacement is unfinished, run "                 \
    "quorumctl shard replace"

/* An idle leader reports every three seconds. */
enum { REPORT_OVERDUE_MS = 3500, REPORT_LOOKS = 16, REPORT_PAUSE_US = 250000 };

static bool is_heard(const struct ctl_shard *shard)
{
    return shard != NULL && shard->is_online && shard->silent_ms <= REPORT_OVERDUE_MS;
}

void ctl_shard_verdict_await_reports(struct ctl_shards *shards)
{
    uint64_t awaited = 0; /* a bit for each position in the list */
    for (uint32_t i = 0; i < shards->count; i++) {
        const struct ctl_shard *shard = &shards->shards[i];
        if (shard->sight == CTL_SIGHT_LEADER && shard->number != shards->own && !is_heard(shard)) {
            awaited |= UINT64_C(1) << i;
        }
    }
    for (int look = 0; look < REPORT_LOOKS && awaited != 0; look++) {
        char error[CTL_ERROR_BYTES];
        struct ctl_shards later;
        (void)usleep(REPORT_PAUSE_US);
        const bool is_read =
            ctl_shards_read(&shards->asked, &later, error) && ctl_shards_are_several(&later);
        for (uint32_t i = 0; is_read && i < shards->count; i++) {
            struct ctl_shard *shard = &shards->shards[i];
            if ((awaited >> i & 1) != 0) {
                shard->is_online = is_heard(ctl_shards_find(&later, shard->number));
                awaited &= ~((uint64_t)shard->is_online << i);
            }
        }
        ctl_shards_release(&later);
    }
}

bool ctl_shard_verdict_cut_off(const struct ctl_shards *shards, const struct ctl_shard *shard,
                               struct ctl_findings *out)
{
    if (shard->is_online || shard->sight != CTL_SIGHT_LEADER || shard->number == shards->own) {
        return false;
    }
    ctl_findings_add(out, CTL_PROBLEM,
                     "shard %u is offline: it has a leader, but the node at %s:%d does not hear "
                     "from it",
                     shard->number, shards->asked.host, shards->asked.port);
    ctl_findings_remedy(out, "check that all nodes have the same cluster-secret, accept each "
                             "other's certificates, and reach each other's Raft ports; their logs "
                             "name the cause");
    return true;
}

/* A lost shard still counts as online for some seconds. */
static bool may_have_lost_slots(const struct ctl_shards *shards)
{
    for (uint32_t i = 0; i < shards->count; i++) {
        const struct ctl_shard *shard = &shards->shards[i];
        if ((!shard->is_online || shard->sight == CTL_SIGHT_DOWN) &&
            slot_set_count(&shard->slots) > 0) {
            return true;
        }
    }
    return false;
}

static void judge_shard(const struct ctl_shards *shards, const struct ctl_shard *shard,
                        struct ctl_findings *out)
{
    uint32_t slots = slot_set_count(&shard->slots);
    if (shard->is_replacing) {
        ctl_findings_add(
            out, CTL_PROBLEM,
            "the replacement of shard %u is unfinished, so its %u slots are not served",
            shard->number, slots);
        ctl_findings_remedy(out,
                            "unless quorumctl shard replace %u still runs, run the same command "
                            "again; if the new nodes are lost too, start others, and add --force",
                            shard->number);
    } else if (!shard->is_online && !ctl_shard_verdict_cut_off(shards, shard, out)) {
        ctl_findings_add(out, CTL_PROBLEM, "shard %u, which owns %u slots, is offline",
                         shard->number, slots);
        ctl_findings_remedy(out, OFFLINE_REMEDY);
    }
    if (shard->has_conflict) {
        ctl_findings_add(out, CTL_PROBLEM, CTL_SHARD_CONFLICT, shard->number);
        ctl_findings_remedy(out, CTL_SHARD_CONFLICT_REMEDY);
        return;
    }
    if (slots > 0 || ctl_shards_move_of(shards, shard->number) != NULL) {
        return;
    }
    if (shard->number == 0) {
        ctl_findings_add(out, CTL_HINT, "shard 0 owns no slots, and only keeps the catalog");
        ctl_findings_remedy(out, "to keep it empty, use --exclude 0 when you rebalance or drain");
    } else {
        ctl_findings_add(out, CTL_WARNING, "shard %u owns no slots", shard->number);
        if (may_have_lost_slots(shards)) {
            ctl_findings_remedy(out, "if its nodes are to replace the offline shard, name one of "
                                     "them with --with in quorumctl shard replace");
        } else {
            ctl_findings_remedy(out, "run quorumctl rebalance, or quorumctl shard remove %u",
                                shard->number);
        }
    }
}

static uint64_t slots_of(const struct ctl_shard *shard)
{
    return slot_set_count(&shard->slots);
}

static uint64_t memory_of(const struct ctl_shard *shard)
{
    return shard->memory_bytes;
}

struct extremes {
    const struct ctl_shard *least;
    const struct ctl_shard *most;
};

/* Among the shards that own slots and whose figures are settled. NULL: there is none. */
static struct extremes find_extremes(const struct ctl_shards *shards,
                                     uint64_t (*measure)(const struct ctl_shard *))
{
    struct extremes found = {NULL, NULL};
    for (const struct ctl_shard *shard = shards->shards; shard < shards->shards + shards->count;
         shard++) {
        if (slots_of(shard) == 0 || shard->is_purging) {
            continue;
        }
        if (found.least == NULL) {
            found = (struct extremes){shard, shard};
        }
        found.least = measure(shard) < measure(found.least) ? shard : found.least;
        found.most = measure(shard) > measure(found.most) ? shard : found.most;
    }
    return found;
}

/* Both are only hints, because an operator may have moved slots on purpose. */
static void judge_balance(const struct ctl_shards *shards, struct ctl_findings *out)
{
    struct extremes slots = find_extremes(shards, slots_of);
    struct extremes memory = find_extremes(shards, memory_of);
    if (slots.least == NULL || memory.least == NULL) {
        return;
    }
    /* After quorumctl rebalance --by size, the shard with the most slots has no more data. */
    bool would_help =
        slots.least->keys == 0 || 4 * slots.most->memory_bytes > 5 * slots.least->memory_bytes;
    if (would_help &&
        100 * slots_of(slots.most) > (100 + UNEVEN_SLOTS_PERCENT) * slots_of(slots.least)) {
        ctl_findings_add(out, CTL_HINT, "the slots are uneven: shard %u has %u, shard %u has %u",
                         slots.most->number, slot_set_count(&slots.most->slots),
                         slots.least->number, slot_set_count(&slots.least->slots));
        ctl_findings_remedy(out, "run quorumctl rebalance, unless you have balanced them by load");
    } else if (memory.most->memory_bytes > 2 * memory.least->memory_bytes + UNEVEN_MEMORY_BYTES) {
        char sizes[2][CTL_SIZE_BYTES];
        ctl_text_size(sizes[0], memory.most->memory_bytes);
        ctl_text_size(sizes[1], memory.least->memory_bytes);
        ctl_findings_add(out, CTL_HINT, "the data is uneven: shard %u holds %s, shard %u holds %s",
                         memory.most->number, sizes[0], memory.least->number, sizes[1]);
        ctl_findings_remedy(out, "run quorumctl rebalance --by size; CLUSTER SLOT-STATS ORDERBY "
                                 "MEMORY-BYTES LIMIT 10 lists a shard's largest slots");
    }
}

void ctl_shard_verdict(const struct ctl_shards *shards, struct ctl_findings *out)
{
    char why[CTL_SHARD_COMPLAINT_BYTES];
    if (shards->standing != CTL_STANDING_UNKNOWN && !ctl_shards_are_current(shards, why)) {
        ctl_findings_add(out, CTL_PROBLEM, "%s", why);
    } else if (shards->standing != CTL_STANDING_UNKNOWN && shards->count == 1 &&
               shards->problem[0] != '\0') {
        ctl_findings_add(out, CTL_WARNING, "the option shard-of is wrong: %s", shards->problem);
    }
    if (!ctl_shards_are_several(shards)) {
        return;
    }
    bool is_moving = false;
    for (uint32_t i = 0; i < shards->count; i++) {
        judge_shard(shards, &shards->shards[i], out);
        is_moving = is_moving || ctl_shards_move_of(shards, shards->shards[i].number) != NULL;
    }
    if (!is_moving && !may_have_lost_slots(shards)) {
        judge_balance(shards, out);
    }
}

/* An asked node that is no member comes last in the survey. */
static const char *asked_info(const struct ctl_survey *survey)
{
    const struct ctl_node *node = survey->nodes;
    while (!node->is_asked && node < survey->nodes + survey->nodes_count - 1) {
        node++;
    }
    return node->info == NULL ? "" : node->info;
}

json_t *ctl_shard_verdict_unlisted(const struct ctl_shards *shards, const struct ctl_survey *survey,
                                   struct ctl_findings *out)
{
    const char *info = asked_info(survey);
    uint32_t count = (uint32_t)ctl_info_number(info, "shard_count", 1);
    uint32_t own = (uint32_t)ctl_info_number(info, "shard_number", 0);
    if (shards->standing != CTL_STANDING_UNKNOWN || count <= 1) {
        return NULL;
    }
    char numbers[4 * LIMIT_SHARDS];
    char *rest = NULL;
    json_t *offline = json_array();
    (void)ctl_info_value(info, "shard_unreachable", numbers, sizeof(numbers));
    for (char *number = strtok_r(numbers, ",", &rest); number != NULL;
         number = strtok_r(NULL, ",", &rest)) {
        ctl_findings_add(out, CTL_PROBLEM, "shard %s is offline", number);
        ctl_findings_remedy(out, OFFLINE_REMEDY);
        (void)json_array_append_new(offline, json_integer(strtol(number, NULL, 10)));
    }
    ctl_findings_add(out, CTL_HINT,
                     "this is shard %u, one of %u; the nodes of the other shards were not examined",
                     own, count);
    ctl_findings_remedy(out, strncmp(shards->problem, "NOPERM", 6) == 0
                                 ? "for that, this user needs +quorum|shards"
                                 : "this node did not answer QUORUM SHARDS, so ask another one");
    return json_pack("{s:i, s:o}", "shard", (int)own, "offline_shards", offline);
}

void ctl_shard_verdict_moves(const struct ctl_shards *before, const struct ctl_shards *after,
                             struct ctl_findings *out)
{
    for (const struct ctl_move *move = after->moves; move < after->moves + after->moves_count;
         move++) {
        const struct ctl_move *former = ctl_shards_move_of(before, move->from);
        unsigned long long number = move->number;
        if (former == NULL || former->number != move->number || former->keys != move->keys ||
            former->keys_sent != move->keys_sent || strcmp(former->phase, move->phase) != 0) {
            continue;
        }
        if (strcmp(move->phase, "frozen") == 0) {
            ctl_findings_add(out, CTL_PROBLEM,
                             "move %llu keeps %u slots frozen, so commands for them wait or fail",
                             number, slot_set_count(&move->slots));
            ctl_findings_remedy(out,
                                "the move ends by itself once shards %u and %u have leaders that "
                                "reach each other's Raft ports",
                                move->from, move->to);
        } else {
            ctl_findings_add(out, CTL_WARNING,
                             "move %llu from shard %u to shard %u is not advancing (%s)", number,
                             move->from, move->to, move->phase);
            ctl_findings_remedy(out,
                                "check that both shards and shard 0 have leaders; QUORUM "
                                "CANCEL-MOVE %llu cancels the move",
                                number);
        }
    }
}

void ctl_shard_verdict_address(const struct ctl_survey *survey, struct ctl_findings *findings)
{
    const struct ctl_target *at = NULL;
    for (int i = 0; i < survey->nodes_count && at == NULL; i++) {
        at = survey->nodes[i].is_reachable ? &survey->nodes[i].at : NULL;
    }
    for (int i = 0; i < findings->count && at != NULL; i++) {
        char **remedy = &findings->items[i].remedy;
        if (strstr(*remedy, "quorumctl ") != NULL) {
            struct buf text = {0};
            buf_append_format(&text, "%s (for this shard, use -h %s -p %d)", *remedy, at->host,
                              at->port);
            mem_free(*remedy);
            *remedy = mem_copy_bytes(buf_slice(&text).bytes, buf_size(&text));
            buf_deinit(&text);
        }
    }
}
