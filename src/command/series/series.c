/* series.c -- see series.h. */
#include "command/series/series.h"

#include "base/mem.h"
#include "base/min_max.h"
#include "kv/part_cache.h"

_Static_assert(SERIES_HEAD_BYTES_MAX + CHUNK_BYTES_MAX <= (int)BLOCK_BYTES_MAX, "block 0 fits");

/* ---- The head ---- */

enum { HEAD_IS_UNCOMPRESSED = 1, HEAD_HAS_SOURCE = 2, HEAD_HAS_IGNORE = 4 };

bool series_open_head(struct slice bytes, struct series *out)
{
    struct bytes_reader reader = bytes_reader_of(bytes);
    const uint64_t flags = bytes_get_varint(&reader);
    const uint64_t policy = bytes_get_varint(&reader);
    const bool has_ignore = (flags & HEAD_HAS_IGNORE) != 0;
    out->container = NULL;
    out->policy = (enum duplicate_policy)policy;
    out->is_uncompressed = (flags & HEAD_IS_UNCOMPRESSED) != 0;
    out->has_source = (flags & HEAD_HAS_SOURCE) != 0;
    out->chunk_size = (uint32_t)bytes_get_varint(&reader);
    out->retention_ms = (int64_t)bytes_get_varint(&reader);
    out->ignore_ms = has_ignore ? (int64_t)bytes_get_varint(&reader) : 0;
    out->ignore_value = has_ignore ? bytes_get_double(&reader) : 0;
    out->labels = bytes_get_slice(&reader);
    out->source = out->has_source ? bytes_get_slice(&reader) : slice_of(NULL, 0);
    out->rules = bytes_get_slice(&reader);
    out->head = slice_of(bytes.bytes, bytes.size - bytes_left(&reader));
    return !reader.bad && policy < DUPLICATE_POLICIES && out->retention_ms >= 0 &&
           out->head.size <= SERIES_HEAD_BYTES_MAX;
}

bool series_open(const struct container *container, struct series *out)
{
    const struct slice block = blocks_get(container, 0);
    const bool has_head = series_open_head(block, out);
    out->container = container;
    return has_head &&
           chunk_open(slice_of(block.bytes + out->head.size, block.size - out->head.size),
                      &out->newest);
}

void series_encode_head(const struct series *series, struct buf *out)
{
    const bool has_ignore = series->ignore_ms != 0 || series->ignore_value != 0;
    bytes_put_varint(out, (series->is_uncompressed ? HEAD_IS_UNCOMPRESSED : 0u) |
                              (series->has_source ? HEAD_HAS_SOURCE : 0u) |
                              (has_ignore ? HEAD_HAS_IGNORE : 0u));
    bytes_put_varint(out, series->policy);
    bytes_put_varint(out, series->chunk_size);
    bytes_put_varint(out, (uint64_t)series->retention_ms);
    if (has_ignore) {
        bytes_put_varint(out, (uint64_t)series->ignore_ms);
        bytes_put_u64(out, sample_bits(series->ignore_value));
    }
    bytes_put_slice(out, series->labels);
    if (series->has_source) {
        bytes_put_slice(out, series->source);
    }
    bytes_put_slice(out, series->rules);
}

/* Most writes change only the rules at the end, so the equal start is left alone. */
void series_store_head(struct container *container, struct slice head)
{
    struct series old;
    const struct slice block = blocks_get(container, 0);
    const uint32_t size = (uint32_t)(series_open_head(block, &old) ? old.head.size : block.size);
    uint32_t equal = 0;
    while (equal + 8 < min_u64(size, head.size) &&
           bytes_read_u64(block.bytes + equal) == bytes_read_u64(head.bytes + equal)) {
        equal += 8;
    }
    blocks_splice(container, (struct block_range){0, equal, size - equal},
                  slice_of(head.bytes + equal, head.size - equal));
}

/* ---- Chunks ---- */

