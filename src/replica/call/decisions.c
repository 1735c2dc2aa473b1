/* decisions.c -- see decisions.h. */
#include "replica/call/decisions.h"

#include "base/mem.h"
#include "replica/call/calls_internal.h"

static void add_record(void *context, const struct call_name *name, struct slice value)
{
    (void)value;
    struct replica *replica = context;
    struct call_record *record = mem_alloc(sizeof(*record));
    *record = call_record_of(replica, name);
    call_table_add(&replica->calls->decisions, record);
}

void decisions_deinit(struct call_table *decisions)
{
    for (struct call_record *record; (record = call_table_next(decisions, NULL)) != NULL;) {
        call_table_remove(decisions, record);
        mem_free(record);
    }
}

void decisions_load(struct replica *replica)
{
    decisions_deinit(&replica->calls->decisions);
    call_rows_visit(replica->keyspace, CALL_ROW_DECISION, add_record, replica);
}

void decisions_add(struct replica *replica, const struct call_name *name,
                   const struct decision *decision)
{
    struct buf *row = call_scratch(replica);
    bytes_put_u64(row, decision->token);
    bytes_put_u64(row, decision->catalog);
    buf_append_slice(row, decision->participants);
    call_row_store(replica->keyspace, CALL_ROW_DECISION, name, buf_slice(row));
    add_record(replica, name, buf_slice(row));
}

void decisions_forget(struct replica *replica, const struct call_name *name)
{
    struct call_record *record = call_table_find(&replica->calls->decisions, name);
    if (record != NULL) {
        call_row_delete(replica->keyspace, CALL_ROW_DECISION, name);
        call_table_remove(&replica->calls->decisions, record);
        mem_free(record);
    }
}

bool decisions_find(struct replica *replica, const struct call_name *name, struct decision *out)
{
    struct bytes_reader reader =
        bytes_reader_of(call_row_read(replica->keyspace, CALL_ROW_DECISION, name));
    out->token = bytes_get_u64(&reader);
    out->catalog = bytes_get_u64(&reader);
    out->participants = bytes_get_bytes(&reader, bytes_left(&reader));
    return !reader.bad;
}

bool decisions_next_participant(struct bytes_reader *participants, uint32_t *shard,
                                struct slice *finish)
{
    *shard = shard_number_decode(participants, LIMIT_SHARDS);
    *finish = bytes_get_slice(participants);
    return !participants->bad;
}
