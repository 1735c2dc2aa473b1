/* fatal_commands.c -- bugs for the tests of quarantine, linked only into the program quorum-fatal.
 *
 * The linker puts this handler in the place of APPEND's (--wrap). "APPEND key abort" aborts the
 * process, and "APPEND key exhaust" allocates until the process's memory limit ends it. Both change
 * the key first, so a node that ran them and survived would show it. "APPEND path wait" is
 * harmless, but does not return while the file at path exists.
 */
#include <stdlib.h>
#include <sys/resource.h>
#include <unistd.h>

#include "base/mem.h"
#include "command/command.h"

/* NOLINTBEGIN(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp): the linker's names */
void __real_handle_append(struct command_context *context);
void __wrap_handle_append(struct command_context *context);

static void exhaust_memory(void)
{
    enum { LIMIT_BYTES = 1 << 30, BLOCK_BYTES = 16 << 20 };
    const struct rlimit limit = {LIMIT_BYTES, LIMIT_BYTES};
    (void)setrlimit(RLIMIT_DATA, &limit);
    for (int i = 0; i < 2 * (LIMIT_BYTES / BLOCK_BYTES); i++) {
        *(volatile char *)mem_alloc(BLOCK_BYTES) = 1;
    }
}

static void wait_while_exists(struct slice path)
{
    char *text = mem_copy_bytes(path.bytes, path.size);
    while (truncate(text, 1) == 0) { /* the size shows the test that the command has begun */
        (void)usleep(10000);
    }
    mem_free(text);
}

void __wrap_handle_append(struct command_context *context)
{
    __real_handle_append(context);
    if (slice_is_word(context->arguments[2], "abort")) {
        abort();
    }
    if (slice_is_word(context->arguments[2], "exhaust")) {
        exhaust_memory();
    }
    if (slice_is_word(context->arguments[2], "wait")) {
        wait_while_exists(context->arguments[1]);
    }
}
/* NOLINTEND(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp) */
