/* state_save.c -- see state_save.h. */
#include "storage/state/state_save.h"

#include <stdio.h>
#include <string.h>

#include "base/assert.h"
#include "base/hash.h"
#include "base/mem.h"
#include "storage/file/disk_reserve.h"
#include "storage/file/file_copy.h"
#include "storage/file/storage_fatal.h"
#include "storage/state/state_members.h"

enum { SLOTS_MIN = 16 };

void state_save_init(struct state_save *save, struct state_files *files, struct state_tidy *tidy,
                     const struct state_store_options *options)
{
    *save = (struct state_save){.files = files, .tidy = tidy, .options = options};
}

void state_save_deinit(struct state_save *save)
{
    state_save_give_up(save);
    row_batch_deinit(&save->rows);
    mem_free(save->written);
    mem_free(save->gone_slots);
    save->written = NULL;
    save->gone_slots = NULL;
}

static void path_of(const struct state_save *save, const struct state_part *part, bool is_temporary,
                    char out[PATH_MAX])
{
    state_files_path(save->files, part, out);
    if (is_temporary) {
        size_t used = strlen(out);
        (void)snprintf(out + used, PATH_MAX - used, STATE_FILE_TEMPORARY);
    }
}

void state_save_begin(struct state_save *save)
{
    ASSERT(!save->is_begun);
    save->is_begun = true;
    save->stamp = save->files->stamp;
    save->removals = 0;
}

/* Its stamp differs from that of every earlier base, so that no earlier changes fit it. */
static struct state_meta empty_base_meta(const struct state_save *save)
{
    return (struct state_meta){.state_hash =
                                   hash_mix(save->files->stamp, save->files->next_number)};
}

void state_save_begin_whole(struct state_save *save)
{
    const struct state_meta base = empty_base_meta(save);
    state_save_begin(save);
    save->is_whole = true;
    save->stamp = state_meta_stamp(&base);
}

/* ---- Rows ---- */

void state_save_put(struct state_save *save, struct slice rows)
{
    row_batch_add(&save->rows, rows);
    save->rows_bytes += rows.size;
}

bool state_save_is_full(const struct state_save *save)
{
    enum { MEMORY_DIVISOR = 48 };
    /* Sorting may copy the places, which take more memory than small rows do. */
    uint64_t bytes = save->rows_bytes + 2 * save->rows.count * sizeof(struct row_place);
    uint64_t share_bytes = save->options->memory_bytes / MEMORY_DIVISOR;
    return save->rows_bytes >= SAVE_GATHERED_BYTES_MAX ||
           (share_bytes != 0 && bytes >= share_bytes);
}

static void forget_rows(struct state_save *save)
{
    row_batch_clear(&save->rows);
    save->rows_bytes = 0;
}

static void note_slot_gone(struct state_save *save, uint32_t slot)
{
    if (save->gone_count == save->gone_capacity) {
        save->gone_capacity = save->gone_capacity == 0 ? SLOTS_MIN : save->gone_capacity * 2;
        save->gone_slots =
            mem_realloc(save->gone_slots, save->gone_capacity * sizeof(*save->gone_slots));
    }
    save->gone_slots[save->gone_count++] = slot;
}

static enum result add_rows(struct state_save *save, struct state_db *db)
{
    enum result result = RESULT_OK;
    row_batch_sort(&save->rows);
    for (size_t i = 0; i < save->rows.count && result == RESULT_OK; i++) {
        struct state_row row = row_batch_at(&save->rows, i);
        save->removals += row.type == STATE_ROW_REMOVED;
        if (row.type == STATE_ROW_SLOT_REMOVED) {
            note_slot_gone(save, row.slot);
        }
        result = state_db_add_row(db, &row);
    }
    return result;
}

