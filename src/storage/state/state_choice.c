/* state_choice.c -- see state_choice.h. */
#include "storage/state/state_choice.h"

#include <sys/stat.h>

#include "base/min_max.h"

enum {
    SLACK_BYTES_MAX_DEFAULT = 16 * 1024 * 1024,
    CHANGES_MAX = 16, /* before the newest are merged */
    LARGE_CHANGES_MAX = 64,
    LARGE_BYTES = 32 * 1024 * 1024, /* of changes, allow one more file */
    /* Reading a file takes a thirtieth of this, or a fifteenth with long values. */
    MEMORY_BYTES_PER_FILE = 8 * 1024 * 1024,
    /* A merge of all files leaves this multiple of the slack to the writes that continue. */
    WRITES_FACTOR = 4,
    /* Rewriting N bytes is worthwhile if it frees more than N / GAIN_DIVISOR bytes. On a nearly
     * full disk, N / LOW_GAIN_DIVISOR bytes are enough to prune a file. */
    GAIN_DIVISOR = 4,
    LOW_GAIN_DIVISOR = 32,
    TRIFLE_DIVISOR = 64, /* of the slack: less is not worth any work */
    RUN_FILES_MIN = 4,
};

static uint64_t all_bytes(const struct state_tidy *tidy)
{
    return state_files_bytes(tidy->files, 0, tidy->files->count);
}

static uint64_t slack_bytes_max(const struct state_tidy *tidy)
{
    uint64_t bytes = tidy->options->slack_bytes_max;
    return bytes == 0 ? SLACK_BYTES_MAX_DEFAULT : bytes;
}

static bool is_urgent(const struct state_tidy *tidy)
{
    return tidy->gone_bytes > slack_bytes_max(tidy) && tidy->gone_bytes > all_bytes(tidy) / 2;
}

static bool has_too_many_files(const struct state_tidy *tidy)
{
    uint64_t memory_bytes = tidy->options->memory_bytes;
    return memory_bytes != 0 &&
           tidy->files->count > 1 + CHANGES_MAX + memory_bytes / MEMORY_BYTES_PER_FILE;
}

bool state_choice_is_urgent(const struct state_tidy *tidy)
{
    return is_urgent(tidy) || has_too_many_files(tidy);
}

/* ---- Space ---- */

struct disk_room state_choice_room(const struct state_tidy *tidy)
{
    return disk_reserve_room(tidy->options->reserve, tidy->files->directory);
}

uint64_t state_choice_output_bytes(const struct state_tidy *tidy, uint32_t from, uint32_t to)
{
    const uint64_t bytes = state_files_bytes(tidy->files, from, to + 1);
    if (from > 0) {
        return bytes;
    }
    return tidy->live_bytes != 0 ? min_u64(bytes, tidy->live_bytes)
                                 : minus_u64(bytes, tidy->gone_bytes);
}

uint64_t state_choice_margin_bytes(const struct state_tidy *tidy, uint64_t output_bytes)
{
    return min_u64(output_bytes, slack_bytes_max(tidy) / 2);
}

/* ---- Merges ---- */

/* The first of the newest changes that are to be one: as many as are together no smaller than the
 * oldest of them, so that each row is merged about as often as the size doubles. */
static uint32_t first_of_newest(const struct state_files *files)
{
    uint32_t last = files->count - 1;
    uint32_t from = last - 1;
    uint64_t newer_bytes = 0;
    for (uint32_t i = last; i > 0; i--) {
        if (files->parts[i].bytes <= newer_bytes) {
            from = i;
        }
        newer_bytes += files->parts[i].bytes;
    }
    return from;
}

/* Whether many cold values lie in files that were written without maxdata, or by a restore. */
static bool should_pack(const struct state_tidy *tidy)
{
    const struct state_files *files = tidy->files;
    uint64_t bytes = 0;
    for (uint32_t i = 0; i < files->count; i++) {
        bytes += files->parts[i].layout == STATE_LAYOUT_PACKED ? 0 : files->parts[i].bytes;
    }
    return files->meta.layout == STATE_LAYOUT_PACKED && bytes > slack_bytes_max(tidy);
}

/* left_bytes: the space that remains besides what the merge needs. */
static bool wants_new_base(const struct state_tidy *tidy, uint64_t live_bytes, uint64_t left_bytes)
{
    const struct state_files *files = tidy->files;
    const uint64_t changes_bytes = state_files_bytes(files, 1, files->count);
    const uint64_t dead_bytes = all_bytes(tidy) - live_bytes;
    const bool are_many = changes_bytes > 2 * files->parts[0].bytes &&
                          changes_bytes > slack_bytes_max(tidy) &&
                          all_bytes(tidy) > 2 * tidy->live_bytes;
    const bool is_cramped = dead_bytes > left_bytes && dead_bytes > slack_bytes_max(tidy) &&
                            dead_bytes > live_bytes / GAIN_DIVISOR;
    return are_many || is_cramped || is_urgent(tidy) ||
           (should_pack(tidy) && left_bytes >= live_bytes);
}

