/* ctl_server_program.c -- see ctl_server_program.h. */
#include "cli/ctl_server_program.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <spawn.h>
#include <stdio.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

enum { READ_BYTES = 4096, ACTION_BYTES = 32 };

static void find_program(char path[PATH_MAX])
{
    static const char name[] = "quorum";
    ssize_t size = readlink("/proc/self/exe", path, PATH_MAX - sizeof(name));
    path[size < 0 ? 0 : size] = '\0';
    char *slash = strrchr(path, '/');
    if (slash != NULL) {
        memcpy(slash + 1, name, sizeof(name));
    }
    if (slash == NULL || access(path, X_OK) != 0) {
        memcpy(path, name, sizeof(name));
    }
}

/* Starts the program with both of its outputs in a pipe. Returns an error number, or 0. */
static int start(char *const *arguments, char *const *environment, int output, pid_t *process)
{
    posix_spawn_file_actions_t actions;
    int code = posix_spawn_file_actions_init(&actions);
    if (code == 0) {
        code = posix_spawn_file_actions_adddup2(&actions, output, STDOUT_FILENO);
        code = code != 0 ? code : posix_spawn_file_actions_adddup2(&actions, output, STDERR_FILENO);
        code = code != 0
                   ? code
                   : posix_spawnp(process, arguments[0], &actions, NULL, arguments, environment);
        (void)posix_spawn_file_actions_destroy(&actions);
    }
    return code;
}

int ctl_server_program_run(const char *action, const char *path, char *const *environment,
                           struct buf *out)
{
    char program[PATH_MAX];
    char flag[ACTION_BYTES];
    char file[PATH_MAX];
    char *const arguments[] = {program, flag, file, NULL};
    int ends[2];
    pid_t process;
    find_program(program);
    (void)snprintf(flag, sizeof(flag), "%s", action);
    (void)snprintf(file, sizeof(file), "%s", path);
    if (pipe2(ends, O_CLOEXEC) != 0) {
        return -1;
    }
    const int code = start(arguments, environment, ends[1], &process);
    (void)close(ends[1]);
    ssize_t got;
    while ((got = read(ends[0], buf_reserve(out, READ_BYTES), READ_BYTES)) > 0) {
        buf_commit(out, (size_t)got);
    }
    (void)close(ends[0]);
    if (code != 0) {
        errno = code;
        return -1;
    }
    int status = 1;
    (void)waitpid(process, &status, 0);
    return status != 0;
}
