/* lend_query.c -- the queries of a transaction that also writes.
 *
 * Such a transaction locks all shards. Each shard tries the earlier writes, collects its part of
 * the query, and undoes them. The reply changes no state, so the nodes' indexes need not agree.
 */
#include "base/hash.h"
#include "command/search/catalog.h"
#include "command/search/search_access.h"
#include "command/search/search_node.h"
#include "replica/lend/lend_internal.h"
#include "replica/replica_internal.h"
#include "wire/reply_reader.h"

#define INDEX_IS_NOT_READY                                                                         \
    "TRYAGAIN A shard is building or changing an index that this transaction searches. Nothing "   \
    "was changed"

/* A trial has no user, so this node checks the prefixes. */
static bool is_allowed(struct lend_scratch *scratch, struct command_context *query)
{
    struct catalog_entry entry;
    struct search_error error = {""};
    struct schema *schema = catalog_find(query->keyspace, query->arguments[1], &entry)
                                ? schema_decode(entry.schema, &error)
                                : NULL;
    if (schema == NULL) {
        reply_error_format(query->reply, "%.*s: no such index", SEARCH_SHOWN(query->arguments[1]));
        return false;
    }
    const bool allows = search_access_allows(query, schema, false);
    scratch->denial = query->denial;
    schema_destroy(schema);
    return allows;
}

static void merge_parts(struct lend_scratch *scratch, const struct command_context *query,
                        struct slice *replies, uint32_t count)
{
    struct command_context merge = *query;
    for (uint32_t i = 0; i < count; i++) {
        if (reply_is_error(replies[i], "")) {
            buf_append_slice(query->reply->out, replies[i]);
            return;
        }
        replies[i] = reply_take(&replies[i]).text;
    }
    merge.keyspace = scratch->replica->keyspace;
    merge.search = scratch->replica->search;
    if (is_allowed(scratch, &merge)) {
        search_merge(&merge, (struct text_list){replies, count}, NULL);
    }
}

void lend_merge_query(struct lend_scratch *scratch, const struct command_context *query,
                      uint64_t id, struct slice *replies, uint32_t count)
{
    struct buf *out = query->reply->out;
    const size_t start = buf_size(out);
    const uint64_t reply_id = hash_mix(hash_mix(id, MERGE_SEARCH), query->reply->protocol);
    struct lend_answer known;
    /* A merge may open a cursor, so it runs only once, and never for a guess. */
    if (scratch->is_guessing) {
        reply_null(query->reply);
        return;
    }
    if (lend_recall(scratch, reply_id, &known)) {
        buf_append_slice(out, known.bytes);
        return;
    }
    merge_parts(scratch, query, replies, count);
    const struct slice reply = slice_of(buf_slice(out).bytes + start, buf_size(out) - start);
    if (reply_is_error(reply, "TRYAGAIN")) { /* a client that retries must not write twice */
        lend_refuse(scratch, INDEX_IS_NOT_READY);
    } else if (!reply_is_error(reply, "") && lend_afford(scratch, reply.size) &&
               !query->reply->is_cut) {
        lend_remember(scratch, reply_id, &(struct lend_answer){.bytes = reply});
    }
}
