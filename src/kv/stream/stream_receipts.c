/* stream_receipts.c -- see stream_receipts.h.
 *
 * Each receipt is a part, so no change or row is larger than one receipt. Producers and their
 * tables follow from the receipts. Receipts are short-lived, so they are not cells to be compacted.
 */
#include "kv/stream/stream_receipts.h"

#include "base/assert.h"
#include "base/hash.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/pause.h"
#include "kv/stream/stream_parts.h"

#define IDMP_NUMBER (STREAM_PART_IDMP * STREAM_PART_NUMBERS_MAX)

/* What a receipt and a producer add to the replicated size, besides names and element bytes. */
enum { RECEIPT_DATA_BYTES = 48, PRODUCER_DATA_BYTES = 160 };

struct stream_producer {
    struct pointer_list kept; /* by number */
    struct name_table names;
    struct name_entry entry;
};

/* ---- Encodings ---- */

bool stream_idmp_is_valid(const struct stream_idmp *idmp)
{
    return idmp->duration_s >= 1 && idmp->duration_s <= STREAM_IDMP_DURATION_MAX &&
           idmp->size_max >= 1 && idmp->size_max <= STREAM_IDMP_SIZE_MAX;
}

void stream_idmp_encode(const struct stream_idmp *idmp, struct buf *out)
{
    bytes_put_varint(out, idmp->duration_s);
    bytes_put_varint(out, idmp->size_max);
    bytes_put_varint(out, idmp->added);
    bytes_put_varint(out, idmp->duplicates);
}

struct stream_idmp stream_idmp_decode(struct bytes_reader *reader)
{
    struct stream_idmp idmp = {.duration_s = bytes_get_varint(reader)};
    idmp.size_max = bytes_get_varint(reader);
    idmp.added = bytes_get_varint(reader);
    idmp.duplicates = bytes_get_varint(reader);
    reader->bad |= !stream_idmp_is_valid(&idmp);
    return idmp;
}

void stream_receipt_encode(const struct stream_receipt *receipt, struct buf *out)
{
    bytes_put_slice(out, receipt->producer);
    bytes_put_slice(out, receipt->name);
    bytes_put_varint(out, receipt->id.ms);
    bytes_put_varint(out, receipt->id.seq);
}

struct stream_receipt stream_receipt_decode(struct bytes_reader *reader)
{
    struct stream_receipt receipt = {.producer = bytes_get_slice(reader)};
    receipt.name = bytes_get_slice(reader);
    receipt.id.ms = bytes_get_varint(reader);
    receipt.id.seq = bytes_get_varint(reader);
    reader->bad |= receipt.producer.size > LIMIT_BULK_BYTES || receipt.name.size > LIMIT_BULK_BYTES;
    return receipt;
}

/* ---- Settings ---- */

static uint64_t heap_bytes(const struct stream_receipts *receipts)
{
    return receipts->by_age.capacity * sizeof(struct heap_node *);
}

const struct stream_idmp *stream_idmp(const struct stream *stream)
{
    return stream->receipts == NULL ? NULL : &stream->receipts->idmp;
}

void stream_add_idmp(struct stream *stream)
{
    stream->receipts = mem_alloc_zeroed(1, sizeof(*stream->receipts));
    /* No result depends on the seed, and clients must not know it. */
    stream->receipts->producers.seed = (uintptr_t)stream->receipts;
    stream_part_add(stream, STREAM_PART_IDMP, &stream->receipts->part, IDMP_NUMBER);
    stream->container.bytes += sizeof(*stream->receipts);
    stream->container.count++;
    stream_log_added(stream, &stream->receipts->part);
}

void stream_drop_idmp(struct stream *stream)
{
    struct stream_receipts *receipts = stream->receipts;
    ASSERT(receipts->count == 0);
    stream_part_touch(stream, &receipts->part);
    stream_part_remove(stream, &receipts->part);
    stream->container.bytes -=
        sizeof(*receipts) + name_table_bytes(&receipts->producers) + heap_bytes(receipts);
    stream->container.count--;
    heap_deinit(&receipts->by_age);
    name_table_deinit(&receipts->producers);
    mem_free(receipts);
    stream->receipts = NULL;
}

void stream_set_idmp(struct stream *stream, const struct stream_idmp *idmp)
{
    const uint64_t numbers[] = {htole64(idmp->duration_s), htole64(idmp->size_max),
                                htole64(idmp->added), htole64(idmp->duplicates)};
    stream_note(stream, CONTAINER_SET_IDMP, 0, slice_of(numbers, sizeof(numbers)),
                slice_of(NULL, 0));
    if (stream->receipts == NULL) {
        stream_add_idmp(stream);
    } else {
        stream_log_idmp(stream);
        stream_part_touch(stream, &stream->receipts->part);
    }
    stream->receipts->idmp = *idmp;
}

/* ---- Finding ---- */

static struct stream_producer *find_producer(const struct stream *stream, struct slice name)
{
    if (stream->receipts == NULL) {
        return NULL;
    }
    const struct name_table *table = &stream->receipts->producers;
    return NAME_OWNER(name_table_find(table, name_table_key(table, 0, name)),
                      struct stream_producer);
}

