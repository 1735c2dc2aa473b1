/* state_survey.c -- see state_survey.h. */
#include "storage/state/state_survey.h"

#include "base/mem.h"
#include "base/min_max.h"

void state_survey_clear(struct state_survey *survey)
{
    state_merge_close(survey->merge);
    for (uint32_t i = 0; i < survey->count; i++) {
        mem_free(survey->files[i].kept);
    }
    mem_free(survey->files);
    *survey = (struct state_survey){.merge = NULL};
}

enum result state_survey_begin(struct state_survey *survey, const struct state_files *files)
{
    state_survey_clear(survey);
    survey->files = mem_alloc_zeroed(files->count, sizeof(*survey->files));
    survey->count = files->count;
    survey->index = files->meta.index;
    for (uint32_t i = 0; i < files->count; i++) {
        survey->files[i].kept = mem_alloc_zeroed(files->parts[i].rows / 8 + 1, 1);
    }
    return state_merge_open(files, 0, files->count - 1, &survey->merge);
}

static void keep(struct surveyed_file *file, uint64_t number, const struct state_row *row)
{
    file->kept[number / 8] |= (uint8_t)(1u << number % 8);
    file->kept_bytes += state_db_row_bytes(row);
}

/* Turns the bytes of the kept rows into their share of each file's size. */
static void finish(struct state_survey *survey, const struct state_files *files)
{
    for (uint32_t i = 0; i < survey->count; i++) {
        struct surveyed_file *file = &survey->files[i];
        const uint64_t read_bytes = max_u64(state_merge_read_bytes(survey->merge, i), 1);
        const double share = (double)file->kept_bytes / (double)read_bytes;
        file->serial = files->parts[i].serial;
        file->kept_bytes = (uint64_t)(share * (double)files->parts[i].bytes);
        survey->live_bytes += file->kept_bytes;
    }
    state_merge_close(survey->merge);
    survey->merge = NULL;
}

enum result state_survey_step(struct state_survey *survey, const struct state_files *files,
                              uint64_t step_bytes)
{
    for (uint64_t bytes = 0; bytes < step_bytes;) {
        const struct state_row *row = NULL;
        bool is_dropped = false;
        const enum result result = state_merge_advance(survey->merge, &row, &is_dropped);
        if (result != RESULT_OK) {
            return result;
        }
        if (row == NULL) {
            finish(survey, files);
            break;
        }
        /* A removal must outlast the rows that it hides, in whatever order files are pruned. */
        const struct state_merge_place place = state_merge_place(survey->merge);
        const bool is_kept = !is_dropped || row->type == STATE_ROW_SLOT_REMOVED ||
                             (row->type == STATE_ROW_REMOVED && place.hides_older);
        if (is_kept && place.number < files->parts[place.source].rows) { /* else it is damaged */
            keep(&survey->files[place.source], place.number, row);
        }
        bytes += state_db_row_bytes(row);
    }
    return RESULT_OK;
}

struct surveyed_file *state_survey_find(const struct state_survey *survey,
                                        const struct state_part *part)
{
    for (uint32_t i = 0; i < survey->count; i++) {
        if (survey->files[i].serial == part->serial) {
            return &survey->files[i];
        }
    }
    return NULL;
}