/* Writes what was gathered to a file that leads to meta. */
static enum result write_file(struct state_save *save, const struct state_meta *meta)
{
    char path[PATH_MAX];
    struct state_db db;
    uint64_t number = save->files->next_number + save->written_count;
    struct state_part part = {
        .first = number, .last = number, .rows = save->rows.count, .layout = meta->layout};
    path_of(save, &part, true, path);
    save->written = mem_realloc(save->written, (save->written_count + 1) * sizeof(*save->written));
    save->written[save->written_count++] = part; /* From here on it is removed if need be. */
    /* Only a snapshot lets the log and deleted keys return their space. */
    disk_reserve_make_room(save->options->reserve, 2 * save->rows_bytes + STATE_DB_PAGE_BYTES);
    enum result result = state_db_create(&db, path, save->options, meta->layout, save->rows_bytes);
    if (result != RESULT_OK) {
        state_db_close(&db, false);
        return result;
    }
    db.file.failures_are_fatal = true;
    result = add_rows(save, &db);
    if (result != RESULT_OK) {
        state_db_close(&db, false);
        return result;
    }
    result = state_db_finish(&db, meta, &save->stamp);
    save->written[save->written_count - 1].bytes = file_bytes(path);
    save->stamp = state_meta_stamp(meta);
    forget_rows(save);
    return result;
}

/* It leads to no state, and to nothing that another file could be built on. */
enum result state_save_write(struct state_save *save)
{
    struct state_meta half = {.state_hash = save->stamp,
                              .next_slot = save->written_count,
                              .layout = save->files->meta.layout};
    return write_file(save, &half);
}

/* ---- End ---- */

/* Nobody knows what a failed rename or flush of a directory has left. */
static void check(const struct state_save *save, enum result result)
{
    if (result != RESULT_OK) {
        storage_fatal("save the state in", save->files->directory, "see the previous message",
                      "check the disk and the kernel's messages (dmesg) before starting again");
    }
}

static void put_in_place(struct state_save *save, uint32_t at)
{
    char path[PATH_MAX];
    char place[PATH_MAX];
    path_of(save, &save->written[at], true, path);
    path_of(save, &save->written[at], false, place);
    check(save, state_file_put_in_place(path, place));
}

static void note_dead_databases(struct state_save *save, const struct state_meta *meta)
{
    for (size_t i = 0; i < LIMIT_DATABASES && save->files->meta.index > 0; i++) {
        uint32_t slot = save->files->meta.slots[i];
        if (!state_meta_has_slot(meta, slot)) {
            note_slot_gone(save, slot);
        }
    }
}

/* Makes the written files the newest parts of the state. */
static void add_written(struct state_save *save, const struct state_meta *meta)
{
    static const struct state_meta half;
    state_files_begin_change(save->files);
    if (save->is_whole) {
        check(save, state_db_place_empty(save->options));
        state_files_start_over(save->files);
    }
    for (uint32_t i = 0; i < save->written_count; i++) {
        bool is_last = i + 1 == save->written_count;
        state_files_add(save->files, &save->written[i], is_last ? meta : &half);
    }
    state_files_end_change(save->files);
}

enum result state_save_end(struct state_save *save, const struct state_meta *meta)
{
    enum result result = write_file(save, meta);
    if (result == RESULT_OK && save->is_whole) {
        const struct state_meta base = empty_base_meta(save);
        result = state_db_write_empty(save->options, &base);
    }
    if (result != RESULT_OK) {
        return result;
    }
    if (save->is_whole) {
        state_tidy_init(save->tidy, save->files, save->options);
    } else {
        note_dead_databases(save, meta);
        state_tidy_note_removals(save->tidy, save->removals);
        state_tidy_note_slots_gone(save->tidy, save->gone_slots, save->gone_count);
        state_tidy_note_shrunk(save->tidy, meta->gone_percent);
    }
    save->gone_count = 0;
    /* First, and for good: else it could be found before what comes now, and be taken for its
     * beginning. */
    check(save, state_files_remove_stale(save->files));
    for (uint32_t i = 0; i < save->written_count; i++) {
        put_in_place(save, i);
        state_tidy_note_saved(save->tidy, save->written[i].bytes);
    }
    add_written(save, meta);
    check(save, state_files_remove_stale(save->files)); /* what a whole save has replaced */
    check(save, state_members_write(save->files->directory, meta));
    save->written_count = 0;
    save->is_begun = false;
    save->is_whole = false;
    state_tidy_wake(save->tidy, meta->data_bytes);
    return RESULT_OK;
}

void state_save_give_up(struct state_save *save)
{
    for (uint32_t i = 0; i < save->written_count; i++) {
        char path[PATH_MAX];
        path_of(save, &save->written[i], true, path);
        (void)state_file_remove(path);
    }
    save->written_count = 0;
    save->gone_count = 0;
    forget_rows(save);
    save->is_begun = false;
    save->is_whole = false;
}
