/* log_time.c -- see log_time.h. */
#include "archive/log_time.h"

#include <stdlib.h>
#include <string.h>

#include "wire/entry_payload.h"
#include "wire/shard/shard_mark.h"

int64_t log_time_step(int64_t offset_ms, int64_t later_offset_ms)
{
    return llabs(offset_ms - later_offset_ms) > LOG_TIME_STEP_MS ? offset_ms - later_offset_ms : 0;
}

bool log_time_is_skipped_at_start(int64_t elapsed_ms, int64_t outage_ms, int64_t later_step_ms)
{
    const int64_t rest_ms = outage_ms + later_step_ms;
    return -LOG_TIME_STEP_MS < rest_ms && rest_ms < -later_step_ms && rest_ms < elapsed_ms &&
           elapsed_ms < -later_step_ms;
}

static bool read_header(const struct raft_entry *entry, struct bytes_reader *reader,
                        struct entry_header *out)
{
    *reader = bytes_reader_of(blob_slice(entry->payload));
    return entry->type == RAFT_ENTRY_COMMAND && entry_payload_get_header(reader, out) == RESULT_OK;
}

static int64_t set_offset(struct log_time *time, int64_t offset_ms)
{
    const int64_t step_ms = time->is_known ? log_time_step(time->offset_ms, offset_ms) : 0;
    time->is_known = true;
    time->offset_ms = offset_ms;
    return step_ms;
}

int64_t log_time_follow_epoch(struct log_time *time, const struct raft_entry *entry)
{
    struct bytes_reader reader;
    struct entry_header header;
    struct entry_settings settings;
    if (!read_header(entry, &reader, &header)) {
        return 0;
    }
    time->stamp_ms = header.stamp_ms;
    time->lead_ms = header.lead_ms;
    time->term = entry->term;
    return header.kind == ENTRY_SETTINGS &&
                   entry_payload_get_settings(&reader, &settings) == RESULT_OK
               ? set_offset(time, settings.epoch_ms)
               : 0;
}

int64_t log_time_follow(struct log_time *time, const struct raft_entry *entry)
{
    struct shard_mark mark;
    const int64_t step_ms = log_time_follow_epoch(time, entry);
    if (!shard_mark_read(entry, &mark)) {
        return step_ms;
    }
    const int64_t offset_ms = time->stamp_ms - (mark.time_ms - mark.lead_ms);
    time->mark = mark.number;
    time->lead_ms = mark.has_lead ? mark.lead_ms : time->lead_ms;
    /* Without a lead, a mark gives the epoch only roughly. It is 0 until the first step. */
    return set_offset(time, mark.has_lead ? offset_ms : log_time_step(offset_ms, 0));
}

static int days_in_month(int year, int month)
{
    static const int days[] = {31, 28, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31};
    return days[month] + (month == 1 && year % 4 == 0 && (year % 100 != 0 || year % 400 == 0));
}

void log_time_put_date(struct buf *out, int64_t unix_ms)
{
    enum { DAY_MS = 86400000, DAYS_TO_YEAR_10000 = 2932897, DAYS_WITHOUT_FEBRUARY = 337 };
    int64_t day = unix_ms / DAY_MS;
    const int ms = (int)(unix_ms % DAY_MS);
    int year = 1970;
    int month = 0;
    if (unix_ms < 0 || day >= DAYS_TO_YEAR_10000) {
        buf_append_format(out, "%lld", (long long)unix_ms);
        return;
    }
    while (day >= DAYS_WITHOUT_FEBRUARY + days_in_month(year, 1)) {
        day -= DAYS_WITHOUT_FEBRUARY + days_in_month(year++, 1);
    }
    while (day >= days_in_month(year, month)) {
        day -= days_in_month(year, month++);
    }
    buf_append_format(out, "%d-%02d-%02d %02d:%02d:%02d.%03dZ", year, month + 1, (int)day + 1,
                      ms / 3600000, ms / 60000 % 60, ms / 1000 % 60, ms % 1000);
}

void log_time_put_step(struct buf *out, int64_t step_ms)
{
    buf_append_format(out, "the clock was set %s by %.3f s", step_ms < 0 ? "back" : "forward",
                      (double)llabs(step_ms) / 1000);
}

