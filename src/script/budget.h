/* budget.h -- how much a script may do, counted in the same steps on every node.
 *
 * A script that would run for ever ends everywhere behind the same instruction. An instruction of
 * Lua is a step; functions that do more than their call shows (search a long text, move a table's
 * elements) charge for it here.
 *
 * budget_charge counts at every feature level. budget_meter counts only from LEVEL_BUDGETS on, so
 * every new charge uses it. Metered steps are collected and settled about a thousand at a time, and
 * each settlement lets the node do other work.
 *
 * A step usually takes 1 to 7 ns. The approximate prices are:
 *
 *   an instruction                           1
 *   reading or writing a table               1 to 3, and 1 for each collision or two empty slots
 *     with over 2 MB, or 16 MB, of memory    up to 8, or 20, more for a place not read recently
 *   a new key                                10, and a few for each element in a rehash
 *   table.insert or table.remove             1 for each element that moves
 *   a function call                          3, and 1 for every two arguments or results
 *   a new table, function or short string    5 to 30, including its collection
 *   copying or concatenating strings         1 for every 16 to 64 bytes
 *   comparing, or finding a rare byte        1 for every 128 to 192 bytes
 *   searches, formatting, sha1hex, cjson     1 for every 1 to 8 bytes, and a few for each value
 *   a fraction as text, a number in cjson    30 to 100
 *   ^, math.exp and related functions        10 to 25; a square costs 1
 *   an error                                 50, and 1 for each instruction of its function
 *   collectgarbage()                         2 to 10 for each object
 *   loadstring                               10 for each byte, more for long chains of conditions
 *   a new coroutine                          200
 *   redis.log                                1,000, or 10 below LOG_NOTICE
 *   redis.call                               100, the command's work, and converting its reply
 *
 * One operation on a huge value is not interrupted: copying a string of 100 MB, or rehashing a
 * table of a million keys, takes some tenths of a second.
 */
#ifndef QUORUM_SCRIPT_BUDGET_H
#define QUORUM_SCRIPT_BUDGET_H

#include <lua5.1/lua.h>
#include <setjmp.h>
#include <stdbool.h>
#include <stdint.h>

#include "script/arena.h"

enum {
    BUDGET_CACHE_LINES = 16 * 1024,
    BUDGET_SETTLED_STEPS = 1000,
};

struct budget {
    struct arena *arena; /* first: what is allocated is charged, too */
    uint64_t left;
    uint64_t given;         /* steps that were left at budget_begin */
    int64_t credit;         /* steps that can be metered before the next settlement */
    bool is_metered;        /* LEVEL_BUDGETS */
    bool is_portable;       /* LEVEL_PORTABLE_SCRIPTS */
    bool is_calibrated;     /* LEVEL_CALIBRATED_STEPS */
    bool rounds_exactly;    /* LEVEL_EXACT_SUBNORMALS */
    bool has_short_doubles; /* of the running script_call */
    bool is_large;          /* the script uses more memory than a processor's cache holds */
    uint8_t miss_steps;     /* of budget_touch, while is_large */
    bool is_json_measuring; /* lua_json.c */
    bool is_over;           /* a command found that the script has to end: script_engine_spend */
    jmp_buf *spent;         /* where to go when nothing is left */
    void (*rest)(struct budget *budget, lua_State *lua); /* NULL: no need */
    uint32_t cached_lines[BUDGET_CACHE_LINES];           /* budget_touch */
};

/* The budget of the script that is running, or an idle one that counts nothing. Lua and its
 * libraries pass no argument that would identify the script. */
extern struct budget *budget_current __attribute__((visibility("hidden")));

/* Sets budget_current; NULL: no script runs. */
void budget_use(struct budget *budget);

/* Starts counting with this many steps left. */
void budget_begin(struct budget *budget, uint64_t steps, jmp_buf *spent);

/* The steps that are left, less those that were metered and are not settled yet. */
static inline uint64_t budget_left(const struct budget *budget)
{
    const bool has_unsettled = budget->is_metered && budget->credit < BUDGET_SETTLED_STEPS;
    const uint64_t unsettled =
        has_unsettled ? (uint64_t)(BUDGET_SETTLED_STEPS - budget->credit) : 0;
    return unsettled < budget->left ? budget->left - unsettled : 0;
}

/* Stops counting, for work on a Lua state that must not be interrupted. */
void budget_suspend(struct budget *budget);

/* Takes the metered steps off the current budget, with the consequences of budget_charge, and
 * lets the node do other work. lua: the coroutine that runs; NULL: not known. */
void budget_settle(lua_State *lua);

/* Meters steps where the script cannot be paused or ended. The next settlement includes them. */
static inline void budget_meter_later(uint64_t steps)
{
    budget_current->credit -= (int64_t)steps;
}

/* Meters steps. Like budget_charge, it may not return. */
static inline void budget_meter(uint64_t steps)
{
    if (__builtin_expect((budget_current->credit -= (int64_t)steps) < 0, 0)) {
        budget_settle(NULL);
    }
}

/* Meters the cache miss that reading an address in the arena probably causes. The cache is a model,
 * which is the same on every node. Call it only while is_large is set. */
void budget_touch(const void *address);

static inline void budget_touch_if_large(const void *address)
{
    if (budget_current->is_large) {
        budget_touch(address);
    }
}

/* The allocator of Lua states that have a budget, which is its context. */
void *budget_reallocate(void *budget, void *block, size_t old_size, size_t size);

/* Takes steps off the budget of the script that runs. Does not return when there are not so many
 * left: the script is over, whatever pcall it is in. So nobody who calls this, or runs Lua, may
 * hold memory outside the arena meanwhile. */
void budget_charge(lua_State *lua, uint64_t steps);

/* The same for a script that cannot go on. */
_Noreturn void budget_end(struct budget *budget);

/* Ends the script if a command that it called found that it has to end. */
void budget_end_if_over(lua_State *lua);

/* Lets others have a turn, when it is time for that. */
void budget_rest(lua_State *lua);

#endif
