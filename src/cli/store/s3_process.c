/* s3_process.c -- see s3_process.h. */
#include "cli/store/s3_process.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <spawn.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/mem.h"
#include "cli/ctl_clock.h"

enum {
    RUN_MS_MAX = 60000,
    POLL_MS = 10,
    OUTPUT_BYTES_MAX = 64 * 1024,
    /* The shell's exit statuses for a program that it cannot execute or find. */
    NOT_EXECUTABLE = 126,
    NOT_FOUND = 127,
};

/* Returns 0 or an errno. The archiver blocks and ignores signals, which a child would inherit. */
static int spawn(const char *command, int output, pid_t *child)
{
    char shell[] = "/bin/sh";
    char option[] = "-c";
    char *words[] = {shell, option, mem_copy_string(command), NULL};
    posix_spawn_file_actions_t actions;
    posix_spawnattr_t attributes;
    sigset_t signals;
    (void)posix_spawn_file_actions_init(&actions);
    (void)posix_spawn_file_actions_adddup2(&actions, output, STDOUT_FILENO);
    (void)posix_spawn_file_actions_addopen(&actions, STDIN_FILENO, "/dev/null", O_RDONLY, 0);
    (void)posix_spawn_file_actions_addclosefrom_np(&actions, STDERR_FILENO + 1);
    (void)posix_spawnattr_init(&attributes);
    (void)sigemptyset(&signals);
    (void)posix_spawnattr_setsigmask(&attributes, &signals);
    (void)sigaddset(&signals, SIGPIPE);
    (void)posix_spawnattr_setsigdefault(&attributes, &signals);
    (void)posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF);
    int error = posix_spawn(child, shell, &actions, &attributes, words, environ);
    (void)posix_spawnattr_destroy(&attributes);
    (void)posix_spawn_file_actions_destroy(&actions);
    mem_free(words[2]);
    return error;
}

/* Appends what the pipe holds now. */
static void drain(int pipe, struct buf *output)
{
    struct pollfd readable = {.fd = pipe, .events = POLLIN};
    ssize_t size = 1;
    while (size > 0 && buf_size(output) <= OUTPUT_BYTES_MAX && poll(&readable, 1, 0) == 1) {
        size = read(pipe, buf_reserve(output, PIPE_BUF), PIPE_BUF);
        buf_commit(output, size > 0 ? (size_t)size : 0);
    }
}

/* A command that fails may depend on a server, so only the shell's own failures are permanent. */
static enum store_outcome explain_exit(struct store_status *status, int exit)
{
    if (!WIFEXITED(exit)) {
        return store_fail(status, STORE_UNAVAILABLE, "it was killed by signal %d", WTERMSIG(exit));
    }
    int code = WEXITSTATUS(exit);
    bool is_permanent = code == NOT_EXECUTABLE || code == NOT_FOUND;
    return code == 0 ? STORE_OK
                     : store_fail(status, is_permanent ? STORE_REFUSED : STORE_UNAVAILABLE,
                                  "it has exited with status %d", code);
}

/* Waits for the exit and not for the end of the output, which an agent that the command has started
 * may keep open. */
static enum store_outcome await(struct store_status *status, pid_t child, int pipe,
                                struct buf *output)
{
    double deadline_ms = ctl_clock_ms(CLOCK_MONOTONIC) + RUN_MS_MAX;
    enum store_outcome outcome = STORE_OK;
    while (outcome == STORE_OK) {
        int exit = 0;
        bool has_exited = waitpid(child, &exit, WNOHANG) != 0;
        drain(pipe, output);
        if (has_exited) {
            return explain_exit(status, exit);
        }
        if (store_is_stopping(status)) {
            outcome = STORE_STOPPED;
        } else if (buf_size(output) > OUTPUT_BYTES_MAX) {
            outcome = store_fail(status, STORE_REFUSED, "it prints too much");
        } else if (ctl_clock_ms(CLOCK_MONOTONIC) > deadline_ms) {
            outcome = store_fail(status, STORE_UNAVAILABLE, "it has not finished within a minute");
        } else {
            (void)usleep(POLL_MS * 1000);
        }
    }
    (void)kill(child, SIGKILL);
    (void)waitpid(child, NULL, 0);
    return outcome;
}

enum store_outcome s3_process_run(struct store_status *status, const char *command,
                                  struct buf *output)
{
    int ends[2];
    pid_t child = 0;
    if (pipe2(ends, O_CLOEXEC) != 0) {
        return store_fail(status, STORE_UNAVAILABLE, "pipe: %s", strerror(errno));
    }
    int error = spawn(command, ends[1], &child);
    (void)close(ends[1]);
    enum store_outcome outcome =
        error == 0 ? await(status, child, ends[0], output)
                   : store_fail(status, STORE_UNAVAILABLE, "/bin/sh: %s", strerror(error));
    (void)close(ends[0]);
    return outcome;
}
