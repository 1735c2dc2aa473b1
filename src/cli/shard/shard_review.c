/* shard_review.c -- see shard_review.h. */
#include "cli/shard/shard_review.h"

#include <stdio.h>
#include <string.h>

#include "base/mem.h"
#include "base/min_max.h"
#include "cli/cluster/ctl_spanning.h"
#include "cli/cluster/ctl_survey.h"
#include "cli/ctl_reply.h"
#include "cli/ctl_table.h"
#include "cli/ctl_text.h"
#include "cli/shard/shard_complain.h"
#include "cli/shard/shard_drains.h"

static const struct ctl_column columns[] = {{"FROM", true}, {"TO", true},     {"SLOTS", true},
                                            {"KEYS", true}, {"MEMORY", true}, {"RANGES", false}};
enum { COLUMNS_COUNT = sizeof(columns) / sizeof(columns[0]) };

static void add_move(const struct planned_move *move, struct ctl_table *table)
{
    char cells[COLUMNS_COUNT][CTL_SLOTS_BYTES];
    (void)snprintf(cells[0], sizeof(cells[0]), "%u", move->from);
    (void)snprintf(cells[1], sizeof(cells[1]), "%u", move->to);
    (void)snprintf(cells[2], sizeof(cells[2]), "%u", slot_set_count(&move->slots));
    (void)snprintf(cells[3], sizeof(cells[3]), "%llu", (unsigned long long)move->keys);
    ctl_text_size(cells[4], move->bytes);
    ctl_table_add(table, (const char *const[]){cells[0], cells[1], cells[2], cells[3], cells[4],
                                               ctl_text_slots(cells[5], &move->slots)});
}

void shard_review_print(const struct ctl_shards *shards, const struct shard_plan *plan)
{
    struct shard_plan_totals totals = shard_plan_totals(plan);
    struct ctl_table *table = ctl_table_create(columns, COLUMNS_COUNT);
    struct buf out = {0};
    uint32_t gained[LIMIT_SHARDS] = {0};
    uint32_t lost[LIMIT_SHARDS] = {0};
    for (uint32_t i = 0; i < plan->count; i++) {
        const struct planned_move *move = &plan->moves[i];
        add_move(move, table);
        gained[move->to] += slot_set_count(&move->slots);
        lost[move->from] += slot_set_count(&move->slots);
    }
    buf_append_format(&out, "Plan: %u slot%s in %u move%s, with about %llu keys (", totals.slots,
                      totals.slots == 1 ? "" : "s", plan->count, plan->count == 1 ? "" : "s",
                      (unsigned long long)totals.keys);
    ctl_text_bytes(&out, totals.bytes);
    buf_append_format(&out, ").\n");
    ctl_table_write(table, &out);
    buf_append_format(&out, "Slots afterwards:");
    for (uint32_t i = 0; i < shards->count; i++) {
        uint32_t number = shards->shards[i].number;
        buf_append_format(&out, "%s shard %u has %u", i == 0 ? "" : ",", number,
                          slot_set_count(&shards->shards[i].slots) + gained[number] - lost[number]);
    }
    buf_append_format(&out, ".\n");
    ctl_text_flush(&out);
    (void)fflush(stdout);
    buf_deinit(&out);
    ctl_table_destroy(table);
}

static double percent_of_mean(uint64_t value, const struct shard_balance_result *result)
{
    return 100 * (double)value / (double)max_u64(result->mean, 1);
}

void shard_review_print_balance(const struct shard_balance *balance,
                                const struct shard_balance_result *result)
{
    const char *subject = balance->values == balance->weights->bytes ? "data" : "load";
    const char *separator = "";
    printf("Resulting %s, against the mean:", subject);
    for (uint32_t number = 0; number < LIMIT_SHARDS; number++) {
        if (ctl_shards_find(balance->shards, number) != NULL &&
            (balance->excluded >> number & 1) == 0) {
            printf("%s shard %u has %.0f %%", separator, number,
                   percent_of_mean(result->totals[number], result));
            separator = ",";
        }
    }
    puts(".");
    for (uint32_t slot = 0; slot < HASH_SLOTS; slot++) {
        if (slot_set_has(&result->heavy, slot)) {
            printf("Slot %u is too heavy to balance: it has %.0f %% of a shard's mean %s. Spread "
                   "its keys over more hash tags.\n",
                   slot, percent_of_mean(balance->values[slot], result), subject);
        }
    }
    for (uint32_t number = 0; result->uneven != 0 && number < LIMIT_SHARDS; number++) {
        if ((result->full >> number & 1) != 0) {
            printf("Shard %u has no room for more slots. Give its nodes more memory (maxmemory).\n",
                   number);
        }
    }
}

