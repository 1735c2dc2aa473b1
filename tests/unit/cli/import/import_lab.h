/* import_lab.h -- a scripted cluster and a scripted source on loopback ports, in an empty working
 * directory and with the clock of fake_clock.h.
 *
 * Bytes are written as text: | is CR LF, ~ is NUL, {300} is 300 times x, and <SET k v> is that
 * command in RESP. A node logs each command as "SET k v;". A long or binary argument is logged as
 * {size}, and the import's own keys as MARKER and TEMPORARY.
 */
#ifndef QUORUM_TESTS_UNIT_CLI_IMPORT_IMPORT_LAB_H
#define QUORUM_TESTS_UNIT_CLI_IMPORT_IMPORT_LAB_H

#include "cli/import/import_live.h"
#include "lib/unit_text.h"
#include "unit/cli/fake_clock.h"

#define COUNT_OF(array) (sizeof(array) / sizeof((array)[0]))
#define EACH_ROW(row, rows)                                                                        \
    for (const struct row *row = (rows); row < (rows) + COUNT_OF(rows); row++)

/* An RDB file of a version without a checksum, and items for it. */
#define DUMP(items) "REDIS0004" items "\xff"
#define KEY(letter) "~\1" letter "\1v"
#define LIBRARY "\xf5\10#!lua\nok"
#define SCRIPT "\xfa\3lua\3one"
#define MODULE_KEY "\7\1m\1~"
#define MODULE_DATA "\xf7\1~"

/* The log of a batch that runs exactly once. */
#define BATCH(commands)                                                                            \
    "SELECT 0;WATCH MARKER;MULTI;DEL MARKER;" commands "SELECT 0;SET MARKER n EX 3600;EXEC;"

enum import_side { CLUSTER = 1, SOURCE = 2, BOTH = 3 };

/* The first rule that matches and has a reply answers a command. Without one, the nodes answer as
 * an empty cluster and a healthy master would, and each key is a string with the value "v". */
struct import_rule {
    enum import_side side;
    const char *command; /* a pattern (unit_text.h) for "DBSIZE" or, in database 3, "3> DBSIZE" */
    /* "+status", "-error", "$bytes of a string", "=raw bytes", "[word :1 nil [nested]]", CLOSE, or
     * FULL for a full sync. In a transaction, all errors but WRONGTYPE refuse to queue. */
    const char *reply;
    int skip;            /* so many matches are ignored first */
    int times;           /* 0: any number */
    int takes_ms;        /* moves the clock */
    bool breaks_link;    /* closes the replication link, before the changes */
    const char *changes; /* bytes that the source adds to its replication stream */
    bool interrupts;     /* raises SIGINT: see import_lab_in_child */
};

#define ON(where, ...)                                                                             \
    {                                                                                              \
        .side = where, .command = __VA_ARGS__                                                      \
    }

struct import_lab {
    struct ctl_target cluster;
    struct ctl_target down; /* refuses connections */
    struct import_report report;
    struct import_live live; /* with the target and the feed, neither connected */
    struct import_feed feed;
    char memory_lines[512];
};

extern struct import_lab import_lab;

void import_lab_begin(void);
void import_lab_end(void);

/* Adds rules after the earlier ones. Those without a command are ignored. */
void import_lab_add(const struct import_rule *rules, size_t count);
#define IMPORT_LAB_ADD(rules) import_lab_add(rules, COUNT_OF(rules))
#define IMPORT_LAB_ON(...) import_lab_add(&(struct import_rule)ON(__VA_ARGS__), 1)

/* Sets the source's data, and further lines of its INFO. It has the ID "one" and the offset 100. */
void import_lab_set_source(const char *dump, const char *info);

/* Returns a node's log and empties it. The text is valid until the next call. */
const char *import_lab_log(enum import_side side);

void import_lab_put(struct buf *out, const char *bytes);

/* The result is valid until the next call. */
struct slice import_lab_bytes(const char *bytes);

void import_lab_write(const char *path, const char *bytes);

/* Makes standard input a pipe with these bytes, until import_lab_end. */
void import_lab_pipe(const char *bytes);

/* Runs "quorumctl import ARGUMENTS" against the cluster. The lines of standard error that begin
 * with "memory: " are moved from printed->errors to import_lab.memory_lines. */
enum ctl_exit import_lab_run(const char *arguments, struct unit_printed *printed);

/* Runs a check in a process of its own, because an import never forgets a signal. */
void import_lab_in_child(void (*check)(const void *row), const void *row);

#endif
