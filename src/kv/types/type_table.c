/* type_table.c -- see type_table.h. */
#include "kv/types/type_table.h"

#include "kv/block/block_undo.h"
#include "kv/block/blocks.h"
#include "kv/dense_parts.h"
#include "kv/json/json_digest.h"
#include "kv/stream/stream_digest.h"
#include "kv/stream/stream_parts.h"
#include "kv/types/element_undo.h"
#include "kv/types/hash_table.h"
#include "kv/types/list.h"
#include "kv/types/list_parts.h"
#include "kv/types/set.h"
#include "kv/types/sorted_set.h"

#define IN_BLOCKS                                                                                  \
    .operations = &blocks_operations, .undo = &block_undo, .element_bytes = 32, .change_steps = 10

#define TYPE_IN_BLOCKS(small, large, digest_function)                                              \
    {                                                                                              \
        IN_BLOCKS, .parts = &dense_parts_of_one, .digest = (digest_function), .row = (small),      \
                   .large_row = (large)                                                            \
    }

#define IN_SORTED_SET                                                                              \
    .operations = &sorted_set_operations, .parts = &dense_parts_of_many, .undo = &member_undo,     \
    .element_bytes = 88, .change_steps = 80

const struct container_type container_types[VALUE_TYPE_COUNT] = {
    [VALUE_TYPE_LIST] = {.operations = &list_operations,
                         .parts = &list_parts,
                         .undo = &list_undo,
                         .digest = list_digest,
                         .row = STATE_ROW_LIST,
                         .large_row = STATE_ROW_LARGE_LIST,
                         .element_bytes = 1,
                         .change_steps = 8},
    [VALUE_TYPE_HASH] = {.operations = &hash_table_operations,
                         .parts = &dense_parts_of_many,
                         .undo = &member_undo,
                         .row = STATE_ROW_HASH,
                         .large_row = STATE_ROW_LARGE_HASH,
                         .prefetched = PREFETCH_AFTER_KEY,
                         .element_bytes = 48,
                         .change_steps = 30},
    [VALUE_TYPE_SET] = {.operations = &set_operations,
                        .parts = &dense_parts_of_many,
                        .undo = &member_undo,
                        .row = STATE_ROW_SET,
                        .large_row = STATE_ROW_LARGE_SET,
                        .prefetched = PREFETCH_AFTER_KEY,
                        .element_bytes = 48,
                        .change_steps = 30},
    [VALUE_TYPE_ZSET] = {IN_SORTED_SET, .row = STATE_ROW_ZSET, .large_row = STATE_ROW_LARGE_ZSET,
                         .prefetched = PREFETCH_LAST},
    [VALUE_TYPE_STREAM] = {.operations = &stream_operations,
                           .parts = &stream_parts,
                           .undo = &stream_undo,
                           .digest = stream_digest,
                           .row = STATE_ROW_STREAM,
                           .large_row = STATE_ROW_LARGE_STREAM,
                           .element_bytes = 64,
                           .change_steps = 60,
                           .packed_count = stream_entries_count,
                           .unwatched_index = stream_unwatched_index,
                           .set_unwatched_index = stream_set_unwatched_index},
    [VALUE_TYPE_JSON] = TYPE_IN_BLOCKS(STATE_ROW_JSON, STATE_ROW_LARGE_JSON, json_digest),
    [VALUE_TYPE_BLOOM] = TYPE_IN_BLOCKS(STATE_ROW_BLOOM, STATE_ROW_LARGE_BLOOM, NULL),
    [VALUE_TYPE_CUCKOO] = TYPE_IN_BLOCKS(STATE_ROW_CUCKOO, STATE_ROW_LARGE_CUCKOO, NULL),
    [VALUE_TYPE_CMS] = TYPE_IN_BLOCKS(STATE_ROW_CMS, STATE_ROW_LARGE_CMS, NULL),
    [VALUE_TYPE_TOP_K] = TYPE_IN_BLOCKS(STATE_ROW_TOP_K, STATE_ROW_LARGE_TOP_K, NULL),
    [VALUE_TYPE_T_DIGEST] = TYPE_IN_BLOCKS(STATE_ROW_T_DIGEST, STATE_ROW_LARGE_T_DIGEST, NULL),
    [VALUE_TYPE_SUGGESTIONS] = {IN_SORTED_SET, .row = STATE_ROW_SUGGESTIONS,
                                .large_row = STATE_ROW_LARGE_SUGGESTIONS},
    [VALUE_TYPE_SERIES] = {IN_BLOCKS, .parts = &block_parts, .row = STATE_ROW_SERIES,
                           .large_row = STATE_ROW_LARGE_SERIES, .has_labels = true},
};

enum value_type container_type_of_row(enum state_row_type row)
{
    /* Most rows are strings, which have the lowest numbers. */
    for (int type = VALUE_TYPE_LIST; row > STATE_ROW_RAW && type < VALUE_TYPE_COUNT; type++) {
        if (container_types[type].row == row || container_types[type].large_row == row) {
            return (enum value_type)type;
        }
    }
    return VALUE_TYPE_STRING;
}

bool container_row_is_large(enum state_row_type row)
{
    const enum value_type type = container_type_of_row(row);
    return type != VALUE_TYPE_STRING && container_types[type].large_row == row;
}
