/* log_archive.c -- see log_archive.h. */
#include "cli/data/log_archive.h"

#include <inttypes.h>

#include "archive/archive_log.h"
#include "archive/archive_moment.h"
#include "base/mem.h"
#include "base/min_max.h"
#include "cli/archive/archive_until.h"
#include "cli/ctl_moment.h"
#include "cli/ctl_text.h"
#include "cli/data/ctl_data.h"
#include "cli/data/ctl_writers.h"

/* The entries that --since and --until select. */
struct period {
    int64_t since_ms;
    int64_t until_ms;
    struct archive_point before; /* has only earlier entries; number 0: there is none */
    int64_t end_ms;              /* a log with a later entry does not return to the period */
};

struct printing {
    const struct period *period;
    const struct ctl_options *options;
    struct ctl_entry_reader reader;
    struct ctl_writers writers;
    const struct archive_group *group;
    const struct archive_point *newest;
    struct log_time time;
    struct buf lines; /* of one entry */
    uint64_t index;   /* of the last entry that was printed or skipped */
    uint64_t to;
    struct buf out;
};

static enum result print_entry(struct printing *printing, const struct raft_entry *entry)
{
    printing->reader.offset_ms = printing->writers.offset_ms = printing->time.offset_ms;
    if (printing->options->key == NULL) {
        return ctl_entry_read(&printing->reader, entry, &printing->out);
    }
    buf_clear(&printing->lines);
    const enum result result = ctl_writers_read(&printing->writers, entry, &printing->lines);
    if (printing->writers.shown_index == entry->index) {
        buf_append_format(
            &printing->out, "# the data before the next entry: --until %s\n",
            archive_entry_name(printing->group, entry->index - 1, printing->newest).text);
    }
    buf_append_slice(&printing->out, buf_slice(&printing->lines));
    return result;
}

static bool print_entries(struct printing *printing, struct archive_segment *segment, bool is_first)
{
    struct archive_entry entry;
    enum result result = RESULT_OK;
    while (result == RESULT_OK && printing->index < printing->to &&
           archive_segment_next(segment, &entry)) {
        if (entry.entry.index > printing->index) {
            printing->index = entry.entry.index;
            log_time_put_remark(&printing->out, log_time_follow(&printing->time, &entry.entry));
            const size_t size = buf_size(&printing->out);
            const int64_t time_ms = log_time_now(&printing->time);
            result = print_entry(printing, &entry.entry);
            if (time_ms < printing->period->since_ms || time_ms > printing->period->until_ms) {
                buf_truncate(&printing->out, size);
            }
            printing->to = time_ms > printing->period->end_ms ? printing->index : printing->to;
        } else if (is_first) {
            (void)log_time_follow(&printing->time, &entry.entry);
        }
    }
    ctl_text_flush(&printing->out);
    return result == RESULT_OK;
}

/* Finds the offset at the beginning of a segment: from the entries before it, or else from the next
 * mark. Damage leaves a guess, and is reported if the printing gets there. */
static void find_offset(struct printing *printing, struct archive *archive, uint64_t first)
{
    struct log_time time;
    if (!archive_log_find_time(archive, printing->group, first - 1, &time) || !time.is_known) {
        time = archive_log_find_mark(archive, printing->group, first - 1, &time) ? time
                                                                                 : printing->time;
    }
    printing->time = time;
}

