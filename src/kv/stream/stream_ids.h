/* stream_ids.h -- records of one size in the order of the stream IDs that they begin with: what is
 * pending for a group or a consumer. For the stream*.c files alone.
 *
 * They lie in chunks of up to ID_CHUNK_RECORDS_MAX, so that one comes or goes in O(log n) with a
 * short memmove. The chunks of a group's table are parts of the stream.
 */
#ifndef QUORUM_KV_STREAM_STREAM_IDS_H
#define QUORUM_KV_STREAM_STREAM_IDS_H

#include "kv/stream/stream_internal.h"
#include "kv/stream/stream_undo.h"

#define ID_CHUNK_RECORDS_MAX 64u

/* Whether a table is that of a group, with records of struct stream_pending. */
static inline bool id_table_is_of_group(const struct id_table *table)
{
    return table == &table->group->pending;
}

static inline size_t id_table_record_bytes(const struct id_table *table)
{
    return id_table_is_of_group(table) ? sizeof(struct stream_pending) : sizeof(struct stream_id);
}

static inline uint32_t id_table_chunks_count(const struct id_table *table)
{
    return pointer_list_count(&table->chunks);
}

static inline struct id_chunk *id_table_chunk_at(const struct id_table *table, uint32_t place)
{
    return pointer_list_at(&table->chunks, place);
}

/* The first record whose ID is from or above, or NULL: borrowed until the table changes. */
void *id_table_from(const struct id_table *table, struct stream_id from);

/* The record with an ID, or NULL. */
void *id_table_find(const struct id_table *table, struct stream_id id);

/* The last record, or NULL. */
void *id_table_last(const struct id_table *table);

/* The number of the chunk that a record with an ID is in, or belongs in. */
uint32_t id_table_chunk_of(const struct id_table *table, struct stream_id id);

/* The record with an ID, which is there, to be written to, but for its ID. */
void *id_table_change(struct id_table *table, struct stream_id id);

/* Puts a copy of a record in, with whose ID there is none yet. */
void id_table_add(struct id_table *table, const void *record);

/* Takes the record with an ID, which is there, out. */
void id_table_remove(struct id_table *table, struct stream_id id);

typedef bool id_table_chooser(const void *record, const void *context);

/* Takes all records out that are chosen, in one walk over all. Returns how many. */
uint64_t id_table_remove_chosen(struct id_table *table, id_table_chooser *is_chosen,
                                const void *context);

/* Frees records from the end, at least records_max if there are so many. Returns how many. */
uint64_t id_table_free_some(struct id_table *table, uint64_t records_max);

/* The records of one chunk. */
static inline void *id_chunk_at(const struct id_table *table, const struct id_chunk *chunk,
                                uint32_t position)
{
    return chunk->records + position * id_table_record_bytes(table);
}

/* Adds a chunk of records at its place; number 0: a new one. For what a snapshot held: they are in
 * order, and false is returned if they overlap with others. */
MUST_CHECK bool id_table_add_chunk(struct id_table *table, const void *records, uint32_t count,
                                   uint64_t number);

/* For stream_undo.c: these change one chunk, which may be empty in between. The chunk to be dropped
 * is empty, and the records to be added are in order. */
struct id_chunk *id_table_add_empty_chunk(struct id_table *table, uint32_t place, uint64_t number);
void id_table_splice(struct id_table *table, struct id_splice splice, const void *records);
void id_table_drop_chunk(struct id_table *table, uint32_t place);

/* Passes the cells of the chunk at a place to cell_compact. */
void id_table_compact_chunk(struct id_table *table, uint32_t place);

#endif
