/* stream_node.h -- the entries of a node, packed in memory. For the stream*.c files alone.
 *
 * A node is one cell of exactly the size that it needs, so it moves when it changes. Only
 * the last node of a long stream has some slack, so that most entries are added in place.
 *
 * The field names of the first entry are kept once, because most entries have the same ones.
 * Names and values are tokens (kv/element.h), and all other numbers are varints:
 *
 *     shared fields   their number, then their names
 *     each entry      twice the size of what follows, plus 1 if it has its own fields
 *                     ms minus that of the base, seq XOR that of the base
 *                     its values; or, with its own fields, the number of pairs and then the pairs
 *     tail            the ID that was added last, written like that of an entry
 *
 * A deleted entry leaves only its count and its size. From LEVEL_ERASURE on, shared fields that no
 * entry uses any more are replaced by one empty name. Snapshots use another layout:
 * stream_node_row.h.
 */
#ifndef QUORUM_KV_STREAM_STREAM_NODE_H
#define QUORUM_KV_STREAM_STREAM_NODE_H

#include "base/mem.h"
#include "kv/stream/stream_internal.h"
#include "kv/stream/stream_varint.h"

/* An entry that is being added to a node. */
struct stream_new_entry {
    struct stream_id id;
    const struct slice *texts; /* each field, followed by its value */
    uint64_t texts_size;       /* the sum of their sizes */
    uint32_t pairs_count;
    bool has_own_fields; /* stream_node_append sets it */
};

/* Temporary memory for one entry, in the layout of memory or of a snapshot. */
struct stream_scratch {
    uint8_t *large; /* if `small` is not enough */
    uint8_t small[2048];
};

/* Returns room for an entry with its field names and a tail. */
static inline uint8_t *stream_scratch_begin(struct stream_scratch *scratch,
                                            const struct stream_new_entry *entry)
{
    enum { NUMBERS_MAX = 6 };
    size_t size = entry->texts_size +
                  ((size_t)entry->pairs_count * 2 + NUMBERS_MAX) * STREAM_VARINT_BYTES_MAX;
    scratch->large = size > sizeof(scratch->small) ? mem_alloc(size) : NULL;
    return scratch->large != NULL ? scratch->large : scratch->small;
}

static inline void stream_scratch_end(struct stream_scratch *scratch)
{
    if (scratch->large != NULL) {
        mem_free(scratch->large);
    }
}

/* Returns an empty node whose base and shared fields are those of an entry. */
struct stream_node *stream_node_create(const struct stream_new_entry *entry);
void stream_node_free(struct stream_node *node);

/* The size of a node's cell if its bytes, the tail included, have that size. */
static inline size_t stream_node_size_for(const struct stream_node *node, size_t bytes)
{
    size_t slack_max = node->has_slack ? 255 : 0;
    return (offsetof(struct stream_node, bytes) + bytes + slack_max) & ~slack_max;
}

static inline size_t stream_node_size(const struct stream_node *node)
{
    return stream_node_size_for(node, (size_t)node->entries_end + node->tail_size);
}

static inline uint64_t stream_node_memory(const struct stream_node *node)
{
    return cell_size(stream_node_size(node));
}

/* Gives a node slack or takes it away, and returns its new address. */
MUST_CHECK struct stream_node *stream_node_set_slack(struct stream_node *node, bool has_slack);

/* A node with so many entries, deleted ones included, is full by these limits. */
uint32_t stream_node_entries_max(const struct container_limits *limits);

/* Whether another entry belongs in the node. */
bool stream_node_has_room(const struct stream_node *node, const struct stream_new_entry *entry,
                          const struct container_limits *limits);

/* Adds an entry at the end, and returns the node's new address. */
MUST_CHECK struct stream_node *stream_node_append(struct stream_node *node,
                                                  struct stream_new_entry *entry);

/* Removes count entries from the one at an offset on, and returns the node's new address. */
MUST_CHECK struct stream_node *stream_node_remove(struct stream_node *node, uint32_t offset,
                                                  uint32_t count);

/* Whether the shared fields have names that only deleted entries used. */
bool stream_node_has_unused_fields(const struct stream_node *node);

/* Erases such names, which moves all entries, and returns the node's new address. */
MUST_CHECK struct stream_node *stream_node_erase_fields(struct stream_node *node);

/* The entry at an offset, which moves behind it; false at the end. Begin with entries_offset. */
bool stream_node_next(const struct stream_node *node, uint32_t *offset, struct stream_entry *out);

/* Finds an entry; false when it is not in the node. */
bool stream_node_find(const struct stream_node *node, struct stream_id id, uint32_t *offset,
                      struct stream_entry *out);

/* The IDs of the first and the last entry that is there. They work for stubs too. The first one
 * needs a node with entries. */
struct stream_id stream_node_first_id(const struct stream_node *node);
struct stream_id stream_node_last_id(const struct stream_node *node);

/* The ID of the last entry that was added, even if it is deleted. */
struct stream_id stream_node_last_added(const struct stream_node *node);

/* Returns a new stub for a node with entries (stream_cold.h). */
struct stream_node *stream_node_make_stub(const struct stream_node *node);

/* The memory of the node that a stub stands for. */
static inline uint64_t stream_stub_node_bytes(const struct stream_node *stub)
{
    const uint8_t *at = stub->bytes;
    return stream_varint_take(&at);
}

/* ---- For stream_node_row.c ---- */

/* Reads the text of the token at *at, and moves *at behind it. Short texts and numbers of one or
 * two digits take no call, so that reading is about as fast as it is from plain text. */
static inline struct slice stream_take_text(const uint8_t **at, struct element_scratch *scratch)
{
    const uint8_t *token = *at;
    uint32_t size = token[0] - (uint32_t)ELEMENT_TEXT;
    if (size <= ELEMENT_SHORT_TEXT_BYTES_MAX) {
        *at = token + 1 + size;
        return slice_of(token + 1, size);
    }
    if (token[0] < 100) {
        *at = token + 1;
        size = token[0] < 10 ? 1 : 2;
        scratch->bytes[0] = (char)('0' + token[0] / 10);
        scratch->bytes[1] = (char)('0' + token[0] % 10);
        return slice_of(scratch->bytes + 2 - size, size);
    }
    *at = token + element_size(token);
    return element_other_text(token, scratch);
}

/* Append the shared fields or an entry in the layout above. The reader holds count slices, or those
 * of an entry: as many values, or as many pairs if it has its own fields. */
void stream_node_pack_fields(struct buf *out, struct bytes_reader *reader, uint32_t count);
void stream_node_pack_entry(struct buf *out, struct stream_id base,
                            const struct stream_new_entry *entry, struct bytes_reader *reader);

/* Returns a node with the members of header, bytes that were packed that way, and its tail. */
struct stream_node *stream_node_assemble(const struct stream_node *header, struct slice bytes,
                                         struct stream_id last_added);

#endif
