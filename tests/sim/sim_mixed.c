/* sim_mixed.c -- draws and sends mixed pipelines. */
#include "sim/sim_mixed.h"

#include "base/assert.h"
#include "base/level.h"
#include "replica/replica_internal.h"

enum { HANG_UP_ONE_IN = 40, SLOW_ONE_IN = 4, BLOCK_MS_MAX = 40, TICK_MS = 150 };

/* Groups of commands, in the letters of enum sim_mixed_kind; a dot is one of ANY_COMMAND. A group
 * leaves no transaction or watch open. A SELECT inside a transaction may or may not run, so such a
 * group uses only private keys and ends with another SELECT. */
static const char *const PATTERNS[] = {
    ".",        "...",      "ie",      "si",        "sg",        "izg",     "inm",    "ixg",
    "pb",       "ppbib",    "pbpb",    "bpb",       "pbbig",     "(i)",     "(...)g", "i()",
    "i(gg)",    "(i(i)g",   "(ixi)g",  "(iy)g",     "(i.dg",     "i)",      "idg",    "(pbb)",
    "(isi)igs", "(sxi)igs", "(sidigs", "wi(si)igs", "iw(si)igs", "iwg(i)",  "wi(i)g", "iw.(.)g",
    "wiu(i)",   "wi(d(i)",  "wi()(i)", "wsi(g)",    "wi(x)(i)",  "iwpb(i)", "wiw(i)", "I",
    "G",        "IG",       "GI",      "IeG",       "sIG",       "(II]",    "I(II]G", "WG(II]",
    "IWG(II]",  "WIG(II]",  "WGI(II]", "WGpb(II]",  "P",         "PB",      "PBI",    "BIG",
    "B",        "BI",       "WGb(II]", "WGB(II]",   "IG",        "I",       "bI",
};
/* Groups that an idle client sends alone. A WATCH that follows no write has its own read round, and
 * another client's write can then come between that round and EXEC. */
static const char *const RACES[] = {"WG(II]", "WG(II]", "WG(II]", "I", "P", "BI"};
static const char ANY_COMMAND[] = "iiiggplenmcz";

static uint64_t below(struct sim_mixed *mixed, uint64_t bound)
{
    return prng_below(&mixed->line.sim->prng, bound);
}

static void send_private(struct sim_mixed *mixed, const struct sim_mixed_command *command,
                         const char *before, char letter, const char *after)
{
    sim_line_say(&mixed->line, mixed->sent, "%s %c%u:%u%s", before, letter, mixed->line.number,
                 command->generation, after);
}

static void send_command(struct sim_mixed *mixed, const struct sim_mixed_command *command)
{
    static const char *const fixed[] = {
        [MIXED_UNWATCH] = "UNWATCH", [MIXED_MULTI] = "MULTI",
        [MIXED_EXEC] = "EXEC",       [MIXED_SHARED_EXEC] = "EXEC",
        [MIXED_DISCARD] = "DISCARD", [MIXED_BAD_SELECT] = "SELECT 99",
        [MIXED_UNKNOWN] = "NOSUCH",  [MIXED_GETNAME] = "CLIENT GETNAME",
        [MIXED_BAD_ARITY] = "INCR",  [MIXED_PUBLISH] = "PUBLISH mixed x"};
    struct sim_line *line = &mixed->line;
    uint32_t tag = mixed->sent;
    enum sim_mixed_kind kind = command->kind;
    if (fixed[kind] != NULL) {
        sim_line_say(line, tag, "%s", fixed[kind]);
    } else if (kind == MIXED_INCR || kind == MIXED_GET || kind == MIXED_WATCH) {
        const char *name = kind == MIXED_INCR ? "INCR" : kind == MIXED_GET ? "GET" : "WATCH";
        send_private(mixed, command, name, 'c', "");
    } else if (kind == MIXED_SCRIPT) {
        send_private(mixed, command, "EVAL return(redis.call('INCR',KEYS[1])) 1", 'c', "");
    } else if (kind == MIXED_PUSH) {
        send_private(mixed, command, "RPUSH", 'l', " x");
    } else if (kind == MIXED_POP) {
        send_private(mixed, command, "BLPOP", 'l', " 0.015");
    } else if (kind == MIXED_SELECT) {
        sim_line_say(line, tag, "SELECT %u", SIM_MIXED_FIRST_DATABASE + command->database);
    } else if (kind == MIXED_PING || kind == MIXED_SETNAME) {
        sim_line_say(line, tag, "%s %08x", kind == MIXED_PING ? "PING" : "CLIENT SETNAME",
                     command->number);
    } else if (kind == MIXED_SHARED_PUSH) {
        sim_line_say(line, tag, "RPUSH queue %u", command->number);
    } else if (kind == MIXED_SHARED_POP) {
        sim_line_say(line, tag, "BLPOP queue 0.%03u", 2 + (uint32_t)below(mixed, BLOCK_MS_MAX));
    } else {
        const char *name = kind == MIXED_SHARED_INCR  ? "INCR"
                           : kind == MIXED_SHARED_GET ? "GET"
                                                      : "WATCH";
        sim_line_say(line, tag, "%s shared:%u", name, command->epoch);
    }
}

