/* logged_rules.c -- see logged_rules.h. */
#include "client/auth/logged_rules.h"

#include "base/level.h"
#include "client/executor_internal.h"
#include "client/transaction.h"
#include "command/acl/acl_users.h"
#include "replica/settings/command_level.h"
#include "wire/entry_payload.h"

/* The command rules that a user has after the commands of the open transaction. The caller destroys
 * the result. */
static struct acl_user *predict_user(const struct session *session, struct slice name,
                                     uint32_t level)
{
    const struct acl_user *known = acl_users_find(replica_users(session->executor->replica), name);
    struct acl_user *user = known == NULL ? acl_user_create(name) : acl_user_copy(known);
    struct bytes_reader reader = bytes_reader_of(buf_slice(&session->transaction->commands));
    struct command_arguments queued = {0};
    struct buf error = {0};
    user->dialect = acl_dialect_of(level);
    while (bytes_left(&reader) > 0 && batch_get_command(&reader, &queued) == RESULT_OK) {
        const struct slice *words = queued.slices;
        if (queued.count > 3 && slice_is_word(words[0], "acl") &&
            slice_is_word(words[1], "setuser") && slice_equals(words[2], name)) {
            struct acl_user *next = acl_users_make(user, words, queued.count, level, &error);
            if (next != NULL) {
                acl_user_destroy(user);
                user = next;
            }
        }
    }
    buf_deinit(&error);
    command_arguments_deinit(&queued);
    return user;
}

const struct slice *logged_rules_make(struct session *session, const struct command *command,
                                      const struct slice *arguments, uint32_t *count)
{
    struct executor *executor = session->executor;
    const struct replica *replica = executor->replica;
    struct acl_anchors *anchors = &executor->acl_anchors;
    const uint32_t level = command_level_of_definitions(replica);
    if (command->id == COMMAND_QUORUM_USERS) {
        return acl_anchors_add_to_lines(anchors, level, arguments, *count);
    }
    bool gives_channels = replica_options(replica)->acl_channels == ACL_CHANNELS_ALL;
    arguments = acl_words_make(&executor->acl_words, arguments, count, gives_channels);
    if (level < LEVEL_LASTING_DENIALS) {
        struct buf error = {0};
        struct acl_user *user = predict_user(session, arguments[2], level);
        struct acl_user *next = acl_users_make(user, arguments, *count, level, &error);
        if (next != NULL) { /* an error quotes the rules, which must be as they were typed */
            arguments = acl_anchors_add_to_rules(anchors, level, user, arguments, count);
            acl_user_destroy(next);
        }
        acl_user_destroy(user);
        buf_deinit(&error);
    }
    return arguments;
}