/* The longest run of changes that has at most bytes_max, and ends with a snapshot. */
static struct state_choice choose_small_files(const struct state_files *files, uint64_t bytes_max)
{
    struct state_choice best = {.kind = CHOICE_NONE};
    uint64_t bytes = 0;
    for (uint32_t from = 1, to = 1; to < files->count; to++) {
        for (bytes += files->parts[to].bytes; bytes > bytes_max; from++) {
            bytes -= files->parts[from].bytes;
        }
        if (files->parts[to].index != 0 && to + 1 >= from + RUN_FILES_MIN &&
            to - from > best.to - best.from) {
            best = (struct state_choice){.kind = CHOICE_MERGE, .from = from, .to = to};
        }
    }
    return best;
}

/* These merges may free nothing, so they take at most half of the space. */
static struct state_choice choose_changes(const struct state_tidy *tidy, struct disk_room room)
{
    const struct state_files *files = tidy->files;
    const uint64_t changes_bytes = state_files_bytes(files, 1, files->count);
    uint64_t changes_max = min_u64(CHANGES_MAX + changes_bytes / LARGE_BYTES, LARGE_CHANGES_MAX);
    if (files->count - 1 <= changes_max && !has_too_many_files(tidy)) {
        return (struct state_choice){.kind = CHOICE_NONE};
    }
    const uint32_t from = first_of_newest(files);
    const uint64_t bytes_max = min_u64(room.free_bytes, room.usable_bytes) / 2;
    if (state_files_bytes(files, from, files->count) > bytes_max) {
        return choose_small_files(files, min_u64(bytes_max, 2 * LARGE_BYTES));
    }
    return (struct state_choice){.kind = CHOICE_MERGE, .from = from, .to = files->count - 1};
}

/* ---- Pruning ---- */

/* Replacing a file frees nothing while a backup or a transfer has a hard link to it. */
static bool is_linked(const struct state_files *files, const struct state_part *part)
{
    char path[PATH_MAX];
    struct stat status;
    state_files_path(files, part, path);
    return stat(path, &status) == 0 && status.st_nlink > 1;
}

/* Of the files that are worth pruning, chooses the one that needs the least space. */
static struct state_choice choose_pruning(const struct state_tidy *tidy, struct disk_room room)
{
    struct state_choice choice = {.kind = CHOICE_NONE};
    uint64_t least = UINT64_MAX;
    const bool is_nearly_full =
        room.is_low || room.usable_bytes < WRITES_FACTOR * slack_bytes_max(tidy);
    for (uint32_t i = 0; i < tidy->files->count; i++) {
        const struct state_part *part = &tidy->files->parts[i];
        const struct surveyed_file *file = state_survey_find(&tidy->survey, part);
        if (file == NULL || file->kept_bytes >= least || part->rows == 0) {
            continue;
        }
        const uint64_t gain = minus_u64(part->bytes, file->kept_bytes);
        if (gain > file->kept_bytes / (is_nearly_full ? LOW_GAIN_DIVISOR : GAIN_DIVISOR) &&
            gain > slack_bytes_max(tidy) / TRIFLE_DIVISOR && !is_linked(tidy->files, part)) {
            least = file->kept_bytes;
            choice.from = choice.to = i;
            choice.lacking_bytes =
                minus_u64(least + state_choice_margin_bytes(tidy, least), room.all_bytes);
            choice.kind = choice.lacking_bytes == 0 ? CHOICE_PRUNE : CHOICE_NONE;
        }
    }
    return choice;
}

static bool wants_survey(const struct state_tidy *tidy, struct disk_room room)
{
    return tidy->unsurveyed_bytes > slack_bytes_max(tidy) / TRIFLE_DIVISOR &&
           (room.is_low || tidy->unsurveyed_bytes > room.usable_bytes / 2);
}

struct state_choice state_choice_make(const struct state_tidy *tidy)
{
    const struct disk_room room = state_choice_room(tidy);
    const uint32_t last = tidy->files->count - 1;
    const uint64_t live_bytes = state_choice_output_bytes(tidy, 0, last);
    const uint64_t needed = live_bytes + min_u64(live_bytes, WRITES_FACTOR * slack_bytes_max(tidy));
    const bool fits = needed <= room.usable_bytes && !tidy->has_overrun;
    if (fits && wants_new_base(tidy, live_bytes, room.usable_bytes - needed)) {
        return (struct state_choice){.kind = CHOICE_MERGE, .to = last};
    }
    if (fits && !room.is_low) {
        return choose_changes(tidy, room);
    }
    const struct state_choice pruning = choose_pruning(tidy, room);
    if (pruning.kind != CHOICE_NONE) {
        return pruning;
    }
    const struct state_choice merge = choose_changes(tidy, room);
    if (merge.kind != CHOICE_NONE && !tidy->has_overrun) {
        return merge;
    }
    return wants_survey(tidy, room) ? (struct state_choice){.kind = CHOICE_SURVEY} : pruning;
}
