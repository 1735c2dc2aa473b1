/* state_reader.c -- see state_reader.h. */
#include "storage/state/state_reader.h"

#include "base/list.h"
#include "base/mem.h"
#include "base/min_max.h"
#include "storage/sqlite/direct_vfs.h"

enum {
    /* One for each file that the merging allows, and one more for each reading thread. */
    IDLE_CONNECTIONS_MAX = 80,
    MEMORY_BYTES_PER_CONNECTION = 16 * 1024 * 1024, /* of which it takes about 400 KB */
};

struct connection {
    struct list link;
    uint64_t serial; /* of its file */
    struct state_db db;
    struct state_cursor cursor;
};

struct state_reader {
    struct state_files *files;
    pthread_rwlock_t lock;
    pthread_mutex_t mutex; /* guards the next two */
    struct list idle;      /* the least recently used first */
    uint32_t idle_count;
    uint64_t idle_max;
};

struct state_reader *state_reader_create(struct state_files *files, uint64_t memory_bytes)
{
    struct state_reader *reader = mem_alloc_zeroed(1, sizeof(*reader));
    pthread_rwlockattr_t attributes;
    (void)pthread_rwlockattr_init(&attributes);
    /* Otherwise overlapping reads could keep a snapshot waiting for ever. */
    (void)pthread_rwlockattr_setkind_np(&attributes, PTHREAD_RWLOCK_PREFER_WRITER_NONRECURSIVE_NP);
    (void)pthread_rwlock_init(&reader->lock, &attributes);
    (void)pthread_rwlockattr_destroy(&attributes);
    (void)pthread_mutex_init(&reader->mutex, NULL);
    list_init(&reader->idle);
    reader->files = files;
    reader->idle_max = memory_bytes == 0 ? IDLE_CONNECTIONS_MAX
                                         : min_u64(IDLE_CONNECTIONS_MAX,
                                                   memory_bytes / MEMORY_BYTES_PER_CONNECTION);
    return reader;
}

static void disconnect(struct connection *connection)
{
    state_cursor_end(&connection->cursor);
    state_db_close(&connection->db, false);
    mem_free(connection);
}

void state_reader_destroy(struct state_reader *reader)
{
    if (reader == NULL) {
        return;
    }
    for (struct list *link; (link = list_pop_front(&reader->idle)) != NULL;) {
        disconnect(LIST_MEMBER(link, struct connection, link));
    }
    (void)pthread_rwlock_destroy(&reader->lock);
    (void)pthread_mutex_destroy(&reader->mutex);
    mem_free(reader);
}

pthread_rwlock_t *state_reader_lock(struct state_reader *reader)
{
    return &reader->lock;
}

static struct connection *take_idle(struct state_reader *reader, uint64_t serial)
{
    struct connection *found = NULL;
    (void)pthread_mutex_lock(&reader->mutex);
    for (struct list *link = reader->idle.previous; link != &reader->idle; link = link->previous) {
        if (LIST_MEMBER(link, struct connection, link)->serial == serial) {
            found = LIST_MEMBER(link, struct connection, link);
            list_remove(link);
            reader->idle_count--;
            break;
        }
    }
    (void)pthread_mutex_unlock(&reader->mutex);
    return found;
}

static void give_back(struct state_reader *reader, struct connection *connection)
{
    (void)pthread_mutex_lock(&reader->mutex);
    list_push_back(&reader->idle, &connection->link);
    struct list *oldest =
        reader->idle_count == reader->idle_max ? list_pop_front(&reader->idle) : NULL;
    reader->idle_count += oldest == NULL;
    (void)pthread_mutex_unlock(&reader->mutex);
    if (oldest != NULL) {
        disconnect(LIST_MEMBER(oldest, struct connection, link));
    }
}

/* A connection caches 256 KB. The kernel caches the upper pages of large tables for all of them. */
static enum result connect_to(const struct state_span *place, struct connection *connection)
{
    static const struct sqlite_file_pragma few_pages = {"cache_size", "-256", "-256"};
    enum result result = state_db_open_per_read(&connection->db, place->path, place->span);
    if (result == RESULT_OK) {
        result = sqlite_file_set_pragma(&connection->db.file, &few_pages);
    }
    return result == RESULT_OK ? state_cursor_begin_finding(&connection->cursor, &connection->db)
                               : result;
}

static enum result read_value(struct state_cursor *cursor, const struct row_name *name,
                              struct buf *out)
{
    const enum result result = state_cursor_find(cursor, name->slot, name->key, name->key);
    if (result != RESULT_OK) {
        return result;
    }
    /* After an undo, a later file may have the same version in another form. */
    if (cursor->row.modified_index != name->modified_index || cursor->row.type != name->type) {
        return RESULT_NOT_FOUND;
    }
    buf_append_slice(out, cursor->row.value);
    return RESULT_OK;
}

