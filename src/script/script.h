/* script.h -- runs Lua scripts, with the same result on every node.
 *
 * A script sees the world of Redis 7.0's scripts: KEYS and ARGV, redis.call and its kin, Lua 5.1
 * with cjson, cmsgpack, bit and struct. Each begins in the same world (arena.h), ends behind a
 * bounded number of steps (budget.h), and has no clock, no chance and no address of its process.
 *
 * Pure: what a script wants of the keyspace it gets through script_host.
 * Source: Redis documentation, "Scripting with Lua" and "Redis Lua API reference".
 */
#ifndef QUORUM_SCRIPT_SCRIPT_H
#define QUORUM_SCRIPT_SCRIPT_H

#include <stdbool.h>
#include <stdint.h>

#include "base/slice.h"
#include "script/digest.h"
#include "script/flags.h"
#include "script/functions.h"
#include "script/host.h"
#include "wire/reply.h"

struct debugger;

/* What scripts of one replica run in. */
struct script_engine;

struct script_call {
    struct slice text;        /* of the script, or of the library that a function is in; not read
                                 any more when that runs, which may move it */
    const char *digest;       /* of the text; NULL: not known */
    struct slice function;    /* its name; empty: the text is a script */
    const struct slice *keys; /* KEYS */
    uint32_t keys_count;
    const struct slice *arguments; /* ARGV */
    uint32_t arguments_count;
    uint64_t chance;    /* where math.random begins: the same on every node */
    uint64_t steps_max; /* the same on every node */
    /* What it may take from the system, the same on every node; 0: only the fixed limits apply. */
    size_t memory_bytes_max;
    bool has_short_doubles; /* in commands and in its reply, as from Redis 7.4 on */
};

struct script_engine *script_engine_create(void);
void script_engine_destroy(struct script_engine *engine);

#define SCRIPT_NO_ADDRESSES                                                                        \
    "this node's process has no address space left for scripts: raise its limit ('ulimit -v', or " \
    "LimitAS of systemd)"

/* Has a function called while a script runs, every few microseconds and before its commands. It may
 * run other things meanwhile, but none that uses the engine. False: the script is over, killed by
 * somebody. */
void script_engine_set_rest(struct script_engine *engine, bool (*rest)(void *context),
                            void *context);

/* The cluster's feature level (base/level.h), set before every use of the engine. Scripts of an
 * older level keep their results and their step counts. */
void script_engine_set_level(struct script_engine *engine, uint32_t level);

/* For a command that the running script has called: charges steps to the script, and may pause as
 * script_engine_set_rest describes. Always returns to the caller. False: the budget is used up or
 * the script was killed; the command should stop, and the script ends when the command returns. */
bool script_engine_spend(struct script_engine *engine, uint64_t steps);

/* For such a command: calls a function that lets other things run, unless scripts may not rest. */
void script_engine_pause(struct script_engine *engine, void (*pause)(void *context), void *context);

/* For such a command: the script ends when the command returns, and pcall cannot catch that. It
 * keeps the steps that it has not used, so they do not count in script_engine_steps. */
void script_engine_stop(struct script_engine *engine);

/* The next scripts run in a debugger (debugger.h); NULL: no longer. */
void script_engine_set_debugger(struct script_engine *engine, struct debugger *debugger);
bool script_engine_has_debugger(const struct script_engine *engine);

/* From now on, or no longer, scripts are over at once, also the one that is at rest: nobody needs
 * what they do. */
void script_engine_give_up(struct script_engine *engine, bool is_on);

/* Of the script that runs, but not while it is compiled, or of the last one: its steps so far, the
 * same on every node at the same instruction, and whether script_engine_note_write was called. */
uint64_t script_engine_steps(const struct script_engine *engine);
bool script_engine_has_written(const struct script_engine *engine);
void script_engine_note_write(struct script_engine *engine);
/* As if there had been none yet. */
void script_engine_forget_last(struct script_engine *engine);
bool script_engine_is_running(const struct script_engine *engine);

/* Makes the world that scripts begin in; the first one does so, too. False: SCRIPT_NO_ADDRESSES. */
MUST_CHECK bool script_engine_open(struct script_engine *engine);

/* Bytes that it takes itself: 0 until the first script, and for NULL. */
size_t script_engine_memory(const struct script_engine *engine);
/* The memory that the running script frees when it ends. */
size_t script_engine_running_bytes(const struct script_engine *engine);

/* How many steps the next script may well take: what the longest took lately. */
uint64_t script_engine_expected_steps(const struct script_engine *engine);

/* Whether a script can be compiled; false after having replied with the error. */
MUST_CHECK bool script_check(struct script_engine *engine, struct slice text, struct reply *reply);

/* Runs the code of a library behind its first line, and tells which functions it registers; false
 * after having replied with the error. */
MUST_CHECK bool script_load_library(struct script_engine *engine, struct slice text,
                                    script_function_visitor *visit, void *context,
                                    struct reply *reply);

/* Runs a script and appends its one reply. Not from within a script. False, and nothing is
 * appended: it was ended because it took more steps or memory than it may (not because somebody
 * killed it). */
MUST_CHECK bool script_run(struct script_engine *engine, const struct script_call *call,
                           const struct script_host *host, struct reply *reply);

/* Whether somebody killed the last script. */
bool script_was_killed(const struct script_engine *engine);

/* Whether the last script has failed because Lua had no memory left. */
bool script_lacked_memory(const struct script_engine *engine);

/* Whether the last script's reply is an error that a command which it called was answered with. */
bool script_repeats_error(const struct script_engine *engine);

#endif
