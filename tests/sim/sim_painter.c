/* sim_painter.c -- see sim_painter.h. */
#include "sim/sim_painter.h"

#include <inttypes.h>

#include "base/min_max.h"
#include "base/number.h"
#include "wire/reply_reader.h"

enum {
    DEEP_ONE_IN = 5,
    DEEP_MIN = 8,
    PROBES_A_SERIES = 40,
    VIEWS_A_SERIES = 12,
    BEAT_MS_MIN = 15,
    BEAT_MS_MAX = 80
};

/* One row stays blank until a lost read is sent again, or a later write would make that stale. */
enum { SLOW_ROW = 1, BLANK_MS = 350 };

enum form { FORM_COMMAND, FORM_MULTI, FORM_SCRIPT, FORMS };

/* They declare their keys, so they also work below feature level 5. */
static const char *const scripts[] = {
    [SIM_PAINT] = "for _,k in ipairs(KEYS) do redis.call('set',k,ARGV[1]) end return 1",
    [SIM_ERASE] = "return redis.call('del',unpack(KEYS))",
    [SIM_VIEW] = "return redis.call('mget',unpack(KEYS))"};

static uint32_t below(const struct sim_painter *painter, uint32_t bound)
{
    return (uint32_t)sim_asker_below(&painter->asker, bound);
}

/* ---- Asking ---- */

/* value: what follows each key, unless it is 0. */
static void put_keys(const struct sim_painter *painter, uint32_t row, uint64_t value,
                     struct buf *out)
{
    for (uint32_t i = 0; i < painter->canvas->width; i++) {
        buf_append_format(out, " row%u%s", row, sim_asker_tag(&painter->asker, row + i));
        if (value != 0) {
            buf_append_format(out, " %" PRIu64, value);
        }
    }
}

static uint32_t send_multi(struct sim_painter *painter, const struct sim_stroke *stroke)
{
    struct sim_asker *asker = &painter->asker;
    (void)sim_asker_say(asker, "MULTI");
    for (uint32_t i = 0; i < painter->canvas->width; i++) {
        const char *tag = sim_asker_tag(asker, stroke->row + i);
        if (stroke->kind == SIM_PAINT) {
            (void)sim_asker_say(asker, "SET row%u%s %" PRIu64, stroke->row, tag, stroke->value);
        } else {
            (void)sim_asker_say(asker, "%s row%u%s", stroke->kind == SIM_VIEW ? "GET" : "DEL",
                                stroke->row, tag);
        }
    }
    return sim_asker_say(asker, "EXEC");
}

static uint32_t send_stroke(struct sim_painter *painter, const struct sim_stroke *stroke,
                            enum form form)
{
    static const char *const names[] = {
        [SIM_PAINT] = "MSET", [SIM_ERASE] = "DEL", [SIM_VIEW] = "MGET"};
    struct buf words = {0};
    uint32_t answer;
    if (form == FORM_MULTI) {
        answer = send_multi(painter, stroke);
    } else if (form == FORM_SCRIPT) {
        buf_append_format(&words, "%u", painter->canvas->width);
        put_keys(painter, stroke->row, 0, &words);
        buf_append_format(&words, " %" PRIu64, stroke->value);
        answer = sim_asker_eval(&painter->asker, stroke->kind != SIM_VIEW, scripts[stroke->kind],
                                buf_slice(&words));
    } else {
        put_keys(painter, stroke->row, stroke->value, &words);
        answer = sim_asker_say(&painter->asker, "%s%.*s", names[stroke->kind],
                               (int)buf_size(&words), (const char *)buf_slice(&words).bytes);
    }
    buf_deinit(&words);
    return answer;
}

static struct sim_stroke draw_stroke(struct sim_painter *painter)
{
    if (!painter->asker.is_hot && (painter->row == SIM_VIEWER || below(painter, 3) == 0)) {
        return (struct sim_stroke){.kind = SIM_VIEW, .row = below(painter, SIM_VIEWER)};
    }
    if (painter->canvas->rows[painter->row].painted != 0 &&
        (painter->row == SLOW_ROW || below(painter, 2) == 0)) {
        return (struct sim_stroke){.kind = SIM_ERASE, .row = painter->row};
    }
    return (struct sim_stroke){.kind = SIM_PAINT, .row = painter->row, .value = ++painter->values};
}

static void probe(struct sim_painter *painter)
{
    const char *tag = sim_asker_tag(&painter->asker, below(painter, painter->canvas->width));
    painter->strokes[0] = (struct sim_stroke){
        .kind = SIM_PROBE, .answer = sim_asker_say(&painter->asker, "GETEX row0%s PERSIST", tag)};
    painter->strokes_count = 1;
}

static void ask(struct sim_asker *asker)
{
    struct sim_painter *painter = asker->context;
    painter->is_probing ^=
        painter->row == SIM_VIEWER &&
        below(painter, painter->is_probing ? PROBES_A_SERIES : VIEWS_A_SERIES) == 0;
    if (painter->is_probing && !asker->is_hot) {
        probe(painter);
        return;
    }
    const bool is_deep = !asker->is_hot && below(painter, DEEP_ONE_IN) == 0;
    const uint32_t forms_count = below(painter, 2) == 0 ? FORMS : FORM_SCRIPT;
    uint32_t forms = 0;
    painter->canvas->venue = asker->line.client.node;
    painter->strokes_count = is_deep ? 2 + below(painter, SIM_STROKES_MAX - 2) : 1;
    for (uint32_t i = 0; i < painter->strokes_count; i++) {
        const enum form form = below(painter, 2) == 0 ? FORM_COMMAND : below(painter, forms_count);
        painter->strokes[i] = draw_stroke(painter);
        painter->strokes[i].answer = send_stroke(painter, &painter->strokes[i], form);
        forms |= 1u << form;
    }
    painter->canvas->mixed_pipelines +=
        painter->strokes_count >= DEEP_MIN && forms == (1u << FORMS) - 1;
}

