/* json_layout.h -- private: the bytes of packed values and stored documents, version 1.
 *
 * This is replicated state and a stored format. Any change of the bytes that a command produces,
 * also through a constant here or in json_tree.c, needs a feature level.
 *
 * Block 0 holds the version (one byte) and the root value. The first byte of a value is its tag:
 *
 *   00..7f  A string of this many bytes, none of which needs an escape.
 *   80..9f  An integer as text. The low five bits are its length.
 *   a0..b3  A double as the text that is printed for it, with at most 15 digits and no exponent.
 *           The low five bits are its length.
 *   b4..b6  null, false, true.
 *   b7      Any double: its 8 bytes.
 *   b8, b9  A u32 length and a string. With b9, some of its bytes need an escape.
 *   ba, bb  A string or an array in a tree: the entry of the root.
 *   bc      An object in a tree: the entries of the roots of its members and of its index.
 *   c0..df  An array. The low five bits and the next three bytes, big-endian, are the size of the
 *           elements, which follow.
 *   e0..ff  An object, like an array. Each member is a string and a value.
 *
 * Other numbers are little-endian. A packed value has no trees. In a document, a value that would
 * exceed JSON_INLINE_BYTES_MAX is a tree, and so is an object that has a tree for a name. Any other
 * value is inline, and may have trees inside. A tree becomes inline again at half that size. As an
 * exception, a root of up to JSON_ROOT_BYTES_MAX is stored as it is, and so rests in one
 * allocation.
 *
 * A tree is a sequence of items in a B+ tree with counts. A leaf is a block of nothing but whole
 * items: bytes of a string, elements, members or index items. Every other block is an array of
 * entries. An entry has a block number (3 bytes), its height (1 byte, 0 for a leaf), and the count
 * of the items below it (u32).
 *
 * An index has a 6-byte item for each member: 21 bits of the hash of its name, above 27 bits of its
 * position. The items are sorted by hash, then by the size and the bytes of the name, so colliding
 * names cost only a binary search.
 */
#ifndef QUORUM_KV_JSON_JSON_LAYOUT_H
#define QUORUM_KV_JSON_JSON_LAYOUT_H

#include "base/bytes.h"
#include "kv/json/json_limits.h"

enum {
    JSON_LAYOUT_VERSION = 1,
    JSON_INLINE_BYTES_MAX = 2048,
    JSON_ROOT_BYTES_MAX = 4095,
    JSON_DECIMAL_DIGITS_MAX = 15,
    JSON_HEAD_BYTES = 4, /* of an inline array or object */
    JSON_LONG_HEAD_BYTES = 5,
    JSON_ENTRY_BYTES = 8,
    JSON_INDEX_ITEM_BYTES = 6,
    JSON_LENGTH_MASK = 31,
};

enum {
    JSON_TAG_INTEGER = 0x80,
    JSON_TAG_DECIMAL = 0xa0,
    JSON_TAG_NULL = 0xb4,
    JSON_TAG_FALSE = 0xb5,
    JSON_TAG_TRUE = 0xb6,
    JSON_TAG_DOUBLE = 0xb7,
    JSON_TAG_PLAIN = 0xb8,
    JSON_TAG_ESCAPED = 0xb9,
    JSON_TAG_STRING_TREE = 0xba,
    JSON_TAG_ARRAY_TREE = 0xbb,
    JSON_TAG_OBJECT_TREE = 0xbc,
    JSON_TAG_ARRAY = 0xc0,
    JSON_TAG_OBJECT = 0xe0,
};

static inline bool json_tag_is_tree(uint8_t tag)
{
    return tag >= JSON_TAG_STRING_TREE && tag <= JSON_TAG_OBJECT_TREE;
}

static inline bool json_tag_is_object(uint8_t tag)
{
    return tag >= JSON_TAG_OBJECT || tag == JSON_TAG_OBJECT_TREE;
}

static inline bool json_tag_has_children(uint8_t tag)
{
    return tag >= JSON_TAG_ARRAY || tag == JSON_TAG_ARRAY_TREE || tag == JSON_TAG_OBJECT_TREE;
}

static inline struct slice json_after(struct slice bytes, size_t size)
{
    return size == 0 ? bytes : slice_of(bytes.bytes + size, bytes.size - size);
}

/* The size of the first value of a run; 0 if there is no whole one. */
static inline uint32_t json_value_size(struct slice run)
{
    if (run.size == 0) {
        return 0;
    }
    const uint8_t tag = run.bytes[0];
    uint64_t size = 1;
    if (tag < JSON_TAG_NULL) {
        size += tag < JSON_TAG_INTEGER ? tag : tag & JSON_LENGTH_MASK;
    } else if (tag >= JSON_TAG_ARRAY) {
        size = JSON_HEAD_BYTES;
        size += run.size < size ? 0 : __builtin_bswap32(bytes_read_u32(run.bytes)) % (1u << 29);
    } else if (tag == JSON_TAG_PLAIN || tag == JSON_TAG_ESCAPED) {
        size = JSON_LONG_HEAD_BYTES;
        size += run.size < size ? 0 : bytes_read_u32(run.bytes + 1);
    } else if (tag >= JSON_TAG_DOUBLE) {
        size += tag == JSON_TAG_OBJECT_TREE ? 2 * JSON_ENTRY_BYTES : 8;
    }
    return size <= run.size ? (uint32_t)size : 0;
}

/* The size of the first member of a run; 0 if there is no whole one. */
static inline uint32_t json_member_size(struct slice run)
{
    const uint32_t name = json_value_size(run);
    const uint32_t value = json_value_size(json_after(run, name));
    return value == 0 ? 0 : name + value;
}

/* The bytes that follow the head of an inline string, array or object, or a number's tag. */
static inline struct slice json_content(struct slice value)
{
    const uint8_t tag = value.bytes[0];
    const bool is_long = tag == JSON_TAG_PLAIN || tag == JSON_TAG_ESCAPED;
    const size_t head = tag >= JSON_TAG_ARRAY ? JSON_HEAD_BYTES : 1;
    return json_after(value, is_long ? JSON_LONG_HEAD_BYTES : head);
}

/* Writes the head of an inline array or object whose children have this size. */
static inline void json_set_head(uint8_t *head, bool is_object, size_t size)
{
    head[0] =
        (uint8_t)((is_object ? JSON_TAG_OBJECT : JSON_TAG_ARRAY) | (size >> 24 & JSON_LENGTH_MASK));
    head[1] = (uint8_t)(size >> 16);
    head[2] = (uint8_t)(size >> 8);
    head[3] = (uint8_t)size;
}

/* The double after JSON_TAG_DOUBLE; 0 if damage has left none that is finite. */
static inline double json_read_double(const uint8_t *at)
{
    uint64_t bits = bytes_read_u64(at);
    bits = (bits >> 52 & 0x7ff) == 0x7ff ? 0 : bits;
    double value;
    memcpy(&value, &bits, sizeof(value));
    return value;
}

static inline void json_set_double(uint8_t *at, double value)
{
    uint64_t bits;
    memcpy(&bits, &value, sizeof(bits));
    at[0] = JSON_TAG_DOUBLE;
    bytes_set_u64(at + 1, bits);
}

#endif
