/* value_types.h -- what the command layer and the layers above it need of each type of value.
 *
 * The storage of a type is in the table of kv (kv/types/type_table.h). The rows of this one
 * are in value_rows.c. A type also needs a row in tests/unit/command/contract/contract_rows.c.
 */
#ifndef QUORUM_COMMAND_VALUE_TYPES_H
#define QUORUM_COMMAND_VALUE_TYPES_H

#include "base/rdb.h"
#include "kv/container.h"

struct command_context;
struct effects;
struct large_operations;
struct module_type;
struct mutation;

/* A string has no container, so its row has none of the functions that take one. */
struct value_operations {
    /* ---- Prices. Those in steps are replicated behaviour. ---- */

    /* The elements that a reply may consist of. NULL: the size of a reply does not follow them. */
    uint64_t (*count_elements)(const struct container *container);
    /* The steps of a copy, in addition to those for its bytes. */
    uint64_t (*copy_steps)(const struct container *container);
    /* The steps that DUMP and RESTORE pay for each byte that the codec converts, not just copies.
     */
    uint8_t codec_steps;
    uint8_t element_work; /* of a move: see transfer/record_queue.h */

    /* ---- RDB files, DUMP and RESTORE ---- */

    /* put_rdb writes a count and then each element, so an export needs only a few at a time. */
    bool is_exported_in_pieces;
    enum rdb_type rdb_type; /* that Redis 7.0 reads */
    void (*put_rdb)(struct buf *out, const struct container *container);
    const struct module_type *module_type; /* for RDB_MODULE: see module_types.h */

    /* ---- Redis replicas (rdb/effects.h) ---- */

    void (*put_effect)(struct effects *effects, const struct element_change *change);
    /* Follows the last element of a change that leaves the key in place. May be NULL. */
    void (*end_effects)(struct effects *effects, const struct mutation *mutation);

    /* ---- Links to other keys (command_links.h). NULL: the type has none. ---- */

    /* Moves the value from the first key of a command to the second, and updates the keys that link
     * to it. False: nothing has changed, and the reply has the error. */
    bool (*rename)(struct command_context *context);
    /* Removes the links from a value that has just been moved or copied to this key. */
    void (*drop_links)(struct command_context *context, uint32_t database, struct slice key);

    /* ---- Moves and lending (transfer/transfer.h) ---- */

    const struct large_operations *large; /* the sender of a value in pieces */
    enum value_encoding large_encoding;   /* of a container that travels in pieces */
    uint32_t level; /* the feature level from which a shard may hold the type */
    /* Reads the arguments of an operation and applies it. False: it is malformed or does not fit.
     */
    bool (*apply_operation)(struct container *container, uint8_t operation,
                            struct bytes_reader *reader, int64_t shift_ms);
    /* Moves the times inside a value to another log clock. NULL: it has none. */
    void (*shift_times)(struct container *container, int64_t shift_ms);
};

extern const struct value_operations value_operations_rows[VALUE_TYPE_COUNT];

static inline const struct value_operations *value_operations_of(enum value_type type)
{
    DEBUG_ASSERT(type < VALUE_TYPE_COUNT);
    return &value_operations_rows[type];
}

/* Whether a shard at this feature level may hold the value. That depends on its type, and for a
 * stream on its contents. The container is NULL for a string. */
bool value_fits_level(const struct container *container, uint32_t level);

#endif
