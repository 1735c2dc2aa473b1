/* server_check.c -- quorum --check-config: the steps of a start that can fail because of files and
 * addresses, done without changing anything.
 *
 * The node may be running, so neither a locked data directory nor a port in use is an error.
 */
#include <errno.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "base/logger.h"
#include "server/server.h"
#include "server/server_internal.h"
#include "storage/file/append_file.h"

/* Collects what the steps log. */
struct findings {
    const char *option; /* the one being checked, where the step's message does not name it */
    struct buf *text;
};

static void on_line(enum logger_level level, const char *line, void *context)
{
    const struct findings *findings = context;
    buf_append_format(findings->text, "%s%s%s%s\n",
                      level == LOGGER_ERROR ? "" : "warning: ", findings->option,
                      findings->option[0] == '\0' ? "" : ": ", line);
}

/* A start creates the data directory after it opens the logfile, and before the other files. */
static bool check_output(const char *option, const char *path, const char *created_directory)
{
    int error = path[0] == '\0' ? 0 : append_file_check(path);
    if (error == ENOENT && created_directory != NULL && data_dir_creates(created_directory, path)) {
        return true;
    }
    if (error != 0) {
        logger_log(LOGGER_ERROR, "cannot write %s '%s': %s", option, path, strerror(error));
    }
    return error == 0;
}

static bool check_tls(const struct config *config)
{
    struct server_tls tls;
    if (!server_tls_open(config, &tls)) {
        return false;
    }
    server_tls_warn_of_expiry(&tls, (int64_t)time(NULL));
    server_tls_free(&tls);
    return true;
}

static bool check_users(const struct config *config)
{
    struct buf lines = {0};
    bool is_good = server_read_users(config, &lines) == RESULT_OK;
    buf_deinit(&lines);
    return is_good;
}

/* Listens on any free port for a moment. The loop never runs, so nobody is accepted. */
static bool check_addresses(struct loop *loop, const struct config_list *addresses)
{
    const struct listener_options options = {.addresses = (const char *const *)addresses->items,
                                             .addresses_count = addresses->count};
    struct listener *listener = NULL;
    bool is_good = listener_open(loop, &options, &listener) == RESULT_OK;
    listener_close(listener);
    return is_good;
}

static bool check_binds(const struct config *config, struct findings *findings)
{
    struct loop loop = {.base = NULL};
    bool has_clients =
        (config->redis | config->tls_port | config->plain_port | config->sentinel_port |
         config->http | config->https | config->health_port) != 0;
    bool is_good = loop_open(&loop);
    if (!is_good) {
        logger_log(LOGGER_ERROR, "cannot create the event loop");
    }
    findings->option = "bind";
    is_good = is_good && (!has_clients || check_addresses(&loop, &config->bind));
    findings->option = "raft-bind";
    is_good = is_good && check_addresses(&loop, &config->raft_bind);
    findings->option = "";
    loop_close(&loop);
    return is_good;
}

bool server_check(const struct config *config, struct buf *text)
{
    struct findings findings = {"", text};
    logger_set_level(LOGGER_WARNING);
    logger_set_sink(on_line, &findings);
    /* Every step runs, so that one call reports all mistakes. */
    bool is_good = check_output("logfile", config->logfile, NULL);
    is_good &= data_dir_check(config->data) == RESULT_OK && server_data_is_usable(config);
    is_good &= check_tls(config);
    is_good &= check_output("audit-log", config->audit_log, config->data);
    is_good &= check_output("pidfile", config->pidfile, config->data);
    if (access(config->unixsocket, F_OK) != 0) { /* an existing one may be the running node's */
        is_good &= check_output("unixsocket", config->unixsocket, config->data);
    }
    is_good &= check_users(config);
    is_good &= check_binds(config, &findings);
    logger_set_sink(NULL, NULL);
    return is_good;
}
