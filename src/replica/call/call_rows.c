/* call_rows.c -- see call_rows.h. */
#include "replica/call/call_rows.h"

#include "kv/keyspace/keyspace_peek.h"
#include "kv/value.h"

struct slice call_row_key(uint8_t letter, const struct call_name *name,
                          uint8_t key[CALL_ROW_KEY_BYTES])
{
    key[0] = letter;
    bytes_set_u64(key + 1, name->origin.node);
    bytes_set_u64(key + 9, name->origin.incarnation);
    bytes_set_u64(key + 17, name->number);
    return slice_of(key, CALL_ROW_KEY_BYTES);
}

static struct call_name name_of(struct slice key)
{
    return (struct call_name){{bytes_read_u64(key.bytes + 1), bytes_read_u64(key.bytes + 9)},
                              bytes_read_u64(key.bytes + 17)};
}

bool call_row_is(struct slice key, uint8_t letter, struct call_name *name)
{
    if (key.size != CALL_ROW_KEY_BYTES || key.bytes[0] != letter) {
        return false;
    }
    *name = name_of(key);
    return true;
}

void call_row_store(struct keyspace *keyspace, uint8_t letter, const struct call_name *name,
                    struct slice value)
{
    uint8_t key[CALL_ROW_KEY_BYTES];
    struct value bytes = value_of_bytes(value);
    keyspace_set(keyspace, KEYSPACE_LIBRARY, call_row_key(letter, name, key), &bytes,
                 KEYSPACE_NEVER);
}

void call_row_delete(struct keyspace *keyspace, uint8_t letter, const struct call_name *name)
{
    uint8_t key[CALL_ROW_KEY_BYTES];
    (void)keyspace_delete(keyspace, KEYSPACE_LIBRARY, call_row_key(letter, name, key));
}

struct slice call_row_name_hidden(const struct call_name *lock, uint32_t number,
                                  uint8_t key[CALL_HIDDEN_KEY_BYTES])
{
    (void)call_row_key(CALL_ROW_HIDDEN, lock, key);
    bytes_set_u32(key + CALL_ROW_KEY_BYTES, number);
    return slice_of(key, CALL_HIDDEN_KEY_BYTES);
}

bool call_row_is_hidden(struct slice key, struct call_name *lock, uint32_t *number)
{
    if (key.size != CALL_HIDDEN_KEY_BYTES || key.bytes[0] != CALL_ROW_HIDDEN) {
        return false;
    }
    *lock = name_of(key);
    *number = bytes_read_u32(key.bytes + CALL_ROW_KEY_BYTES);
    return true;
}

struct slice call_row_read(struct keyspace *keyspace, uint8_t letter, const struct call_name *name)
{
    uint8_t key[CALL_ROW_KEY_BYTES];
    const struct item *item =
        keyspace_peek(keyspace, KEYSPACE_LIBRARY, call_row_key(letter, name, key));
    return item == NULL ? slice_of(NULL, 0) : keyspace_row_value(item).string;
}

bool call_row_put(struct keyspace *keyspace, uint8_t letter, const struct call_name *name,
                  size_t bytes_max, struct buf *out)
{
    uint8_t key[CALL_ROW_KEY_BYTES];
    const struct slice value = call_row_read(keyspace, letter, name);
    const bool fits = buf_size(out) + sizeof(key) + value.size <= bytes_max;
    if (fits && value.size > 0) {
        bytes_put_slice(out, call_row_key(letter, name, key));
        bytes_put_slice(out, value);
    }
    return fits;
}

struct row_walk {
    uint8_t letter;
    call_row_visitor *visit;
    void *context;
};

static void visit_item(const struct item *item, void *context)
{
    const struct row_walk *walk = context;
    struct call_name name;
    if (call_row_is(keyspace_item_key(item), walk->letter, &name)) {
        walk->visit(walk->context, &name, keyspace_row_value(item).string);
    }
}

void call_rows_visit(struct keyspace *keyspace, uint8_t letter, call_row_visitor *visit,
                     void *context)
{
    struct row_walk walk = {letter, visit, context};
    keyspace_for_each(keyspace, KEYSPACE_LIBRARY, visit_item, &walk);
}

/* ---- Tables ---- */

static uint32_t bucket_of(const struct call_name *name)
{
    return (uint32_t)((name->origin.node + name->number) % CALL_TABLE_BUCKETS);
}

void call_table_add(struct call_table *table, struct call_record *record)
{
    struct call_record **bucket = &table->buckets[bucket_of(&record->name)];
    record->next = *bucket;
    *bucket = record;
    list_push_back(&table->records, &record->link);
    table->count++;
}

void call_table_remove(struct call_table *table, struct call_record *record)
{
    struct call_record **at = &table->buckets[bucket_of(&record->name)];
    while (*at != record) {
        at = &(*at)->next;
    }
    *at = record->next;
    list_remove(&record->link);
    table->count--;
}

struct call_record *call_table_find(const struct call_table *table, const struct call_name *name)
{
    struct call_record *record = table->buckets[bucket_of(name)];
    while (record != NULL && (record->name.number != name->number ||
                              !call_origin_equals(&record->name.origin, &name->origin))) {
        record = record->next;
    }
    return record;
}

struct call_record *call_table_next(const struct call_table *table,
                                    const struct call_record *record)
{
    struct list *link = record == NULL ? table->records.next : record->link.next;
    return link == &table->records ? NULL : LIST_MEMBER(link, struct call_record, link);
}
