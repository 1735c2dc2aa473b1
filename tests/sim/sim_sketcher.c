/* sim_sketcher.c -- see sim_sketcher.h. */
#include "sim/sim_sketcher.h"

#include <inttypes.h>

#include "base/min_max.h"
#include "command/command_modules.h"
#include "lib/sketch_counter.h"
#include "replica/service.h"
#include "sim/lab_excuse.h"
#include "sim/sim_route.h"
#include "wire/reply_reader.h"

enum { PACE_MS = 100, LARGE_PACE_MS = 400 };

static void put_key(const struct sim_sketcher *sketcher, uint32_t key, struct buf *words)
{
    uint32_t group = sketcher->group + (sketcher->is_scattered ? key : 0);
    buf_append_format(words, " sketch%u%s", key, sim_asker_tag(&sketcher->asker, group));
}

static void send_script(struct sim_sketcher *sketcher)
{
    bool is_undone = sketcher->round == SIM_SKETCH_UNDO;
    struct buf words = {0};
    buf_append_format(&words, "%d", SKETCH_COUNTER_KEYS);
    for (uint32_t i = 0; i < SKETCH_COUNTER_KEYS; i++) {
        put_key(sketcher, i, &words);
    }
    buf_append_format(&words, " %u%s", sketcher->large, is_undone ? " undo" : "");
    sketcher->most += !is_undone;
    if (is_undone) { /* inside EXEC's reply, the error is not taken for a fault */
        (void)sim_asker_say(&sketcher->asker, "MULTI");
    }
    (void)sim_asker_eval(&sketcher->asker, true, SKETCH_COUNTER_SCRIPT, buf_slice(&words));
    if (is_undone) {
        (void)sim_asker_say(&sketcher->asker, "EXEC");
    }
    buf_deinit(&words);
}

static void send_reads(struct sim_asker *asker)
{
    struct sim_sketcher *sketcher = asker->context;
    struct buf words = {0};
    sketcher->round = SIM_SKETCH_READ;
    for (uint32_t i = 0; i < SKETCH_COUNTER_KEYS; i++) {
        buf_clear(&words);
        put_key(sketcher, i, &words);
        buf_append_format(&words, "%s", sketch_counter_reads[i][1]);
        if (i == SKETCH_COUNTER_CUCKOO) {
            buf_append_format(&words, "%" PRIu64, 1 + sim_asker_below(asker, sketcher->newest));
        }
        (void)sim_asker_say(asker, "%s%.*s", sketch_counter_reads[i][0], (int)buf_size(&words),
                            (const char *)buf_slice(&words).bytes);
    }
    buf_deinit(&words);
}

static void ask(struct sim_asker *asker)
{
    struct sim_sketcher *sketcher = asker->context;
    if (asker->line.sim->has_old_shards ||
        !modules_are_all_on(replica_keyspace(asker->line.client.node->replica))) {
        return;
    }
    uint64_t dice = sim_asker_below(asker, 4);
    if (dice == 0 && sketcher->newest > 0) {
        send_reads(asker);
    } else {
        sketcher->round = dice == 1 ? SIM_SKETCH_UNDO : SIM_SKETCH_COUNT;
        send_script(sketcher);
    }
}

static void check_count(struct sim_sketcher *sketcher, struct slice reply, uint64_t least,
                        uint64_t most)
{
    struct reply_element element = reply_take(&reply);
    element = element.kind == REPLY_KIND_ARRAY ? reply_take(&reply) : element;
    uint64_t count = (uint64_t)element.integer;
    if (element.kind != REPLY_KIND_INTEGER || count < least || count > most) {
        sim_asker_fail(&sketcher->asker, "a count is wrong, or the six keys disagree");
    }
    sketcher->newest = max_u64(sketcher->newest, count);
}

static void judge(struct sim_asker *asker)
{
    struct sim_sketcher *sketcher = asker->context;
    for (uint32_t i = 0; i < asker->answers_count; i++) {
        struct slice reply = buf_slice(&asker->answers[i].reply);
        if (asker->answers[i].outcome != SIM_DONE) {
            sketcher->most -=
                sketcher->round == SIM_SKETCH_COUNT && asker->answers[i].outcome == SIM_NOT_DONE;
        } else if (sketcher->round == SIM_SKETCH_COUNT) {
            check_count(sketcher, reply, sketcher->newest + 1, sketcher->most);
        } else if (sketcher->round == SIM_SKETCH_READ) {
            bool is_flag = i == SKETCH_COUNTER_CUCKOO;
            check_count(sketcher, reply, is_flag ? 1 : sketcher->newest,
                        is_flag ? 1 : sketcher->most);
        } else if (i + 1 == asker->answers_count &&
                   !sim_line_begins(reply, "*1\r\n" SKETCH_COUNTER_UNDONE) &&
                   !lab_excuse(EXCUSE_REFUSED_SCRIPT, sim_line_begins(reply, "*1\r\n-DISKFULL "))) {
            sim_asker_fail(asker, "a script was not undone");
        }
    }
}

void sim_sketcher_init(struct sim_sketcher *sketcher, struct sim *sim, bool has_large_value)
{
    static const struct sim_asker_hooks hooks = {ask, judge};
    struct sim_asker *asker = &sketcher->asker;
    sim_asker_init(asker, sim, "sketcher", &hooks, sketcher);
    asker->pace_ms += has_large_value ? LARGE_PACE_MS : PACE_MS;
    sketcher->large =
        has_large_value ? 1 + (uint32_t)sim_asker_below(asker, SKETCH_COUNTER_KEYS) : 0;
    sketcher->group = (uint32_t)sim_asker_below(asker, SIM_TAGS);
    sketcher->is_scattered = asker->line.client.is_plain && sim_asker_below(asker, 2) == 0;
}

void sim_sketcher_check_end(struct sim_sketcher *sketcher)
{
    static const struct sim_asker_hooks hooks = {send_reads, judge};
    if (sketcher->newest > 0) {
        sim_asker_run_round(&sketcher->asker, &hooks);
    }
}

void sim_sketcher_act(struct sim_sketcher *sketcher, bool may_begin)
{
    if (sketcher->asker.hooks != NULL) {
        sim_asker_act(&sketcher->asker, may_begin);
    }
}

void sim_sketcher_close(struct sim_sketcher *sketcher)
{
    if (sketcher->asker.hooks != NULL) {
        sim_asker_close(&sketcher->asker);
    }
}