struct chunk_place series_find_chunk(const struct series *series, int64_t time)
{
    struct chunk_place place = chunk_index_find(series->container, time);
    if (place.entry.number == 0) {
        const struct chunk *newest = &series->newest;
        place.entry =
            (struct chunk_entry){newest->first.time, INT64_MAX, 0, (uint32_t)newest->count};
    }
    return place;
}

struct chunk series_scan_chunk(const struct series *series, const struct chunk_entry *entry,
                               struct part_reader *reader)
{
    if (entry->number == 0) {
        return series->newest;
    }
    const struct slice block = blocks_read(series->container, entry->number, reader);
    struct chunk chunk;
    return block.size > 0 && chunk_open(slice_of(block.bytes + 1, block.size - 1), &chunk)
               ? chunk
               : (struct chunk){0};
}

/* Replaces the newest chunk after its first bytes. */
static void put_newest(struct container *container, size_t head_size, uint32_t kept,
                       struct slice bytes)
{
    const uint32_t offset = (uint32_t)head_size + kept;
    const uint32_t size = (uint32_t)blocks_get(container, 0).size;
    blocks_splice(container, (struct block_range){0, offset, size - offset}, bytes);
}

static void add_old_chunk(struct container *container, const struct chunk *chunk,
                          struct slice stored)
{
    uint8_t block[1 + CHUNK_BYTES_MAX];
    block[0] = BLOCK_MAY_BE_COLD;
    memcpy(block + 1, stored.bytes, stored.size);
    const struct chunk_entry entry = {chunk->first.time, chunk->last.time, 0,
                                      (uint32_t)chunk->count};
    blocks_put(container, chunk_index_add(container, entry), slice_of(block, 1 + stored.size));
}

static void remove_old_chunk(struct container *container, const struct chunk_entry *entry)
{
    chunk_index_remove(container, entry);
    blocks_put(container, entry->number, slice_of(NULL, 0));
}

/* Returns whether a chunk became full. The series is out of date afterwards. */
static bool append_samples(struct container *container, const struct series *series,
                           const struct sample *samples, uint32_t count)
{
    const size_t head_size = series->head.size;
    struct chunk_writer writer;
    bool has_filled = false;
    chunk_writer_begin(&writer, &series->newest);
    for (uint32_t i = 0; i < count;) {
        if (chunk_write(&writer, samples[i])) {
            i++;
            continue;
        }
        put_newest(container, head_size, writer.kept_bytes, chunk_writer_end(&writer));
        const struct slice block = blocks_get(container, 0);
        add_old_chunk(container, &writer.chunk,
                      slice_of(block.bytes + head_size, block.size - head_size));
        chunk_writer_begin(&writer, &(struct chunk){0});
        has_filled = true;
    }
    put_newest(container, head_size, writer.kept_bytes, chunk_writer_end(&writer));
    return has_filled;
}

bool series_append(struct container *container, const struct sample *samples, uint32_t count)
{
    struct series series;
    if (!series_open(container, &series) || !chunk_index_has_room(container)) {
        return false;
    }
    (void)append_samples(container, &series, samples, count);
    return true;
}

static void drop_expired_chunks(struct container *container)
{
    struct series series;
    const int64_t horizon = series_open(container, &series) ? series_horizon(&series) : 0;
    for (int64_t time = 0;;) {
        const struct chunk_entry entry = chunk_index_find(container, time).entry;
        if (entry.number == 0 || entry.last_time >= horizon) {
            return;
        }
        remove_old_chunk(container, &entry);
        time = entry.last_time + 1;
    }
}

/* ---- Edits before the end ---- */

/* A nonzero streak_bytes keeps part_cache.c from detecting a sequence and reading ahead. */
#define ONE_CHUNK (&(struct part_reader){.streak_bytes = 1})

uint32_t series_edit_samples(const struct series_edit *edit, struct sample *samples, uint32_t count)
{
    uint32_t end = count;
    while (end > 0 && samples[end - 1].time > edit->to) {
        end--;
    }
    uint32_t first = end;
    while (first > 0 && samples[first - 1].time >= edit->from) {
        first--;
    }
    memmove(samples + first + edit->has_value, samples + end, (count - end) * sizeof(*samples));
    if (edit->has_value) {
        samples[first++] = (struct sample){edit->from, edit->value};
    }
    return first + count - end;
}

