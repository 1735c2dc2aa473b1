/* config_users.c -- users as they are written in files: a line each, "user NAME RULE...". */
#include "command/acl_users.h"
#include "server/config_internal.h"

void config_add_user(struct config *config, struct slice line)
{
    struct buf lines = {0};
    buf_append_slice(&lines, slice_of_string(config->users));
    buf_append_slice(&lines, line);
    buf_append_byte(&lines, '\n');
    config_string_set(&config->users, buf_slice(&lines));
    buf_deinit(&lines);
}

bool config_read_users(struct slice text, const char *path, struct buf *out, struct buf *error)
{
    struct acl_users users;
    uint32_t line = 0;
    bool is_good = true;
    const char *encoding = config_text_begin(&text);
    if (encoding != NULL) {
        buf_append_format(error, "%s is written in %s; save it as UTF-8", path, encoding);
        return false;
    }
    acl_users_init(&users);
    while (text.size > 0 && is_good) {
        struct slice row = config_text_line(&text, NULL);
        line++;
        if (row.size > 0 && row.bytes[0] != '#') {
            struct buf reason = {0};
            is_good = acl_users_read(&users, row, &reason);
            if (!is_good) {
                buf_append_format(error, "%s:%u: %.*s", path, line, (int)buf_size(&reason),
                                  (const char *)buf_slice(&reason).bytes);
            }
            buf_deinit(&reason);
        }
    }
    acl_users_sort(&users);
    acl_users_write(&users, out);
    acl_users_deinit(&users);
    return is_good;
}
