/* command_secret.c -- which arguments are passwords, and shown to nobody. */
#include "command/command_secret.h"

#include "command/acl/acl_users.h"

static bool is_secret_option(struct slice name)
{
    static const char *const names[] = {"requirepass",
                                        "masterauth",
                                        "primaryauth",
                                        "primaryuser",
                                        "masteruser",
                                        "tls-key-file-pass",
                                        "tls-client-key-file-pass",
                                        "cluster-secret"};
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        if (slice_is_word(name, names[i])) {
            return true;
        }
    }
    return false;
}

/* Who forgets the '>' has given a password all the same: what is no rule is not shown. */
static bool is_secret_rule(struct slice word)
{
    if (word.size == 0 || strchr("><#!", word.bytes[0]) != NULL) {
        return word.size > 0;
    }
    if (strchr("~%&+-(", word.bytes[0]) != NULL || slice_is_word(word, ACL_GIVES_CHANNELS)) {
        return false;
    }
    struct buf error = {0};
    struct acl_user *nobody = acl_user_create(SLICE_LITERAL("nobody"));
    bool is_rule = acl_user_apply(nobody, &word, 1, &error);
    acl_user_destroy(nobody);
    buf_deinit(&error);
    return !is_rule;
}

bool command_argument_is_secret(const struct command *command, const struct slice *arguments,
                                uint32_t i)
{
    enum { HELLO_OPTIONS = 2, MIGRATE_OPTIONS = 6 }; /* the first argument that can be one */
    if (command->id == COMMAND_AUTH) {
        return i > 0;
    }
    if (command->id == COMMAND_ACL_SETUSER) {
        return i > 2 && is_secret_rule(arguments[i]);
    }
    if (command->id == COMMAND_CONFIG_SET) {
        return i > 2 && i % 2 == 1 && is_secret_option(arguments[i - 1]);
    }
    if (command->id == COMMAND_MIGRATE) {
        return i > MIGRATE_OPTIONS &&
               (slice_is_word(arguments[i - 1], "auth") ||
                slice_is_word(arguments[i - 1], "auth2") ||
                (i > MIGRATE_OPTIONS + 1 && slice_is_word(arguments[i - 2], "auth2")));
    }
    if (command->id != COMMAND_HELLO) {
        return false;
    }
    return (i > HELLO_OPTIONS && slice_is_word(arguments[i - 1], "auth")) ||
           (i > HELLO_OPTIONS + 1 && slice_is_word(arguments[i - 2], "auth"));
}

const struct slice *command_find_requirepass(const struct command *command,
                                             const struct slice *arguments,
                                             uint32_t arguments_count)
{
    for (uint32_t i = 2; command->id == COMMAND_CONFIG_SET && i + 1 < arguments_count; i += 2) {
        if (slice_is_word(arguments[i], "requirepass")) {
            return &arguments[i + 1];
        }
    }
    return NULL;
}

bool command_logs_in(const struct command *command, const struct slice *arguments, uint32_t count)
{
    for (uint32_t i = 2; command->id == COMMAND_HELLO && i < count; i += 2) {
        if (slice_is_word(arguments[i], "auth")) {
            return true;
        }
    }
    return command->id == COMMAND_AUTH;
}