/* ---- Judging ---- */

/* A key that does not exist has 0. */
static uint64_t take_value(struct sim_painter *painter, struct slice *reply)
{
    const struct reply_element element = reply_take(reply);
    uint64_t value = 0;
    if (element.kind != REPLY_KIND_NULL && !number_parse_uint64(element.text, &value)) {
        sim_asker_fail(&painter->asker, "a value is no number");
    }
    return value;
}

static void judge_view(struct sim_painter *painter, uint32_t row, struct slice reply)
{
    const struct sim_row *known = &painter->canvas->rows[row];
    bool is_even = reply_take(&reply).count == painter->canvas->width;
    const uint64_t value = is_even ? take_value(painter, &reply) : 0;
    for (uint32_t i = 1; is_even && i < painter->canvas->width; i++) {
        is_even = take_value(painter, &reply) == value;
    }
    const bool is_doubted = value == 0 ? known->has_doubted_erase : value <= known->doubted;
    if (!is_even) {
        sim_asker_fail(&painter->asker, "a read sees a part of a write");
    } else if (row == painter->row && value != known->painted && !is_doubted) {
        sim_asker_fail(&painter->asker, "a read does not see the write before it");
    }
    painter->canvas->blank_reads += value == 0 && known->was_erased;
}

static void judge_probe(struct sim_painter *painter, struct sim_row *row, struct slice reply)
{
    const uint64_t value = take_value(painter, &reply);
    if (value < row->probed && value > row->doubted && value <= row->settled) {
        sim_asker_fail(&painter->asker, "a write finds an older value than an earlier one did");
    }
    row->probed = max_u64(row->probed, value);
}

static void judge_erase(struct sim_painter *painter, struct slice reply)
{
    const struct reply_element element = reply_take(&reply);
    int64_t count = element.kind == REPLY_KIND_INTEGER ? element.integer : 0;
    for (uint64_t i = 0; element.kind == REPLY_KIND_ARRAY && i < element.count; i++) {
        count += reply_take(&reply).integer;
    }
    if (count != 0 && count != painter->canvas->width) {
        sim_asker_fail(&painter->asker, "DEL finds a part of a row");
    }
    painter->canvas->rows[painter->row].was_erased |= count > 0;
}

static void judge_stroke(struct sim_painter *painter, const struct sim_stroke *stroke)
{
    const struct sim_answer *answer = &painter->asker.answers[stroke->answer];
    struct sim_row *row = &painter->canvas->rows[stroke->row];
    row->settled = max_u64(row->settled, stroke->value);
    if (answer->outcome == SIM_MAYBE) {
        row->doubted = max_u64(row->doubted, stroke->value);
        row->has_doubted_erase |= stroke->kind == SIM_ERASE;
    } else if (answer->outcome == SIM_DONE && stroke->kind == SIM_PROBE) {
        judge_probe(painter, row, buf_slice(&answer->reply));
    } else if (answer->outcome == SIM_DONE && stroke->kind == SIM_VIEW) {
        judge_view(painter, stroke->row, buf_slice(&answer->reply));
    } else if (answer->outcome == SIM_DONE) {
        if (stroke->kind == SIM_ERASE) {
            judge_erase(painter, buf_slice(&answer->reply));
        }
        row->painted = stroke->value;
        painter->asker.writes++;
    }
}

static void judge(struct sim_asker *asker)
{
    struct sim_painter *painter = asker->context;
    const struct sim_canvas *canvas = painter->canvas;
    struct sim_line *line = &asker->line;
    for (uint32_t i = 0; i < painter->strokes_count; i++) {
        judge_stroke(painter, &painter->strokes[i]);
    }
    const uint64_t beat_ms = painter->is_probing ? BEAT_MS_MIN : canvas->beat_ms;
    asker->next_ms = (line->sim->lab.now_ms / beat_ms + 1) * beat_ms;
    if (painter->row == SLOW_ROW &&
        painter->strokes[painter->strokes_count - 1].kind == SIM_ERASE) {
        asker->next_ms += BLANK_MS / beat_ms * beat_ms;
    }
    if (!line->sim->is_calm && line->moved_to == NULL && line->client.node != canvas->venue &&
        painter->row != SIM_VIEWER && below(painter, 2) == 0) {
        sim_line_hang_up(line);
        (void)sim_line_connect_to(line, canvas->venue);
    }
}

/* ---- The beginning ---- */

void sim_canvas_init(struct sim_canvas *canvas, struct sim *sim)
{
    *canvas = (struct sim_canvas){.width = 2 + (uint32_t)prng_below(&sim->prng, 3)};
    canvas->beat_ms = BEAT_MS_MIN + prng_below(&sim->prng, BEAT_MS_MAX - BEAT_MS_MIN);
}

void sim_painter_init(struct sim_painter *painter, struct sim *sim, struct sim_canvas *canvas,
                      uint32_t row)
{
    static const struct sim_asker_hooks hooks = {ask, judge};
    sim_asker_init(&painter->asker, sim, "painter", &hooks, painter);
    painter->asker.line.client.is_plain = true;
    painter->canvas = canvas;
    painter->row = row;
}
