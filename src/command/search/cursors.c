/* cursors.c -- see cursors.h. */
#include "command/search/cursors.h"

#include <inttypes.h>

#include "base/bytes.h"
#include "base/mem.h"
#include "base/mem_reclaim.h"
#include "base/min_max.h"
#include "base/prng.h"

/* JavaScript clients read an ID as a double. */
#define ID_MAX (UINT64_C(1) << 52)

enum { SPARE_BYTES = 4096 };

struct entry {
    struct cursor cursor;
    struct cursor_owner owner; /* borrows from names */
    uint64_t due_ms;
    uint64_t bytes;
    uint32_t position;
    uint8_t names[];
};

struct cursors {
    struct entry *entries[CURSORS_MAX];
    uint32_t count;
    uint64_t bytes;
    uint64_t spare_bytes; /* the part of bytes in cursors with uses_spare_room */
    uint64_t room;
    uint64_t due_ms; /* no cursor is due earlier */
    struct prng prng;
    struct memory_gauge gauge; /* zeroed: the memory has no known limit */
    const struct entry *in_use;
};

struct cursors *cursors_create(uint64_t seed)
{
    struct cursors *cursors = mem_alloc_zeroed(1, sizeof(*cursors));
    cursors->due_ms = UINT64_MAX;
    prng_init(&cursors->prng, seed);
    return cursors;
}

void cursor_deinit(struct cursor *cursor)
{
    buf_deinit(&cursor->rows);
    buf_deinit(&cursor->keys);
    buf_deinit(&cursor->first_key);
    buf_deinit(&cursor->command);
    buf_deinit(&cursor->row_keys);
}

/* A large buffer only loses its unused end, because copying it would take long. */
static void trim(struct buf *buf, size_t spare_max)
{
    const size_t size = buf_size(buf);
    if (size == 0) {
        buf_deinit(buf);
    } else if (size <= 2 * (size_t)CURSOR_SMALL_BYTES && buf->capacity > size + spare_max) {
        uint8_t *bytes = memcpy(mem_alloc_returnable(size), buf_slice(buf).bytes, size);
        buf_deinit(buf);
        *buf = (struct buf){.bytes = bytes, .tail = size, .capacity = size};
    } else if (buf->capacity > buf->tail + spare_max) {
        buf->bytes = mem_realloc(buf->bytes, buf->tail);
        buf->capacity = buf->tail;
    }
}

static uint64_t count_bytes(const struct cursor *cursor, struct cursor_owner owner)
{
    return sizeof(struct entry) + owner.index.size + owner.user.size + cursor->rows.capacity +
           cursor->keys.capacity + cursor->first_key.capacity + cursor->command.capacity +
           cursor->row_keys.capacity;
}

static void set_bytes(struct cursors *cursors, struct entry *entry, uint64_t bytes)
{
    cursors->bytes += bytes - entry->bytes;
    cursors->spare_bytes += entry->cursor.uses_spare_room ? bytes - entry->bytes : 0;
    entry->bytes = bytes;
}

void cursors_note_change(struct cursors *cursors, struct cursor *cursor)
{
    struct entry *entry = (struct entry *)cursor;
    trim(&cursor->rows, cursor->rows.capacity / 2 + SPARE_BYTES);
    trim(&cursor->keys, cursor->keys.capacity / 2 + SPARE_BYTES);
    set_bytes(cursors, entry, count_bytes(cursor, entry->owner));
}

void cursors_drop(struct cursors *cursors, struct cursor *cursor)
{
    struct entry *entry = (struct entry *)cursor;
    cursors->entries[entry->position] = cursors->entries[--cursors->count];
    cursors->entries[entry->position]->position = entry->position;
    set_bytes(cursors, entry, 0);
    cursors->in_use = cursors->in_use == entry ? NULL : cursors->in_use;
    cursor_deinit(cursor);
    mem_free(entry);
}

void cursors_destroy(struct cursors *cursors)
{
    if (cursors != NULL) {
        (void)cursors_expire(cursors, UINT64_MAX);
        mem_free(cursors);
    }
}