/* Returns the command for a letter, or PING if that command cannot be used now. A transaction has
 * no scripts, because a full disk would fail the script alone. */
static enum sim_mixed_kind draw_kind(struct sim_mixed *mixed, char letter, bool is_queued)
{
    if (letter == '.') {
        letter = ANY_COMMAND[below(mixed, sizeof(ANY_COMMAND) - 1)];
    }
    uint32_t level = keyspace_level(mixed->line.client.node->replica->keyspace);
    if ((letter == MIXED_SCRIPT && (level < LEVEL_SCRIPTS || is_queued)) ||
        (letter == MIXED_SHARED_PUSH && mixed->shared->elements_count == SIM_MIXED_ELEMENTS_MAX)) {
        return MIXED_PING;
    }
    return (enum sim_mixed_kind)letter;
}

static void send_group(struct sim_mixed *mixed, const char *pattern)
{
    struct sim_mixed_shared *shared = mixed->shared;
    bool is_queued = false;
    ASSERT(strlen(pattern) <= SIM_MIXED_GROUP_MAX);
    for (; *pattern != '\0'; pattern++) {
        enum sim_mixed_kind kind = draw_kind(mixed, *pattern, is_queued);
        if (kind == MIXED_SELECT) {
            mixed->sent_database = (uint32_t)below(mixed, SIM_MIXED_DATABASES);
        }
        is_queued = is_queued && strchr(")]d", (int)kind) == NULL;
        struct sim_mixed_command *command = &mixed->commands[mixed->sent % SIM_LINE_COMMANDS_MAX];
        *command = (struct sim_mixed_command){.kind = kind,
                                              .number = mixed->sent + 1,
                                              .database = mixed->sent_database,
                                              .generation = mixed->generation,
                                              .epoch = shared->epoch,
                                              .begin = ++shared->record->time,
                                              .is_queued = is_queued,
                                              .follows_write = mixed->answered < mixed->writes_end};
        if (kind == MIXED_SHARED_PUSH) {
            command->number = shared->elements_count++;
            shared->elements[command->number] = (struct sim_mixed_element){
                .push = SIM_TOKEN_MAYBE, .database = command->database, .begin = command->begin};
        }
        send_command(mixed, command);
        mixed->sent++;
        if (!is_queued && strchr("ilpIP]", (int)kind) != NULL) {
            mixed->writes_end = mixed->sent;
        }
        is_queued = is_queued || kind == MIXED_MULTI;
    }
}

static bool connect(struct sim_mixed *mixed)
{
    if (mixed->line.client.session != NULL) {
        return true;
    }
    if (!sim_line_connect(&mixed->line)) {
        return false;
    }
    if (below(mixed, SLOW_ONE_IN) == 0) {
        lab_client_slow_down(&mixed->line.client);
    }
    mixed->session = (struct sim_mixed_session){0};
    send_group(mixed, "s");
    return true;
}

void sim_mixed_init(struct sim_mixed *mixed, struct sim_mixed_shared *shared, uint32_t number)
{
    static const struct sim_line_hooks hooks = {sim_mixed_on_reply, sim_mixed_on_lost};
    *mixed = (struct sim_mixed){.shared = shared};
    mixed->line = (struct sim_line){.sim = shared->record->sim,
                                    .name = "mixed client",
                                    .number = number,
                                    .hooks = &hooks,
                                    .context = mixed};
    mixed->pace_ms = 200 + below(mixed, 800);
}

void sim_mixed_act(struct sim_mixed *mixed)
{
    struct sim_line *line = &mixed->line;
    sim_line_check_waits(line);
    mixed->step_time = ++mixed->shared->record->time;
    if (line->sim->is_calm || line->sim->lab.now_ms < mixed->next_ms) {
        return;
    }
    /* All clients are due in the same step, so that their commands interleave. */
    uint64_t now_ms = line->sim->lab.now_ms;
    mixed->next_ms = (now_ms / TICK_MS + 1) * TICK_MS;
    if (!connect(mixed)) {
        return;
    }
    if (now_ms < mixed->deep_ms) {
        if (line->commands_count == 0) {
            send_group(mixed, RACES[below(mixed, sizeof(RACES) / sizeof(RACES[0]))]);
        }
        return;
    }
    mixed->deep_ms = now_ms + below(mixed, mixed->pace_ms);
    uint64_t depth = 1 + below(mixed, SIM_LINE_COMMANDS_MAX - SIM_MIXED_GROUP_MAX);
    while (line->commands_count < depth) {
        send_group(mixed, PATTERNS[below(mixed, sizeof(PATTERNS) / sizeof(PATTERNS[0]))]);
    }
    if (below(mixed, HANG_UP_ONE_IN) == 0) {
        sim_line_hang_up(line);
    }
}

void sim_mixed_close(struct sim_mixed *mixed)
{
    sim_line_hang_up(&mixed->line);
    lab_client_deinit(&mixed->line.client);
}