/* Encodes as many samples as fit, and returns their number. */
static uint32_t encode_samples(struct chunk_writer *writer, const struct sample *samples,
                               uint32_t count)
{
    uint32_t done = 0;
    chunk_writer_begin(writer, &(struct chunk){0});
    while (done < count && chunk_write(writer, samples[done])) {
        done++;
    }
    return done;
}

/* A chunk that overflows is halved, so that further late samples find room. */
static void rewrite_chunk(struct container *container, const struct series *series,
                          const struct chunk_entry *entry, const struct series_edit *edit)
{
    const struct chunk chunk = series_scan_chunk(series, entry, ONE_CHUNK);
    struct chunk_reader reader = chunk_reader_of(&chunk);
    struct sample *samples = mem_alloc((chunk.count + 1) * sizeof(*samples));
    const uint32_t count =
        series_edit_samples(edit, samples, chunk_read(&reader, samples, (uint32_t)chunk.count));
    if (entry->number != 0) {
        remove_old_chunk(container, entry);
    } else if (count == 0) {
        put_newest(container, series->head.size, 0, slice_of(NULL, 0));
    }
    struct chunk_writer writer;
    for (uint32_t at = 0; at < count;) {
        uint32_t done = encode_samples(&writer, samples + at, count - at);
        if (at + done < count && (count - at) / 2 < done) {
            done = encode_samples(&writer, samples + at, (count - at) / 2);
        }
        at += done;
        if (entry->number == 0 && at == count) {
            put_newest(container, series->head.size, 0, chunk_writer_end(&writer));
        } else {
            add_old_chunk(container, &writer.chunk, chunk_writer_end(&writer));
        }
    }
    mem_free(samples);
}

/* Moves the last old chunk into block 0, if the newest chunk is empty. */
static void refill_newest(struct container *container)
{
    struct series series;
    const struct chunk_place end = chunk_index_find(container, INT64_MAX);
    if (!series_open(container, &series) || series.newest.count > 0 || end.owned_from == 0) {
        return;
    }
    const struct chunk_entry entry = chunk_index_find(container, end.owned_from - 1).entry;
    if (series_scan_chunk(&series, &entry, ONE_CHUNK).count > 0) {
        const struct slice block = blocks_read(container, entry.number, ONE_CHUNK);
        put_newest(container, series.head.size, 0, slice_of(block.bytes + 1, block.size - 1));
        remove_old_chunk(container, &entry);
    }
}

static bool is_at_end(const struct series *series, const struct series_edit *edit)
{
    return edit->has_value && edit->from >= series->newest.last.time;
}

uint64_t series_edit_steps(const struct series *series, const struct series_edit *edit)
{
    enum { SAMPLE_STEPS = 6 };
    if (is_at_end(series, edit)) {
        return 0;
    }
    const uint64_t count = series_find_chunk(series, edit->from).entry.count;
    return (count + (edit->has_value ? 0 : series_find_chunk(series, edit->to).entry.count)) *
           SAMPLE_STEPS;
}

void series_apply(struct container *container, const struct series_edit *edit)
{
    struct series series;
    if (!series_open(container, &series)) {
        return;
    }
    if (is_at_end(&series, edit)) {
        if (append_samples(container, &series, &(struct sample){edit->from, edit->value}, 1)) {
            drop_expired_chunks(container);
        }
        return;
    }
    for (int64_t time = edit->from;;) {
        const struct chunk_entry entry = series_find_chunk(&series, time).entry;
        if (!edit->has_value && entry.number != 0 && entry.first_time >= edit->from &&
            entry.last_time <= edit->to) {
            remove_old_chunk(container, &entry);
        } else if (edit->has_value || entry.first_time <= edit->to) {
            rewrite_chunk(container, &series, &entry, edit);
        }
        if (entry.last_time >= edit->to) {
            break;
        }
        time = entry.last_time + 1;
    }
    refill_newest(container);
}
