/* lua_core.c -- calls, errors, the collector and the parser: see lua_core.h. */
#include "script/lua_core.h"

#include "script/budget.h"
#include "script/lua_number.h"

enum {
    STEPS_A_CALL = 2,
    STEPS_A_CALL_FROM_C = 3,
    STEPS_AN_ERROR = 32,
    VALUES_MOVED_A_STEP = 2,
    REGISTERS_CLEARED_A_STEP = 8,
    NILS_A_STEP = 24,
    NEARBY_INSTRUCTIONS = 8,
    LOCALS_SEARCHED_A_STEP = 8,
    /* Of a cycle of the collector, which marks and sweeps each block. */
    STEPS_A_BLOCK = 2,
    STEPS_A_BLOCK_OF_MANY = 10, /* that do not fit in the processor's cache */
    MANY_BLOCKS = 64 * 1024,
    BYTES_MARKED_A_STEP = 128,
    STEPS_A_COLLECTOR_STEP = 16,
};

/* ---- Calls ---- */

static uint64_t steps_of_call(lua_State *lua, const struct core_value *function)
{
    const struct core_code *code = core_code_of(function);
    uint64_t steps = (uint64_t)(core_thread_of(lua)->top - function) / VALUES_MOVED_A_STEP;
    return code == NULL ? steps : steps + code->registers_count / REGISTERS_CLEARED_A_STEP;
}

int lua_core_begin_call(lua_State *lua, struct core_value *function, int results_count)
{
    budget_meter(STEPS_A_CALL + steps_of_call(lua, function));
    return luaD_precall(lua, function, results_count);
}

int lua_core_end_call(lua_State *lua, struct core_value *first_result)
{
    budget_meter_later((uint64_t)(core_thread_of(lua)->top - first_result) / VALUES_MOVED_A_STEP);
    return luaD_poscall(lua, first_result);
}

void lua_core_call(lua_State *lua, struct core_value *function, int results_count)
{
    budget_meter(STEPS_A_CALL_FROM_C + steps_of_call(lua, function));
    luaD_call(lua, function, results_count);
}

/* Lua searches the captured variables from the top of the frame down to this one. */
void *lua_core_find_upvalue(lua_State *lua, struct core_value *variable)
{
    budget_meter(1 + (uint64_t)(core_thread_of(lua)->frame->top - variable) / 4);
    return luaF_findupval(lua, variable);
}

uint64_t lua_core_instruction_steps(lua_State *lua)
{
    const struct core_thread *thread = core_thread_of(lua);
    const struct core_code *code = core_code_of(thread->frame->function);
    if (code == NULL || code->registers_count < NILS_A_STEP) {
        return 1;
    }
    const ptrdiff_t here = thread->next_instruction - code->instructions;
    uint32_t most = 0;
    for (ptrdiff_t at = here - NEARBY_INSTRUCTIONS; at < here + NEARBY_INSTRUCTIONS; at++) {
        bool is_inside = at >= 0 && at < code->instructions_count;
        uint32_t nils = is_inside ? core_cleared_by(code->instructions[at]) : 0;
        most = nils > most && nils <= code->registers_count ? nils : most;
    }
    return 1 + most / NILS_A_STEP;
}

/* To name a variable in the message, Lua has read the code of the running function or of its
 * caller. To name the place, it may have walked all frames. */
void lua_core_throw(lua_State *lua, int status)
{
    const struct core_thread *thread = core_thread_of(lua);
    const ptrdiff_t depth = thread->frame - thread->first_frame;
    uint64_t steps = STEPS_AN_ERROR + (uint64_t)depth / 4;
    for (ptrdiff_t i = 0; i < 2 && i < depth; i++) {
        const struct core_code *code = core_code_of(thread->frame[-i].function);
        steps += code == NULL ? 0 : (uint64_t)code->instructions_count;
    }
    budget_meter_later(steps);
    luaD_throw(lua, status);
}

/* ---- The collector ---- */

/* A cycle is paid for when it begins. */
void lua_core_collect_step(lua_State *lua)
{
    const struct core_shared *shared = core_thread_of(lua)->shared;
    uint64_t steps = STEPS_A_COLLECTOR_STEP;
    if (shared->collector_phase == CORE_COLLECTOR_IDLE && budget_current->is_metered) {
        uint64_t blocks = arena_used_blocks(budget_current->arena);
        steps += blocks * (blocks < MANY_BLOCKS ? STEPS_A_BLOCK : STEPS_A_BLOCK_OF_MANY) +
                 shared->bytes / BYTES_MARKED_A_STEP;
    }
    budget_meter(steps);
    luaC_step(lua);
}

static void finish_cycle(lua_State *lua)
{
    struct core_shared *shared = core_thread_of(lua)->shared;
    do {
        shared->collect_at_bytes = shared->bytes;
        lua_core_collect_step(lua);
    } while (shared->collector_phase != CORE_COLLECTOR_IDLE);
}

void lua_core_collect(lua_State *lua)
{
    if (core_thread_of(lua)->shared->collector_phase != CORE_COLLECTOR_IDLE) {
        finish_cycle(lua); /* it keeps what became garbage after it began */
    }
    finish_cycle(lua);
}

/* ---- The parser ---- */

/* A name is searched among the local variables of all enclosing functions. */
void lua_core_next_token(struct core_lexer *lexer)
{
    uint64_t locals = 0;
    for (const struct core_scope *scope = lexer->scope; scope != NULL; scope = scope->outer) {
        locals += 4U + scope->locals_count;
    }
    budget_meter(locals / LOCALS_SEARCHED_A_STEP);
    luaX_next(lexer);
}

/* ---- Numbers ---- */

lua_Integer lua_core_to_integer(lua_State *lua, int index)
{
    return budget_current->is_portable ? lua_number_to_int64(lua_tonumber(lua, index))
                                       : lua_tointeger(lua, index);
}
