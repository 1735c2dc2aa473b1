/* shard_progress.c -- see shard_progress.h. */
#include "cli/shard/shard_progress.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cli/ctl_text.h"

#define ERASE_LINE "\r\033[K"

enum { BAR_COLUMNS = 20, MINUTE_S = 60, HOUR_S = 3600 };

/* "950", "12.3k", "4.5M" */
static void write_count(double count, struct buf *out)
{
    if (count < 1e3) {
        buf_append_format(out, "%.0f", count);
    } else if (count < 1e6) {
        buf_append_format(out, "%.1fk", count / 1e3);
    } else {
        buf_append_format(out, "%.1fM", count / 1e6);
    }
}

static void write_time_left(uint64_t seconds, struct buf *out)
{
    unsigned long long left = seconds;
    if (left >= HOUR_S) {
        buf_append_format(out, ", %lluh %llum left", left / HOUR_S, left % HOUR_S / MINUTE_S);
    } else if (left >= MINUTE_S) {
        buf_append_format(out, ", %llum %llus left", left / MINUTE_S, left % MINUTE_S);
    } else {
        buf_append_format(out, ", %llus left", left);
    }
}

void shard_progress_write(const struct shard_progress *progress, struct buf *out)
{
    double keys = progress->done * (double)progress->keys;
    buf_append_byte(out, '[');
    for (int i = 1; i <= BAR_COLUMNS; i++) {
        buf_append_byte(out, i <= progress->done * BAR_COLUMNS ? '#' : '-');
    }
    buf_append_format(out, "] %3d%% ", (int)(progress->done * 100));
    write_count(keys, out);
    buf_append_format(out, " of ");
    write_count((double)progress->keys, out);
    buf_append_format(out, " keys");
    if (progress->done > 0 && progress->seconds > 0) {
        buf_append_format(out, ", ");
        write_count(keys / progress->seconds, out);
        buf_append_format(out, " keys/s");
        write_time_left((uint64_t)(progress->seconds * (1 - progress->done) / progress->done + 0.5),
                        out);
    }
}

static bool has_terminal(void)
{
    const char *kind = getenv("TERM");
    return isatty(STDOUT_FILENO) == 1 && (kind == NULL || strcmp(kind, "dumb") != 0);
}

void shard_progress_show(const struct shard_progress *progress)
{
    if (has_terminal()) {
        struct buf line = {0};
        buf_append_format(&line, ERASE_LINE);
        shard_progress_write(progress, &line);
        ctl_text_flush(&line);
        buf_deinit(&line);
    }
    (void)fflush(stdout);
}

void shard_progress_hide(void)
{
    if (has_terminal()) {
        (void)fputs(ERASE_LINE, stdout);
    }
}
