/* t_ft_drop.c -- FT.DROPINDEX and FT.DROP. */
#include "command/search/ft_define.h"

#include "base/min_max.h"
#include "command/command_events.h"
#include "command/command_handlers.h"
#include "command/command_support.h"
#include "command/meter.h"
#include "command/search/catalog.h"
#include "command/search/document_reader.h"
#include "kv/keyspace/keyspace_cold.h"
#include "kv/keyspace/keyspace_slots.h"

/* Part of the replicated behaviour. */
enum { SCAN_STEPS = 20, KEY_STEPS = 20, DELETION_STEPS = 50 };

/* Freeing a document takes much longer than its price says, so the meter would pause too seldom. */
enum { PAUSE_CELLS = 16 };

/* ---- Arguments ---- */

/* Versions of redis-py send an empty argument in place of the option. */
static bool has_option(const struct slice *arguments, uint32_t count)
{
    return count > 2 && arguments[2].size > 0;
}

static const char *option_of(const struct command *command)
{
    return command->id == COMMAND_FT_DROP ? "keepdocs" : "dd";
}

bool ft_drop_deletes(const struct command *command, const struct slice *arguments, uint32_t count)
{
    if (command->id == COMMAND_FT_DROP) {
        return !has_option(arguments, count);
    }
    return command->id == COMMAND_FT_DROPINDEX && has_option(arguments, count) &&
           slice_is_word(arguments[2], option_of(command));
}

static bool check_arguments(struct command_context *context)
{
    if (context->arguments_count > 3 && !ft_drop_is_piece(context)) {
        command_refuse_count(context->command, context->reply);
        return false;
    }
    if (has_option(context->arguments, context->arguments_count) &&
        !slice_is_word(context->arguments[2], option_of(context->command))) {
        command_refuse_argument(context->reply,
                                "Unknown argument `%.*s`: FT.DROPINDEX takes only DD, and FT.DROP "
                                "only KEEPDOCS",
                                context->arguments[2]);
        return false;
    }
    return true;
}

/* ---- Documents ---- */

struct deletion {
    struct keyspace *keyspace;
    struct document_reader *reader;
    struct buf keys; /* covered ones of the last part of the scan, as slices */
    uint64_t steps;
};

static void note_key(const struct item *item, void *context)
{
    struct deletion *deletion = context;
    deletion->steps += KEY_STEPS;
    if (document_reader_covers(deletion->reader, deletion->keyspace, item, &deletion->steps)) {
        bytes_put_slice(&deletion->keys, keyspace_item_key(item));
        deletion->steps += DELETION_STEPS;
    }
}

/* The work counts in the client's share, and pauses for heartbeats, but the budget does not stop
 * it. The data bounds it, and one shard must not refuse what the others have done. False: the node
 * is stopping. */
static bool spend_beyond_budget(const struct command_context *context, uint64_t steps)
{
    struct meter *meter = context->meter;
    if (meter != NULL) {
        meter->steps_max = max_u64(meter->steps_max, meter->steps) + steps;
    }
    return command_spend(context, steps);
}

/* The keys go in the same order on all nodes, which the state hash and the events need. */
static bool delete_covered(struct command_context *context, struct document_reader *reader)
{
    struct deletion deletion = {.keyspace = context->keyspace, .reader = reader};
    uint64_t cursor = 0;
    uint32_t cells = 0;
    struct pause_scope scope = meter_pause_scope(context->meter);
    bool goes_on = true;
    do {
        if (++cells % PAUSE_CELLS == 0) {
            struct pause_scope *outer = pause_enter(&scope);
            pause_now();
            (void)pause_enter(outer);
        }
        keyspace_make_room(context->keyspace);
        buf_clear(&deletion.keys);
        deletion.steps = SCAN_STEPS;
        cursor = keyspace_scan_alike(context->keyspace, 0, cursor, note_key, &deletion);
        struct bytes_reader keys = bytes_reader_of(buf_slice(&deletion.keys));
        while (bytes_left(&keys) > 0) {
            const struct slice key = bytes_get_slice(&keys);
            if (keyspace_lookup_write(context->keyspace, 0, key) != NULL) {
                (void)keyspace_delete(context->keyspace, 0, key);
                command_notify_in(context, NOTIFY_GENERIC, "del", 0, key);
                command_pause_for_indexes(context);
            }
        }
        goes_on = spend_beyond_budget(context, deletion.steps);
    } while (cursor != 0 && goes_on);
    buf_deinit(&deletion.keys);
    return goes_on;
}

static bool delete_documents(struct command_context *context, struct schema *schema)
{
    if (!ft_drop_is_piece(context) &&
        (!keyspace_serves_all(context->keyspace) || keyspace_has_guard(context->keyspace))) {
        reply_error(context->reply,
                    "TRYAGAIN deleting the documents of an index needs a lock on all shards. "
                    "Nothing was changed. Try again; a cluster client must send the command "
                    "outside MULTI and not as a numbered write");
        return false;
    }
    struct search_error error = {""};
    schema->level = keyspace_level(context->keyspace);
    struct document_reader *reader = document_reader_create(schema, &error);
    if (reader == NULL) {
        reply_error(context->reply, error.text);
        return false;
    }
    const bool is_done = delete_covered(context, reader);
    document_reader_destroy(reader);
    return is_done;
}

/* ---- The command ---- */

void handle_ft_dropindex(struct command_context *context)
{
    struct catalog_entry entry;
    if (!check_arguments(context)) {
        return;
    }
    if (ft_drop_is_piece(context)) {
        entry.schema = context->arguments[FT_DROP_PIECE_ARGUMENTS - 1];
        context->user = NULL; /* the origin has checked the access, once for all shards */
    } else if (!catalog_find(context->keyspace, context->arguments[1], &entry)) {
        reply_error(context->reply, "Unknown Index name");
        return;
    }
    const bool deletes =
        ft_drop_deletes(context->command, context->arguments, context->arguments_count);
    struct schema *schema = ft_open_schema(context, entry.schema, deletes);
    if (schema != NULL && (!deletes || delete_documents(context, schema))) {
        if (!catalog_is_copy(context->keyspace) &&
            catalog_find(context->keyspace, schema->name, &entry)) {
            command_charge(context,
                           (uint64_t)catalog_count_aliases(context->keyspace) * METER_LOOKUP_STEPS);
            catalog_remove(context->keyspace, schema->name);
        }
        reply_ok(context->reply);
    }
    schema_destroy(schema);
}
