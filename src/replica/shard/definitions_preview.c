/* definitions_preview.c -- see definitions_preview.h. */
#include "replica/shard/definitions_preview.h"

#include "base/mem.h"
#include "command/acl/acl_users.h"
#include "command/command_slots.h"
#include "command/scripting/function_store.h"
#include "command/scripting/script_store.h"
#include "command/search/ft_define.h"
#include "kv/value.h"
#include "replica/apply/work.h"
#include "replica/shard/definitions_internal.h"

struct definitions_preview {
    struct replica *replica;
    const struct acl_user *former_user;
    struct acl_users users; /* of these, only the transaction's user is accurate */
    struct keyspace *keyspace;
    bool has_functions; /* the keyspace has all functions; else they are unchanged */
    bool has_scripts;   /* likewise, after SCRIPT FLUSH */
    bool has_indexes;   /* the keyspace has all search indexes; else they are unchanged */
    bool has_new_permissions;
};

struct definitions_preview *definitions_preview_begin(struct replica *replica,
                                                      const struct acl_user *user)
{
    struct definitions_preview *preview = mem_alloc_zeroed(1, sizeof(*preview));
    preview->replica = replica;
    preview->former_user = user;
    preview->keyspace = keyspace_create(replica->hash_seed);
    keyspace_set_settings(preview->keyspace, keyspace_level(replica->keyspace), 0);
    keyspace_set_applied_index(preview->keyspace, 1);
    acl_users_init(&preview->users);
    if (user != acl_users_nobody()) {
        acl_users_put(&preview->users, preview->keyspace, acl_user_copy(user));
    }
    return preview;
}

void definitions_preview_end(struct definitions_preview *preview)
{
    if (preview != NULL) {
        acl_users_deinit(&preview->users);
        keyspace_destroy(preview->keyspace);
        mem_free(preview);
    }
}

const struct acl_user *definitions_preview_user(const struct definitions_preview *preview)
{
    const struct acl_user *user = acl_users_find(&preview->users, preview->former_user->name);
    return user == NULL ? acl_users_nobody() : user;
}

/* ---- Changes ---- */

static void run_on_copy(struct definitions_preview *preview, struct command_context run)
{
    struct replica *replica = preview->replica;
    replica_prepare_read(replica, &run);
    run.keyspace = preview->keyspace;
    run.users = &preview->users;
    script_engine_set_rest(replica->scripts, NULL, NULL);
    run.command->handler(&run);
    script_engine_set_rest(replica->scripts, work_rest_in_script, replica);
}

struct copying {
    struct keyspace *keyspace;
    enum definition_kind kind;
};

static void copy_row(const struct item *item, void *context)
{
    const struct copying *copying = context;
    const struct slice key = keyspace_item_key(item);
    if (definitions_kind_of(key) == copying->kind) {
        struct value value = value_of_bytes(keyspace_row_value(item).string);
        keyspace_set(copying->keyspace, KEYSPACE_LIBRARY, key, &value, KEYSPACE_NEVER);
    }
}

static void copy_rows_once(struct definitions_preview *preview, enum definition_kind kind,
                           bool *has_them)
{
    if (!*has_them) {
        keyspace_for_each(preview->replica->keyspace, KEYSPACE_LIBRARY, copy_row,
                          &(struct copying){preview->keyspace, kind});
        *has_them = true;
    }
}

static bool have_same_permissions(const struct acl_user *a, const struct acl_user *b)
{
    struct buf texts[2] = {{0}, {0}};
    for (uint32_t i = 0; i < 2; i++) {
        const struct acl_user *user = i == 0 ? a : b;
        acl_user_describe(&(struct acl_user){.selectors = user->selectors,
                                             .selectors_count = user->selectors_count},
                          &texts[i]);
    }
    bool are_same = slice_equals(buf_slice(&texts[0]), buf_slice(&texts[1]));
    buf_deinit(&texts[0]);
    buf_deinit(&texts[1]);
    return are_same;
}

