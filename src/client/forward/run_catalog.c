/* run_catalog.c -- plans what changes both the search indexes and the keys of all shards: a drop
 * that deletes documents (command/search/ft_define.h), and a flush.
 *
 * The plans rest on this node's definitions. Shard 0 refuses a run if it has newer ones, and the
 * run is then planned again.
 */
#include "client/forward/forward_internal.h"

#include "base/level.h"
#include "command/command_search.h"
#include "command/command_slots.h"
#include "command/command_support.h"
#include "command/search/catalog.h"
#include "command/search/ft_define.h"
#include "command/search/search_access.h"
#include "replica/apply/run.h"

#define ERROR_OLD_SHARD                                                                            \
    "ERR a shard is below feature level 5, and cannot delete the documents of an index. Nothing "  \
    "was changed. Upgrade all nodes, or drop only the index"
#define ERROR_LENT                                                                                 \
    FORWARD_ABORT_PREFIX                                                                           \
    "CROSSSLOT this transaction has a script, or a command that combines keys of several shards. " \
    "Until all nodes are upgraded, it cannot also delete the documents of an index, or both "      \
    "flush and use the definitions of indexes. Send those commands outside MULTI\r\n"

/* ---- Drops ---- */

/* A client must not supply the schema of a piece. */
static bool is_too_long(const struct command_arguments *arguments)
{
    return arguments->count >= FT_DROP_PIECE_ARGUMENTS;
}

bool run_catalog_is_drop(const struct command *command, const struct command_arguments *arguments)
{
    return ft_is_drop(command) && (is_too_long(arguments) ||
                                   ft_drop_deletes(command, arguments->slices, arguments->count));
}

/* False: the index does not exist, or the user may not delete its documents. */
static bool find_index(const struct run *run, const struct command *command,
                       const struct command_arguments *arguments, struct catalog_entry *out)
{
    if (!catalog_find(run_define_library(run, command, arguments), arguments->slices[1], out)) {
        return false;
    }
    struct command_context given = run_context(command, arguments, NULL, NULL);
    struct schema *schema = schema_decode(out->schema, &(struct search_error){""});
    given.user = run_define_user(run);
    const bool is_allowed = schema != NULL && search_user_has_access(&given, schema, true);
    schema_destroy(schema);
    return is_allowed;
}

/* A new shard reports its level a moment after it has joined. */
static bool has_old_shard(const struct run *run)
{
    enum { NEW_SHARD_MS = 1000 };
    const uint64_t since_ms = run->session->forwarding->tries.since_ms;
    return !run->has_rounds &&
           (!run->expects_rounds || replica_now_ms(run->replica) >= since_ms + NEW_SHARD_MS);
}

static void add_refusal(struct run *run, const struct command *command,
                        const struct command_arguments *arguments)
{
    struct buf error = {0};
    if (is_too_long(arguments)) {
        command_refuse_count(command, &(struct reply){.out = &error});
    } else {
        reply_error(&(struct reply){.out = &error}, ERROR_OLD_SHARD);
    }
    run_add_local_step(run, buf_slice(&error));
    buf_deinit(&error);
}

void run_catalog_add_drop(struct run *run, const struct command *command,
                          const struct command_arguments *arguments)
{
    struct share *first = run_share(run, SHARD_FIRST);
    struct catalog_entry entry;
    if (is_too_long(arguments) || has_old_shard(run)) {
        add_refusal(run, command, arguments);
        return;
    }
    (void)run_add_step(run, MERGE_FIRST);
    if (!find_index(run, command, arguments, &entry)) { /* shard 0 replies, and reports a denial */
        run->planning.needs_user = true;
        run_add_piece(run, first, &(struct piece){arguments, arguments->slices, arguments->count});
        return;
    }
    const struct slice words[FT_DROP_PIECE_ARGUMENTS] = {
        arguments->slices[0], arguments->slices[1],
        arguments->count > 2 ? arguments->slices[2] : SLICE_LITERAL(""), entry.schema};
    run->claims_all = run->definitions.drops_documents = run->definitions.are_changed = true;
    for (uint32_t shard = 0; shard < LIMIT_SHARDS; shard++) {
        if (shards_catalog(run->replica)->shards[shard].exists) {
            struct share *share = run_share(run, shard);
            share->command_flags |= command->flags;
            run_add_piece(run, share, &(struct piece){arguments, words, FT_DROP_PIECE_ARGUMENTS});
        }
    }
    if (!run->has_rounds) {
        run_refuse(run, CALL_UNSENT, SHARD_FIRST);
    }
}

void run_catalog_plan_drop(struct run *run, const struct command *command,
                           const struct command_arguments *arguments)
{
    run_catalog_add_drop(run, command, arguments);
    run_choose_form(run, false);
}

/* ---- Transactions and flushes ---- */

void run_catalog_survey(struct run *run, const struct command *part,
                        const struct command_arguments *arguments)
{
    run->definitions.drops_documents |= ft_drop_deletes(part, arguments->slices, arguments->count);
    run->claims_all |= run->definitions.drops_documents;
    run->planning.uses_catalog |= ft_uses_catalog(part);
    run->planning.changes_indexes |= ft_changes_catalog(part) || command_replaces_database(part);
    run->planning.names_index |= (command_names_index_and_keys(part) ||
                                  (run->planning.skips_scan && part->class == COMMAND_CLASS_WRITE &&
                                   !ft_changes_catalog(part))) &&
                                 !run_is_confined(run);
    run->planning.skips_scan |= ft_may_skip_scan(part, arguments->slices, arguments->count) &&
                                shards_are_at_level(run->replica, LEVEL_TRIED_QUERIES);
    run->claims_all |=
        run_catalog_needs_lending(run) || (run->planning.uses_catalog && run_tries(run)->locks_all);
    /* Beside lent values, shard 0 runs commands only in its log. */
    run->is_read &= !run->planning.uses_catalog;
}

bool run_catalog_needs_lending(const struct run *run)
{
    return run->planning.changes_indexes && run->planning.names_index;
}

void run_catalog_lend(struct run *run)
{
    run->definitions.lends_catalog =
        run->claims_all && !run->is_read &&
        (run->planning.uses_catalog || run->planning.changes_indexes) &&
        shards_are_at_level(run->replica, LEVEL_TRIED_QUERIES);
    run_tries(run)->may_replace |=
        run->definitions.lends_catalog && run->definitions.drops_documents;
}

void run_catalog_review(struct run *run)
{
    struct forwarding *forwarding = run->session->forwarding;
    if (!run->claims_all || run->is_read) {
        return;
    }
    /* Shard 0 would run those commands after the effects of all others, and so out of order. */
    if (run_is_lent(run) && !run->definitions.lends_catalog &&
        (run->definitions.drops_documents ||
         (run->planning.uses_catalog && forwarding->tries.may_replace))) {
        const size_t reply_at = buf_size(&forwarding->replies);
        buf_append_slice(&forwarding->replies, SLICE_LITERAL(ERROR_LENT));
        forward_item_end(forwarding, 0, REQUEST_REFUSED, reply_at);
        return;
    }
    /* A drop that is going to fail has added no shares, but a lock on all keys needs them. */
    for (uint32_t shard = 0; shard < LIMIT_SHARDS && run->definitions.drops_documents; shard++) {
        if (shards_catalog(run->replica)->shards[shard].exists) {
            (void)run_share(run, shard);
        }
    }
    /* It may flush them, and its reply then has to wait until no shard has them. */
    run->definitions.are_changed |= catalog_count_indexes(replica_keyspace(run->replica)) > 0;
}
