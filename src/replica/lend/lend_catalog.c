/* lend_catalog.c -- the commands of a pass that use or change the definitions of indexes.
 *
 * They run on a copy in the scratch. Shard 0 repeats the changes among its effects, and the other
 * shards get the result afterwards, as for any definition. Until then, each query takes the
 * definition of its index along (lend_query.c).
 */
#include "base/hash.h"
#include "command/search/catalog.h"
#include "command/search/ft_define.h"
#include "replica/lend/lend_internal.h"
#include "replica/service.h"
#include "wire/reply_reader.h"

void lend_use_index(struct lend_scratch *scratch, struct slice name)
{
    if (!scratch->has_catalog) {
        catalog_lend(replica_keyspace(scratch->replica), name, scratch->keyspace);
    }
}

static void copy_catalog(struct lend_scratch *scratch)
{
    if (!scratch->has_catalog) {
        catalog_lend_all(replica_keyspace(scratch->replica), scratch->keyspace);
        scratch->has_catalog = true;
    }
}

void lend_flush_catalog(struct lend_scratch *scratch)
{
    copy_catalog(scratch);
    catalog_flush(scratch->keyspace);
}

/* Every shard deletes its documents, by the schema in its piece (command/search/ft_define.h). */
static void drop_documents(struct lend_scratch *scratch, const struct routed *routed,
                           const struct catalog_entry *entry)
{
    struct command_context *run = routed->run;
    struct schema *schema = ft_open_schema(run, entry->schema, true);
    if (schema == NULL) {
        return;
    }
    const struct slice words[FT_DROP_PIECE_ARGUMENTS] = {
        run->arguments[0], run->arguments[1],
        run->arguments_count > 2 ? run->arguments[2] : SLICE_LITERAL(""), entry->schema};
    struct command_context piece = *run;
    piece.arguments = words;
    piece.arguments_count = FT_DROP_PIECE_ARGUMENTS;
    struct routed whole = {.run = &piece, .writes = true};
    lend_identify(scratch, &whole);
    lend_run_on_all(scratch, &whole);
    catalog_remove(scratch->keyspace, schema->name);
    schema_destroy(schema);
}

/* The reply is made apart, because the client's limit must not hide an error. */
static void run_on_copy(struct lend_scratch *scratch, const struct routed *routed)
{
    struct command_context run = *routed->run;
    struct buf bytes = {0};
    run.reply = &(struct reply){.out = &bytes, .protocol = run.reply->protocol};
    command_run(&run);
    routed->run->denial = run.denial;
    if (routed->writes && !reply_is_error(buf_slice(&bytes), "")) {
        /* The other shards have to note where such an index begins. */
        const bool is_for_all = ft_may_skip_scan(run.command, run.arguments, run.arguments_count);
        for (uint32_t i = 0; i < scratch->lenders_count && (i == 0 || is_for_all); i++) {
            lend_log_command(scratch, scratch->lenders[i], routed);
        }
        scratch->history = hash_mix(scratch->history, routed->id);
    }
    buf_append_slice(routed->run->reply->out, buf_slice(&bytes));
    buf_deinit(&bytes);
}

void lend_run_on_catalog(struct lend_scratch *scratch, const struct routed *routed)
{
    struct command_context *run = routed->run;
    struct catalog_entry entry;
    copy_catalog(scratch);
    if (run->arguments_count < FT_DROP_PIECE_ARGUMENTS &&
        ft_drop_deletes(run->command, run->arguments, run->arguments_count) &&
        catalog_find(scratch->keyspace, run->arguments[1], &entry)) {
        drop_documents(scratch, routed, &entry);
    } else {
        run_on_copy(scratch, routed);
    }
    scratch->denial = run->denial;
}
