/* import_compare_internal.h -- private: what the files of import_compare.h share. */
#ifndef QUORUM_CLI_IMPORT_IMPORT_COMPARE_INTERNAL_H
#define QUORUM_CLI_IMPORT_IMPORT_COMPARE_INTERNAL_H

#include "cli/import/import_compare.h"

struct comparison {
    struct import_live *live;
    struct import_feed *feed; /* the server that is being compared */
    bool is_full;             /* every key and every element is compared */
    bool has_expiry_times;    /* all feeds know PEXPIRETIME, and replicate absolute times */
    bool has_field_times;     /* all feeds know HPEXPIRETIME */
    uint64_t database;        /* that is being compared */
    size_t named_bytes;       /* of report->names, before the comparison */
    int64_t asked_ms;         /* the source's time before the current round of questions */
    uint64_t compared;
    uint64_t different;
};

extern const char comparison_extra_key[];

/* Each runs a query, and keeps the pauses of both sides alive. False,
 * with the reason printed: the comparison has to stop. */
bool comparison_ask_source(struct comparison *comparison, struct import_pipeline *query);
bool comparison_ask_cluster(struct comparison *comparison, struct import_pipeline *query);

/* Compares keys of the current database, and reports those that differ. The keys need not exist on
 * either side. Fails like comparison_ask_source. */
bool comparison_compare_keys(struct comparison *comparison, redisReply *const *names, size_t count);

/* Reports a key that differs, unless it was already reported as not taken. */
void comparison_note_difference(struct comparison *comparison, struct slice key, const char *why);

#endif
