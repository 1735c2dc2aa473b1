/* state_merge.c -- see state_merge.h.
 *
 * The first part is usually by far the largest, so a row of it costs one comparison. The others are
 * in a binary heap, because a state that has grown quickly has dozens. Every part may have a
 * version of the same long value, so only one such value is in memory at a time.
 */
#include "storage/state/state_merge.h"

#include "base/mem.h"

struct source {
    struct state_db db;
    struct state_cursor cursor;
};

/* NONE: no position. */
#define NONE UINT32_MAX

struct state_merge {
    uint32_t count;
    uint32_t *heap; /* the sources after the first that are at a row: by key, then newest first */
    uint32_t heap_count;
    uint32_t taken;     /* whose row was handed out last */
    uint32_t gone_slot; /* 0: none; no row of it in a source before gone_by counts */
    uint32_t gone_by;
    struct slice kept; /* see state_merge_keep_only; or empty */
    struct buf value;
    struct source sources[];
};

static bool is_at_row(const struct state_merge *merge, uint32_t at)
{
    return merge->sources[at].cursor.is_at_row;
}

static int compare(const struct state_merge *merge, uint32_t a, uint32_t b)
{
    return state_row_compare(&merge->sources[a].cursor.row, &merge->sources[b].cursor.row);
}

static bool precedes(const struct state_merge *merge, uint32_t a, uint32_t b)
{
    const int order = compare(merge, a, b);
    return order < 0 || (order == 0 && a > b);
}

/* The position in the heap of the child that comes first, or NONE. */
static uint32_t first_child(const struct state_merge *merge, uint32_t position)
{
    const uint32_t left = 2 * position + 1;
    if (left >= merge->heap_count) {
        return NONE;
    }
    return left + (left + 1 < merge->heap_count &&
                   precedes(merge, merge->heap[left + 1], merge->heap[left]));
}

static void sift_down(struct state_merge *merge, uint32_t position)
{
    const uint32_t source = merge->heap[position];
    for (uint32_t child; (child = first_child(merge, position)) != NONE &&
                         precedes(merge, merge->heap[child], source);
         position = child) {
        merge->heap[position] = merge->heap[child];
    }
    merge->heap[position] = source;
}

/* Moves the source at the root of the heap, or at a child of the root, to its next row. */
static enum result advance(struct state_merge *merge, uint32_t position)
{
    const uint32_t source = merge->heap[position];
    const enum result result = state_cursor_next(&merge->sources[source].cursor);
    if (result != RESULT_OK) {
        return result;
    }
    if (!is_at_row(merge, source)) {
        merge->heap[position] = merge->heap[--merge->heap_count];
    }
    sift_down(merge, position);
    return RESULT_OK;
}

/* Which row comes next: NONE at the end. */
static uint32_t choose(const struct state_merge *merge)
{
    const uint32_t lowest = merge->heap_count == 0 ? NONE : merge->heap[0];
    if (!is_at_row(merge, 0)) {
        return lowest;
    }
    return lowest != NONE && compare(merge, lowest, 0) <= 0 ? lowest : 0;
}

/* Moves all that are at the key of the row taken last, that one at the end: the key is its own. */
static enum result leave_taken(struct state_merge *merge)
{
    enum result result = RESULT_OK;
    uint32_t taken = merge->taken;
    if (taken == NONE) {
        return RESULT_OK;
    }
    state_cursor_drop_value(&merge->sources[taken].cursor);
    if (taken == 0) {
        return state_cursor_next(&merge->sources[0].cursor);
    }
    if (is_at_row(merge, 0) && compare(merge, 0, taken) == 0) {
        result = state_cursor_next(&merge->sources[0].cursor);
    }
    for (uint32_t child; result == RESULT_OK && (child = first_child(merge, 0)) != NONE &&
                         compare(merge, merge->heap[child], taken) == 0;) {
        result = advance(merge, child);
    }
    return result == RESULT_OK ? advance(merge, 0) : result;
}

struct state_merge_place state_merge_place(const struct state_merge *merge)
{
    const uint32_t taken = merge->taken;
    const struct state_cursor *cursor = &merge->sources[taken].cursor;
    const uint32_t child = first_child(merge, 0);
    return (struct state_merge_place){
        .source = taken,
        .number = cursor->totals.rows_count - !cursor->is_value_pending,
        .hides_older =
            taken != 0 && ((is_at_row(merge, 0) && compare(merge, 0, taken) == 0) ||
                           (child != NONE && compare(merge, merge->heap[child], taken) == 0))};
}

uint64_t state_merge_read_bytes(const struct state_merge *merge, uint32_t source)
{
    return merge->sources[source].cursor.read_bytes;
}

void state_merge_keep_only(struct state_merge *merge, struct slice bits)
{
    merge->kept = bits;
}

/* A slot's removal has an empty key, so it comes before all rows of the slot. */
static bool counts(struct state_merge *merge, const struct state_row *row)
{
    if (merge->kept.size > 0) {
        const struct slice bits = merge->kept;
        const uint64_t number = state_merge_place(merge).number;
        return number / 8 < bits.size && (bits.bytes[number / 8] >> number % 8 & 1) != 0;
    }
    bool is_whole = !merge->sources[0].db.holds_changes;
    if (row->type == STATE_ROW_SLOT_REMOVED) {
        merge->gone_slot = row->slot;
        merge->gone_by = merge->taken;
        return !is_whole;
    }
    if (row->slot == merge->gone_slot && merge->taken < merge->gone_by) {
        return false;
    }
    return (row->type != STATE_ROW_REMOVED || !is_whole) &&
           state_meta_has_slot(state_merge_meta(merge), row->slot);
}

