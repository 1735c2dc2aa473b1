/* sim_typed.c -- a client of the simulation that uses every type of value. */
#include "sim/sim_typed.h"

#include <inttypes.h>
#include <stdio.h>

#include "base/level.h"
#include "command/command_modules.h"
#include "replica/replica_internal.h"
#include "sim/lab_excuse.h"

enum {
    HANG_UP_ONE_IN = 200,
    PIPELINE_MAX = 6,
    UNANSWERED_MAX = 24,
    TRANSACTION_MAX = 6,
    /* What a transaction brings besides: WATCH, MULTI, EXEC. */
    TRANSACTION_FRAME = 3,
    ECHO_ONE_IN = 4,
    ECHO_BYTES = 32,
    NO_ECHO = 0, /* a tag */
};

static uint64_t below(struct sim_typed *typed, uint64_t bound)
{
    return prng_below(&typed->line.sim->prng, bound);
}

/* ---- Replies ---- */

/* What a command may say of the values that it finds, as Redis does. */
static bool is_refusal_of_values(struct slice reply)
{
    static const char *const begins[] = {
        "-WRONGTYPE ",
        "-ERR no such key",
        "-ERR index out of range",
        "-ERR value is ",
        "-ERR hash value is not ",
        "-ERR increment or decrement would overflow",
        "-ERR source and destination objects are the same",
        "-ERR could not decode requested zset member",
        "-ERR One or more scores can't be converted into double",
        "-INVALIDOBJ ", /* a HyperLogLog that others wrote into */
        "-BUSYGROUP ",
        "-UNBLOCKED the stream key no longer exists",
        "-NOGROUP ",
        "-ERR The ID specified in X", /* XADD, XSETID */
        "-ERR The XGROUP subcommand requires the key to exist",
        "-WRONGPASS ", /* there is no such user, now */
        "-LOADING this node has not loaded the cluster's users yet", /* AUTH; docs/users.md */
        "-NOPERM ",
        "-ERR BY option of SORT denied", /* to a cluster client, or by the ACL */
        "-ERR GET option of SORT denied",
        "-ERR SWAPDB is not allowed in cluster mode",
        "-ERR could not perform this operation on a key that doesn't exist",
        "-ERR new objects must be created at the root",
        "-ERR not found",
        "-ERR index out of bounds",
        "-Not found",
        "-Existing key has wrong Redis type",
        "-Cuckoo filter was not found",
        "-Maximum expansions reached",
        "-CMS: key ",
        "-CMS: MERGE overflow",
        "-TopK: key ",
        "-ERR T-Digest: key ",
        "-ERR TSDB: the key ",
        "-ERR TSDB: the source key ",
        "-ERR TSDB: the destination key ",
        "-ERR TSDB: compaction rule does not exist",
        "-ERR TSDB: Timestamp is older than retention",
        "-ERR TSDB: Error at upsert",
        "-ERR TSDB: this late sample would change a compaction bucket",
        "-ERR TSDB: When a series has compactions",
        "-ERR TSDB: a series with a compaction rule cannot be renamed",
        "-ERR TSDB: the other series of a compaction rule is on another shard",
        "-TSDB: timestamp must be equal to or higher",
    };
    for (size_t i = 0; i < sizeof(begins) / sizeof(begins[0]); i++) {
        if (sim_line_begins(reply, begins[i])) {
            return true;
        }
    }
    return false;
}

/* What ECHO with that tag is answered; it shows when a command before it had no reply, or two. */
static void check_echo(struct sim_line *line, uint32_t tag, struct slice reply)
{
    char expected[ECHO_BYTES];
    (void)snprintf(expected, sizeof(expected), "$8\r\n%08" PRIx32 "\r\n", tag);
    bool is_nobody = sim_line_begins(reply, "-NOPERM "); /* its user is gone; the end follows */
    if (!lab_excuse(EXCUSE_DELETED_USER, is_nobody) &&
        !slice_equals(reply, slice_of_string(expected))) {
        lab_fail(&line->sim->lab, "%s %u: ECHO %08" PRIx32 " is answered %.*s", line->name,
                 line->number, tag, (int)reply.size, (const char *)reply.bytes);
    }
}

