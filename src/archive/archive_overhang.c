/* archive_overhang.c -- see archive_overhang.h. */
#include "archive/archive_overhang.h"

#include <inttypes.h>
#include <stdio.h>

#include "archive/archive_log.h"
#include "archive/archive_timeline.h"
#include "wire/entry_payload.h"

/* What a shard's log has after its mark. Durations are by the log's own clock. */
struct tail {
    int64_t length_ms;
    bool has_late_change;
};

static bool has_commands(const struct raft_entry *entry)
{
    struct bytes_reader reader = bytes_reader_of(blob_slice(entry->payload));
    struct entry_header header = {.batches_count = 0};
    return entry->type == RAFT_ENTRY_COMMAND &&
           entry_payload_get_header(&reader, &header) == RESULT_OK && header.batches_count > 0;
}

static struct tail read_tail(struct archive *archive, const struct archive_part *part)
{
    struct tail tail = {0, false};
    struct archive_log log;
    struct archive_log_end end;
    archive_log_begin(&log, archive, &part->group, part->cut);
    if (archive_log_next(&log) == ARCHIVE_LOG_ENTRY &&
        archive_log_find_end(archive, &part->group, UINT64_MAX, &end)) {
        const int64_t mark_ms = archive_entry_stamp(&log.current.entry, 0);
        while (!tail.has_late_change && archive_log_next(&log) == ARCHIVE_LOG_ENTRY) {
            tail.length_ms =
                archive_entry_stamp(&log.current.entry, mark_ms + tail.length_ms) - mark_ms;
            tail.has_late_change =
                tail.length_ms > ARCHIVE_GAP_MS && has_commands(&log.current.entry);
        }
        tail.length_ms = end.time.stamp_ms == 0 ? tail.length_ms : end.time.stamp_ms - mark_ms;
    }
    archive_log_close(&log);
    return tail;
}

/* ended has a bit for each shard whose log ends at the point. */
static void put_cause(uint64_t ended, struct buf *out)
{
    if (ended == 0) {
        buf_append_format(out, "A long script or a missing snapshot held up the points, or the "
                               "archiver has not published them yet; see its output");
        return;
    }
    const bool is_single = (ended & (ended - 1)) == 0;
    const char *separator = is_single ? "The log of shard " : "The logs of the shards ";
    for (uint32_t shard = 0; shard < LIMIT_SHARDS; shard++) {
        if ((ended >> shard & 1) != 0) {
            buf_append_format(out, "%s%u", separator, shard);
            separator = ", ";
        }
    }
    buf_append_format(out,
                      " %s at that point, and a point needs all shards. If a shard is gone for "
                      "good and the others still run, keep their writes with quorumctl shard "
                      "replace, or save them with quorumctl backup FILE --exclude SHARD",
                      is_single ? "ends" : "end");
}

struct archive_overhang archive_overhang_find(struct archive *archive,
                                              const struct archive_point *newest)
{
    struct archive_overhang overhang = {""};
    uint64_t ended = 0;
    uint32_t furthest = 0;
    int64_t furthest_ms = 0;
    for (uint32_t i = 0; i < newest->count && newest->count > 1; i++) {
        const uint32_t shard = newest->parts[i].group.number;
        const struct tail tail = read_tail(archive, &newest->parts[i]);
        ended |= (uint64_t)(tail.length_ms <= ARCHIVE_GAP_MS) << shard;
        if (tail.has_late_change && tail.length_ms > furthest_ms) {
            furthest = shard;
            furthest_ms = tail.length_ms;
        }
    }
    if (furthest_ms != 0) {
        struct buf cause = {0};
        put_cause(ended, &cause);
        (void)snprintf(overhang.text, sizeof(overhang.text),
                       "the newest point, of %s, lacks later writes: the archived log of shard %u "
                       "reaches %" PRId64 " s further. %.*s",
                       archive_time_text(archive_point_read_time(archive, newest)).text, furthest,
                       furthest_ms / 1000, (int)buf_size(&cause),
                       (const char *)buf_slice(&cause).bytes);
        buf_deinit(&cause);
    }
    return overhang;
}
