/* budget.c -- see budget.h. */
#include "script/budget.h"

#include <string.h>

enum {
    /* Bytes that are set aside, or copied to a new place, for one step. */
    BYTES_A_STEP = 64,
    STEPS_A_BLOCK = 3,
    LINE_BYTES = 64,
    /* Memory beyond these sizes is not in a core's own cache, and not in the shared one. */
    LARGE_BYTES = 2 * 1024 * 1024,
    HUGE_BYTES = 16 * 1024 * 1024,
    LARGE_MISS_STEPS = 8,
    HUGE_MISS_STEPS = 20,
};

static struct budget idle;

struct budget *budget_current = &idle;

void budget_use(struct budget *budget)
{
    budget_current = budget == NULL ? &idle : budget;
}

void budget_begin(struct budget *budget, uint64_t steps, jmp_buf *spent)
{
    budget->left = steps;
    budget->given = steps;
    budget->spent = spent;
    budget->credit = BUDGET_SETTLED_STEPS;
    budget->is_large = false;
    budget->is_over = false;
}

void budget_suspend(struct budget *budget)
{
    budget->left = budget_left(budget);
    budget->credit = INT64_MAX;
}

void budget_settle(lua_State *lua)
{
    struct budget *budget = budget_current;
    if (!budget->is_metered) {
        budget->credit = INT64_MAX;
        return;
    }
    const uint64_t steps = (uint64_t)(BUDGET_SETTLED_STEPS - budget->credit);
    budget->credit = BUDGET_SETTLED_STEPS;
    if (steps > budget->left) {
        budget_end(budget);
    }
    budget->left -= steps;
    const size_t used = arena_used_bytes(budget->arena);
    budget->miss_steps = used > HUGE_BYTES ? HUGE_MISS_STEPS : LARGE_MISS_STEPS;
    if (!budget->is_large && used > LARGE_BYTES) {
        budget->is_large = true;
        memset(budget->cached_lines, 0, sizeof(budget->cached_lines));
    }
    if (budget->rest != NULL) {
        budget->rest(budget, lua);
    }
}

/* Only the lower half of an address is the same on every node (arena.h). A processor prefetches the
 * line after one that it has read. */
void budget_touch(const void *address)
{
    uint32_t *lines = budget_current->cached_lines;
    const uint32_t line = (uint32_t)(uintptr_t)address / LINE_BYTES;
    if (lines[line % BUDGET_CACHE_LINES] != line) {
        lines[line % BUDGET_CACHE_LINES] = line;
        bool is_prefetched = lines[(line - 1) % BUDGET_CACHE_LINES] == line - 1;
        budget_meter_later(is_prefetched ? 1 : budget_current->miss_steps);
    }
}

void *budget_reallocate(void *context, void *block, size_t old_size, size_t size)
{
    struct budget *budget = context;
    /* Not the end here, in the middle of Lua's own work: the next instructions find it. */
    if (size > old_size) {
        uint64_t steps = size / BYTES_A_STEP;
        if (budget->is_metered) {
            budget->credit -= (int64_t)(STEPS_A_BLOCK + steps);
        } else {
            budget->left -= steps < budget->left ? steps : budget->left;
        }
    }
    return arena_reallocate(budget->arena, block, old_size, size);
}

void budget_charge(lua_State *lua, uint64_t steps)
{
    void *context;
    (void)lua_getallocf(lua, &context);
    struct budget *budget = context;
    if (budget->is_metered) {
        budget_meter(steps);
        return;
    }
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
    budget_use(budget); /* another script may have run on this thread while the command paused */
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
