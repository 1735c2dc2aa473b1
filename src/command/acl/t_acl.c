/* t_acl.c -- ACL: users, made and changed by the log, so on all nodes at one index. */
#include "command/acl/acl_users.h"
#include "command/command_docs.h"
#include "command/command_handlers.h"
#include "command/command_modules.h"
#include "command/command_support.h"

#define DEFAULT SLICE_LITERAL("default")

/* "ERR" and what is wrong, however long the word is that is at fault. */
static void reply_reason(struct reply *reply, const struct buf *reason)
{
    reply_error_format(reply, "ERR %.*s", (int)buf_size(reason),
                       (const char *)buf_slice(reason).bytes);
}

static bool is_name(struct slice name)
{
    return name.size > 0 && acl_is_one_word(name);
}

void handle_acl_setuser(struct command_context *context)
{
    struct slice name = context->arguments[2];
    if (!is_name(name)) {
        reply_error(context->reply, "ERR Usernames can't contain spaces or null characters");
        return;
    }
    struct buf error = {0};
    struct acl_user *user =
        acl_users_make(acl_users_find(context->users, name), context->arguments,
                       context->arguments_count, keyspace_level(context->keyspace), &error);
    if (user != NULL) {
        acl_users_put(context->users, context->keyspace, user);
        reply_ok(context->reply);
    } else {
        reply_reason(context->reply, &error);
    }
    buf_deinit(&error);
}

void handle_acl_deluser(struct command_context *context)
{
    for (uint32_t i = 2; i < context->arguments_count; i++) {
        if (slice_equals(context->arguments[i], DEFAULT)) {
            reply_error(context->reply, "ERR The 'default' user cannot be removed");
            return;
        }
    }
    reply_integer(context->reply,
                  acl_users_remove(context->users, context->keyspace, context->arguments + 2,
                                   context->arguments_count - 2));
}

void handle_acl_list(struct command_context *context)
{
    struct buf line = {0};
    reply_array(context->reply, context->users->count);
    for (uint32_t i = 0; i < context->users->count; i++) {
        const struct acl_user *user = context->users->rows[i];
        buf_clear(&line);
        buf_append_slice(&line, SLICE_LITERAL("user "));
        buf_append_slice(&line, user->name);
        acl_users_describe(context->users, user, &line);
        reply_bulk(context->reply, buf_slice(&line));
    }
    buf_deinit(&line);
}

void handle_acl_users(struct command_context *context)
{
    reply_array(context->reply, context->users->count);
    for (uint32_t i = 0; i < context->users->count; i++) {
        reply_bulk(context->reply, context->users->rows[i]->name);
    }
}

/* All of them take the place of all that there are, or none does. "default" is as if he had never
 * been changed, if nothing is said of him. With NX nothing is done once somebody changed a user. */
void handle_quorum_users(struct command_context *context)
{
    struct acl_users users;
    bool only_first = context->arguments_count == 4;
    if (only_first && acl_users_were_changed(context->keyspace)) {
        reply_ok(context->reply);
        return;
    }
    struct buf error = {0};
    acl_users_init(&users);
    users.names_level = keyspace_level(context->keyspace);
    if (acl_users_read_all(&users, context->arguments[context->arguments_count - 1], &error)) {
        acl_users_replace(context->users, context->keyspace, &users);
        reply_ok(context->reply);
    } else {
        reply_reason(context->reply, &error);
    }
    buf_deinit(&error);
    acl_users_deinit(&users);
}

/* Three fields of a map. */
static void reply_selector(struct reply *reply, const struct acl_selector *selector)
{
    struct buf text = {0};
    reply_bulk_string(reply, "commands");
    acl_commands_describe(&selector->commands, &text);
    reply_bulk(reply, buf_slice(&text));
    buf_clear(&text);
    reply_bulk_string(reply, "keys");
    acl_describe_keys(selector, &text);
    reply_bulk(reply, buf_slice(&text));
    buf_clear(&text);
    reply_bulk_string(reply, "channels");
    acl_describe_channels(selector, &text);
    reply_bulk(reply, buf_slice(&text));
    buf_deinit(&text);
}

static void reply_flags(struct reply *reply, const struct acl_user *user, bool has_no_password)
{
    size_t begin = reply_deferred_begin(reply);
    uint64_t count = 1;
    reply_bulk_string(reply, user->is_on ? "on" : "off");
    if (has_no_password) {
        reply_bulk_string(reply, "nopass");
        count++;
    }
    if (user->sanitize != ACL_SANITIZE_UNSAID) {
        reply_bulk_string(reply, user->sanitize == ACL_SANITIZE ? "sanitize-payload"
                                                                : "skip-sanitize-payload");
        count++;
    }
    reply_deferred_set(reply, begin, count);
}

