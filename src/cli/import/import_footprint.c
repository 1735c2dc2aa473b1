/* import_footprint.c -- see import_footprint.h. */
#include "cli/import/import_footprint.h"

#include <string.h>

#include "base/cell.h"
#include "base/min_max.h"
#include "base/rdb.h"
#include "cli/import/import_elements.h"
#include "cli/import/import_entries.h"
#include "command/module_types.h"
#include "kv/block/blocks.h"
#include "kv/container_parts.h"
#include "kv/keyspace/keyspace_cold.h"
#include "kv/types/container_types.h"

/* All figures are bytes, except the counts. Those of tables and trees are averages. */
enum {
    /* A key: kv/keyspace/item.h. */
    ITEM = 16,
    ITEM_EXPIRY = 12,
    ITEM_POINTER = 8,
    ITEM_INLINE_MAX = 192,
    KEY_IN_TABLE = 11,
    KEY_IN_EXPIRY_HEAP = 17,
    /* A small container: kv/pack/pack.h. */
    PACK = 8,
    PACK_COUNT_MAX = 128,
    PACK_ELEMENT_MAX = 240,
    PACK_BYTES_MAX = 65535,
    LISTPACK_COUNT_MAX = 512, /* of a set of integers, or a hash of short texts */
    LISTPACK_TEXT_MAX = 64,
    FRUGAL_COUNT_MAX = 1021, /* with maxdata */
    FRUGAL_SORTED_COUNT_MAX = 253,
    /* A large hash, set or sorted set: kv/types/dense_table.h and sorted_order.h. */
    TABLE = 120,
    ENTRY = 6,
    ENTRY_IN_TABLE = 9,
    ENTRY_IN_INDEX = 17,
    UNINDEXED_COUNT_MAX = 16,
    ENTRY_IN_ORDER = 22,
    FIELD_TIMES = 240,     /* once for a hash with fields that expire */
    FIELD_TIME_SLACK = 16, /* times arrive unsorted, which leaves their tree less full */
    /* A long list: kv/types/list_internal.h. */
    LIST = 80,
    CHUNK = 48,
    CHUNK_COUNT_MAX = 128,
    CHUNK_BYTES_MAX = 4096,
    /* A stream: kv/stream/stream_node.h. */
    STREAM = 125,
    STREAM_NODE = 70,
    STREAM_NODE_COUNT_MAX = 100,
    STREAM_ENTRY = 4,
    GROUP = 104,
    GROUP_IN_USE = 208, /* more for a group with consumers */
    CONSUMER = 92,
    CONSUMER_IN_USE = 52, /* more for a consumer with pending entries */
    PENDING_ENTRY = 58,
};

/* What the elements of a value take in each form that it may have. */
struct sums {
    enum rdb_kind kind;
    uint64_t count;
    bool is_frugal;
    uint64_t row; /* on disk */
    uint64_t text_max;
    uint64_t element_max;
    uint64_t tokens;      /* of all texts and scores, in the compact form of kv/element.h */
    uint64_t columns;     /* what the records of a pack take beside their tokens */
    uint64_t entries;     /* in a table */
    uint64_t integers;    /* members that are integers */
    uint64_t integer_max; /* the bytes of the largest one */
    uint64_t names;       /* the tokens of the last stream entry's field names */
};

struct value_sums {
    struct sums elements;
    struct sums times; /* a hash keeps its expiring fields in a sorted set as well */
};

static uint64_t integer_bytes(int64_t integer)
{
    uint64_t magnitude = (uint64_t)(integer < 0 ? ~integer : integer);
    return (uint64_t)(64 - __builtin_clzll(magnitude | 1) + 7) / 8;
}

static uint64_t integer_token(int64_t integer)
{
    if (integer >= -4096 && integer < 4096) {
        return integer >= 0 && integer < 128 ? 1 : 2;
    }
    return 1 + integer_bytes(integer);
}

static uint64_t text_token(struct slice text)
{
    int64_t integer = 0;
    return number_parse_int64(text, &integer) ? integer_token(integer) : text.size + 1;
}

static uint64_t score_token(double score)
{
    uint64_t bits = 0;
    if (score > -1e15 && score < 1e15 && score == (double)(int64_t)score) {
        return integer_token((int64_t)score);
    }
    memcpy(&bits, &score, sizeof(bits));
    return 1 + sizeof(bits) - (uint64_t)__builtin_ctzll(bits) / 8;
}

