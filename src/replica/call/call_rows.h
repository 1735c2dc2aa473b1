/* call_rows.h -- the replicated state of calls, as rows of the keyspace's library.
 *
 * The key of a row is one of the letters CALL_ROW_*, and three u64: the node and the incarnation of
 * an origin, and the number of one of its calls. A table finds what was decoded from such rows.
 */
#ifndef QUORUM_REPLICA_CALL_CALL_ROWS_H
#define QUORUM_REPLICA_CALL_CALL_ROWS_H

#include "base/list.h"
#include "wire/shard/shard_call.h"

struct keyspace;

struct call_name {
    struct call_origin origin;
    uint64_t number;
};

/* Writes the key of a row. */
struct slice call_row_key(uint8_t letter, const struct call_name *name,
                          uint8_t key[CALL_ROW_KEY_BYTES]);

void call_row_store(struct keyspace *keyspace, uint8_t letter, const struct call_name *name,
                    struct slice value);
void call_row_delete(struct keyspace *keyspace, uint8_t letter, const struct call_name *name);

/* Whether a key of the library is that of a row with this letter. If so, this sets its name. */
bool call_row_is(struct slice key, uint8_t letter, struct call_name *name);

/* Writes the key of a value that a lock owns. */
struct slice call_row_name_hidden(const struct call_name *lock, uint32_t number,
                                  uint8_t key[CALL_HIDDEN_KEY_BYTES]);

/* Whether a key of the library is such a key. If so, this sets its lock and its number. */
bool call_row_is_hidden(struct slice key, struct call_name *lock, uint32_t *number);

/* Borrowed until the keyspace changes; without bytes: there is no such row. */
struct slice call_row_read(struct keyspace *keyspace, uint8_t letter, const struct call_name *name);
/* Appends the row's key and value as two slices, if it exists. False: out would exceed bytes_max.
 */
MUST_CHECK bool call_row_put(struct keyspace *keyspace, uint8_t letter,
                             const struct call_name *name, size_t bytes_max, struct buf *out);

/* Visits the rows with that letter, in no order. */
typedef void call_row_visitor(void *context, const struct call_name *name, struct slice value);
void call_rows_visit(struct keyspace *keyspace, uint8_t letter, call_row_visitor *visit,
                     void *context);

/* The first member of a lock, and of a decision. */
struct call_record {
    struct list link;
    struct call_record *next; /* in its bucket */
    struct call_name name;
    /* Of this node alone. */
    uint64_t seen_ms;    /* when it was applied or loaded */
    uint64_t recover_ms; /* call_recovery.c leaves it alone until then */
};

enum { CALL_TABLE_BUCKETS = 1024 };

struct call_table {
    struct list records; /* in the order in which they were added */
    uint64_t count;
    struct call_record *buckets[CALL_TABLE_BUCKETS];
};

void call_table_add(struct call_table *table, struct call_record *record);
void call_table_remove(struct call_table *table, struct call_record *record);
struct call_record *call_table_find(const struct call_table *table, const struct call_name *name);

/* The record after one, or the first after NULL. NULL: there is none. */
struct call_record *call_table_next(const struct call_table *table,
                                    const struct call_record *record);

#endif
