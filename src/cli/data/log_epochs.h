/* log_epochs.h -- the offsets (log_time.h) of the entries in a stopped node's directory.
 *
 * An entry with settings gives the epoch from there on. For the entries before the first one, and
 * after a gap, only a snapshot or a backup from among them gives it.
 */
#ifndef QUORUM_CLI_DATA_LOG_EPOCHS_H
#define QUORUM_CLI_DATA_LOG_EPOCHS_H

#include "archive/log_time.h"

/* Consecutive entries with one epoch. */
struct log_stretch {
    uint64_t first;
    uint64_t last;
    int64_t epoch_ms;
    bool is_known;
    bool is_doubtful; /* it is not known, and there is a sign that the guess is wrong */
};

/* The owner frees stretches. */
struct log_epochs {
    struct log_stretch *stretches;
    uint32_t count;
    uint32_t capacity;
    /* Of the entry that was followed last. */
    const struct log_stretch *current;
    struct log_time time;
};

/* Reads what the entries from that index on need. It reports nothing, and stops at damage. */
void log_epochs_read(struct log_epochs *epochs, const char *directory, uint64_t from_index);

/* Takes the epoch of a backup at that index. */
void log_epochs_learn(struct log_epochs *epochs, uint64_t index, int64_t epoch_ms);

/* Sets time to that of the next entry. Appends the comments of quorumctl log on steps and doubtful
 * times, unless remarks is NULL. */
void log_epochs_follow(struct log_epochs *epochs, const struct raft_entry *entry,
                       struct buf *remarks);

/* Searches the directory's whole log. It reports nothing, and stops at damage. */
void log_epochs_search(struct log_epochs *epochs, const char *directory, struct log_search *search);

#endif