void shard_review_print_scripts(const struct ctl_shards *shards)
{
    struct ctl_spanning spanning = {0};
    struct ctl_survey *survey = mem_alloc(sizeof(*survey));
    for (uint32_t i = 0; i < shards->count; i++) {
        char error[CTL_ERROR_BYTES];
        if (ctl_survey_take_shard(shards, &shards->shards[i], survey, error)) {
            ctl_spanning_ask(&spanning, survey);
        }
        ctl_survey_release(survey);
    }
    mem_free(survey);
    struct ctl_findings findings = {0};
    struct buf out = {0};
    ctl_spanning_finish(&spanning, &findings);
    for (int i = 0; i < findings.count; i++) {
        buf_append_format(&out, "%s: ", health_severity_names[findings.items[i].grade]);
        ctl_finding_write(&findings.items[i], &out);
        buf_append_byte(&out, '\n');
    }
    ctl_text_flush(&out);
    buf_deinit(&out);
    ctl_findings_clear(&findings);
}

bool shard_review_online(const struct ctl_shards *shards, const struct shard_plan *plan)
{
    for (uint32_t i = 0; i < 2 * plan->count; i++) {
        uint32_t number = i % 2 == 0 ? plan->moves[i / 2].from : plan->moves[i / 2].to;
        if (!ctl_shards_find(shards, number)->is_online) {
            (void)shard_complain("shard %u is offline, so nothing was moved. Start its nodes "
                                 "(quorumctl doctor shows the cause)%s",
                                 number, i % 2 == 0 ? "" : ", or leave it out with --exclude");
            return false;
        }
    }
    return true;
}

static bool is_target(const struct shard_plan *plan, uint32_t number)
{
    for (uint32_t i = 0; i < plan->count; i++) {
        if (plan->moves[i].to == number) {
            return true;
        }
    }
    return false;
}

void shard_review_print_drains(const struct ctl_shards *shards, const struct shard_plan *plan,
                               uint64_t candidates, bool is_drain)
{
    for (uint32_t i = 0; i < shards->count; i++) {
        const uint32_t number = shards->shards[i].number;
        const struct drain_verdict verdict = shard_drains_judge(shards, &shards->shards[i]);
        const bool gets_slots = is_target(plan, number);
        if ((candidates >> number & 1) == 0 || !(verdict.is_drained || verdict.is_assumed) ||
            !(gets_slots || (is_drain && verdict.is_drained))) {
            continue;
        }
        if (verdict.is_assumed) {
            printf("The cluster has no record of whether shard %u was drained. Assuming that it "
                   "was%s. ",
                   number, verdict.is_drained ? "" : " not");
        } else {
            printf("Shard %u was drained. ", number);
        }
        printf(gets_slots ? "It gets slots; to prevent that, use --exclude %u.\n"
                          : "It gets no slots; to fill it, use --to %u.\n",
               number);
    }
}

/* The rule by which the shard's leader rejects a move. */
static bool lacks_disk_space(const struct ctl_survey *survey)
{
    int voters = 0;
    int low = 0;
    for (int i = 0; i < survey->nodes_count; i++) {
        bool is_voter = strcmp(survey->nodes[i].role, "learner") != 0;
        voters += is_voter;
        low += is_voter && survey->nodes[i].is_disk_low;
    }
    return survey->leader >= 0 &&
           (survey->nodes[survey->leader].is_disk_low || voters - low <= voters / 2);
}

bool shard_review_disks(const struct ctl_shards *shards, const struct shard_plan *plan)
{
    struct ctl_survey *survey = mem_alloc(sizeof(*survey));
    bool is_low = false;
    for (uint32_t i = 0; i < shards->count && !is_low; i++) {
        const struct ctl_shard *target = &shards->shards[i];
        char error[CTL_ERROR_BYTES];
        if (!is_target(plan, target->number)) {
            continue;
        }
        is_low = ctl_survey_take_shard(shards, target, survey, error) && lacks_disk_space(survey);
        ctl_survey_release(survey);
        if (is_low) {
            (void)shard_complain(
                "the disk of shard %u's leader, or of half of its voters, is nearly full, so "
                "nothing was moved. Free some space, or leave the shard out with --exclude",
                target->number);
        }
    }
    mem_free(survey);
    return !is_low;
}