void handle_acl_getuser(struct command_context *context)
{
    struct reply *reply = context->reply;
    const struct acl_user *user = acl_users_find(context->users, context->arguments[2]);
    if (user == NULL) {
        reply_null(reply);
        return;
    }
    bool has_own = context->users->own_password.is_set && slice_equals(user->name, DEFAULT);
    reply_map(reply, 6);
    reply_bulk_string(reply, "flags");
    reply_flags(reply, user, user->has_no_password && !has_own);
    reply_bulk_string(reply, "passwords");
    reply_array(reply, user->passwords_count + has_own);
    if (has_own) {
        reply_bulk(reply, slice_of(context->users->own_password.hash, ACL_PASSWORD_BYTES));
    }
    for (uint32_t i = 0; i < user->passwords_count; i++) {
        reply_bulk(reply, slice_of(user->passwords[i], ACL_PASSWORD_BYTES));
    }
    reply_selector(reply, &user->selectors[0]);
    reply_bulk_string(reply, "selectors");
    reply_array(reply, user->selectors_count - 1);
    for (uint32_t i = 1; i < user->selectors_count; i++) {
        reply_map(reply, 3);
        reply_selector(reply, &user->selectors[i]);
    }
}

static void reply_dry_denial(struct reply *reply, const struct acl_denial *denial)
{
    struct buf text = {0};
    const char *format = denial->reason == ACL_NO_KEY
                             ? "This user has no permissions to access the '%.*s' key"
                         : denial->reason == ACL_NO_CHANNEL
                             ? "This user has no permissions to access the '%.*s' channel"
                         : denial->reason == ACL_NO_SORT_OPTION
                             ? "This user has no permissions to use the %.*s option of SORT"
                             : "This user has no permissions to run the '%.*s' command";
    buf_append_format(&text, format, (int)denial->object.size, (const char *)denial->object.bytes);
    reply_bulk(reply, buf_slice(&text));
    buf_deinit(&text);
}

void handle_acl_dryrun(struct command_context *context)
{
    const struct slice *words = context->arguments + 3;
    uint32_t count = context->arguments_count - 3;
    const struct acl_user *user = acl_users_find(context->users, context->arguments[2]);
    if (user == NULL) {
        command_refuse_argument(context->reply, "ERR User '%.*s' not found", context->arguments[2]);
        return;
    }
    const struct command *command = command_lookup_words(words, count);
    if (!command_is_offered(context->keyspace, command)) {
        command_refuse_argument(context->reply, "ERR Command '%.*s' not found", words[0]);
        return;
    }
    struct acl_denial denial;
    struct command_context as_user = *context;
    as_user.user = user;
    if (!command_accepts_count(command, count)) {
        command_refuse_count(command, context->reply);
    } else if (acl_context_allows(&as_user, command, words, count, &denial)) {
        reply_ok(context->reply);
    } else {
        reply_dry_denial(context->reply, &denial);
    }
}

static void reply_categories(struct reply *reply)
{
    reply_array(reply, COMMAND_CATEGORIES);
    for (uint32_t i = 0; i < COMMAND_CATEGORIES; i++) {
        reply_bulk_string(reply, command_category_name(i));
    }
}

void handle_acl_cat(struct command_context *context)
{
    struct reply *reply = context->reply;
    if (context->arguments_count > 3) {
        reply_error(reply,
                    "ERR unknown subcommand or wrong number of arguments for 'CAT'. Try ACL HELP.");
        return;
    }
    if (context->arguments_count == 2) {
        reply_categories(reply);
        return;
    }
    uint32_t category = 0;
    while (category < COMMAND_CATEGORIES &&
           !slice_is_word(context->arguments[2], command_category_name(category))) {
        category++;
    }
    if (category == COMMAND_CATEGORIES) {
        command_refuse_argument(reply, "ERR Unknown category '%.*s'", context->arguments[2]);
        return;
    }
    size_t begin = reply_deferred_begin(reply);
    uint64_t count = 0;
    for (enum command_id id = 0; id < COMMAND_ID_COUNT; id++) {
        const struct command *command = command_by_id(id);
        if ((command_categories(command) & (1u << category)) != 0 &&
            command_is_offered(context->keyspace, command)) {
            reply_bulk_string(reply, command->name);
            count++;
        }
    }
    reply_deferred_array(reply, begin, count);
}
