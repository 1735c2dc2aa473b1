/* budget.c -- see budget.h. */
#include "script/budget.h"

/* Bytes that are set aside, or copied to a new place, for one step. */
enum { BYTES_A_STEP = 64 };

void *budget_reallocate(void *context, void *block, size_t old_size, size_t size)
{
    struct budget *budget = context;
    /* Not the end here, in the middle of Lua's own work: the next instructions find it. */
    uint64_t steps = size > old_size ? size / BYTES_A_STEP : 0;
    budget->left -= steps < budget->left ? steps : budget->left;
    return arena_reallocate(budget->arena, block, old_size, size);
}

void budget_charge(lua_State *lua, uint64_t steps)
{
    void *context;
    (void)lua_getallocf(lua, &context);
    struct budget *budget = context;
    if (steps > budget->left) {
        budget_end(budget);
    }
    budget->left -= steps;
}

_Noreturn void budget_end(struct budget *budget)
{
    budget->left = 0;
    longjmp(*budget->spent, 1);
}

void budget_end_if_over(lua_State *lua)
{
    void *context;
    (void)lua_getallocf(lua, &context);
    struct budget *budget = context;
    if (budget->is_over) {
        budget_end(budget);
    }
}

void budget_rest(lua_State *lua)
{
    void *context;
    (void)lua_getallocf(lua, &context);
    struct budget *budget = context;
    if (budget->rest != NULL) {
        budget->rest(budget, lua);
    }
}