/* The estimates for a purging source include keys that it is about to delete. */
bool shard_review_memory(const struct ctl_shards *shards, const struct shard_weights *weights,
                         const struct shard_plan *plan)
{
    for (uint32_t i = 0; i < shards->count; i++) {
        const struct ctl_shard *target = &shards->shards[i];
        uint64_t room = shard_weights_room(weights, target);
        uint64_t needed = 0;
        for (const struct planned_move *move = plan->moves; move < plan->moves + plan->count;
             move++) {
            bool is_known = shard_weights_are_measured(weights, move->from) ||
                            !ctl_shards_find(shards, move->from)->is_purging;
            needed += move->to == target->number && is_known ? move->bytes : 0;
        }
        if (needed > room) {
            char texts[2][CTL_SIZE_BYTES];
            ctl_text_size(texts[0], needed);
            ctl_text_size(texts[1], room);
            (void)shard_complain(
                "shard %u would receive about %s, but has room for %s, so nothing was moved. Give "
                "its nodes more memory (maxmemory), or add a shard. If it is a cache that may "
                "evict keys to make room, use --ignore-memory",
                target->number, texts[0], texts[1]);
            return false;
        }
    }
    return true;
}

/* A move of more than half the target's memory has only one slot with data. */
bool shard_review_capacity(const struct ctl_shards *shards, const struct shard_weights *weights,
                           const struct shard_plan *plan)
{
    for (const struct planned_move *move = plan->moves; move < plan->moves + plan->count; move++) {
        if (shard_weights_are_measured(weights, move->from) &&
            move->bytes > shard_weights_capacity(ctl_shards_find(shards, move->to))) {
            char size[CTL_SIZE_BYTES];
            uint32_t slot = 0;
            while (!slot_set_has(&move->slots, slot) || weights->bytes[slot] == 0) {
                slot++;
            }
            ctl_text_size(size, move->bytes);
            (void)shard_complain("slot %u holds %s, which is more than shard %u can hold, so "
                                 "nothing was moved. Give its nodes more memory (maxmemory)",
                                 slot, size, move->to);
            return false;
        }
    }
    return true;
}

static bool has_sentinel_port(const struct ctl_node *node)
{
    enum { ANSWER_SECONDS = 2 };
    static const char *words[] = {"CONFIG", "GET", "sentinel-port"};
    char error[CTL_ERROR_BYTES];
    redisContext *context =
        node->is_reachable ? ctl_connect(&node->at, error, sizeof(error)) : NULL;
    redisReply *reply = context == NULL ? NULL : ctl_call(context, ANSWER_SECONDS, 3, words, error);
    const redisReply *port = reply == NULL ? NULL : ctl_reply_field(reply, words[2]);
    bool has_port = port != NULL && port->str != NULL && strcmp(port->str, "0") != 0;
    freeReplyObject(reply);
    redisFree(context);
    return has_port;
}

bool shard_review_warn_of_sentinel_clients(const struct ctl_shards *shards,
                                           const struct shard_plan *plan)
{
    const struct ctl_shard *source = ctl_shards_find(shards, plan->moves[0].from);
    if (slot_set_count(&source->slots) < HASH_SLOTS) {
        return false;
    }
    char error[CTL_ERROR_BYTES];
    struct ctl_survey *survey = mem_alloc(sizeof(*survey));
    const struct ctl_node *sentinel = NULL;
    (void)ctl_survey_take_shard(shards, source, survey, error);
    for (int i = 0; i < survey->nodes_count && sentinel == NULL; i++) {
        sentinel = has_sentinel_port(&survey->nodes[i]) ? &survey->nodes[i] : NULL;
    }
    if (sentinel != NULL) {
        (void)shard_complain(
            "warning: %s of shard %u has a Sentinel port, which names no master once these slots "
            "have moved. First connect its clients without Sentinel; see docs/discovery.md",
            sentinel->member.id, source->number);
    }
    ctl_survey_release(survey);
    mem_free(survey);
    return sentinel != NULL;
}
