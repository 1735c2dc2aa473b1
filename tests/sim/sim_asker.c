/* sim_asker.c -- see sim_asker.h. */
#include "sim/sim_asker.h"

#include <stdarg.h>
#include <stdio.h>

#include "base/assert.h"
#include "sim/sim_route.h"

enum { HANG_UP_ONE_IN = 150, SWITCH_ONE_IN = 8, TEXT_BYTES = 1280, ROUND_MS_MAX = 5000 };

static void on_reply(struct sim_line *line, uint32_t tag, struct slice reply)
{
    struct sim_asker *asker = line->context;
    struct sim_answer *answer = &asker->answers[tag];
    answer->outcome = SIM_DONE;
    answer->end = 2 * line->sim->replies;
    answer->was_local = sim_route_is_local(&line->client);
    buf_append_slice(&answer->reply, reply);
    if (reply.bytes[0] == '-' && !sim_line_begins(reply, "-ERR no such key") &&
        !sim_line_begins(reply, "-DONE ") && (asker->expects == NULL || !asker->expects(reply))) {
        answer->outcome = sim_line_take_error(line, reply) ? SIM_MAYBE : SIM_NOT_DONE;
    }
}

static void on_lost(struct sim_line *line, uint32_t tag, bool was_taken)
{
    ((struct sim_asker *)line->context)->answers[tag].outcome =
        was_taken ? SIM_MAYBE : SIM_NOT_DONE;
}

void sim_asker_init(struct sim_asker *asker, struct sim *sim, const char *name,
                    const struct sim_asker_hooks *hooks, void *context)
{
    static const struct sim_line_hooks line_hooks = {on_reply, on_lost};
    asker->line = (struct sim_line){.sim = sim, .name = name, .hooks = &line_hooks};
    asker->line.context = asker;
    asker->line.client.is_plain = sim_route_draw_plain(sim);
    asker->hooks = hooks;
    asker->context = context;
    asker->pace_ms = 10 + sim_asker_below(asker, 200);
}

static uint32_t add_answer(struct sim_asker *asker)
{
    ASSERT(asker->answers_count < SIM_LINE_COMMANDS_MAX);
    buf_clear(&asker->answers[asker->answers_count].reply);
    return asker->answers_count++;
}

uint32_t sim_asker_send(struct sim_asker *asker, const struct slice *arguments, uint32_t count)
{
    const uint32_t index = add_answer(asker);
    sim_line_send(&asker->line, index, arguments, count);
    return index;
}

uint32_t sim_asker_say(struct sim_asker *asker, const char *format, ...)
{
    char text[TEXT_BYTES];
    va_list list;
    va_start(list, format);
    (void)vsnprintf(text, sizeof(text), format, list);
    va_end(list);
    const uint32_t index = add_answer(asker);
    sim_line_say(&asker->line, index, "%s", text);
    return index;
}

uint32_t sim_asker_eval(struct sim_asker *asker, bool writes, const char *script,
                        struct slice words)
{
    char word[TEXT_BYTES];
    (void)snprintf(word, sizeof(word), "%s", script);
    for (char *space = strchr(word, ' '); space != NULL; space = strchr(space, ' ')) {
        *space = '\t';
    }
    return sim_asker_say(asker, "%s %s %.*s", writes ? "EVAL" : "EVAL_RO", word, (int)words.size,
                         (const char *)words.bytes);
}

void sim_asker_fail(struct sim_asker *asker, const char *reason)
{
    struct buf replies = {0};
    for (uint32_t i = 0; i < asker->answers_count; i++) {
        struct slice reply = buf_slice(&asker->answers[i].reply);
        buf_append_byte(&replies, '\n');
        for (size_t at = 0; at < reply.size; at++) {
            buf_append_byte(&replies, reply.bytes[at] < ' ' ? ' ' : reply.bytes[at]);
        }
    }
    lab_fail(&asker->line.sim->lab, "%s: %s. The replies:%.*s", asker->line.name, reason,
             (int)buf_size(&replies), (const char *)buf_slice(&replies).bytes);
    buf_deinit(&replies);
}

static void judge(struct sim_asker *asker, const struct sim_asker_hooks *hooks)
{
    if (asker->answers_count > 0 && asker->line.commands_count == 0) {
        asker->next_ms = asker->line.sim->lab.now_ms + sim_asker_below(asker, asker->pace_ms);
        hooks->judge(asker);
        asker->answers_count = 0;
    }
}

static void ask(struct sim_asker *asker, const struct sim_asker_hooks *hooks)
{
    asker->is_fresh |= asker->line.client.session == NULL;
    if (sim_line_connect(&asker->line)) {
        asker->begin = 2 * asker->line.sim->replies + 1;
        hooks->ask(asker);
        asker->is_fresh = false;
    }
}

void sim_asker_act(struct sim_asker *asker, bool may_begin)
{
    struct sim_line *line = &asker->line;
    sim_line_check_waits(line);
    if (line->commands_count > 0 && !line->sim->is_calm && !asker->is_patient &&
        sim_asker_below(asker, HANG_UP_ONE_IN) == 0) {
        sim_line_hang_up(line);
    }
    judge(asker, asker->hooks);
    bool is_due = asker->is_hot ||
                  ((may_begin || asker->has_debt) && line->sim->lab.now_ms >= asker->next_ms);
    if (is_due && asker->answers_count == 0 && sim_line_follow(line)) {
        if (sim_asker_below(asker, SWITCH_ONE_IN) == 0) {
            sim_line_hang_up(line);
        }
        ask(asker, asker->hooks);
    }
}

void sim_asker_run_round(struct sim_asker *asker, const struct sim_asker_hooks *hooks)
{
    struct sim_line *line = &asker->line;
    sim_line_hang_up(line);
    line->client.is_plain = true;
    line->moved_to = NULL;
    ask(asker, hooks);
    for (uint32_t ms = 0; ms < ROUND_MS_MAX && line->commands_count > 0; ms++) {
        lab_run_for(&line->sim->lab, 1);
    }
    bool is_done = asker->answers_count > 0 && line->commands_count == 0;
    for (uint32_t i = 0; is_done && i < asker->answers_count; i++) {
        is_done = asker->answers[i].outcome == SIM_DONE;
    }
    if (!is_done) {
        sim_asker_fail(asker, "a final read has failed");
    }
    sim_line_hang_up(line);
    judge(asker, hooks);
}

void sim_asker_close(struct sim_asker *asker)
{
    sim_line_hang_up(&asker->line);
    judge(asker, asker->hooks);
    lab_client_deinit(&asker->line.client);
    for (uint32_t i = 0; i < SIM_LINE_COMMANDS_MAX; i++) {
        buf_deinit(&asker->answers[i].reply);
    }
}

const char *sim_asker_tag(const struct sim_asker *asker, uint32_t key)
{
    uint32_t group = key % SIM_KEY_GROUPS;
    return group < SIM_TAGS ? sim_route_tag(asker->line.sim, group) : "";
}

uint32_t sim_asker_draw_key(const struct sim_asker *asker, uint32_t first, uint32_t keys_count)
{
    uint32_t key = (uint32_t)sim_asker_below(asker, keys_count);
    if (asker->line.client.is_plain) {
        return key;
    }
    key = key - key % SIM_KEY_GROUPS + first % SIM_KEY_GROUPS;
    return key < keys_count && first % SIM_KEY_GROUPS < SIM_TAGS ? key : first;
}