/* Copies the rows that sort before row from older to merged, and skips the old version of row. */
static void keep_before(struct bytes_reader *older, const struct state_row *row, struct buf *merged)
{
    struct bytes_reader next = *older;
    struct state_row old;
    while (bytes_left(&next) > 0 && state_row_decode(&next, &old) == RESULT_OK &&
           state_row_compare(&old, row) <= 0) {
        if (!slice_equals(old.key, row->key)) {
            buf_append(merged, older->at, (size_t)(next.at - older->at));
        }
        *older = next;
    }
}

/* Applies the file's rows of a slot to those of the older files. On success it returns
 * RESULT_NOT_FOUND, so that the caller goes on to the next file. */
static enum result merge_parts(struct state_cursor *cursor, const struct row_name *name,
                               struct buf *rows)
{
    const bool is_all = name->last_part == 0;
    uint8_t first[sizeof(uint64_t)];
    uint8_t last[sizeof(uint64_t)];
    bytes_set_u64_big_endian(first, name->first_part);
    bytes_set_u64_big_endian(last, is_all ? UINT64_MAX : name->last_part);
    enum result result = state_cursor_find(
        cursor, name->parts_slot, is_all ? slice_of(NULL, 0) : slice_of(first, sizeof(first)),
        slice_of(last, sizeof(last)));
    if (result != RESULT_OK) {
        return result;
    }
    struct bytes_reader older = bytes_reader_of(buf_slice(rows));
    struct buf merged = {0};
    for (; result == RESULT_OK; result = state_cursor_find_next(cursor)) {
        const struct state_row *row = &cursor->row;
        keep_before(&older, row, &merged);
        if (row->type == STATE_ROW_SLOT_REMOVED) { /* The slot belonged to another value. */
            older = bytes_reader_of(slice_of(NULL, 0));
        } else if (row->type != STATE_ROW_REMOVED) {
            state_row_encode(row, &merged);
        }
    }
    buf_append_slice(&merged, slice_of(older.at, bytes_left(&older)));
    buf_deinit(rows);
    *rows = merged;
    return result;
}

enum result state_reader_read_in(struct state_reader *reader, uint64_t serial,
                                 const struct state_span *place, const struct row_name *name,
                                 struct buf *out)
{
    enum result result = RESULT_OK;
    struct connection *connection = take_idle(reader, serial);
    if (connection == NULL) {
        connection = mem_alloc_zeroed(1, sizeof(*connection));
        connection->serial = serial;
        result = connect_to(place, connection);
    }
    struct state_cursor *cursor = &connection->cursor;
    if (result == RESULT_OK) {
        direct_vfs_begin_reads(&connection->db.file);
        result =
            name->parts_slot == 0 ? read_value(cursor, name, out) : merge_parts(cursor, name, out);
        direct_vfs_end_reads(&connection->db.file);
    }
    if (result == RESULT_OK || result == RESULT_NOT_FOUND) {
        state_cursor_leave(cursor);
        give_back(reader, connection);
    } else {
        disconnect(connection);
    }
    return result;
}

/* Of the files of one snapshot, only the last has an index. */
static uint32_t find_first(const struct state_files *files, uint64_t modified_index)
{
    uint32_t first = 0;
    for (uint32_t i = 0; i < files->count; i++) {
        const uint64_t index = files->parts[i].index;
        first = index != 0 && index < modified_index ? i + 1 : first;
    }
    return first;
}

/* A cold part is never written again, so the files after its snapshot do not have it. */
static uint32_t find_end(const struct state_files *files, const struct row_name *name)
{
    for (uint32_t i = 0; i < files->count && name->last_part != 0; i++) {
        if (files->parts[i].index >= name->parts_index) {
            return i + 1;
        }
    }
    return files->count;
}

enum result state_reader_read(struct state_reader *reader, const struct row_name *name,
                              struct buf *out)
{
    const struct state_files *files = reader->files;
    enum result result = RESULT_NOT_FOUND;
    buf_clear(out);
    (void)pthread_rwlock_rdlock(&reader->lock);
    for (uint32_t i = find_first(files, name->modified_index);
         i < find_end(files, name) && result == RESULT_NOT_FOUND; i++) {
        const struct state_part *part = &files->parts[i];
        char path[PATH_MAX];
        state_files_path(files, part, path);
        result = state_reader_read_in(reader, part->serial,
                                      &(struct state_span){path, {0, part->bytes}}, name, out);
    }
    (void)pthread_rwlock_unlock(&reader->lock);
    return state_reader_conclude(result, out);
}
