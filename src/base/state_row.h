/* state_row.h -- one key of a snapshot as bytes: what the keyspace encodes, state.db stores, and a
 * restart gives back. The keyspace and the storage share this format and nothing else.
 *
 * Row, in a buffer of many:
 *   varint  slot: the storage place of a database, see kv/keyspace/keyspace_snapshot.h
 *   u8      0: the key is gone; 13: the slot is; else its value's type
 *   slice   key (varint size, bytes)
 * and, unless it is gone:
 *   u64     expiry_ms, or STATE_ROW_NEVER
 *   varint  modified_index
 *   slice   value, encoded as its type says
 */
#ifndef QUORUM_BASE_STATE_ROW_H
#define QUORUM_BASE_STATE_ROW_H

#include <stdint.h>

#include "base/buf.h"
#include "base/bytes.h"
#include "base/result.h"
#include "base/slice.h"

/* Slots below are of databases, the others of large values: kv/container_parts.h. */
#define STATE_ROW_PARTS_SLOT_MIN 0x80000000u
/* The slots of what belongs to no database of clients: scripts and the like, and answers that are
 * kept for retries. They never change. */
#define STATE_ROW_LIBRARY_SLOT 0x7fffffffu
#define STATE_ROW_RETRIES_SLOT 0x7ffffffeu
#define STATE_ROW_FIXED_SLOT_MIN STATE_ROW_RETRIES_SLOT

/* The library's row about dropped replies. Its value is two times on the log's clock, each a u64:
 * struct drops in command/admin/retry_store.c. */
#define STATE_ROW_DROPS_KEY SLICE_LITERAL("F")

#define STATE_ROW_NEVER INT64_MAX

/* Types of values; numbers are for ever. */
enum state_row_type {
    STATE_ROW_REMOVED = 0,
    STATE_ROW_STRING = 1,  /* the bytes */
    STATE_ROW_INTEGER = 2, /* a string that is an int64 in decimal: 8 bytes little-endian */
    STATE_ROW_RAW = 3,     /* the bytes; short, but OBJECT ENCODING answers raw, as after APPEND */
    /* Values with elements: kv/types/container_types.h, container_encode. */
    STATE_ROW_LIST = 4,
    STATE_ROW_HASH = 5,
    STATE_ROW_SET = 6,
    STATE_ROW_ZSET = 7,
    /* Those of which each part is a row of its own: encoding (u8), count (varint), slot of these
     * rows (varint, STATE_ROW_PARTS_SLOT_MIN at least). */
    STATE_ROW_LARGE_LIST = 8,
    STATE_ROW_LARGE_HASH = 9,
    STATE_ROW_LARGE_SET = 10,
    STATE_ROW_LARGE_ZSET = 11,
    STATE_ROW_PART = 12,         /* some elements; the key is the part's number (u64, big-endian) */
    STATE_ROW_SLOT_REMOVED = 13, /* no row of the slot is needed any more; the key is empty */
    STATE_ROW_STREAM = 14,       /* as STATE_ROW_LIST */
    STATE_ROW_LARGE_STREAM = 15, /* as STATE_ROW_LARGE_LIST */
    /* Values in blocks (kv/block/blocks.h), from LEVEL_MODULE_TYPES on. */
    STATE_ROW_JSON = 16,
    STATE_ROW_LARGE_JSON = 17,
    STATE_ROW_BLOOM = 18,
    STATE_ROW_LARGE_BLOOM = 19,
    STATE_ROW_CUCKOO = 20,
    STATE_ROW_LARGE_CUCKOO = 21,
    STATE_ROW_CMS = 22,
    STATE_ROW_LARGE_CMS = 23,
    STATE_ROW_TOP_K = 24,
    STATE_ROW_LARGE_TOP_K = 25,
    STATE_ROW_T_DIGEST = 26,
    STATE_ROW_LARGE_T_DIGEST = 27,
    /* As sorted sets, from LEVEL_SEARCH_TEXT on. */
    STATE_ROW_SUGGESTIONS = 28,
    STATE_ROW_LARGE_SUGGESTIONS = 29,
    /* As blocks, from LEVEL_TIME_SERIES on. */
    STATE_ROW_SERIES = 30,
    STATE_ROW_LARGE_SERIES = 31,
};

#define STATE_ROW_TYPE_MAX STATE_ROW_LARGE_SERIES

struct state_row {
    uint32_t slot;
    enum state_row_type type;
    int64_t expiry_ms;
    uint64_t modified_index;
    struct slice key;   /* borrowed */
    struct slice value; /* borrowed */
};

/* How a state file stores values (storage/state/state_db.h). */
enum state_layout {
    STATE_LAYOUT_ROWS,   /* in their rows, in large pages: for files that are read whole */
    STATE_LAYOUT_PACKED, /* end to end, in small pages: for single reads; from LEVEL_COLD_VALUES */
};

/* Names a cold value: one version of a key's row, or rows in parts_slot. A read of those rows
 * yields them encoded and in order, and the keyspace checks their version. */
struct row_name {
    uint32_t slot;
    enum state_row_type type;
    uint64_t modified_index; /* with parts: none of their rows is older */
    struct slice key;        /* borrowed */
    uint32_t parts_slot;     /* 0: the value is in the key's row */
    uint64_t parts_index;    /* of the last change of a part */
    uint64_t first_part;
    uint64_t last_part; /* 0: all parts are meant */
};

static inline bool row_name_equals(const struct row_name *a, const struct row_name *b)
{
    return a->slot == b->slot && a->modified_index == b->modified_index &&
           a->parts_slot == b->parts_slot && a->parts_index == b->parts_index &&
           a->first_part == b->first_part && a->last_part == b->last_part &&
           slice_equals(a->key, b->key);
}

/* Appends a row. */
void state_row_encode(const struct state_row *row, struct buf *out);
/* The same without the bytes of its value, which the caller appends. */
void state_row_encode_head(const struct state_row *row, struct buf *out);

/* The order of rows: by slot, then key. Below, at or above 0, as qsort wants it. */
int state_row_compare(const struct state_row *a, const struct state_row *b);

/* Reads the next row, borrowing from the reader's bytes. RESULT_CORRUPT, with the reader left bad,
 * when it is malformed or of an unknown type. */
MUST_CHECK enum result state_row_decode(struct bytes_reader *reader, struct state_row *out);

#endif
