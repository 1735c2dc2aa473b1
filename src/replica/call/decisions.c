/* decisions.c -- see decisions.h. */
#include "replica/call/decisions.h"

#include "base/mem.h"
#include "replica/call/calls_internal.h"

#define IS_SHARED (UINT64_C(1) << 63)

void decisions_encode(const struct decision *decision, uint64_t place, struct buf *out)
{
    bytes_put_u64(out, decision->token);
    bytes_put_u64(out, decision->catalog | (decision->is_shared ? IS_SHARED : 0));
    if (decision->is_shared) {
        bytes_put_u64(out, place);
    }
    buf_append_slice(out, decision->participants);
}

bool decisions_decode(struct slice row, struct decision *out, uint64_t *place)
{
    struct bytes_reader reader = bytes_reader_of(row);
    out->token = bytes_get_u64(&reader);
    out->catalog = bytes_get_u64(&reader);
    out->is_shared = (out->catalog & IS_SHARED) != 0;
    out->catalog &= ~IS_SHARED;
    *place = out->is_shared ? bytes_get_u64(&reader) : 0;
    out->participants = bytes_get_bytes(&reader, bytes_left(&reader));
    return !reader.bad;
}

static struct decision_record *record_at(struct list *link)
{
    return LIST_MEMBER(link, struct decision_record, record.link);
}

static bool is_later(const struct decision_record *a, const struct decision_record *b)
{
    return a->token != b->token ? a->token > b->token : a->place > b->place;
}

/* Rows are loaded in no order. Records without a place come first. */
static void add_record(void *context, const struct call_name *name, struct slice value)
{
    struct replica *replica = context;
    struct list *records = &replica->calls->decisions.records;
    struct decision_record *added = mem_alloc_zeroed(1, sizeof(*added));
    struct decision decision;
    added->record = call_record_of(replica, name);
    (void)decisions_decode(value, &decision, &added->place);
    added->is_shared = decision.is_shared;
    added->token = decision.is_shared ? decision.token : 0;
    call_table_add(&replica->calls->decisions, &added->record);
    list_remove(&added->record.link);
    struct list *next = records;
    while (next->previous != records && is_later(record_at(next->previous), added)) {
        next = next->previous;
    }
    list_push_back(next, &added->record.link);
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
    const struct call_table *table = &replica->calls->decisions;
    const uint64_t place = table->count == 0 ? 1 : record_at(table->records.previous)->place + 1;
    decisions_encode(decision, place, row);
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
    return decisions_decode(call_row_read(replica->keyspace, CALL_ROW_DECISION, name), out,
                            &(uint64_t){0});
}

bool decisions_put_rows(struct replica *replica, size_t bytes_max, struct buf *out)
{
    const struct call_table *table = &replica->calls->decisions;
    for (const struct call_record *record = NULL;
         (record = call_table_next(table, record)) != NULL;) {
        if (!call_row_put(replica->keyspace, CALL_ROW_DECISION, &record->name, bytes_max, out)) {
            return false;
        }
    }
    return true;
}

bool decisions_next_participant(struct bytes_reader *participants, uint32_t *shard,
                                struct slice *finish)
{
    *shard = shard_number_decode(participants, LIMIT_SHARDS);
    *finish = bytes_get_slice(participants);
    return !participants->bad;
}
