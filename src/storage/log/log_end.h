/* log_end.h -- evidence, outside the log's files, of how far the log was durable (private to
 * storage).
 *
 * A WAL that has lost its end looks like one whose last write was torn. The file "log-end" tells
 * the two apart. It is overwritten after each commit's fsync, and flushed only now and then. It can
 * therefore lag after a power cut, but it is never ahead of an undamaged log. To keep that true, it
 * is lowered and flushed before a transaction removes entries from the log's end.
 *
 * Version 0.5.0 and earlier ignore the file. Before they change a log, they give it a higher
 * incarnation (a start), a higher term (recover) or another disk ID (restore, or a start after
 * damage), and each of these makes the evidence obsolete. A missing or damaged file proves nothing.
 *
 * The file is a note (note_file.h) of 64-bit numbers: the format version 1, and then the fields of
 * struct log_end. The fault model is that of Alagappan et al., "Protocol-Aware Recovery for
 * Consensus-Based Storage", FAST 2018.
 *
 * A second note, "log-members", copies the newest configuration entry: the format version 1, the
 * index, the payload after its size, and the term. Without it, the first node of a cluster would
 * forget the other members together with the end of its log.
 */
#ifndef QUORUM_STORAGE_LOG_LOG_END_H
#define QUORUM_STORAGE_LOG_LOG_END_H

#include <stdbool.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/result.h"
#include "raft/raft.h"

#define LOG_END_NAME "log-end"
#define LOG_MEMBERS_NAME "log-members"

struct raft_db;

struct log_end {
    uint64_t disk_id; /* 0: there is no evidence */
    uint64_t incarnation;
    uint64_t term;
    uint64_t vote;
    uint64_t index;
    uint64_t chain; /* of the entry at index; 0: unknown */
};

/* In zeroed memory, the file is not open, and nothing is recorded. */
struct log_end_file {
    bool is_open;
    int descriptor;
    struct buf note;
};

/* RESULT_IO, logged. */
MUST_CHECK enum result log_end_read(const char *directory, struct log_end *out);

/* Compares a verified log with its evidence. Sets *is_short, and logs the loss, if entries, a term
 * or a vote are missing. */
MUST_CHECK enum result log_end_check(struct raft_db *db, bool *is_short);

/* Records the last commit durably, and keeps the file open. RESULT_FULL, RESULT_IO: logged. */
MUST_CHECK enum result log_end_open(struct raft_db *db);
void log_end_close(struct raft_db *db);

/* These record the last commit, and make the record durable. On a full disk, the older evidence
 * stays. Any other failure ends the process. */
void log_end_raise(struct raft_db *db);
void log_end_flush(struct raft_db *db);

/* Durably limits the evidence to committed entries. After RESULT_FULL, the log must stay whole. */
MUST_CHECK enum result log_end_lower(struct raft_db *db);

/* Durably copies a configuration entry, unless the copy is newer. On a full disk, the older copy
 * stays. RESULT_IO, logged. */
MUST_CHECK enum result log_end_write_members(struct raft_db *db, const struct raft_entry *entry);

/* Returns the index of that entry, or 0 if there is no readable copy. */
uint64_t log_end_read_members(const char *directory, struct raft_configuration *out);

#endif