static struct kept_receipt *find_in(const struct stream_producer *producer, struct slice name)
{
    if (producer == NULL) {
        return NULL;
    }
    const struct name_table *table = &producer->names;
    return NAME_OWNER(name_table_find(table, name_table_key(table, 0, name)), struct kept_receipt);
}

struct kept_receipt *stream_find_kept(const struct stream *stream,
                                      const struct stream_receipt *receipt)
{
    return find_in(find_producer(stream, receipt->producer), receipt->name);
}

struct stream_receipt stream_receipt_of(const struct kept_receipt *kept)
{
    return (struct stream_receipt){name_entry_name(&kept->producer->entry),
                                   name_entry_name(&kept->entry), kept->id};
}

bool stream_receipt_find(const struct stream *stream, uint64_t oldest_ms,
                         struct stream_receipt *receipt)
{
    const struct kept_receipt *kept = stream_find_kept(stream, receipt);
    if (kept == NULL || kept->id.ms < oldest_ms) {
        return false;
    }
    receipt->id = kept->id;
    return true;
}

uint64_t stream_receipts_count(const struct stream *stream)
{
    return stream->receipts == NULL ? 0 : stream->receipts->count;
}

/* ---- Adding and removing ---- */

/* add_name and remove_name also account for the memory of the table's buckets. */
static void add_name(struct stream *stream, struct name_table *table, struct name_entry *entry,
                     struct slice name)
{
    stream->container.bytes -= name_table_bytes(table);
    name_table_add(table, entry, name_table_key(table, 0, name));
    stream->container.bytes += name_table_bytes(table) + name.size;
}

static void remove_name(struct stream *stream, struct name_table *table, struct name_entry *entry)
{
    stream->container.bytes -= name_table_bytes(table) + entry->name_bytes;
    name_table_remove(table, entry);
    stream->container.bytes += name_table_bytes(table);
}

static struct stream_producer *add_producer(struct stream *stream, struct slice name)
{
    struct stream_producer *producer = mem_alloc_zeroed(1, sizeof(*producer) + name.size);
    producer->names.seed = stream->receipts->producers.seed;
    add_name(stream, &stream->receipts->producers, &producer->entry, name);
    stream->container.bytes += sizeof(*producer);
    stream->container.text_bytes += PRODUCER_DATA_BYTES;
    return producer;
}

static void drop_producer(struct stream *stream, struct stream_producer *producer)
{
    remove_name(stream, &stream->receipts->producers, &producer->entry);
    stream->container.bytes -= sizeof(*producer) + name_table_bytes(&producer->names);
    stream->container.text_bytes -= PRODUCER_DATA_BYTES;
    name_table_deinit(&producer->names);
    mem_free(producer);
}

/* Each stored receipt repeats the name of its producer. */
static uint64_t data_bytes(const struct kept_receipt *kept)
{
    return (uint64_t)RECEIPT_DATA_BYTES + kept->entry.name_bytes + kept->producer->entry.name_bytes;
}

struct kept_receipt *stream_add_kept(struct stream *stream, const struct stream_receipt *receipt,
                                     uint64_t number, struct kept_receipt *previous)
{
    struct stream_receipts *receipts = stream->receipts;
    struct stream_producer *producer = find_producer(stream, receipt->producer);
    struct kept_receipt *kept = mem_alloc(sizeof(*kept) + receipt->name.size);
    producer = producer != NULL ? producer : add_producer(stream, receipt->producer);
    stream_part_add(stream, STREAM_PART_RECEIPT, &kept->part, number);
    kept->producer = producer;
    kept->id = receipt->id;
    kept->previous = previous;
    kept->next = previous == NULL ? receipts->first : previous->next;
    *(previous == NULL ? &receipts->first : &previous->next) = kept;
    *(kept->next == NULL ? &receipts->last : &kept->next->previous) = kept;
    add_name(stream, &producer->names, &kept->entry, receipt->name);
    pointer_list_insert(&producer->kept,
                        kept->next == NULL ? pointer_list_count(&producer->kept)
                                           : stream_part_place(&producer->kept, number),
                        kept, &stream->container.bytes);
    kept->age = (struct heap_node){.rank = kept->part.number};
    stream->container.bytes -= heap_bytes(receipts);
    heap_put(&receipts->by_age, &kept->age, kept->id.ms);
    receipts->count++;
    stream->container.count++;
    stream->container.bytes += sizeof(*kept) + heap_bytes(receipts);
    stream->container.text_bytes += data_bytes(kept);
    stream_log_added(stream, &kept->part);
    return kept;
}

