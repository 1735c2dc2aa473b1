/* pack.h -- the elements of a small hash, set or sorted set in one allocation.
 *
 * Private to kv. The bytes of a struct container_pack are the records, one after the other, and
 * then columns of one byte for each record:
 *
 *     records     the token (kv/element.h) of the value or score, if any, and then the member
 *     sizes       the size of each record; absent from a pack of integers
 *     prints      a hash of each member; a search reads only the records whose print matches
 *     positions   of a sorted set only: where each member is in the dense order (dense_table.h)
 *
 * The records of a sorted set are in the order of their ranks, and all others in the dense order.
 * The lowest bits of a member that is an integer are mixed into its print, and its record holds
 * only the higher bits. A set of nothing but integers gives all its records the same size.
 *
 * A function that changes a pack returns where it is afterwards. The head's encoding and text_bytes
 * are valid only while the pack is at rest (container.h).
 *
 * A hash stays packed up to hash-max-listpack-entries fields and a set of integers up to
 * set-max-intset-entries members, but at most 768. A sorted set stays packed up to
 * zset-max-listpack-entries members, but at most 192. Other sets, and values with an element above
 * their max-listpack-value option, stay packed up to 128 elements. A member with its value may have
 * 240 bytes, and a pack 64 KB. An unpacked element takes about 20 bytes more, or 40 in a sorted
 * set.
 *
 * A node that is near a memory limit, or loads a snapshot, puts the unpacking off up to 1,021
 * elements (253 in a sorted set). A value that has lost half of the elements that it had when it
 * was unpacked is packed again. If it still has a long element then, the next attempt is at a
 * quarter.
 */
#ifndef QUORUM_KV_PACK_PACK_H
#define QUORUM_KV_PACK_PACK_H

#include "kv/container.h"
#include "kv/element.h"

/* The head's pack_layout. From 1 to PACK_INTEGERS_MAX, it is the bytes of each integer. */
enum { PACK_RECORDS = 0, PACK_INTEGERS_MAX = 8, PACK_SORTED = 9 };

enum {
    /* A member and a value of this total size always fit in a record. */
    PACK_TEXT_BYTES_MAX = 240,
    /* What a record adds to a pack at most, with its columns. */
    PACK_RECORD_BYTES_MAX = PACK_TEXT_BYTES_MAX + ELEMENT_HEAD_BYTES_MAX + 3,
    PACK_SORTED_COUNT_MAX = 256,
    /* In a pack with sizes, the print of an integer has this bit, and that of text does not. */
    PACK_INTEGER_PRINT = 0x80,
    /* The bits of an integer that are in such a print. A pack of integers uses all 8. */
    PACK_LOW_BITS = 7,
};

/* Where a record is, or the end of the records. Invalid after a change before it. */
struct pack_place {
    uint32_t index;
    uint32_t offset;
};

/* ---- Reading ---- */

static inline uint32_t pack_count(const struct container_pack *pack)
{
    return pack->head.pack_count;
}

static inline bool pack_is_of_integers(const struct container_pack *pack)
{
    return pack->head.pack_layout != PACK_RECORDS && pack->head.pack_layout != PACK_SORTED;
}

static inline uint32_t pack_columns(const struct container_pack *pack)
{
    return pack->head.pack_layout == PACK_RECORDS  ? 2
           : pack->head.pack_layout == PACK_SORTED ? 3
                                                   : 1;
}

/* The place after the last record. The first column begins at its offset. */
static inline struct pack_place pack_end(const struct container_pack *pack)
{
    uint32_t count = pack_count(pack);
    return (struct pack_place){count, pack->size - pack_columns(pack) * count};
}

static inline const uint8_t *pack_prints(const struct container_pack *pack)
{
    uint32_t columns = pack->head.pack_layout == PACK_SORTED ? 2 : 1;
    return pack->bytes + pack->size - columns * pack_count(pack);
}