static void on_reply(struct sim_line *line, uint32_t tag, struct slice reply)
{
    struct sim_typed *typed = line->context;
    if (tag != NO_ECHO) {
        check_echo(line, tag, reply);
    } else if (reply.bytes[0] == '-' && !is_refusal_of_values(reply)) {
        (void)sim_line_take_error(line, reply);
    } else {
        typed->done++;
    }
}

static void on_lost(struct sim_line *line, uint32_t tag, bool was_taken)
{
    (void)tag;
    line->sim->unknowns += was_taken;
}

/* ---- Acting ---- */

static enum sim_knowledge find_knowledge(const struct sim_line *line)
{
    const struct keyspace *keyspace = line->client.node->replica->keyspace;
    if (keyspace_level(keyspace) >= LEVEL_MODULE_TYPES && !line->sim->has_old_shards) {
        return modules_are_all_on(keyspace) ? SIM_KNOWS_JSON : SIM_KNOWS_SKETCHES;
    }
    return keyspace_level(keyspace) >= LEVEL_LATER_COMMANDS ? SIM_KNOWS_LATER : SIM_KNOWS_REDIS_7_0;
}

static void send_command(struct sim_typed *typed)
{
    static struct slice arguments[SIM_DRAWN_MAX];
    const bool knows_newest =
        !typed->line.sim->has_old_shards &&
        keyspace_level(typed->line.client.node->replica->keyspace) >= LEVEL_SMALL_COMMANDS;
    sim_draw_command(typed->draw, find_knowledge(&typed->line), knows_newest, &typed->drawn);
    uint32_t count = sim_drawn_slices(&typed->drawn, arguments);
    sim_line_send(&typed->line, NO_ECHO, arguments, count);
}

static void send_transaction(struct sim_typed *typed)
{
    uint64_t count = 1 + below(typed, TRANSACTION_MAX);
    if (below(typed, 3) == 0) {
        const char *tag = typed->draw->tag == NULL ? "" : typed->draw->tag;
        sim_line_say(&typed->line, NO_ECHO, "WATCH %c0%s %c0%s", "hlsztq"[below(typed, 6)], tag,
                     "hlsztq"[below(typed, 6)], tag);
    }
    sim_line_say(&typed->line, NO_ECHO, "MULTI");
    for (uint64_t i = 0; i < count; i++) {
        send_command(typed);
    }
    sim_line_say(&typed->line, NO_ECHO, below(typed, 20) == 0 ? "DISCARD" : "EXEC");
}

void sim_typed_init(struct sim_typed *typed, struct sim *sim, uint32_t number,
                    const struct sim_draw *draw)
{
    static const struct sim_line_hooks hooks = {on_reply, on_lost};
    *typed = (struct sim_typed){.draw = draw};
    typed->line = (struct sim_line){
        .sim = sim, .name = "typed client", .number = number, .hooks = &hooks, .context = typed};
    typed->pace_ms = 5 + below(typed, 100);
}

void sim_typed_act(struct sim_typed *typed)
{
    struct sim_line *line = &typed->line;
    typed->next_ms = line->sim->lab.now_ms + 1 + below(typed, typed->pace_ms);
    if (line->client.session == NULL) {
        typed->is_fresh = true;
    }
    if (!sim_line_connect(line)) {
        return;
    }
    if (below(typed, HANG_UP_ONE_IN) == 0) {
        sim_line_hang_up(line);
        return;
    }
    if (line->commands_count + TRANSACTION_MAX + TRANSACTION_FRAME + 2 > UNANSWERED_MAX) {
        return;
    }
    if (typed->is_fresh) { /* these databases are emptied and exchanged, too */
        sim_line_say(line, NO_ECHO, "SELECT %d", 1 + (int)below(typed, 2));
        typed->is_fresh = false;
    }
    uint64_t dice = below(typed, 6);
    uint64_t count = dice == 0 ? 1 + below(typed, PIPELINE_MAX) : 1;
    if (dice == 1) {
        send_transaction(typed);
    } else {
        for (uint64_t i = 0; i < count; i++) {
            send_command(typed);
        }
    }
    if (below(typed, ECHO_ONE_IN) == 0) {
        uint32_t tag = 1 + (uint32_t)below(typed, UINT32_MAX);
        sim_line_say(line, tag, "ECHO %08" PRIx32, tag);
    }
}

void sim_typed_close(struct sim_typed *typed)
{
    lab_client_deinit(&typed->line.client);
    sim_drawn_deinit(&typed->drawn);
}