uint64_t cursors_expire(struct cursors *cursors, uint64_t now_ms)
{
    if (now_ms >= cursors->due_ms) {
        cursors->due_ms = UINT64_MAX;
        for (uint32_t i = cursors->count; i-- > 0;) {
            struct entry *entry = cursors->entries[i];
            if (entry->due_ms <= now_ms) {
                cursors_drop(cursors, &entry->cursor);
            } else {
                cursors->due_ms = min_u64(cursors->due_ms, entry->due_ms);
            }
        }
    }
    return cursors->count == 0 ? UINT64_MAX : cursors->due_ms;
}

void cursors_drop_index(struct cursors *cursors, struct slice index)
{
    for (uint32_t i = cursors->count; i-- > 0;) {
        if (slice_equals(cursors->entries[i]->owner.index, index)) {
            cursors_drop(cursors, &cursors->entries[i]->cursor);
        }
    }
}

static struct entry *find(const struct cursors *cursors, uint64_t id)
{
    for (uint32_t i = 0; i < cursors->count; i++) {
        if (cursors->entries[i]->cursor.id == id) {
            return cursors->entries[i];
        }
    }
    return NULL;
}

static struct slice copy_name(uint8_t *at, struct slice name)
{
    return slice_of(name.size == 0 ? at : memcpy(at, name.bytes, name.size), name.size);
}

void cursors_set_room(struct cursors *cursors, uint64_t bytes)
{
    cursors->room = bytes;
}

uint64_t cursors_spare_room(struct cursors *cursors, uint64_t now_ms)
{
    (void)cursors_expire(cursors, now_ms);
    uint64_t bytes_max = CURSORS_BYTES_MAX; /* which does not cover the keys of kept rows */
    for (uint32_t i = 0; i < cursors->count; i++) {
        bytes_max += cursors->entries[i]->cursor.row_keys.capacity;
    }
    return minus_u64(bytes_max, cursors->bytes);
}

static void unload_rows(struct cursors *cursors, struct entry *entry)
{
    struct cursor *cursor = &entry->cursor;
    set_bytes(cursors, entry, 0);
    cursor->uses_spare_room = false;
    buf_deinit(&cursor->rows);
    if (cursor->is_scan) {
        struct bytes_reader reader = bytes_reader_of(buf_slice(&cursor->row_keys));
        buf_append_slice(&cursor->first_key, bytes_get_slice(&reader));
        buf_deinit(&cursor->row_keys);
    } else {
        cursor->keys = cursor->row_keys;
        buf_init(&cursor->row_keys);
    }
    cursors_note_change(cursors, cursor);
}

static bool can_unload(const struct entry *entry)
{
    return buf_size(&entry->cursor.row_keys) > 0;
}

static struct entry *choose_victim(const struct cursors *cursors)
{
    struct entry *victim = NULL;
    for (uint32_t i = 0; i < cursors->count; i++) {
        struct entry *entry = cursors->entries[i];
        if (entry != cursors->in_use && (victim == NULL || (can_unload(entry) == can_unload(victim)
                                                                ? entry->bytes >= victim->bytes
                                                                : can_unload(entry)))) {
            victim = entry;
        }
    }
    return victim;
}

/* Cursors that are this small together cannot be the cause of a shortage. */
static bool is_negligible(const struct cursors *cursors, uint64_t bytes)
{
    return bytes <= cursors->gauge.reserve_bytes / 4;
}

void cursors_give_way(struct cursors *cursors, uint64_t bytes)
{
    const uint64_t goal = minus_u64(cursors->bytes, bytes);
    const uint64_t busy = cursors->in_use == NULL ? 0 : cursors->in_use->bytes;
    while (cursors->bytes > goal && !is_negligible(cursors, cursors->bytes - busy)) {
        struct entry *victim = choose_victim(cursors);
        /* The heap of a large node would keep these pages. */
        mem_discard(victim->cursor.rows.bytes, victim->cursor.rows.capacity);
        if (can_unload(victim)) {
            unload_rows(cursors, victim);
        } else {
            cursors_drop(cursors, &victim->cursor);
        }
    }
}

/* Returns the free memory, or UINT64_MAX if it does not matter for cursors of this total size. */
static uint64_t measure(const struct cursors *cursors, uint64_t bytes)
{
    const struct memory_gauge *gauge = &cursors->gauge;
    return gauge->measure_free_bytes == NULL || is_negligible(cursors, bytes)
               ? UINT64_MAX
               : gauge->measure_free_bytes(gauge->context);
}