enum result state_merge_advance(struct state_merge *merge, const struct state_row **row,
                                bool *is_dropped)
{
    enum result result = leave_taken(merge);
    if (result != RESULT_OK) {
        return result;
    }
    merge->taken = choose(merge);
    *row = merge->taken == NONE ? NULL : &merge->sources[merge->taken].cursor.row;
    *is_dropped = *row != NULL && !counts(merge, *row);
    return *row == NULL || *is_dropped
               ? RESULT_OK
               : state_cursor_load_value(&merge->sources[merge->taken].cursor);
}

enum result state_merge_next(struct state_merge *merge, const struct state_row **row)
{
    enum result result = RESULT_OK;
    for (bool is_dropped = true; is_dropped && result == RESULT_OK;) {
        result = state_merge_advance(merge, row, &is_dropped);
    }
    return result;
}

static struct state_merge *create(uint32_t count)
{
    struct state_merge *merge =
        mem_alloc_zeroed(1, sizeof(*merge) + count * sizeof(merge->sources[0]));
    merge->heap = mem_alloc(count * sizeof(*merge->heap));
    merge->taken = NONE;
    return merge;
}

/* Goes to the first row of each source; result is that of opening them. */
static enum result begin(struct state_merge *merge, enum result result, struct state_merge **out)
{
    for (uint32_t i = 0; i < merge->count && result == RESULT_OK; i++) {
        struct source *source = &merge->sources[i];
        result = state_db_size_cache(&source->db, true);
        if (result == RESULT_OK) {
            result = state_cursor_begin_lazy(&source->cursor, &source->db, &merge->value);
        }
    }
    if (result != RESULT_OK) {
        state_merge_close(merge);
        return result;
    }
    for (uint32_t i = 1; i < merge->count; i++) {
        if (is_at_row(merge, i)) {
            merge->heap[merge->heap_count++] = i;
        }
    }
    for (uint32_t i = merge->heap_count / 2; i > 0; i--) {
        sift_down(merge, i - 1);
    }
    *out = merge;
    return RESULT_OK;
}

enum result state_merge_open(const struct state_files *files, uint32_t from, uint32_t to,
                             struct state_merge **out)
{
    struct state_merge *merge = create(to - from + 1);
    enum result result = RESULT_OK;
    for (uint32_t i = from; i <= to && result == RESULT_OK; i++) {
        struct state_db *db = &merge->sources[merge->count++].db;
        if (merge->count <= STATE_MERGE_NODE_DESCRIPTORS) {
            result = state_files_open_part(files, &files->parts[i], db);
        } else {
            char path[PATH_MAX];
            state_files_path(files, &files->parts[i], path);
            result = state_db_open_per_read(db, path, (struct still_span){0, 0});
        }
        result = result == RESULT_OK ? state_files_check_age(&files->parts[i], db) : result;
    }
    return begin(merge, result, out);
}

enum result state_merge_open_held(const struct held_file *held, uint32_t count,
                                  struct state_merge **out)
{
    struct state_merge *merge = create(count);
    enum result result = RESULT_OK;
    for (uint32_t i = 0; i < count && result == RESULT_OK; i++) {
        result = state_db_open_held(&merge->sources[merge->count++].db, held[i]);
    }
    return begin(merge, result, out);
}

enum result state_merge_open_spans(const struct state_span *spans, uint32_t count,
                                   uint32_t descriptors_max, struct state_merge **out)
{
    struct state_merge *merge = create(count);
    enum result result = RESULT_OK;
    for (uint32_t i = 0; i < count && result == RESULT_OK; i++) {
        struct state_db *db = &merge->sources[merge->count++].db;
        result = i < descriptors_max && spans[i].span.bytes > 0
                     ? state_db_open_span(db, spans[i].path, spans[i].span)
                     : state_db_open_per_read(db, spans[i].path, spans[i].span);
    }
    return begin(merge, result, out);
}

const struct state_meta *state_merge_meta(const struct state_merge *merge)
{
    return &merge->sources[merge->count - 1].db.meta;
}

const uint64_t *state_merge_built_on(const struct state_merge *merge)
{
    const struct state_db *first = &merge->sources[0].db;
    return first->holds_changes ? &first->built_on : NULL;
}

void state_merge_close(struct state_merge *merge)
{
    if (merge == NULL) {
        return;
    }
    for (uint32_t i = 0; i < merge->count; i++) {
        state_cursor_end(&merge->sources[i].cursor);
        state_db_close(&merge->sources[i].db, false);
    }
    buf_deinit(&merge->value);
    mem_free(merge->heap);
    mem_free(merge);
}

enum result state_merge_verify(const struct state_files *files)
{
    struct state_merge *merge = NULL;
    const struct state_row *row = NULL;
    enum result result = state_merge_open(files, 0, files->count - 1, &merge);
    do {
        result = result == RESULT_OK ? state_merge_next(merge, &row) : result;
    } while (result == RESULT_OK && row != NULL);
    state_merge_close(merge);
    return result;
}