void log_time_put_remark(struct buf *out, int64_t step_ms)
{
    if (step_ms != 0) {
        buf_append_format(out, "# ");
        log_time_put_step(out, step_ms);
        buf_append_byte(out, '\n');
    }
}

/* ---- From a time to an entry ---- */

static void add_hit(struct log_search *search, int64_t offset_ms)
{
    if (search->count > 0 && search->hits[search->count - 1].changed == search->last.changed) {
        return;
    }
    search->count += search->count < LOG_SEARCH_HITS;
    search->hits[search->count - 1] = search->last;
    search->hits[search->count - 1].offset_ms = offset_ms;
}

/* The step may have come at any moment since the last change, so both offsets apply to that span.
 */
static void cross_step(struct log_search *search, const struct log_time *time)
{
    const int64_t until_ms = search->until_ms;
    const int64_t step_ms = search->last.offset_ms - time->offset_ms;
    const struct log_hit *hit = &search->hits[search->count - (search->count > 0)];
    if (search->count > 0 &&
        log_time_is_skipped_at_start(until_ms - hit->time_ms, hit->outage_ms, step_ms)) {
        search->skip = *hit;
        search->skip_ms = -step_ms;
        search->count--;
    }
    const bool is_before = !search->has_hit && search->last.time_ms <= until_ms &&
                           until_ms + search->last.offset_ms < time->stamp_ms + time->lead_ms;
    const bool is_after =
        search->changed_stamp_ms <= until_ms + time->offset_ms && until_ms < log_time_now(time);
    if (is_before || is_after) {
        add_hit(search, is_before ? search->last.offset_ms : time->offset_ms);
    } else if (search->last.time_ms <= until_ms && until_ms < log_time_now(time)) {
        search->skip = search->last;
        search->skip_ms = step_ms;
    }
    search->has_hit = is_after;
    search->has_step_back |= step_ms < 0;
}

void log_search_advance(struct log_search *search, const struct log_time *time)
{
    struct log_hit *last = &search->last;
    if (last->index != 0 && log_time_step(last->offset_ms, time->offset_ms) != 0) {
        cross_step(search, time);
    } else if (last->index != 0 && !search->has_hit && last->time_ms <= search->until_ms &&
               search->until_ms < log_time_now(time)) {
        last->outage_ms = time->term != search->term ? log_time_now(time) - last->time_ms : 0;
        add_hit(search, time->offset_ms);
        search->has_hit = true;
    }
    search->term = time->term;
    *last = (struct log_hit){.index = last->index,
                             .changed = last->changed,
                             .offset_ms = time->offset_ms,
                             .time_ms = log_time_now(time),
                             .mark = time->mark};
}

void log_search_take(struct log_search *search, const struct log_time *time,
                     const struct raft_entry *entry)
{
    struct log_hit *last = &search->last;
    struct bytes_reader reader;
    struct entry_header header;
    if (!read_header(entry, &reader, &header)) {
        last->index = last->index == 0 ? 0 : entry->index;
        return;
    }
    log_search_advance(search, time);
    if (last->index == 0 || header.batches_count > 0 ||
        (header.kind == ENTRY_SHARD && !shard_mark_is_for_archive(entry))) {
        search->changed_stamp_ms = time->stamp_ms + time->lead_ms;
        last->changed = entry->index;
    }
    last->index = entry->index;
}

void log_search_end(struct log_search *search)
{
    if (search->last.index != 0 && !search->has_hit && search->last.time_ms <= search->until_ms) {
        search->last.is_end = true;
        add_hit(search, search->last.offset_ms);
    }
    search->last.index = 0;
    search->has_hit = false;
}

void log_time_put_choice(struct buf *out, const char *until, int64_t time_ms)
{
    struct buf line = {0};
    buf_append_format(&line, "\n    --until %s    the data of ", until);
    if (buf_size(out) == 0 ||
        memmem(buf_slice(out).bytes, buf_size(out), line.bytes, buf_size(&line)) == NULL) {
        buf_append_slice(out, buf_slice(&line));
        log_time_put_date(out, time_ms);
    }
    buf_deinit(&line);
}
