/* backup_time.c -- see backup_time.h. */
#include "cli/replay/backup_time.h"

#include <inttypes.h>
#include <stdio.h>

#include "cli/ctl_text.h"
#include "cli/replay/saved_settings.h"
#include "storage/offline/backup_set.h"

struct log_time backup_time_position(const struct state_meta *meta)
{
    struct log_time time = {.stamp_ms = meta->clock_ms};
    struct reshard_settings settings;
    if (reshard_read_settings(meta->replica_state, &settings)) {
        time.offset_ms = settings.epoch_ms;
        time.lead_ms =
            settings.written_ms > meta->clock_ms ? settings.written_ms - meta->clock_ms : 0;
    }
    return time;
}

int64_t backup_time_of_state(const struct state_meta *meta)
{
    const struct log_time time = backup_time_position(meta);
    return log_time_now(&time);
}

static void add_state(struct backup_time *out, const struct state_meta *meta)
{
    const int64_t time_ms = backup_time_of_state(meta);
    if (out->index == 0) {
        *out = (struct backup_time){meta->index, meta->clock_ms,
                                    backup_time_position(meta).offset_ms, time_ms};
    }
    out->time_ms = time_ms > out->time_ms ? time_ms : out->time_ms;
}

enum result backup_time_read(const char *path, struct backup_time *out)
{
    struct held_file file;
    struct backup_set set = {.count = 1};
    bool is_set = false;
    enum result result = state_file_hold(path, &file);
    result = result == RESULT_OK ? backup_set_recognize(file, &is_set) : result;
    result = result == RESULT_OK && is_set ? backup_set_read(file, &set) : result;
    *out = (struct backup_time){.index = 0};
    for (uint32_t i = 0; result == RESULT_OK && i < set.count; i++) {
        struct state_db db;
        result = is_set ? backup_set_open_part(&set, i, &db) : state_db_open_held(&db, file);
        if (result == RESULT_OK) {
            add_state(out, &db.meta);
        }
        state_db_close(&db, false);
    }
    file_ownership_release(file.descriptor);
    return result;
}

/* The offer is the time of another backup that the user may have meant. */
static void warn(const char *which, int64_t time_ms, const char *advice, int64_t offer_ms)
{
    struct buf text = {0};
    buf_append_format(&text, "%s is dated ", which);
    ctl_text_time(&text, time_ms);
    buf_append_format(
        &text, ", after one with newer data, so a clock was wrong. %s --until @%" PRId64 ".%03d",
        advice, offer_ms / 1000, (int)(offer_ms % 1000));
    (void)fprintf(stderr, "quorumctl: warning: %.*s\n", (int)buf_size(&text),
                  (const char *)buf_slice(&text).bytes);
    buf_deinit(&text);
}

void backup_time_warn(const int64_t *times_ms, uint32_t count, uint32_t chosen, int64_t until_ms)
{
    uint32_t at = 0;
    if (times_ms[chosen] == until_ms) {
        return;
    }
    while (at < chosen && times_ms[at] <= until_ms) {
        at++;
    }
    if (at < chosen) {
        warn("a backup with older data", times_ms[at],
             at > 0 ? "The backup before that one is" : "That backup is", times_ms[at - (at > 0)]);
    }
    for (at = chosen + 2; at < count; at++) {
        if (times_ms[at] < times_ms[chosen + 1] - LOG_TIME_STEP_MS) {
            warn("the next backup", times_ms[chosen + 1],
                 "It may be from before the requested time, and is", times_ms[chosen + 1]);
            return;
        }
    }
}
