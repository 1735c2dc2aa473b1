/* archive_progress.c -- see archive_progress.h. */
#include "cli/archive/archive_progress.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <unistd.h>

#include "cli/ctl_clock.h"
#include "cli/ctl_text.h"

enum { TERMINAL_MS = 200, LINES_MS = 3000 };

static struct {
    char step[128];
    uint64_t done;
    uint64_t total;
    double shown_ms;
    bool is_terminal;
    bool has_line;
    bool is_long; /* progress has been shown */
} progress;

void archive_progress_begin(uint64_t total_bytes, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(progress.step, sizeof(progress.step), format, arguments);
    va_end(arguments);
    progress.done = 0;
    progress.total = total_bytes;
    progress.is_terminal = isatty(STDERR_FILENO) == 1;
    if (progress.shown_ms == 0) {
        progress.shown_ms = ctl_clock_ms(CLOCK_MONOTONIC);
    }
    archive_progress_add(0);
}

void archive_progress_add(uint64_t bytes)
{
    const double now_ms = ctl_clock_ms(CLOCK_MONOTONIC_COARSE);
    progress.done += bytes;
    if (now_ms < progress.shown_ms + (progress.is_terminal ? TERMINAL_MS : LINES_MS)) {
        return;
    }
    struct buf line = {0};
    buf_append_format(&line, "%s%s", progress.is_terminal ? "\r\033[K" : "", progress.step);
    if (progress.done > 0) {
        buf_append_format(&line, ": ");
        ctl_text_bytes(&line, progress.done);
    }
    if (progress.done > 0 && progress.total >= progress.done) {
        buf_append_format(&line, ", %" PRIu64 "%%", progress.done * 100 / progress.total);
    }
    (void)fprintf(stderr, "%.*s%s", (int)buf_size(&line), (const char *)buf_slice(&line).bytes,
                  progress.is_terminal ? "" : "\n");
    buf_deinit(&line);
    progress.shown_ms = now_ms;
    progress.has_line = progress.is_terminal;
    progress.is_long = true;
}

void archive_progress_announce(const char *step)
{
    archive_progress_hide();
    if (progress.is_long) {
        (void)fprintf(stderr, "%s\n", step);
    }
}

void archive_progress_hide(void)
{
    if (progress.has_line) {
        (void)fputs("\r\033[K", stderr);
        progress.has_line = false;
    }
}