void cursors_set_gauge(struct cursors *cursors, struct memory_gauge gauge)
{
    cursors->gauge = gauge;
}

/* A new cursor leaves more than the reserve, so that it does not have to give way at once. */
static uint64_t admission_reserve(const struct cursors *cursors)
{
    return cursors->gauge.reserve_bytes / 4 * 5;
}

uint64_t cursors_free_bytes(const struct cursors *cursors)
{
    return minus_u64(measure(cursors, cursors->bytes), admission_reserve(cursors));
}

bool cursors_add(struct cursors *cursors, struct cursor *cursor, struct cursor_owner owner,
                 uint64_t now_ms, struct search_error *error)
{
    trim(&cursor->rows, SPARE_BYTES);
    trim(&cursor->keys, SPARE_BYTES);
    trim(&cursor->row_keys, SPARE_BYTES);
    const uint64_t bytes = count_bytes(cursor, owner);
    const uint64_t bytes_max = max_u64(cursors->room, CURSORS_BYTES_MAX);
    (void)cursors_expire(cursors, now_ms);
    if (cursors->count == CURSORS_MAX ||
        (!cursor->uses_spare_room && cursors->bytes - cursors->spare_bytes + bytes > bytes_max)) {
        return search_fail(error,
                           "Too many cursors allocated for index: this node keeps at most %d "
                           "cursors with %" PRIu64 " bytes; delete unused ones, or sort or group "
                           "fewer rows",
                           CURSORS_MAX, bytes_max);
    }
    /* The new cursor already has its memory, and cursors with spare room would give way to it. */
    if (!cursor->uses_spare_room &&
        measure(cursors, cursors->bytes + bytes) <
            minus_u64(admission_reserve(cursors), cursors->spare_bytes)) {
        return search_fail(error,
                           "Too many cursors allocated for index: this node has no free memory for "
                           "another; delete unused ones, or give the node more memory");
    }
    do {
        cursor->id = 1 + prng_below(&cursors->prng, ID_MAX);
    } while (find(cursors, cursor->id) != NULL);
    struct entry *entry = mem_alloc(sizeof(*entry) + owner.index.size + owner.user.size);
    *entry = (struct entry){
        .cursor = *cursor, .due_ms = now_ms + cursor->idle_ms, .position = cursors->count};
    entry->owner.index = copy_name(entry->names, owner.index);
    entry->owner.user = copy_name(entry->names + owner.index.size, owner.user);
    *cursor = (struct cursor){.id = cursor->id};
    cursors->entries[cursors->count++] = entry;
    set_bytes(cursors, entry, bytes);
    cursors->due_ms = min_u64(cursors->due_ms, entry->due_ms);
    return true;
}

const struct cursor *cursors_find(const struct cursors *cursors, uint64_t id)
{
    const struct entry *entry = find(cursors, id);
    return entry == NULL ? NULL : &entry->cursor;
}

struct cursor *cursors_use(struct cursors *cursors, uint64_t id, struct cursor_owner owner,
                           uint64_t now_ms)
{
    (void)cursors_expire(cursors, now_ms);
    struct entry *entry = find(cursors, id);
    if (entry == NULL || !slice_equals(entry->owner.index, owner.index) ||
        !slice_equals(entry->owner.user, owner.user)) {
        return NULL;
    }
    entry->due_ms = now_ms + entry->cursor.idle_ms;
    cursors->in_use = entry;
    return &entry->cursor;
}

void cursors_end_use(struct cursors *cursors)
{
    cursors->in_use = NULL;
}

struct cursor_figures cursors_figures(const struct cursors *cursors, struct slice index)
{
    struct cursor_figures figures = {.count = cursors->count,
                                     .capacity = CURSORS_MAX,
                                     .bytes = cursors->bytes,
                                     .spare_bytes = cursors->spare_bytes};
    for (uint32_t i = 0; i < cursors->count && index.size > 0; i++) {
        figures.of_index += slice_equals(cursors->entries[i]->owner.index, index);
    }
    return figures;
}