static void add(struct sums *sums, const struct dump_element *element)
{
    uint64_t bytes = 0;
    uint64_t names = 0;
    for (uint32_t i = 0; i < element->texts_count; i++) {
        bool is_name = sums->kind == RDB_KIND_STREAM && i % 2 == 0;
        *(is_name ? &names : &sums->tokens) += text_token(element->texts[i]);
        bytes += element->texts[i].size;
        sums->text_max = max_u64(sums->text_max, element->texts[i].size);
    }
    /* Stream entries share their field names, as long as those stay the same. */
    sums->tokens += names != sums->names ? names : 0;
    sums->names = names;
    sums->count++;
    sums->element_max = max_u64(sums->element_max, bytes);
    int64_t integer = 0;
    bool is_integer = number_parse_int64(element->texts[0], &integer);
    sums->integers += is_integer;
    sums->integer_max = max_u64(sums->integer_max, is_integer ? integer_bytes(integer) : 0);
    sums->columns += !is_integer || integer_token(integer) == 1;
    if (sums->kind == RDB_KIND_ZSET) {
        sums->tokens += score_token(element->score);
        sums->columns++;
        bytes += sizeof(element->score);
    }
    sums->row += bytes + element->texts_count;
    sums->entries += cell_size(ENTRY + bytes);
}

static bool visit_element(void *context, const struct dump_element *element)
{
    struct value_sums *sums = context;
    add(&sums->elements, element);
    if (element->expiry_ms != 0) {
        add(&sums->times, &(struct dump_element){.texts = element->texts,
                                                 .texts_count = 1,
                                                 .score = (double)element->expiry_ms});
    }
    return true;
}

static uint64_t hash_or_set_bytes(const struct sums *sums)
{
    bool is_intset = sums->kind == RDB_KIND_SET && sums->integers == sums->count;
    bool is_listpack = sums->kind == RDB_KIND_HASH && sums->text_max <= LISTPACK_TEXT_MAX;
    uint64_t packed = is_intset ? sums->count * sums->integer_max : sums->tokens + sums->columns;
    uint64_t count_max = is_intset || is_listpack ? LISTPACK_COUNT_MAX : PACK_COUNT_MAX;
    if (sums->is_frugal) {
        count_max = sums->kind == RDB_KIND_ZSET ? FRUGAL_SORTED_COUNT_MAX : FRUGAL_COUNT_MAX;
    }
    if (sums->count <= count_max && sums->element_max <= PACK_ELEMENT_MAX &&
        packed <= PACK_BYTES_MAX) {
        return cell_size(PACK + packed);
    }
    uint64_t each = sums->kind == RDB_KIND_ZSET ? ENTRY_IN_TABLE + ENTRY_IN_ORDER : ENTRY_IN_TABLE;
    each += sums->count > UNINDEXED_COUNT_MAX ? ENTRY_IN_INDEX : 0;
    return TABLE + sums->entries + sums->count * each;
}

static uint64_t list_bytes(const struct sums *sums)
{
    uint64_t chunks =
        1 + max_u64((sums->count - 1) / CHUNK_COUNT_MAX, sums->tokens / CHUNK_BYTES_MAX);
    return chunks == 1 ? cell_size(PACK + sums->tokens) : LIST + chunks * CHUNK + sums->tokens;
}

static uint64_t stream_bytes(const struct sums *sums, const struct import_rdb_item *item)
{
    struct bytes_reader reader = bytes_reader_of(item->value);
    struct import_entries stream = import_entries_read(&reader, item->type);
    struct import_group_counts counts = import_entries_count_groups(&stream);
    uint64_t nodes = (sums->count + STREAM_NODE_COUNT_MAX - 1) / STREAM_NODE_COUNT_MAX;
    return STREAM + nodes * STREAM_NODE + sums->count * STREAM_ENTRY + sums->tokens +
           counts.groups * GROUP + min_u64(counts.groups, counts.consumers) * GROUP_IN_USE +
           counts.consumers * CONSUMER +
           min_u64(counts.consumers, counts.pending) * CONSUMER_IN_USE +
           counts.pending * PENDING_ENTRY;
}

