/* fiber.c -- see fiber.h.
 *
 * A context is entered once by setcontext, then left and entered by _longjmp, which takes no system
 * call. Sanitizers follow swapcontext alone, and want to be told of it.
 */
#undef _FORTIFY_SOURCE /* its longjmp refuses to go to another stack */
#include "base/fiber.h"

#include <setjmp.h>
#include <stdint.h>
#include <sys/mman.h>
#include <ucontext.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/mem.h"

#if defined(__SANITIZE_ADDRESS__)
#include <sanitizer/common_interface_defs.h>
#endif
#if defined(__SANITIZE_THREAD__)
#include <sanitizer/tsan_interface.h>
#endif
#if defined(__SANITIZE_ADDRESS__) || defined(__SANITIZE_THREAD__)
#define IS_WATCHED 1
#else
#define IS_WATCHED 0
#endif

struct fiber {
    ucontext_t begin; /* when watched: where the fiber is */
    ucontext_t caller;
    jmp_buf inside;
    jmp_buf outside;
    void (*function)(void *context);
    void *context;
    uint8_t *memory; /* a page that nobody may touch, and the stack */
    size_t bytes;
    uint8_t *stack;
    size_t stack_bytes;
    bool has_begun;
    bool is_paused;
    void *watch; /* thread sanitizer's name for it, and for its caller */
    void *caller_watch;
    const void *caller_stack; /* address sanitizer's view of it */
    size_t caller_bytes;
};

#if IS_WATCHED

#if defined(__SANITIZE_ADDRESS__)
static void tell_begin(void **saved, const void *stack, size_t bytes)
{
    __sanitizer_start_switch_fiber(saved, stack, bytes);
}
static void tell_end(void *saved, const void **stack, size_t *bytes)
{
    __sanitizer_finish_switch_fiber(saved, stack, bytes);
}
#else
static void tell_begin(void **saved, const void *stack, size_t bytes)
{
    (void)saved;
    (void)stack;
    (void)bytes;
}
static void tell_end(void *saved, const void **stack, size_t *bytes)
{
    (void)saved;
    (void)stack;
    (void)bytes;
}
#endif

static void leave(struct fiber *fiber)
{
    void *saved = NULL;
    tell_begin(&saved, fiber->caller_stack, fiber->caller_bytes);
#if defined(__SANITIZE_THREAD__)
    __tsan_switch_to_fiber(fiber->caller_watch, 0);
#endif
    (void)swapcontext(&fiber->begin, &fiber->caller);
    tell_end(saved, &fiber->caller_stack, &fiber->caller_bytes);
}

static void enter(struct fiber *fiber)
{
    void *saved = NULL;
    tell_begin(&saved, fiber->stack, fiber->stack_bytes);
#if defined(__SANITIZE_THREAD__)
    fiber->caller_watch = __tsan_get_current_fiber();
    __tsan_switch_to_fiber(fiber->watch, 0);
#endif
    (void)swapcontext(&fiber->caller, &fiber->begin);
    tell_end(saved, NULL, NULL);
}

#else

static void leave(struct fiber *fiber)
{
    if (_setjmp(fiber->inside) == 0) {
        _longjmp(fiber->outside, 1);
    }
}

static void enter(struct fiber *fiber)
{
    if (_setjmp(fiber->outside) == 0) {
        if (fiber->has_begun) {
            _longjmp(fiber->inside, 1);
        }
        fiber->has_begun = true;
        (void)setcontext(&fiber->begin);
    }
}

#endif

/* makecontext hands over nothing but ints. */
static void run(uint32_t high, uint32_t low)
{
    struct fiber *fiber = (struct fiber *)(uintptr_t)((uint64_t)high << 32 | low);
#if defined(__SANITIZE_ADDRESS__)
    tell_end(NULL, &fiber->caller_stack, &fiber->caller_bytes);
#endif
    for (;;) {
        fiber->function(fiber->context);
        fiber->is_paused = false;
        leave(fiber);
    }
}

struct fiber *fiber_create(size_t bytes)
{
    const size_t guard_bytes = (size_t)getpagesize();
    ASSERT(bytes > guard_bytes);
    struct fiber *fiber = mem_alloc_zeroed(1, sizeof(*fiber));
    fiber->memory = mem_reserve(bytes);
    fiber->bytes = bytes;
    int result = mprotect(fiber->memory, guard_bytes, PROT_NONE);
    ASSERT(result == 0);
    fiber->stack = fiber->memory + guard_bytes;
    fiber->stack_bytes = bytes - guard_bytes;
    result = getcontext(&fiber->begin);
    ASSERT(result == 0);
    fiber->begin.uc_stack.ss_sp = fiber->stack;
    fiber->begin.uc_stack.ss_size = fiber->stack_bytes;
    fiber->begin.uc_link = NULL;
    uint64_t address = (uint64_t)(uintptr_t)fiber;
    makecontext(&fiber->begin, (void (*)(void))run, 2, (uint32_t)(address >> 32),
                (uint32_t)address);
#if defined(__SANITIZE_THREAD__)
    fiber->watch = __tsan_create_fiber(0);
#endif
    return fiber;
}

void fiber_destroy(struct fiber *fiber)
{
    if (fiber != NULL) {
#if defined(__SANITIZE_THREAD__)
        __tsan_destroy_fiber(fiber->watch);
#endif
        mem_unmap(fiber->memory, fiber->bytes);
        mem_free(fiber);
    }
}

bool fiber_run(struct fiber *fiber, void (*function)(void *context), void *context)
{
    ASSERT(!fiber->is_paused);
    fiber->function = function;
    fiber->context = context;
    enter(fiber);
    return fiber->is_paused;
}

bool fiber_resume(struct fiber *fiber)
{
    ASSERT(fiber->is_paused);
    enter(fiber);
    return fiber->is_paused;
}

bool fiber_is_paused(const struct fiber *fiber)
{
    return fiber->is_paused;
}

void fiber_pause(struct fiber *fiber)
{
    fiber->is_paused = true;
    leave(fiber);
    fiber->is_paused = false;
}