void stream_drop_kept(struct stream *stream, struct kept_receipt *kept)
{
    struct stream_receipts *receipts = stream->receipts;
    struct stream_producer *producer = kept->producer;
    const uint32_t position = pointer_list_at(&producer->kept, 0) == kept
                                  ? 0
                                  : stream_part_place(&producer->kept, kept->part.number);
    stream_log_receipt_drop(stream, kept);
    stream_part_touch(stream, &kept->part);
    stream_part_remove(stream, &kept->part);
    *(kept->previous == NULL ? &receipts->first : &kept->previous->next) = kept->next;
    *(kept->next == NULL ? &receipts->last : &kept->next->previous) = kept->previous;
    heap_remove(&kept->age);
    receipts->count--;
    stream->container.count--;
    stream->container.bytes -= sizeof(*kept);
    stream->container.text_bytes -= data_bytes(kept);
    pointer_list_remove(&producer->kept, position, &stream->container.bytes);
    remove_name(stream, &producer->names, &kept->entry);
    mem_free(kept);
    if (producer->names.count == 0) {
        drop_producer(stream, producer);
    }
}

static void remove_kept(struct stream *stream, struct kept_receipt *kept)
{
    const struct stream_receipt receipt = stream_receipt_of(kept);
    stream_note(stream, CONTAINER_REMOVE_RECEIPT, 0, receipt.producer, receipt.name);
    stream_drop_kept(stream, kept);
}

void stream_receipt_put(struct stream *stream, const struct stream_receipt *receipt)
{
    const struct stream_producer *producer = find_producer(stream, receipt->producer);
    struct kept_receipt *old = find_in(producer, receipt->name);
    if (old != NULL) {
        remove_kept(stream, old);
    } else if (producer != NULL && producer->names.count >= stream->receipts->idmp.size_max) {
        remove_kept(stream, pointer_list_at(&producer->kept, 0));
    }
    stream_note(stream, CONTAINER_ADD_RECEIPT, hash_mix(receipt->id.ms, receipt->id.seq),
                receipt->producer, receipt->name);
    (void)stream_add_kept(stream, receipt, 0, stream->receipts->last);
}

void stream_receipt_remove(struct stream *stream, const struct stream_receipt *receipt)
{
    struct kept_receipt *kept = stream_find_kept(stream, receipt);
    if (kept != NULL) {
        remove_kept(stream, kept);
    }
}

void stream_receipts_expire(struct stream *stream, uint64_t oldest_ms, uint64_t count_max)
{
    for (; count_max > 0 && stream_receipts_count(stream) > 0 &&
           heap_first_key(&stream->receipts->by_age) < oldest_ms;
         count_max--) {
        char *node = (char *)heap_first(&stream->receipts->by_age);
        remove_kept(stream, (void *)(node - offsetof(struct kept_receipt, age)));
    }
}

void stream_receipts_clear(struct stream *stream)
{
    while (stream_receipts_count(stream) > 0) {
        remove_kept(stream, stream->receipts->first);
    }
}

/* ---- Walks ---- */

static void visit_producer(const struct stream_producer *producer, uint64_t oldest_ms,
                           const struct stream_receipts_visitor *visitor)
{
    uint64_t count = 0;
    for (uint32_t i = 0; i < producer->names.count; i++) {
        const struct kept_receipt *kept = pointer_list_at(&producer->kept, i);
        count += kept->id.ms >= oldest_ms;
    }
    if (count > 0) {
        visitor->producer(visitor->context, name_entry_name(&producer->entry), count);
    }
    for (uint32_t i = 0; i < producer->names.count && visitor->receipt != NULL; i++) {
        const struct stream_receipt receipt =
            stream_receipt_of(pointer_list_at(&producer->kept, i));
        if (receipt.id.ms >= oldest_ms) {
            visitor->receipt(visitor->context, &receipt);
        }
    }
}

void stream_receipts_visit(const struct stream *stream, uint64_t oldest_ms,
                           const struct stream_receipts_visitor *visitor)
{
    const struct kept_receipt *kept = stream->receipts == NULL ? NULL : stream->receipts->first;
    for (; kept != NULL; kept = kept->next) {
        if (pointer_list_at(&kept->producer->kept, 0) == kept) {
            visit_producer(kept->producer, oldest_ms, visitor);
        }
        pause_after(PAUSE_ELEMENT_BYTES);
    }
}

/* The first receipt with a higher number. Receipts mostly leave at the old end, so a cursor whose
 * receipt is gone is usually before the first one. */
static const struct kept_receipt *find_next(const struct stream *stream,
                                            const struct stream_receipt_cursor *cursor)
{
    const struct kept_receipt *next = stream->receipts->first;
    if (cursor->number != 0) {
        struct bytes_reader reader = bytes_reader_of(buf_slice(&cursor->key));
        const struct stream_receipt receipt = stream_receipt_decode(&reader);
        const struct kept_receipt *kept = stream_find_kept(stream, &receipt);
        next = kept != NULL && kept->part.number == cursor->number ? kept : next;
    }
    while (next != NULL && next->part.number <= cursor->number) {
        next = next->next;
    }
    return next;
}

bool stream_receipt_next(const struct stream *stream, struct stream_receipt_cursor *cursor,
                         struct stream_receipt *out)
{
    if (stream_receipts_count(stream) == 0 ||
        stream->receipts->last->part.number <= cursor->number) {
        return false;
    }
    const struct kept_receipt *kept = find_next(stream, cursor);
    *out = stream_receipt_of(kept);
    cursor->number = kept->part.number;
    buf_clear(&cursor->key);
    stream_receipt_encode(out, &cursor->key);
    return true;
}
