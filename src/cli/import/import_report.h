/* import_report.h -- what an import says: how far it is, what it cannot take, what it took. */
#ifndef QUORUM_CLI_IMPORT_IMPORT_REPORT_H
#define QUORUM_CLI_IMPORT_IMPORT_REPORT_H

#include <stdbool.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/slice.h"

enum { IMPORT_REASONS_MAX = 32, IMPORT_REASON_BYTES = 160 };

struct import_reason {
    char text[IMPORT_REASON_BYTES];
    uint64_t count;
};

/* Zeroed, it is ready. */
struct import_report {
    uint64_t keys;
    uint64_t libraries;
    uint64_t scripts;
    uint64_t indexes;
    uint64_t commands;    /* changes that followed the whole data */
    uint64_t lost;        /* keys and commands that the cluster lacks */
    uint64_t unchecked;   /* changes that were applied, but whose replies were lost */
    bool has_seen_json;   /* a document or a JSON command */
    bool has_seen_series; /* these three are for import_series.h */
    bool has_seen_rule;
    bool has_rule_across_shards;
    bool has_lost_index;
    struct import_reason reasons[IMPORT_REASONS_MAX];
    uint32_t reasons_count;
    struct buf names; /* of what is lost: database (varint) and name, the first MiB of them */
    struct buf notes; /* those that were printed */
    int64_t shown_ms; /* when progress was last told */
    int64_t begun_ms;
    uint64_t begun_at; /* how much was done then */
    bool has_line;     /* the terminal's line is not ended */
};

/* Monotonic time. */
int64_t import_now_ms(void);

/* Says that something is not taken, and why: the first of each reason by name. */
void import_report_lose(struct import_report *report, uint64_t database, struct slice name,
                        const char *reason);

/* The same for a name that is not a key. A key of that name is still kept and compared. */
void import_report_lose_other(struct import_report *report, uint64_t database, struct slice name,
                              const char *reason);

/* Whether that was reported of a key, within the first `bytes` of report->names. */
bool import_report_has_lost(const struct import_report *report, uint64_t database,
                            struct slice name, size_t bytes);

/* Forgets everything, and frees its memory. */
void import_report_clear(struct import_report *report);

/* Ends the line that shows progress, before something else is written to standard error. */
void import_report_end_line(struct import_report *report);

/* A line of its own on standard error. */
void import_report_say(struct import_report *report, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

/* Prints a note on what the import changes or leaves out, unless it was printed before. */
void import_report_note(struct import_report *report, const char *note);

/* From here on progress is counted, and the rate with it. */
void import_report_begin(struct import_report *report, uint64_t done);

/* Tells how far it is: on a terminal in one line, else in a line now and then. what: "data". */
void import_report_progress(struct import_report *report, const char *what, uint64_t done,
                            uint64_t total);

/* Prints what was taken and what not, on standard output. */
void import_report_print(struct import_report *report);

#endif
