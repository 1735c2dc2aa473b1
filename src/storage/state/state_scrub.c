/* state_scrub.c -- see state_scrub.h. */
#include "storage/state/state_scrub.h"

#include "base/min_max.h"

enum { STEP_BYTES = 1024 * 1024 };

void state_scrub_stop(struct state_scrub *scrub)
{
    if (scrub->serial != 0) {
        state_cursor_end(&scrub->cursor);
        state_db_close(&scrub->db, false);
        scrub->serial = 0;
    }
}

/* It keeps no descriptor, so that a merge can free the file. */
static enum result begin_file(struct state_scrub *scrub, const struct state_files *files)
{
    char path[PATH_MAX];
    scrub->position = scrub->position < files->count ? scrub->position : 0;
    const struct state_part *part = &files->parts[scrub->position];
    state_files_path(files, part, path);
    scrub->serial = part->serial;
    scrub->cursor = (struct state_cursor){.db = NULL};
    enum result result =
        state_db_open_per_read(&scrub->db, path, (struct still_span){0, part->bytes});
    result = result == RESULT_OK ? state_files_check_age(part, &scrub->db) : result;
    return result == RESULT_OK ? state_cursor_begin_lazy(&scrub->cursor, &scrub->db, &scrub->value)
                               : result;
}

static void verify_some(struct state_scrub *scrub, struct state_files *files)
{
    if (scrub->position >= files->count || files->parts[scrub->position].serial != scrub->serial) {
        state_scrub_stop(scrub); /* a merge has verified and replaced that file */
    }
    enum result result = scrub->serial == 0 ? begin_file(scrub, files) : RESULT_OK;
    struct state_cursor *cursor = &scrub->cursor;
    for (scrub->bytes = 0; result == RESULT_OK && cursor->is_at_row && scrub->bytes < STEP_BYTES;) {
        result = state_cursor_load_value(cursor);
        scrub->bytes += state_db_row_bytes(&cursor->row);
        result = result == RESULT_OK ? state_cursor_next(cursor) : result;
    }
    buf_deinit(&scrub->value); /* The next step may be hours away. */
    if (result != RESULT_OK) {
        state_files_note_failure(files, result);
    }
    if (result != RESULT_OK || !cursor->is_at_row) {
        state_scrub_stop(scrub);
        scrub->position++;
    }
}

uint64_t state_scrub_step(struct state_scrub *scrub, struct state_files *files, uint64_t period_s,
                          uint64_t now_us)
{
    const double us_per_byte =
        (double)period_s * 1e6 / (double)max_u64(state_files_bytes(files, 0, files->count), 1);
    if (scrub->last_us == 0) { /* The node has just verified all files while it loaded them. */
        scrub->last_us = now_us;
        scrub->bytes = STATE_DB_PAGE_BYTES;
    }
    if (now_us >= scrub->last_us + (uint64_t)((double)scrub->bytes * us_per_byte)) {
        verify_some(scrub, files);
        scrub->bytes = max_u64(scrub->bytes, STATE_DB_PAGE_BYTES);
        scrub->last_us = now_us;
    }
    return (scrub->last_us + (uint64_t)((double)scrub->bytes * us_per_byte) - now_us) / 1000 + 1;
}
