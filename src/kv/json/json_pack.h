/* json_pack.h -- builds packed JSON values, which json_node_of reads and json_change.h stores.
 *
 * Each function appends to a buffer. Values that follow each other form a run, which is what
 * json_insert takes.
 */
#ifndef QUORUM_KV_JSON_JSON_PACK_H
#define QUORUM_KV_JSON_JSON_PACK_H

#include "kv/json/json_node.h"

void json_pack_null(struct buf *out);
void json_pack_boolean(struct buf *out, bool value);
void json_pack_integer(struct buf *out, int64_t value);
void json_pack_unsigned(struct buf *out, uint64_t value);
/* The value must be finite. */
void json_pack_double(struct buf *out, double value);
/* The text must be valid UTF-8. */
void json_pack_string(struct buf *out, struct slice text);

/* Begins an array or object, and returns the mark for json_pack_end. In between, append elements,
 * or a string and a value for each member. The names must differ. */
size_t json_pack_begin(struct buf *out, enum json_kind kind);
void json_pack_end(struct buf *out, size_t mark);

/* Appends a copy of a node, of at most json_size bytes. The node must not lie in out. */
void json_pack_node(struct buf *out, struct json_node node);

#endif
