/* debug_children.c -- see debug_children.h. */
#include "server/debug_children.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdbool.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/dialogue.h"
#include "base/logger.h"
#include "base/mem_reclaim.h"
#include "net/loop.h"
#include "server/descriptors.h"
#include "server/diagnostics.h"
#include "server/oom_score.h"

enum {
    LIFE_SECONDS = 3600, /* behind a command */
    SEND_SECONDS = 5,
    READ_BYTES = 4096,
    PRIORITY = 10,
};

/* ---- In the child ---- */

struct client {
    int descriptor;
    uint64_t late_us;
    uint64_t heard_us;
};

/* Who does not take it has left, which hear finds out. */
static void tell(void *context, struct slice bytes)
{
    const struct client *client = context;
    while (bytes.size > 0) {
        ssize_t sent = send(client->descriptor, bytes.bytes, bytes.size, MSG_NOSIGNAL);
        if (sent <= 0) {
            (void)shutdown(client->descriptor, SHUT_RDWR);
            return;
        }
        bytes = slice_of(bytes.bytes + sent, bytes.size - (size_t)sent);
    }
}

static bool hear(void *context, struct buf *input)
{
    struct client *client = context;
    (void)alarm(LIFE_SECONDS);
    ssize_t got = recv(client->descriptor, buf_reserve(input, READ_BYTES), READ_BYTES, 0);
    if (got <= 0) {
        return false;
    }
    buf_commit(input, (size_t)got);
    client->heard_us = loop_monotonic_us();
    return true;
}

static bool is_late(void *context)
{
    const struct client *client = context;
    return loop_monotonic_us() - client->heard_us >= client->late_us;
}

/* What cannot be had, as a limit in a container without /proc, is done without. */
static void limit(uint64_t memory_bytes_max)
{
    const struct rlimit memory = {memory_bytes_max, memory_bytes_max};
    const struct rlimit none = {0, 0};
    (void)setrlimit(RLIMIT_AS, &memory);
    (void)setrlimit(RLIMIT_CORE, &none);
    (void)setpriority(PRIO_PROCESS, 0, PRIORITY);
    (void)oom_score_write(OOM_SCORE_MAX);
}

_Noreturn static void live(const struct debug_child *child, pid_t parent)
{
    struct client client = {child->descriptor, child->late_ms * 1000, loop_monotonic_us()};
    const struct dialogue dialogue = {&client, tell, hear, is_late};
    const struct timeval patience = {SEND_SECONDS, 0};
    (void)prctl(PR_SET_PDEATHSIG, SIGKILL);
    if (getppid() != parent) {
        _exit(1); /* it ended before it could be noticed */
    }
    descriptors_keep(child->descriptor);
    diagnostics_reopen();
    mem_reclaim_in_this_thread(false);
    limit(child->memory_bytes_max);
    (void)alarm(LIFE_SECONDS);
    (void)fcntl(child->descriptor, F_SETFL, 0); /* to wait in send and recv */
    (void)setsockopt(child->descriptor, SOL_SOCKET, SO_SNDTIMEO, &patience, sizeof(patience));
    child->run(child->run_context, &dialogue);
    _exit(0);
}

/* ---- In the node's process ---- */

/* The handlers are the node's: a signal that came before the child has got rid of them would be
 * taken for one to the node. */
static pid_t fork_without_handlers(void)
{
    static const int handled[] = {SIGTERM, SIGINT, SIGHUP};
    sigset_t all, before;
    (void)sigfillset(&all);
    (void)pthread_sigmask(SIG_BLOCK, &all, &before);
    pid_t id = fork();
    if (id == 0) {
        for (size_t i = 0; i < sizeof(handled) / sizeof(handled[0]); i++) {
            (void)signal(handled[i], SIG_DFL);
        }
    }
    int error = errno;
    (void)pthread_sigmask(SIG_SETMASK, &before, NULL);
    errno = error;
    return id;
}

const char *debug_children_begin(struct debug_children *children, const struct debug_child *child)
{
    debug_children_reap(children);
    if (children->count == DEBUG_CHILDREN_MAX) {
        return "ERR this node is already debugging four scripts, which is the limit: close one "
               "debugging session, or use another node";
    }
    pid_t parent = getpid();
    uint64_t begun_us = loop_monotonic_us();
    pid_t id = fork_without_handlers();
    if (id == 0) {
        live(child, parent);
    }
    if (id < 0) {
        logger_log(LOGGER_WARNING, "cannot debug a script: fork failed: %s", strerror(errno));
        return "ERR Fork() failed: can't run EVAL in debugging mode. Check server logs.";
    }
    logger_log(LOGGER_NOTICE,
               "a client is debugging a script in process %d; starting the process took %.1f ms",
               (int)id, (double)(loop_monotonic_us() - begun_us) / 1000);
    children->ids[children->count++] = id;
    return NULL;
}

static void note_end(pid_t id, int status)
{
    if (WIFSIGNALED(status)) {
        logger_log(LOGGER_WARNING, "script debugger process %d was terminated by signal %d",
                   (int)id, WTERMSIG(status));
    } else {
        logger_log(LOGGER_NOTICE, "script debugger process %d has exited", (int)id);
    }
}

void debug_children_reap(struct debug_children *children)
{
    uint32_t kept = 0;
    for (uint32_t i = 0; i < children->count; i++) {
        int status;
        if (waitpid(children->ids[i], &status, WNOHANG) == children->ids[i]) {
            note_end(children->ids[i], status);
        } else {
            children->ids[kept++] = children->ids[i];
        }
    }
    children->count = kept;
}

void debug_children_end(struct debug_children *children)
{
    for (uint32_t i = 0; i < children->count; i++) {
        (void)kill(children->ids[i], SIGKILL);
        (void)waitpid(children->ids[i], NULL, 0);
    }
    children->count = 0;
}
