/* change_log.c -- changes as records in chunks, the oldest of which go: see change_log.h. */
#include "kv/keyspace/change_log.h"

#include <string.h>

#include "base/mem.h"

enum { CHUNK_BYTES = 64 * 1024 };

struct change_chunk {
    struct change_chunk *next;
    uint64_t number;
    struct change_place begin; /* the last change before this chunk */
    uint64_t index;            /* of the entry of its first change */
    uint32_t used;
    uint32_t capacity;
    uint8_t bytes[];
};

/* Before each key. */
struct __attribute__((packed, may_alias)) record {
    uint32_t entries; /* from the first change of the chunk to this one */
    uint32_t key_bytes;
    uint16_t cause;
    uint8_t kind;
    uint8_t database;
};

/* ---- Writing ---- */

static void drop_first(struct change_log *log)
{
    struct change_chunk *chunk = log->first;
    log->first = chunk->next;
    log->last = log->first == NULL ? NULL : log->last;
    log->bytes -= sizeof(*chunk) + chunk->capacity;
    if (chunk->number >= log->kept_number) {
        mem_free(chunk);
    }
}

static void drop_all(struct change_log *log)
{
    while (log->first != NULL) {
        drop_first(log);
    }
}

void change_log_restart(struct change_log *log, uint64_t next_index)
{
    drop_all(log);
    log->end = (struct change_place){.index = next_index};
    log->count++;
}

void change_log_deinit(struct change_log *log)
{
    drop_all(log);
}

void change_log_set_bytes_max(struct change_log *log, uint64_t bytes_max, uint64_t next_index)
{
    if ((log->bytes_max == 0) != (bytes_max == 0)) {
        change_log_restart(log, next_index);
    }
    log->bytes_max = bytes_max;
}

/* Makes room for a record behind the others; false: it takes more than there may be. */
static bool add_chunk(struct change_log *log, uint64_t index, uint64_t record_bytes)
{
    uint64_t capacity = CHUNK_BYTES - sizeof(struct change_chunk);
    capacity = record_bytes > capacity ? record_bytes : capacity;
    uint64_t bytes = sizeof(struct change_chunk) + capacity;
    while (log->first != NULL && log->bytes + bytes > log->bytes_max) {
        drop_first(log);
    }
    if (bytes > log->bytes_max && bytes > CHUNK_BYTES) {
        return false;
    }
    struct change_chunk *chunk = mem_alloc(bytes);
    *chunk = (struct change_chunk){.number = log->next_number++,
                                   .begin = log->end,
                                   .index = index,
                                   .capacity = (uint32_t)capacity};
    if (log->last == NULL) {
        log->first = chunk;
    } else {
        log->last->next = chunk;
    }
    log->last = chunk;
    log->bytes += bytes;
    return true;
}

static bool has_room(const struct change_chunk *chunk, uint64_t index, uint64_t record_bytes)
{
    return chunk != NULL && chunk->capacity - chunk->used >= record_bytes &&
           index - chunk->index <= UINT32_MAX;
}

enum { PREFETCH_BYTES = 256 };

void change_log_add(struct change_log *log, uint64_t index, enum change_kind kind,
                    uint32_t database, struct slice key)
{
    if (index < log->end.index) {
        return; /* the log was begun in the middle of this entry */
    }
    uint64_t record_bytes = sizeof(struct record) + key.size;
    bool is_kept = has_room(log->last, index, record_bytes) || add_chunk(log, index, record_bytes);
    log->end.part = index == log->end.index ? log->end.part + 1 : 1;
    log->end.index = index;
    log->count++;
    if (!is_kept) {
        return; /* what comes next begins behind it */
    }
    struct change_chunk *chunk = log->last;
    *(struct record *)(chunk->bytes + chunk->used) =
        (struct record){.entries = (uint32_t)(index - chunk->index),
                        .key_bytes = (uint32_t)key.size,
                        .cause = log->cause,
                        .kind = (uint8_t)kind,
                        .database = (uint8_t)database};
    if (key.size > 0) {
        memcpy(chunk->bytes + chunk->used + sizeof(struct record), key.bytes, key.size);
    }
    chunk->used += (uint32_t)record_bytes;
    if (chunk->capacity - chunk->used > PREFETCH_BYTES) { /* the ring is larger than the caches */
        __builtin_prefetch(chunk->bytes + chunk->used + PREFETCH_BYTES, 1);
    }
}

