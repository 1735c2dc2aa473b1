/* server_users.c -- users in files: 'user' lines of the configuration, and the ACL file. */
#include <string.h>

#include "base/logger.h"
#include "server/config/config_internal.h"
#include "server/server_internal.h"
#include "storage/file/file_rewrite.h"

#define NO_FILE                                                                                    \
    "ERR This Redis instance is not configured to use an ACL file. Users are stored in the "       \
    "cluster, so ACL SETUSER on any node is enough. To load and save a file, set the aclfile "     \
    "option"

static bool read_file(const struct config *config, struct buf *out, struct buf *error)
{
    struct buf content = {0};
    bool is_good = config_read_users_text(config->aclfile, &content, error) &&
                   config_read_users(config, buf_slice(&content), config->aclfile, out, error);
    buf_deinit(&content);
    return is_good;
}

enum result server_read_users(const struct config *config, struct buf *lines)
{
    struct buf error = {0};
    bool has_file = config->aclfile[0] != '\0';
    if (!has_file && config->users[0] == '\0') {
        return RESULT_OK;
    }
    if (has_file && config->users[0] != '\0') {
        buf_append_format(&error,
                          "users are defined both in %s and in 'user' lines of the configuration: "
                          "use only one of the two",
                          config->aclfile);
    }
    bool is_good = buf_size(&error) == 0 &&
                   (has_file ? read_file(config, lines, &error)
                             : config_read_users(config, slice_of_string(config->users), "user",
                                                 lines, &error));
    if (!is_good) {
        logger_log(LOGGER_ERROR, "%.*s", (int)buf_size(&error),
                   (const char *)buf_slice(&error).bytes);
    }
    buf_deinit(&error);
    return is_good ? RESULT_OK : RESULT_INVALID;
}

/* ---- ACL LOAD and SAVE ---- */

static void get_secret(void *context, void *out, size_t size)
{
    (void)context;
    server_fill_random(out, size);
}

static bool read_users(void *context, struct buf *out, struct reply *reply)
{
    const struct server *server = context;
    struct buf error = {0};
    if (server->config->aclfile[0] == '\0') {
        reply_error(reply, NO_FILE);
        return false;
    }
    bool is_good = read_file(server->config, out, &error);
    if (!is_good) {
        reply_error_format(reply, "ERR %.*s", (int)buf_size(&error),
                           (const char *)buf_slice(&error).bytes);
    }
    buf_deinit(&error);
    return is_good;
}

static void put_lines(struct slice content, void *context, struct buf *out)
{
    (void)content;
    const struct server *server = context;
    buf_append_slice(out, buf_slice(&server->users_text));
}

static bool write_users_begin(void *context, struct slice lines, struct reply *reply)
{
    struct server *server = context;
    int error = 0;
    if (server->config->aclfile[0] == '\0') {
        reply_error(reply, NO_FILE);
        return false;
    }
    if (!server_rewrite_is_over(&server->users_rewrite, &error)) {
        reply_error(reply, "ERR another client is saving the ACL file: try again");
        return false;
    }
    buf_clear(&server->users_text);
    buf_append_slice(&server->users_text, lines);
    if (!server_rewrite_begin(server, &server->users_rewrite, server->config->aclfile, put_lines)) {
        reply_error(reply, "ERR cannot start a thread to write the ACL file");
        return false;
    }
    return true;
}

static bool write_users_end(void *context, struct reply *reply)
{
    struct server *server = context;
    int error = 0;
    if (!server_rewrite_is_over(&server->users_rewrite, &error)) {
        return false;
    }
    if (error == 0) {
        reply_ok(reply);
    } else {
        reply_error_format(reply, "ERR cannot write the ACL file %s: %s", server->config->aclfile,
                           strerror(error));
    }
    return true;
}

void server_users_init(struct server *server)
{
    server->host.get_secret = get_secret;
    server->host.read_users = read_users;
    server->host.write_users_begin = write_users_begin;
    server->host.write_users_end = write_users_end;
}
