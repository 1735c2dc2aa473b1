/* fatal_commands.c -- bugs for the tests of quarantine, linked only into the program quorum-fatal.
 *
 * The linker puts this handler in the place of APPEND's (--wrap). "APPEND key abort" aborts the
 * process, and "APPEND key exhaust" allocates until the process's memory limit ends it. Both change
 * the key first, so a node that ran them and survived would show it. "APPEND path wait" is
 * harmless, but does not return while the file at path exists.
 *
 * A node does not count a crash in an entry that its hanging disk has yet to store (quarantine.c).
 * The tests count crashes exactly, so this program never takes a busy machine's disk for hanging.
 */
#include <stdlib.h>
#include <sys/resource.h>
#include <unistd.h>

#include "base/mem.h"
#include "command/command.h"
#include "replica/members/health.h"

/* NOLINTBEGIN(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp): the linker's names */
void __real_handle_append(struct command_context *context);
void __wrap_handle_append(struct command_context *context);
void __real_replica_note_disk(struct replica *replica, uint64_t waited_ms, bool is_full);
void __wrap_replica_note_disk(struct replica *replica, uint64_t waited_ms, bool is_full);
void __wrap_replica_note_disk_hangs(struct replica *replica, bool hangs);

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

void __wrap_replica_note_disk(struct replica *replica, uint64_t waited_ms, bool is_full)
{
    (void)waited_ms;
    __real_replica_note_disk(replica, 0, is_full);
}

void __wrap_replica_note_disk_hangs(struct replica *replica, bool hangs)
{
    (void)replica;
    (void)hangs;
}
/* NOLINTEND(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp) */
