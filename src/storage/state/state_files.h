/* state_files.h -- the saved state as it lies in a data directory (private to storage).
 *
 *   state.db        a base: every row, as of some save
 *   state.db.7-7    what changed with the next save, the seventh
 *   state.db.8-11   what the four behind it changed, merged into one file
 *
 * Each is written once (state_db.h), and its rename is what makes it count. Changes say on which
 * state they are built, by its stamp: so what a merge has taken over, what belongs to a base that
 * is no more, and what lies behind a file that is missing is not taken for part of the state. A
 * save of very many rows is several files, of which only the last one leads to a state (index not
 * 0): without it the others are nothing.
 */
#ifndef QUORUM_STORAGE_STATE_STATE_FILES_H
#define QUORUM_STORAGE_STATE_STATE_FILES_H

#include <limits.h>
#include <pthread.h>
#include <stdbool.h>
#include <stdint.h>

#include "storage/state/state_db.h"

/* One file; the base has no numbers. */
struct state_part {
    uint64_t first;
    uint64_t last;
    uint64_t bytes;
    uint64_t rows;
    uint64_t index; /* of the snapshot that it leads to; 0: it is not the last file of one */
    /* A pruned file (state_survey.h) lacks rows of the snapshots before this index; else 0. */
    uint64_t needed_index;
    uint64_t serial; /* differs for all files that this process has had */
    uint64_t hash;   /* of the whole file, once it is_hashed */
    bool is_hashed;
    enum state_layout layout;
};

struct state_files {
    char *directory;
    struct state_part *parts; /* the base, then changes from old to new */
    uint32_t count;           /* 0: there is no state.db */
    uint32_t capacity;
    struct state_meta meta; /* of the newest state */
    struct buf replica_state;
    uint64_t stamp;
    uint64_t next_number;
    struct state_part *stale; /* files that are no part of it */
    uint32_t stale_count;
    bool is_damaged;        /* see state_files_note_failure */
    pthread_rwlock_t *lock; /* of state_reader.h; NULL: no other thread reads the parts */
};

/*
 * Finds the files that make the newest state, and reads its meta. options: whose they have to be
 * (RESULT_IDENTITY); NULL: anybody's. Each failure is logged. state_files_close after a failure,
 * too.
 */
MUST_CHECK enum result state_files_open(struct state_files *files, const char *directory,
                                        const struct state_store_options *options);
void state_files_close(struct state_files *files);

/* Where a part lies. */
void state_files_path(const struct state_files *files, const struct state_part *part,
                      char out[PATH_MAX]);

/* Opens a part to be read. On failure the caller still calls state_db_close. */
MUST_CHECK enum result state_files_open_part(const struct state_files *files,
                                             const struct state_part *part, struct state_db *db);

/* RESULT_CORRUPT, logged: the file that was opened for a part is an older copy of it. */
MUST_CHECK enum result state_files_check_age(const struct state_part *part, struct state_db *db);

/* For the owner of the files, after reading them has failed. Sets is_damaged if the result is
 * RESULT_CORRUPT, or if a file is missing, has another size, or has an unreadable block. */
void state_files_note_failure(struct state_files *files, enum result result);

/* Makes all changes stale, after an empty base was put in place. */
void state_files_start_over(struct state_files *files);

/* The bytes of all parts from a position on, up to before another; the base has position 0. */
uint64_t state_files_bytes(const struct state_files *files, uint32_t from, uint32_t end);

/* Surround the next two calls, and the rename that replaces the base. */
void state_files_begin_change(const struct state_files *files);
void state_files_end_change(const struct state_files *files);

/* Changes that were put in place: the newest part, which leads to meta. */
void state_files_add(struct state_files *files, const struct state_part *part,
                     const struct state_meta *meta);

/* A merged part was put in the place of those from..to. The caller removes their files. */
void state_files_merged(struct state_files *files, uint32_t from, uint32_t to,
                        const struct state_part *part);

/* Removes what is no part of the state, for good. Not before a save: until then nobody has looked
 * whether the log fits to what was found. RESULT_IO, logged. */
MUST_CHECK enum result state_files_remove_stale(struct state_files *files);

/* Calls on each file in the directory that can be one of changes, state.db aside. */
typedef enum result state_files_on_name(const char *name, void *context);
MUST_CHECK enum result state_files_each(const char *directory, state_files_on_name *on_name,
                                        void *context);

/* Deletes all files, and sets is_damaged. The newest go first, so that a crash leaves an older
 * state. */
MUST_CHECK enum result state_files_discard(struct state_files *files);

#endif
