/* log_archive.c -- see log_archive.h. */
#include "cli/data/log_archive.h"

#include <inttypes.h>

#include "base/mem.h"
#include "base/min_max.h"
#include "cli/archive/archive_choice.h"
#include "cli/archive/archive_log.h"
#include "cli/ctl_text.h"
#include "cli/data/ctl_data.h"
#include "cli/data/ctl_writers.h"

struct printing {
    const struct ctl_options *options;
    struct ctl_entry_reader reader;
    struct ctl_writers writers;
    uint64_t index; /* of the last entry that was printed or skipped */
    uint64_t to;
    struct buf out;
};

static bool print_entries(struct printing *printing, struct archive_segment *segment)
{
    struct archive_entry entry;
    enum result result = RESULT_OK;
    while (result == RESULT_OK && printing->index < printing->to &&
           archive_segment_next(segment, &entry)) {
        if (entry.entry.index > printing->index) {
            printing->index = entry.entry.index;
            result = printing->options->key != NULL
                         ? ctl_writers_read(&printing->writers, &entry.entry, &printing->out)
                         : ctl_entry_read(&printing->reader, &entry.entry, &printing->out);
        }
    }
    ctl_text_flush(&printing->out);
    return result == RESULT_OK;
}

static bool print_group(struct printing *printing, struct archive *archive,
                        const struct archive_group *group)
{
    const struct archive_tree tree = archive_tree_of(archive, ARCHIVE_LOG, group);
    struct archive_segment segment = {.keeps_large = true};
    struct archive_cursor cursor;
    struct archive_object object;
    bool is_read = true;
    printing->index = minus_u64(printing->options->from, 1);
    archive_cursor_begin(&cursor, &tree, printing->index + 1);
    bool is_first = true;
    while (is_read && printing->index < printing->to && archive_cursor_next(&cursor, &object)) {
        is_read = archive_segment_load(archive, group, &object, &segment);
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
        printing->index = max_u64(printing->index, object.detail - 1);
        is_first = false;
        is_read = is_read && (print_entries(printing, &segment) ||
                              archive_fail(archive, STORE_REFUSED,
                                           "entry %" PRIu64
                                           " of shard %u cannot be read; use the quorumctl of "
                                           "the nodes' version",
                                           printing->index, group->number));
    }
    buf_deinit(&segment.bytes);
    return is_read && !cursor.has_failed;
}

enum ctl_exit log_archive_print(const struct ctl_options *options, size_t shown_max)
{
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
    for (uint32_t i = 0; i < groups.count && is_read; i++) {
        struct printing printing = {
            .options = options,
            .reader.shown_max = shown_max,
            .writers = {.key = slice_of_string(options->key == NULL ? "" : options->key),
                        .shown_max = shown_max},
            .to = ctl_options_has(options, CTL_OPTION_TO) ? options->to : UINT64_MAX};
        is_read = print_group(&printing, &archive, &groups.items[i]);
        buf_deinit(&printing.out);
    }
    enum ctl_exit answer = is_read ? CTL_OK : archive_complain(&archive);
    mem_free(groups.items);
    archive_close(&archive);
    return answer;
}