static inline uint32_t pack_record_size(const struct container_pack *pack, uint32_t index)
{
    return pack_is_of_integers(pack) ? pack->head.pack_layout - 1u
                                     : (pack_prints(pack) - pack_count(pack))[index];
}

static inline struct pack_place pack_next(const struct container_pack *pack,
                                          struct pack_place place)
{
    return (struct pack_place){place.index + 1, place.offset + pack_record_size(pack, place.index)};
}

static inline struct pack_place pack_previous(const struct container_pack *pack,
                                              struct pack_place place)
{
    return (struct pack_place){place.index - 1,
                               place.offset - pack_record_size(pack, place.index - 1)};
}

/* The token of the value or score at a place. */
static inline const uint8_t *pack_token(const struct container_pack *pack, struct pack_place place)
{
    return pack->bytes + place.offset;
}

/* The place of an index up to the count, counted from a place that is not after it. */
struct pack_place pack_advance(const struct container_pack *pack, struct pack_place from,
                               uint32_t index);

/* The place of an index up to the count. */
struct pack_place pack_place_of(const struct container_pack *pack, uint32_t index);

/* Finds the record of a member. */
bool pack_find(const struct container_pack *pack, struct slice member, struct pack_place *out);

/* Makes an integer from the bytes of its record and the low_bits lowest bits of its print. */
int64_t pack_join_integer(struct slice bytes, uint8_t print, uint32_t low_bits);

/* The member of a record in a pack with sizes, from its bytes and its print. */
static inline struct slice pack_record_member(struct slice bytes, uint8_t print,
                                              struct element_scratch *scratch)
{
    return print < PACK_INTEGER_PRINT
               ? bytes
               : element_format(pack_join_integer(bytes, print, PACK_LOW_BITS), scratch);
}

/* The member at a place, which is an integer. */
int64_t pack_integer(const struct container_pack *pack, struct pack_place place);

/* Writes all members of a pack of integers to out. */
void pack_get_integers(const struct container_pack *pack, int64_t *out);

/* What the record at a place holds of its member. */
static inline struct slice pack_member_bytes(const struct container_pack *pack,
                                             struct pack_place place)
{
    const uint8_t *record = pack->bytes + place.offset;
    uint32_t skipped = pack->head.type == VALUE_TYPE_SET ? 0 : element_size(record);
    return slice_of(record + skipped, pack_record_size(pack, place.index) - skipped);
}

/* The member at a place: borrowed from the pack, or in scratch. */
static inline struct slice pack_member(const struct container_pack *pack, struct pack_place place,
                                       struct element_scratch *scratch)
{
    return pack_is_of_integers(pack) || pack_prints(pack)[place.index] >= PACK_INTEGER_PRINT
               ? element_format(pack_integer(pack, place), scratch)
               : pack_member_bytes(pack, place);
}

/* ---- Changing ---- */

/* Returns an empty pack for a hash, a set or a sorted set. */
struct container_pack *pack_create(enum value_type type);

void pack_free(struct container_pack *pack);

/* Puts a record before a place. token is NULL for a set, whose records go at the end. Neither text
 * lies in the pack, and the pack has PACK_RECORD_BYTES_MAX to spare. The new record of a sorted set
 * has no position yet. */
struct container_pack *pack_insert(struct container_pack *pack, struct pack_place place,
                                   struct slice member, const struct element_token *token);

/* Before a member is added to a set: if it would make many integers much wider, gives each record a
 * size of its own instead. That takes less memory now, but more if further wide ones follow. */
struct container_pack *pack_avoid_widening(struct container_pack *pack, struct slice member);

/* Removes the record at a place; those after it move up. */
struct container_pack *pack_remove(struct container_pack *pack, struct pack_place place);

/* Removes the record at a place, not of a sorted set; the last one takes its place. */
struct container_pack *pack_remove_swapping(struct container_pack *pack, struct pack_place place);

#endif