/* ---- Marks ---- */

void change_log_mark(struct change_log *log, struct change_log_mark *mark)
{
    *mark = (struct change_log_mark){*log, log->last == NULL ? 0 : log->last->used};
    log->kept_number = log->next_number;
}

/* Chunks that were cut off are still linked to each other, up to the last one of the mark. */
void change_log_keep(struct change_log *log, const struct change_log_mark *mark)
{
    log->kept_number = mark->log.kept_number;
    struct change_chunk *chunk = mark->log.first;
    while (chunk != NULL && chunk != log->first) {
        struct change_chunk *next = chunk == mark->log.last ? NULL : chunk->next;
        if (chunk->number >= log->kept_number) {
            mem_free(chunk);
        }
        chunk = next;
    }
}

void change_log_rewind(struct change_log *log, const struct change_log_mark *mark)
{
    bool has_last = log->first != NULL && log->first->number < mark->log.next_number;
    struct change_chunk *chunk = has_last ? mark->log.last->next : log->first;
    while (chunk != NULL) {
        struct change_chunk *next = chunk->next;
        mem_free(chunk);
        chunk = next;
    }
    const struct change_log now = *log;
    *log = mark->log;
    log->bytes_max = now.bytes_max;
    log->cause = now.cause;
    if (log->last != NULL) {
        log->last->next = NULL;
        log->last->used = mark->used;
    }
}

/* ---- Reading ---- */

struct change_place change_log_begin(const struct change_log *log)
{
    return log->first == NULL ? log->end : log->first->begin;
}

/* Goes to the last chunk that begins at or before the cursor's place; false: that is gone. */
static bool find(const struct change_log *log, struct change_cursor *cursor)
{
    if (change_place_is_before(cursor->place, change_log_begin(log))) {
        return false;
    }
    struct change_chunk *chunk = log->first;
    while (chunk != NULL && chunk->next != NULL &&
           !change_place_is_before(cursor->place, chunk->next->begin)) {
        chunk = chunk->next;
    }
    cursor->chunk = chunk;
    cursor->number = chunk == NULL ? 0 : chunk->number;
    cursor->offset = 0;
    cursor->passed = chunk == NULL ? log->end : chunk->begin;
    return true;
}

static bool is_found(const struct change_log *log, const struct change_cursor *cursor)
{
    return cursor->chunk != NULL && log->first != NULL && cursor->number >= log->first->number;
}

/* Reads the record at the cursor, which is there. */
static void read_record(struct change_cursor *cursor, struct change *out)
{
    const struct change_chunk *chunk = cursor->chunk;
    struct record record;
    memcpy(&record, chunk->bytes + cursor->offset, sizeof(record));
    uint64_t index = chunk->index + record.entries;
    cursor->passed.part = index == cursor->passed.index ? cursor->passed.part + 1 : 1;
    cursor->passed.index = index;
    *out = (struct change){
        .place = cursor->passed,
        .kind = (enum change_kind)record.kind,
        .cause = record.cause,
        .database = record.database,
        .key = slice_of(chunk->bytes + cursor->offset + sizeof(record), record.key_bytes)};
    cursor->offset += (uint32_t)sizeof(record) + record.key_bytes;
}

enum change_read change_log_read(const struct change_log *log, struct change_cursor *cursor,
                                 struct change *out)
{
    if (!is_found(log, cursor) && !find(log, cursor)) {
        return CHANGE_LOST;
    }
    while (cursor->chunk != NULL) {
        if (cursor->offset < cursor->chunk->used) {
            read_record(cursor, out);
            if (change_place_is_before(cursor->place, out->place)) {
                cursor->place = out->place;
                return CHANGE_READ;
            }
        } else if (cursor->chunk->next == NULL) {
            return CHANGE_END;
        } else {
            cursor->chunk = cursor->chunk->next;
            cursor->number = cursor->chunk->number;
            cursor->offset = 0;
        }
    }
    return CHANGE_END;
}