static bool print_group(struct printing *printing, struct archive *archive,
                        const struct archive_group *group)
{
    const struct archive_tree tree = archive_tree_of(archive, ARCHIVE_LOG, group);
    struct archive_segment segment = {.keeps_large = true};
    struct archive_cursor cursor;
    struct archive_object object;
    bool is_read = true;
    const struct archive_part *skipped = archive_point_group_part(&printing->period->before, group);
    printing->index =
        max_u64(minus_u64(printing->options->from, 1), skipped == NULL ? 0 : skipped->cut);
    archive_cursor_begin(&cursor, &tree, printing->index + 1);
    bool is_first = true; /* find_offset must not begin among the leftovers of a merge */
    while (is_read && printing->index < printing->to &&
           archive_segment_list_next(&cursor, is_first ? 0 : printing->index, &object)) {
        archive_cursor_prefetch(&cursor, printing->to);
        is_read = archive_segment_load_listed(&cursor, group, &object, &segment);
        if (!is_read && archive->outcome == STORE_MISSING) {
            is_read = true; /* Retention has deleted it since the listing. */
            continue;
        }
        if (is_first) {
            (void)printf("# shard %u, group %s, entries from %" PRIu64 " on\n", group->number,
                         archive_id_text(&group->id).text,
                         max_u64(object.detail, printing->index + 1));
        } else if (object.detail > printing->index + 1) {
            (void)printf("# entries %" PRIu64 " to %" PRIu64 " are missing\n", printing->index + 1,
                         object.detail - 1);
        }
        if (is_read && (is_first || object.detail > printing->index + 1)) {
            find_offset(printing, archive, object.detail);
        }
        printing->index = max_u64(printing->index, object.detail - 1);
        is_read = is_read && (print_entries(printing, &segment, is_first) ||
                              archive_fail(archive, STORE_REFUSED,
                                           "entry %" PRIu64
                                           " of shard %u cannot be read; use the quorumctl of "
                                           "the nodes' version",
                                           printing->index, group->number));
        is_first = false;
    }
    buf_deinit(&segment.bytes);
    return is_read && !cursor.has_failed;
}

static bool parse_time(const char *text, int64_t *out)
{
    struct ctl_moment moment = {.is_time = true, .unix_ms = *out};
    const bool is_time = (text == NULL || ctl_moment_parse(text, 0, &moment)) && moment.is_time;
    *out = moment.unix_ms;
    return is_time;
}

/* The key of a point is never before the time of an earlier entry, whatever the clocks did. After a
 * failure, more of the log is read. */
static void narrow_period(struct archive *archive, struct period *period)
{
    struct archive_steps steps = {.count = 0};
    struct archive_object oldest;
    if (period->since_ms > 0 &&
        !archive_points_find(archive, period->since_ms - ARCHIVE_GAP_MS, &period->before, NULL)) {
        period->before.count = 0;
    }
    bool is_steady = period->until_ms != INT64_MAX && archive_set_find_oldest(archive, &oldest) &&
                     archive_timeline_find_steps(archive, (int64_t)oldest.detail, &steps);
    for (uint32_t i = 0; i < steps.count; i++) {
        is_steady &= steps.items[i].ms > 0;
    }
    period->end_ms = is_steady ? period->until_ms + ARCHIVE_GAP_MS : INT64_MAX;
    mem_free(steps.items);
}

enum ctl_exit log_archive_print(const struct ctl_options *options, size_t shown_max)
{
    struct period period = {.since_ms = INT64_MIN, .until_ms = INT64_MAX};
    if (!parse_time(options->since, &period.since_ms) ||
        !parse_time(options->until, &period.until_ms) || period.since_ms > period.until_ms) {
        return ctl_usage("log", "--since and --until take times in that order, such as "
                                "2026-12-21T17:00:00Z; for indexes, use --from and --to");
    }
    const struct archive_source source = ctl_data_archive(options, options->arguments[0]);
    struct archive archive;
    struct archive_groups groups = {.items = NULL};
    bool is_read =
        archive_open_cluster(&archive, &source) && archive_list_groups(&archive, &groups) &&
        (groups.count > 0 ||
         archive_fail(&archive, STORE_REFUSED,
                      "%s has no log, which only quorumctl backup --follow archives; quorumctl "
                      "verify lists its backups",
                      archive.location));
    struct archive_point newest;
    if (!is_read || !archive_points_find(&archive, INT64_MAX, &newest, NULL)) {
        newest.count = 0; /* Entries are then named by their groups. */
    }
    if (is_read) {
        narrow_period(&archive, &period);
    }
    for (uint32_t i = 0; i < groups.count && is_read; i++) {
        struct printing printing = {
            .period = &period,
            .options = options,
            .group = &groups.items[i],
            .newest = &newest,
            .reader.shown_max = shown_max,
            .writers = {.key = slice_of_string(options->key == NULL ? "" : options->key),
                        .shown_max = shown_max},
            .to = ctl_options_has(options, CTL_OPTION_TO) ? options->to : UINT64_MAX};
        is_read = print_group(&printing, &archive, &groups.items[i]);
        buf_deinit(&printing.out);
        buf_deinit(&printing.lines);
    }
    enum ctl_exit answer = is_read ? CTL_OK : archive_complain(&archive);
    mem_free(groups.items);
    archive_close(&archive);
    return answer;
}
