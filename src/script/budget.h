/* budget.h -- how much a script may do, counted in the same steps on every node.
 *
 * A script that would run for ever ends everywhere behind the same instruction. An instruction of
 * Lua is a step; functions that do more than their call shows (search a long text, move a table's
 * elements) charge for it here.
 */
#ifndef QUORUM_SCRIPT_BUDGET_H
#define QUORUM_SCRIPT_BUDGET_H

#include <lua5.1/lua.h>
#include <setjmp.h>
#include <stdbool.h>
#include <stdint.h>

#include "script/arena.h"

struct budget {
    struct arena *arena; /* first: what is allocated is charged, too */
    uint64_t left;
    bool is_over;   /* a command found that the script has to end: script_engine_spend */
    jmp_buf *spent; /* where to go when nothing is left */
    void (*rest)(struct budget *budget, lua_State *lua); /* NULL: no need */
};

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
