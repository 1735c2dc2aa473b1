/* import_report.c -- see import_report.h. */
#include "cli/import/import_report.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "base/bytes.h"
#include "cli/ctl_text.h"

enum {
    NAMES_MAX = 20, /* of each reason */
    NAME_BYTES_SHOWN = 128,
    NAMES_BYTES_MAX = 1 << 20,
    TERMINAL_MS = 200,
    LINES_MS = 10000,
    MS_PER_SECOND = 1000,
};

typedef unsigned long long u64;

int64_t import_now_ms(void)
{
    struct timespec now;
    (void)clock_gettime(CLOCK_MONOTONIC, &now);
    return now.tv_sec * MS_PER_SECOND + now.tv_nsec / 1000000;
}

void import_report_end_line(struct import_report *report)
{
    if (report->has_line) {
        (void)fputc('\n', stderr);
        report->has_line = false;
    }
}

void import_report_say(struct import_report *report, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    import_report_end_line(report);
    (void)vfprintf(stderr, format, arguments);
    (void)fputc('\n', stderr);
    va_end(arguments);
}

/* The last place gathers what there is no other for. */
static struct import_reason *find_reason(struct import_report *report, const char *text)
{
    uint32_t i = 0;
    while (i < report->reasons_count &&
           strncmp(report->reasons[i].text, text, IMPORT_REASON_BYTES - 1) != 0) {
        i++;
    }
    if (i == IMPORT_REASONS_MAX) {
        i--;
        text = "other reasons";
    }
    if (i == report->reasons_count || i == IMPORT_REASONS_MAX - 1) {
        (void)snprintf(report->reasons[i].text, IMPORT_REASON_BYTES, "%s", text);
        report->reasons_count = i + 1;
    }
    return &report->reasons[i];
}

void import_report_lose_other(struct import_report *report, uint64_t database, struct slice name,
                              const char *reason)
{
    struct import_reason *known = find_reason(report, reason);
    report->lost++;
    if (++known->count > NAMES_MAX) {
        return;
    }
    struct buf quoted = {0};
    ctl_text_quote(&quoted, name, NAME_BYTES_SHOWN);
    import_report_say(report, "not taken: %.*s of database %llu: %s", (int)buf_size(&quoted),
                      (const char *)buf_slice(&quoted).bytes, (u64)database, reason);
    buf_deinit(&quoted);
}

void import_report_lose(struct import_report *report, uint64_t database, struct slice name,
                        const char *reason)
{
    if (buf_size(&report->names) < NAMES_BYTES_MAX) {
        bytes_put_varint(&report->names, database);
        bytes_put_slice(&report->names, name);
    }
    import_report_lose_other(report, database, name, reason);
}

bool import_report_has_lost(const struct import_report *report, uint64_t database,
                            struct slice name, size_t bytes)
{
    struct bytes_reader names = bytes_reader_of(slice_of(buf_slice(&report->names).bytes, bytes));
    while (bytes_left(&names) > 0) {
        uint64_t its_database = bytes_get_varint(&names);
        if (slice_equals(bytes_get_slice(&names), name) && its_database == database) {
            return true;
        }
    }
    return false;
}

void import_report_clear(struct import_report *report)
{
    buf_deinit(&report->names);
    buf_deinit(&report->notes);
    *report = (struct import_report){.keys = 0};
}

void import_report_note(struct import_report *report, const char *note)
{
    struct slice all = buf_slice(&report->notes);
    if (all.size == 0 || memmem(all.bytes, all.size, note, strlen(note)) == NULL) {
        buf_append_slice(&report->notes, slice_of_string(note));
        import_report_say(report, "note: %s", note);
    }
}

void import_report_begin(struct import_report *report, uint64_t done)
{
    report->begun_ms = import_now_ms();
    report->shown_ms = report->begun_ms;
    report->begun_at = done;
}

/* Appends "1.5 GiB of 3.0 GiB, 50%, 100.0 MiB/s, 15 s left". */
static void describe(const struct import_report *report, uint64_t done, uint64_t total,
                     struct buf *out)
{
    uint64_t took_ms = (uint64_t)(report->shown_ms - report->begun_ms);
    uint64_t rate = (done - report->begun_at) * MS_PER_SECOND / (took_ms == 0 ? 1 : took_ms);
    ctl_text_bytes(out, done);
    if (total > 0) {
        buf_append_format(out, " of ");
        ctl_text_bytes(out, total);
        buf_append_format(out, ", %llu%%", (u64)(done * 100 / total));
    }
    buf_append_format(out, ", ");
    ctl_text_bytes(out, rate);
    buf_append_format(out, "/s");
    if (total > done && rate > 0) {
        buf_append_format(out, ", %llu s left", (u64)((total - done) / rate + 1));
    }
}

void import_report_progress(struct import_report *report, const char *what, uint64_t done,
                            uint64_t total)
{
    bool is_terminal = isatty(STDERR_FILENO) == 1;
    int64_t now_ms = import_now_ms();
    if (now_ms - report->shown_ms < (is_terminal ? TERMINAL_MS : LINES_MS)) {
        return;
    }
    report->shown_ms = now_ms;
    struct buf text = {0};
    describe(report, done, total, &text);
    (void)fprintf(stderr, "%simport: %s: %.*s%s", is_terminal ? "\r" : "", what,
                  (int)buf_size(&text), (const char *)buf_slice(&text).bytes,
                  is_terminal ? "\033[K" : "\n");
    report->has_line = is_terminal;
    buf_deinit(&text);
}

void import_report_print(struct import_report *report)
{
    import_report_end_line(report);
    if (report->unchecked > 0) {
        import_report_say(report,
                          "Warning: the cluster's replies to %llu changes were lost. The changes "
                          "ran once, but an error among the replies would have gone unnoticed.",
                          (u64)report->unchecked);
    }
    (void)printf("taken: %llu keys", (u64)report->keys);
    if (report->libraries > 0) {
        (void)printf(", %llu libraries of functions", (u64)report->libraries);
    }
    if (report->scripts > 0) {
        (void)printf(", %llu scripts", (u64)report->scripts);
    }
    if (report->indexes > 0) {
        (void)printf(", %llu search indexes", (u64)report->indexes);
    }
    if (report->commands > 0) {
        (void)printf(", %llu changes", (u64)report->commands);
    }
    (void)printf("\nnot taken: %llu\n", (u64)report->lost);
    for (uint32_t i = 0; i < report->reasons_count; i++) {
        (void)printf("    %llu: %s\n", (u64)report->reasons[i].count, report->reasons[i].text);
    }
    (void)fflush(stdout);
}
