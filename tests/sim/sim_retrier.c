/* sim_retrier.c -- see sim_retrier.h. */
#include "sim/sim_retrier.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "sim/lab_excuse.h"
#include "sim/sim_route.h"

enum {
    PIPELINE_MAX = 6,
    PACE_MS = 80,
    HANG_UP_ONE_IN = 30,
    USED_ONE_IN = 3,
    SESSION = 0, /* a tag; those of writes are their numbers */
    PROBE = SIM_RETRIER_WRITES_MAX + 1,
};

static const char *tag_of(const struct sim_retrier *retrier)
{
    return sim_route_tag(retrier->line.sim, SIM_TAG_RETRIER);
}

static void take_answer(struct sim_retrier *retrier, uint32_t number, int64_t value)
{
    struct lab *lab = &retrier->line.sim->lab;
    if (retrier->answers[number] != 0) {
        if (retrier->answers[number] != value) {
            lab_fail(lab, "retrier: write %" PRIu32 " is answered %" PRId64 ", was %" PRId64,
                     number, value, retrier->answers[number]);
        }
        return;
    }
    for (uint32_t i = 1; i <= retrier->begun; i++) {
        if (retrier->answers[i] == value) {
            lab_fail(lab, "retrier: writes %" PRIu32 " and %" PRIu32 " are both answered %" PRId64,
                     i, number, value);
        }
    }
    retrier->answers[number] = value;
    while (retrier->done < retrier->begun && retrier->answers[retrier->done + 1] != 0) {
        retrier->done++;
    }
}

static void on_reply(struct sim_line *line, uint32_t tag, struct slice reply)
{
    struct sim_retrier *retrier = line->context;
    if (reply.bytes[0] == ':' && tag == SESSION) {
        retrier->is_open = true;
    } else if (reply.bytes[0] == ':' && tag == PROBE) {
        retrier->has_owner = true;
    } else if (reply.bytes[0] == ':') {
        take_answer(retrier, tag, strtoll((const char *)reply.bytes + 1, NULL, 10));
    } else {
        retrier->is_open = false; /* it comes again */
        if (tag == PROBE) {       /* This cluster may never become a shard. MOVED overrules it. */
            line->moved_to = &line->sim->lab.nodes[0];
        }
        if (!line->sim->has_several_versions ||
            !lab_excuse(EXCUSE_UPGRADE,
                        sim_line_begins(
                            reply, "-ERR 'client|session' is not supported by all nodes yet"))) {
            (void)sim_line_take_error(line, reply);
        }
    }
}

static void on_lost(struct sim_line *line, uint32_t tag, bool was_taken)
{
    struct sim_retrier *retrier = line->context;
    (void)tag;
    (void)was_taken;
    retrier->is_open = false;
}

void sim_retrier_init(struct sim_retrier *retrier, struct sim *sim, uint64_t seed)
{
    static const struct sim_line_hooks hooks = {on_reply, on_lost};
    *retrier = (struct sim_retrier){
        .line = {.sim = sim, .name = "retrier", .hooks = &hooks, .context = retrier}};
    prng_init(&retrier->prng, ~seed);
    retrier->is_used = prng_below(&retrier->prng, USED_ONE_IN) == 0;
}

static void send_writes(struct sim_retrier *retrier)
{
    uint32_t last = retrier->begun;
    if (!retrier->line.sim->is_calm) {
        last = retrier->done + 1 + (uint32_t)prng_below(&retrier->prng, PIPELINE_MAX);
        last = last < retrier->begun ? retrier->begun : last;
        last = last > SIM_RETRIER_WRITES_MAX ? SIM_RETRIER_WRITES_MAX : last;
    }
    for (uint32_t number = retrier->done + 1; number <= last; number++) {
        sim_line_say(&retrier->line, number, "INCR retrier%s", tag_of(retrier));
    }
    retrier->begun = last;
}

void sim_retrier_act(struct sim_retrier *retrier)
{
    struct sim_line *line = &retrier->line;
    uint64_t now_ms = line->sim->lab.now_ms;
    if (!retrier->is_used || now_ms < retrier->next_ms) {
        return;
    }
    sim_line_check_waits(line);
    retrier->next_ms = now_ms + 1 + prng_below(&retrier->prng, PACE_MS);
    if (line->sim->is_calm && retrier->done == retrier->begun) {
        return;
    }
    if (!line->sim->is_calm && prng_below(&retrier->prng, HANG_UP_ONE_IN) == 0) {
        sim_line_hang_up(line);
    }
    retrier->is_open = retrier->is_open && line->client.session != NULL;
    retrier->has_owner = retrier->has_owner && line->client.session != NULL;
    if (!sim_line_connect(line) || line->commands_count > 0) {
        return;
    }
    if (retrier->is_open) {
        send_writes(retrier);
    } else if (!retrier->has_owner && tag_of(retrier)[0] != '\0') {
        /* CLIENT SESSION has no key, so it is not redirected to the shard that has the record. */
        sim_line_say(line, PROBE, "EXISTS retrier%s", tag_of(retrier));
    } else {
        sim_line_say(line, SESSION, "CLIENT SESSION retrier %" PRIu32, retrier->done + 1);
    }
}

bool sim_retrier_is_behind(const struct sim_retrier *retrier)
{
    return retrier->done < retrier->begun;
}

void sim_retrier_check_end(struct sim_retrier *retrier, struct lab_node *node)
{
    struct lab *lab = &retrier->line.sim->lab;
    struct lab_client client = {0};
    char expected[32];
    char words[32];
    if (!retrier->is_used || retrier->begun == 0) {
        return;
    }
    sim_line_check_end(&retrier->line);
    lab_client_open(&client, node, NULL);
    (void)snprintf(expected, sizeof(expected), ":%" PRIu32 "\r\n", retrier->begun);
    (void)snprintf(words, sizeof(words), "INCRBY retrier%s 0", tag_of(retrier));
    const char *reply = sim_route_ask(&client, words, 1000);
    if (retrier->done != retrier->begun || strcmp(reply, expected) != 0) {
        lab_fail(lab, "retrier: %" PRIu32 " of %" PRIu32 " writes are answered, the counter is %s",
                 retrier->done, retrier->begun, reply);
    }
    lab_client_deinit(&client);
}
