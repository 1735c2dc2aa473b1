/* fiber.c -- see fiber.h.
 *
 * A context is entered once by setcontext, then left and entered by _longjmp, which takes no system
 * call. The code reports each switch to the sanitizers.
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

#if defined(__USE_FORTIFY_LEVEL) && __USE_FORTIFY_LEVEL > 0
#error "compile fiber.c on its own: a system header was included before its #undef"
#endif

#if defined(__SANITIZE_ADDRESS__)
#include <sanitizer/asan_interface.h>
#endif
#if defined(__SANITIZE_THREAD__)
#include <sanitizer/tsan_interface.h>
#endif

#if defined(__SANITIZE_ADDRESS__) || defined(__SANITIZE_THREAD__)
/* Sanitizers intercept _longjmp, and take it to abandon the frames of the current stack. They do
 * not see the compiler's own jump, as long as its caller cannot tell that it never returns. */
#define SAVE(place) __builtin_setjmp((void **)(place))
#define UNWATCHED __attribute__((noipa, no_sanitize("address", "thread")))
UNWATCHED static void jump(jmp_buf place)
{
    __builtin_longjmp((void **)place, 1);
}
#else
#define SAVE(place) _setjmp(place)
#define UNWATCHED
static void jump(jmp_buf place)
{
    _longjmp(place, 1);
}
#endif

struct fiber {
    ucontext_t begin;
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
    void *watch; /* a sanitizer's state for it, and for its caller */
    void *caller_watch;
    const void *caller_stack; /* address sanitizer's view of it */
    size_t caller_bytes;
    uint8_t *last_frame; /* when it last left */
};

UNWATCHED static void leave(struct fiber *fiber)
{
#if defined(__SANITIZE_ADDRESS__)
    fiber->last_frame = __builtin_frame_address(0);
    __sanitizer_start_switch_fiber(&fiber->watch, fiber->caller_stack, fiber->caller_bytes);
#elif defined(__SANITIZE_THREAD__)
    __tsan_switch_to_fiber(fiber->caller_watch, 0);
#endif
    if (SAVE(fiber->inside) == 0) {
        jump(fiber->outside);
    }
#if defined(__SANITIZE_ADDRESS__)
    __sanitizer_finish_switch_fiber(fiber->watch, &fiber->caller_stack, &fiber->caller_bytes);
#endif
}

UNWATCHED static void enter(struct fiber *fiber)
{
#if defined(__SANITIZE_ADDRESS__)
    __sanitizer_start_switch_fiber(&fiber->caller_watch, fiber->stack, fiber->stack_bytes);
#elif defined(__SANITIZE_THREAD__)
    fiber->caller_watch = __tsan_get_current_fiber();
    __tsan_switch_to_fiber(fiber->watch, 0);
#endif
    if (SAVE(fiber->outside) == 0) {
        if (fiber->has_begun) {
            jump(fiber->inside);
        }
        fiber->has_begun = true;
        (void)setcontext(&fiber->begin);
    }
#if defined(__SANITIZE_ADDRESS__)
    __sanitizer_finish_switch_fiber(fiber->caller_watch, NULL, NULL);
#endif
}

/* makecontext hands over nothing but ints. */
static void run(uint32_t high, uint32_t low)
{
    struct fiber *fiber = (struct fiber *)(uintptr_t)((uint64_t)high << 32 | low);
#if defined(__SANITIZE_ADDRESS__)
    __sanitizer_finish_switch_fiber(NULL, &fiber->caller_stack, &fiber->caller_bytes);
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
#if defined(__SANITIZE_ADDRESS__)
        if (fiber->has_begun) { /* the red zones of its frames would outlast the mapping */
            __asan_unpoison_memory_region(
                fiber->last_frame, (size_t)(fiber->memory + fiber->bytes - fiber->last_frame));
        }
#elif defined(__SANITIZE_THREAD__)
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
