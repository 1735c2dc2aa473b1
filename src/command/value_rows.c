/* value_rows.c -- the rows of value_types.h. */
#include "command/value_types.h"

#include "base/level.h"
#include "command/module_types.h"
#include "command/rdb/dump_internal.h"
#include "command/rdb/effects_internal.h"
#include "command/series/series_links.h"
#include "command/transfer/apply_operations.h"
#include "command/transfer/large_value.h"
#include "kv/stream/stream_group.h"
#include "kv/stream/stream_receipts.h"
#include "kv/types/container_types.h"

static uint64_t copy_steps(const struct container *container)
{
    return container_count(container) * container_change_steps(container->type) / 4;
}

static uint64_t copy_hash_steps(const struct container *container)
{
    return copy_steps(container) * 2; /* its fields may have expiry times */
}

static uint64_t copy_stream_steps(const struct container *container)
{
    enum { GROUP_STEPS = 150 }; /* for creating a consumer group and freeing it again */
    return copy_steps(container) +
           stream_groups_count(stream_of_const(container)) * (uint64_t)GROUP_STEPS;
}

extern const struct module_type json_module_type;
extern const struct module_type bloom_module_type;
extern const struct module_type cuckoo_module_type;
extern const struct module_type count_min_module_type;
extern const struct module_type top_k_module_type;
extern const struct module_type t_digest_module_type;
extern const struct module_type suggestions_module_type;
extern const struct module_type series_module_type;

/* The columns that all types in blocks (kv/block/blocks.h) share. */
#define IN_BLOCKS                                                                                  \
    .copy_steps = copy_steps, .rdb_type = RDB_MODULE, .put_rdb = dump_put_module,                  \
    .put_effect = effects_of_blocks, .end_effects = effects_end_blocks, .large = &large_blocks,    \
    .large_encoding = VALUE_ENCODING_RAW, .element_work = 2,                                       \
    .apply_operation = apply_blocks_operation

const struct value_operations value_operations_rows[VALUE_TYPE_COUNT] = {
    [VALUE_TYPE_STRING] = {.level = LEVEL_FIRST, .rdb_type = RDB_STRING, .large = &large_string},
    [VALUE_TYPE_LIST] = {.level = LEVEL_FIRST,
                         .count_elements = container_count,
                         .copy_steps = copy_steps,
                         .rdb_type = RDB_LIST,
                         .put_rdb = dump_put_list,
                         .is_exported_in_pieces = true,
                         .put_effect = effects_of_list,
                         .large = &large_list,
                         .large_encoding = VALUE_ENCODING_QUICKLIST,
                         .element_work = 1,
                         .apply_operation = apply_list_operation},
    [VALUE_TYPE_HASH] = {.level = LEVEL_FIRST,
                         .count_elements = container_count,
                         .copy_steps = copy_hash_steps,
                         .rdb_type = RDB_HASH,
                         .put_rdb = dump_put_hash,
                         .is_exported_in_pieces = true,
                         .put_effect = effects_of_hash,
                         .large = &large_members,
                         .large_encoding = VALUE_ENCODING_HASHTABLE,
                         .element_work = 2,
                         .apply_operation = apply_member_operation,
                         .shift_times = apply_hash_shift},
    [VALUE_TYPE_SET] = {.level = LEVEL_FIRST,
                        .count_elements = container_count,
                        .copy_steps = copy_steps,
                        .rdb_type = RDB_SET,
                        .put_rdb = dump_put_set,
                        .is_exported_in_pieces = true,
                        .put_effect = effects_of_set,
                        .large = &large_members,
                        .large_encoding = VALUE_ENCODING_HASHTABLE,
                        .element_work = 2,
                        .apply_operation = apply_member_operation},
    [VALUE_TYPE_ZSET] = {.level = LEVEL_FIRST,
                         .count_elements = container_count,
                         .copy_steps = copy_steps,
                         .rdb_type = RDB_ZSET_2,
                         .put_rdb = dump_put_zset,
                         .is_exported_in_pieces = true,
                         .put_effect = effects_of_zset,
                         .large = &large_members,
                         .large_encoding = VALUE_ENCODING_SKIPLIST,
                         .element_work = 4,
                         .apply_operation = apply_member_operation},
    [VALUE_TYPE_STREAM] = {.level = LEVEL_FIRST,
                           .count_elements = stream_entries_count,
                           .copy_steps = copy_stream_steps,
                           .rdb_type = RDB_STREAM_2,
                           .put_rdb = dump_put_stream,
                           .put_effect = effects_of_stream,
                           .end_effects = effects_end_stream,
                           .large = &large_stream,
                           .large_encoding = VALUE_ENCODING_STREAM,
                           .element_work = 2,
                           .apply_operation = apply_stream_operation,
                           .shift_times = apply_stream_shift},
    [VALUE_TYPE_JSON] = {IN_BLOCKS, .level = LEVEL_MODULE_TYPES, .module_type = &json_module_type,
                         .count_elements = container_count, .codec_steps = 1},
    [VALUE_TYPE_BLOOM] = {IN_BLOCKS, .level = LEVEL_MODULE_TYPES,
                          .module_type = &bloom_module_type},
    [VALUE_TYPE_CUCKOO] = {IN_BLOCKS, .level = LEVEL_MODULE_TYPES,
                           .module_type = &cuckoo_module_type},
    [VALUE_TYPE_CMS] = {IN_BLOCKS, .level = LEVEL_MODULE_TYPES,
                        .module_type = &count_min_module_type},
    [VALUE_TYPE_TOP_K] = {IN_BLOCKS, .level = LEVEL_MODULE_TYPES, .module_type = &top_k_module_type,
                          .codec_steps = 1},
    [VALUE_TYPE_T_DIGEST] = {IN_BLOCKS, .level = LEVEL_MODULE_TYPES,
                             .module_type = &t_digest_module_type, .codec_steps = 2},
    [VALUE_TYPE_SUGGESTIONS] = {.level = LEVEL_SEARCH_TEXT,
                                .copy_steps = copy_steps,
                                .codec_steps = 2,
                                .rdb_type = RDB_MODULE,
                                .put_rdb = dump_put_module,
                                .module_type = &suggestions_module_type,
                                .put_effect = effects_of_suggestions,
                                .large = &large_members,
                                .large_encoding = VALUE_ENCODING_SKIPLIST,
                                .element_work = 4,
                                .apply_operation = apply_member_operation},
    [VALUE_TYPE_SERIES] = {IN_BLOCKS, .level = LEVEL_TIME_SERIES, .rename = series_rename,
                           .drop_links = series_drop_links, .module_type = &series_module_type,
                           .codec_steps = 1},
};

bool value_fits_level(const struct container *container, uint32_t level)
{
    if (container == NULL || container->type != VALUE_TYPE_STREAM || level >= LEVEL_LATER_STREAMS) {
        return container == NULL || value_operations_of(container->type)->level <= level;
    }
    const struct stream *stream = stream_of_const(container);
    for (uint32_t i = 0; i < stream_groups_count(stream); i++) {
        if (stream_group_released_count(stream_group_at(stream, i)) > 0) {
            return false;
        }
    }
    return stream_idmp(stream) == NULL;
}