void definitions_preview_note(struct definitions_preview *preview,
                              const struct command_context *given)
{
    enum command_id id = given->command->id;
    bool changes_users = command_has(given->command, TRAIT_CHANGES_USERS);
    struct buf out = {0};
    struct command_context run = *given;
    run.reply = &(struct reply){.out = &out, .protocol = REPLY_RESP2};
    if (id == COMMAND_EVAL && preview->has_scripts) { /* it keeps its script as SCRIPT LOAD does */
        const struct slice words[] = {SLICE_LITERAL("script"), SLICE_LITERAL("load"),
                                      given->arguments[1]};
        run.command = command_by_id(COMMAND_SCRIPT_LOAD);
        run.arguments = words;
        run.arguments_count = 3;
        run_on_copy(preview, run);
    } else if (ft_changes_catalog(run.command) || command_replaces_database(run.command)) {
        copy_rows_once(preview, DEFINITION_INDEX, &preview->has_indexes);
        run.user = definitions_preview_user(preview);
        run_on_copy(preview, run);
    } else if (definitions_are_changed_by(run.command) && !definitions_is_too_large(&run)) {
        if (strcmp(run.command->container, "function") == 0) {
            copy_rows_once(preview, DEFINITION_FUNCTION, &preview->has_functions);
        }
        run_on_copy(preview, run);
        preview->has_scripts |= id == COMMAND_SCRIPT_FLUSH && buf_slice(&out).bytes[0] != '-';
    }
    if (changes_users) {
        const struct acl_user *user = definitions_preview_user(preview);
        preview->has_new_permissions =
            user == acl_users_nobody() || !have_same_permissions(user, preview->former_user);
    }
    buf_deinit(&out);
}

/* ---- The commands after them ---- */

/* Returns no bytes if the keyspace lacks the code that the command names. */
static struct slice find_code(struct keyspace *keyspace, const struct command_context *given)
{
    struct slice code;
    uint32_t flags;
    bool is_found = command_id_calls_function(given->command->id)
                        ? function_store_find(keyspace, given->arguments[1], &flags, &code)
                        : script_store_find(keyspace, given->arguments[1], &code);
    return is_found ? code : slice_of(NULL, 0);
}

struct keyspace *definitions_preview_library(const struct definitions_preview *preview,
                                             const struct command_context *given)
{
    if (ft_changes_catalog(given->command)) {
        return preview->has_indexes ? preview->keyspace : preview->replica->keyspace;
    }
    bool is_in_copy =
        command_has(given->command, TRAIT_SCRIPT_DIGEST)
            ? preview->has_scripts || find_code(preview->keyspace, given).bytes != NULL
            : command_id_calls_function(given->command->id) && preview->has_functions;
    return is_in_copy ? preview->keyspace : preview->replica->keyspace;
}

bool definitions_preview_refuses(struct definitions_preview *preview,
                                 const struct command_context *given)
{
    bool is_gone = command_runs_script(given->command) &&
                   definitions_preview_library(preview, given) == preview->keyspace &&
                   find_code(preview->keyspace, given).bytes == NULL;
    if (is_gone) {
        run_on_copy(preview, *given);
    }
    return is_gone;
}

bool definitions_preview_affects(const struct definitions_preview *preview,
                                 const struct command_context *given)
{
    struct acl_denial denial;
    if (preview->has_new_permissions &&
        (command_runs_script(given->command) ||
         !acl_allows(preview->former_user, command_as_named(given->command, given->arguments),
                     given->arguments, given->arguments_count, &denial))) {
        return true;
    }
    if (!command_runs_script(given->command) ||
        definitions_preview_library(preview, given) != preview->keyspace) {
        return false;
    }
    struct slice code = find_code(preview->keyspace, given);
    return code.bytes != NULL && !slice_equals(code, find_code(preview->replica->keyspace, given));
}
