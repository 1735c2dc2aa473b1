/* sim_sweeper.c -- see sim_sweeper.h. The history names a key by its database and its number. */
#include "sim/sim_sweeper.h"

#include <inttypes.h>

#include "wire/reply_reader.h"

enum {
    DATABASE = 4, /* and the next one; no other client uses them */
    KEYS = SIM_KEY_GROUPS,
    CLIENT = 100, /* of the history; no recorder has this number */
    /* Each unknown outcome doubles the work of the checker. */
    UNKNOWN_MAX = 5,
};

static uint32_t below(const struct sim_sweeper *sweeper, uint32_t bound)
{
    return (uint32_t)sim_asker_below(&sweeper->asker, bound);
}

/* Sends a command with the keys whose bits are set, each with a new value if it is a write. */
static void send_with_keys(struct sim_sweeper *sweeper, const char *name, uint32_t database,
                           uint32_t keys)
{
    struct buf words = {0};
    buf_append_format(&sweeper->command, "%s", name);
    for (uint32_t key = 0; key < KEYS; key++) {
        if ((keys >> key & 1) == 0) {
            continue;
        }
        buf_append_format(&words, " swept%u%s", key, sim_asker_tag(&sweeper->asker, key));
        buf_append_format(&sweeper->command, " db%u:%u", database, key);
        if (sweeper->is_write) {
            uint64_t value = ++sweeper->sweep->record->values;
            buf_append_format(&words, " %" PRIu64, value);
            buf_append_format(&sweeper->command, " %" PRIu64, value);
        }
    }
    (void)sim_asker_say(&sweeper->asker, "%s%.*s", name, (int)buf_size(&words),
                        (const char *)buf_slice(&words).bytes);
    buf_deinit(&words);
}

static void flush(struct sim_sweeper *sweeper, uint32_t database)
{
    bool is_swap = below(sweeper, 3) == 0;
    sweeper->is_flush = true;
    sweeper->is_wipe =
        !is_swap && sweeper->asker.line.sim->lab.now_ms < sweeper->sweep->wipes_until_ms;
    sweeper->sweep->open_wipes += sweeper->is_wipe;
    buf_append_format(&sweeper->command, is_swap ? "SWAP" : "FLUSH");
    for (uint32_t i = 0; i < 2 * KEYS; i++) {
        if (is_swap || sweeper->is_wipe || DATABASE + i % 2 == database) {
            buf_append_format(&sweeper->command, " db%u:%u", DATABASE + i % 2, i / 2);
        }
    }
    if (is_swap) {
        (void)sim_asker_say(&sweeper->asker, "SWAPDB %d %d", DATABASE, DATABASE + 1);
    } else {
        (void)sim_asker_say(&sweeper->asker, sweeper->is_wipe ? "FLUSHALL" : "FLUSHDB");
    }
}

static void begin(struct sim_sweeper *sweeper, uint32_t database, bool is_write)
{
    sweeper->is_write = is_write;
    sweeper->is_flush = false;
    sweeper->is_wipe = false;
    buf_clear(&sweeper->command);
    (void)sim_asker_say(&sweeper->asker, "SELECT %u", database);
}

static void ask(struct sim_asker *asker)
{
    struct sim_sweeper *sweeper = asker->context;
    uint32_t database = DATABASE + below(sweeper, 2);
    uint32_t dice = below(sweeper, 5);
    begin(sweeper, database, dice < 3 && sweeper->sweep->unknown < UNKNOWN_MAX);
    if (sweeper->is_write && dice == 0) {
        flush(sweeper, database);
    } else {
        send_with_keys(sweeper, sweeper->is_write ? "MSET" : "MGET", database,
                       1 + below(sweeper, (1u << KEYS) - 1));
    }
}

static void put_reply(struct slice reply, struct buf *line)
{
    struct reply_element first = reply_take(&reply);
    if (first.kind != REPLY_KIND_ARRAY) {
        buf_append_format(line, " => +%.*s", (int)first.text.size, (const char *)first.text.bytes);
        return;
    }
    buf_append_format(line, " => [");
    while (reply.size > 0) {
        struct reply_element value = reply_take(&reply);
        if (value.kind == REPLY_KIND_NULL) {
            buf_append_format(line, " nil");
        } else {
            buf_append_format(line, " \"%.*s\"", (int)value.text.size,
                              (const char *)value.text.bytes);
        }
    }
    buf_append_format(line, " ]");
}

static void judge(struct sim_asker *asker)
{
    struct sim_sweeper *sweeper = asker->context;
    struct sim_sweep *sweep = sweeper->sweep;
    const struct sim_answer *answer = &asker->answers[1];
    bool is_done = answer->outcome == SIM_DONE;
    sweep->open_wipes -= sweeper->is_wipe && answer->outcome != SIM_MAYBE;
    if (answer->outcome == SIM_NOT_DONE || (!is_done && !sweeper->is_write)) {
        return;
    }
    struct buf line = {0};
    uint32_t bad_line = 0;
    buf_append_format(&line, "%u %" PRIu64, CLIENT + asker->line.number, asker->begin);
    if (is_done) {
        buf_append_format(&line, " %" PRIu64 " ", answer->end);
    } else {
        buf_append_format(&line, " ? ");
    }
    buf_append_slice(&line, buf_slice(&sweeper->command));
    if (is_done) {
        put_reply(buf_slice(&answer->reply), &line);
    }
    if (history_parse(&sweep->record->history, buf_slice(&line), &bad_line) != RESULT_OK) {
        sim_asker_fail(asker, "a reply does not fit its command");
    }
    sweep->unknown += !is_done;
    sweep->flushes += is_done && sweeper->is_flush;
    buf_deinit(&line);
}

void sim_sweeper_init(struct sim_sweeper *sweeper, struct sim *sim, struct sim_sweep *sweep)
{
    static const struct sim_asker_hooks hooks = {ask, judge};
    sim_asker_init(&sweeper->asker, sim, "sweeper", &hooks, sweeper);
    sweeper->asker.line.client.is_plain = true;
    sweeper->sweep = sweep;
}

bool sim_sweep_may_wipe(const struct sim_sweep *sweep)
{
    return sweep->record->sim->lab.now_ms < sweep->wipes_until_ms || sweep->open_wipes > 0;
}

static void read_database(struct sim_asker *asker, uint32_t database)
{
    begin(asker->context, database, false);
    send_with_keys(asker->context, "MGET", database, (1u << KEYS) - 1);
}

static void read_first(struct sim_asker *asker)
{
    read_database(asker, DATABASE);
}

static void read_second(struct sim_asker *asker)
{
    read_database(asker, DATABASE + 1);
}

void sim_sweeper_check_end(struct sim_sweeper *sweeper)
{
    static const struct sim_asker_hooks rounds[] = {{read_first, judge}, {read_second, judge}};
    sim_asker_run_round(&sweeper->asker, &rounds[0]);
    sim_asker_run_round(&sweeper->asker, &rounds[1]);
}

void sim_sweeper_deinit(struct sim_sweeper *sweeper)
{
    buf_deinit(&sweeper->command);
}
