/* hash_table.h -- hashes: fields with values, in a dense order. See container.h for how one is
 * reached and changed.
 *
 * A field may have a time at which it expires. From then on it is not there for whoever asks for it
 * by name, but it is counted and has its position until hash_table_remove_due takes it away: who
 * goes by positions passes over it (hash_table_is_living).
 */
#ifndef QUORUM_KV_TYPES_HASH_TABLE_H
#define QUORUM_KV_TYPES_HASH_TABLE_H

#include "kv/container.h"
#include "kv/container_limits.h"
#include "kv/types/elements.h"
#include "kv/types/field_expiry.h"

/* A listpack of more fields keeps no order when one goes: all behind it would have to move. */
#define HASH_TABLE_ORDERED_MAX 1024

/* A const one may be a pack (container.h). */
struct hash_table;

static inline struct hash_table *hash_table_of(struct container *container)
{
    return (struct hash_table *)(void *)container;
}

static inline const struct hash_table *hash_table_of_const(const struct container *container)
{
    return (const struct hash_table *)(const void *)container;
}

static inline const struct container *hash_table_container(const struct hash_table *hash)
{
    return (const struct container *)(const void *)hash;
}

/* Fields, also those whose time has come. */
static inline uint32_t hash_table_count(const struct hash_table *hash)
{
    return (uint32_t)container_count(hash_table_container(hash));
}

/* Sets a field, which then does not expire; returns whether it was new. The value must not lie in
 * this hash. Beyond the limits, the hash is no listpack any more, for good. */
bool hash_table_set(struct hash_table *hash, struct slice field, struct slice value,
                    const struct container_limits *limits);

/* The same, but a field that is there expires when it would have. */
bool hash_table_set_value(struct hash_table *hash, struct slice field, struct slice value,
                          const struct container_limits *limits);

/* Removes a field; returns whether it was there. The last one takes its place, but with keeps_order
 * a hash that is reported as a listpack keeps its order, as in Redis. */
bool hash_table_remove(struct hash_table *hash, struct slice field, bool keeps_order);

/* Finds a field's value: borrowed until the next change, or in scratch. */
bool hash_table_get(const struct hash_table *hash, struct slice field, struct slice *out,
                    struct element_scratch *scratch);

bool hash_table_has(const struct hash_table *hash, struct slice field);

/* ---- Fields that expire ---- */

/* The times of its fields; NULL: no field expires. */
struct field_expiry *hash_table_expiry(const struct hash_table *hash);

/* Finds when a field expires, FIELD_NEVER if it does not; false: it is not there. */
bool hash_table_get_time(const struct hash_table *hash, struct slice field, int64_t *time_ms);

/* Has a field that is there expire, or not (FIELD_NEVER). The time is to come. */
void hash_table_set_time(struct hash_table *hash, struct slice field, int64_t time_ms);

/* Whether a time is one that a field can have. */
static inline bool hash_table_is_time(int64_t time_ms)
{
    return time_ms > 0 && time_ms <= 2 * FIELD_TIME_MAX;
}

/* Fields whose time has not come. */
uint32_t hash_table_living_count(const struct hash_table *hash);
/* Whether that count is 0. A probe (expiry_clock.h) notes only the last field to expire. */
bool hash_table_is_over(const struct hash_table *hash);

/* Whether a field of the hash is one of them. Fast when all are. */
bool hash_table_is_living(const struct hash_table *hash, struct slice field);

/* The earliest time of all fields, or FIELD_NEVER. */
int64_t hash_table_next_time(const struct hash_table *hash);

/* Removes up to count_max fields whose time has come, in the order (time, field); returns how many.
 * The hash may be empty then. */
uint32_t hash_table_remove_due(struct hash_table *hash, uint32_t count_max);

extern const struct container_operations hash_table_operations;

#endif