/* The memory that the nodes before the last one free when they become stubs. */
static uint64_t old_entries_bytes(const struct sums *sums)
{
    enum { NODE_BYTES = 4096, STUB_BYTES = 72 };
    const uint64_t bytes = sums->count * STREAM_ENTRY + sums->tokens;
    const uint64_t node_bytes = max_u64(NODE_BYTES, bytes / max_u64(sums->count, 1));
    return minus_u64(bytes, node_bytes + bytes / node_bytes * STUB_BYTES);
}

/* The memory of a value that does not lie in its key's item. */
static uint64_t outside_bytes(const struct sums *sums, const struct import_rdb_item *item)
{
    switch ((int)sums->kind) {
    case RDB_KIND_STRING:
        return sums->text_max > ITEM_INLINE_MAX ? cell_size(sizeof(uint32_t) + sums->text_max) : 0;
    case RDB_KIND_LIST:
        return list_bytes(sums);
    case RDB_KIND_STREAM:
        return stream_bytes(sums, item);
    default:
        return hash_or_set_bytes(sums);
    }
}

static uint64_t key_bytes(const struct import_rdb_item *item, uint64_t inside)
{
    return cell_size(ITEM + item->key.size + inside) + KEY_IN_TABLE +
           (item->expiry_ms != 0 ? ITEM_EXPIRY + KEY_IN_EXPIRY_HEAP : 0);
}

/* The memory that a value frees if its blocks leave memory singly, less their bookkeeping. */
static uint64_t old_blocks_bytes(const struct container *container)
{
    uint64_t bytes = 0;
    for (uint32_t number = 0; number < blocks_end(container); number++) {
        bytes += blocks_droppable_bytes(container, number);
    }
    return container_memory(container) < COLD_PARTS_BYTES_MIN
               ? 0
               : minus_u64(bytes, sizeof(struct container_parts) +
                                      blocks_end(container) * sizeof(uint64_t));
}

struct footprint import_footprint(const struct import_rdb_item *item, bool has_maxdata)
{
    if (item->module != NULL) {
        const uint64_t key = key_bytes(item, ITEM_POINTER);
        const uint64_t whole = key + container_memory(item->module);
        if (has_maxdata && module_type_of(item->module->type)->visit_blocks != NULL) {
            return (struct footprint){whole - old_blocks_bytes(item->module), whole};
        }
        return (struct footprint){
            has_maxdata && container_data_bytes(item->module) <= LIMIT_COLD_VALUE_BYTES ? key
                                                                                        : whole,
            whole};
    }
    enum rdb_kind kind = rdb_kind_of(item->type);
    struct value_sums sums = {.elements = {.kind = kind, .is_frugal = has_maxdata},
                              .times.kind = RDB_KIND_ZSET};
    if (!import_elements_visit(item->type, item->value, visit_element, &sums) ||
        (sums.elements.count == 0 && kind != RDB_KIND_STREAM)) {
        return (struct footprint){0};
    }
    uint64_t outside = outside_bytes(&sums.elements, item);
    uint64_t inside = outside > 0 ? ITEM_POINTER : sums.elements.tokens - 1;
    uint64_t bytes = key_bytes(item, inside) + outside;
    const bool is_droppable = has_maxdata && kind != RDB_KIND_STREAM && sums.times.count == 0 &&
                              outside >= COLD_VALUE_BYTES_MIN && outside <= LIMIT_COLD_VALUE_BYTES;
    const uint64_t least = is_droppable ? sums.elements.row / COLD_ROW_DIVISOR : 0;
    if (sums.times.count > 0) {
        bytes += FIELD_TIMES + item->key.size + hash_or_set_bytes(&sums.times);
        bytes += sums.times.count > PACK_COUNT_MAX ? sums.times.count * FIELD_TIME_SLACK : 0;
    }
    const bool has_cold_nodes =
        has_maxdata && kind == RDB_KIND_STREAM && outside >= COLD_PARTS_BYTES_MIN;
    return (struct footprint){bytes - (is_droppable     ? outside
                                       : has_cold_nodes ? old_entries_bytes(&sums.elements)
                                                        : 0),
                              bytes + minus_u64(least, outside)};
}
