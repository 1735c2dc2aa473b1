/* field_expiry.h -- when the fields of one hash expire, by the log's clock.
 *
 * Private to kv. Only a hash that has such fields has one (hash_table.h), so that others cost
 * nothing. A field whose time has come is not there any more for any command, even while its memory
 * waits to be taken back: keyspace_fields.h.
 *
 * Fields are ordered by (time, bytes), the same on every node: they go in this order.
 */
#ifndef QUORUM_KV_TYPES_FIELD_EXPIRY_H
#define QUORUM_KV_TYPES_FIELD_EXPIRY_H

#include <stdbool.h>
#include <stdint.h>

#include "base/slice.h"

/* No expiry. */
#define FIELD_NEVER INT64_MAX
/* The latest time, Unix milliseconds, as in Redis: the year 4199. */
#define FIELD_TIME_MAX ((INT64_C(1) << 46) - 1)

struct element;
struct expiry_clock;
struct field_expiry;

/* Returns an empty one. hash_seed as for the hash. */
struct field_expiry *field_expiry_create(uint64_t hash_seed);

/* Has what is due go by a clock, which outlives it. Before that nothing is. */
void field_expiry_set_clock(struct field_expiry *expiry, const struct expiry_clock *clock);

/* Sets the time of a field, or (FIELD_NEVER) forgets it. */
void field_expiry_set(struct field_expiry *expiry, struct slice field, int64_t time_ms);

/* FIELD_NEVER: the field has none. */
int64_t field_expiry_get(const struct field_expiry *expiry, struct slice field);

bool field_expiry_is_due(const struct field_expiry *expiry, int64_t time_ms);

/* Whether the time of this field has come, and that of all fields that have a time. */
bool field_expiry_is_field_due(const struct field_expiry *expiry, struct slice field);
bool field_expiry_are_all_due(const struct field_expiry *expiry);

/* Whether the time of any field has come. */
bool field_expiry_has_due(const struct field_expiry *expiry);

/* Fields that have a time, and those of them whose time has come. */
uint64_t field_expiry_count(const struct field_expiry *expiry);
uint64_t field_expiry_count_due(const struct field_expiry *expiry);

/* The earliest time, or FIELD_NEVER if there is none. */
int64_t field_expiry_first_time(const struct field_expiry *expiry);

/* The first field in the order (time, field); there is one. It is read into element. */
struct slice field_expiry_first(const struct field_expiry *expiry, struct element *element);

/* The first time that has not come, or FIELD_NEVER. */
int64_t field_expiry_next_ahead(const struct field_expiry *expiry);

/* Bytes of memory. */
uint64_t field_expiry_memory(const struct field_expiry *expiry);

/* Gives it the form that takes the least memory, after changes that leave it with fields. */
void field_expiry_close(struct field_expiry *expiry);

/* Compacts its cells as compact in container_operations describes. At cursor 0 this includes
 * *expiry itself. */
uint64_t field_expiry_compact(struct field_expiry **expiry, uint64_t cursor, uint32_t *budget);

/* Frees about so many fields; true when it is all gone. Until then only this and
 * field_expiry_memory may be called. */
bool field_expiry_free_some(struct field_expiry *expiry, uint32_t fields_max);

#endif
