/* state_store_internal.h -- what the two sides of state_store.c share: the store and its jobs
 * (private to the state's store).
 */
#ifndef QUORUM_STORAGE_STATE_STATE_STORE_INTERNAL_H
#define QUORUM_STORAGE_STATE_STATE_STORE_INTERNAL_H

#include "storage/file/bounded_queue.h"
#include "storage/file/worker.h"
#include "storage/state/state_bundle.h"
#include "storage/state/state_reader.h"
#include "storage/state/state_save.h"
#include "storage/state/state_scrub.h"
#include "storage/state/state_store.h"

enum state_job_kind {
    JOB_READ_META,
    JOB_LOAD,
    JOB_NOTE_DAMAGE,
    JOB_BEGIN,
    JOB_PUT,
    JOB_COMMIT,
    JOB_COPY,
    JOB_VISIT,
    JOB_DISCARD,
    JOB_INSTALL
};

struct state_job {
    struct worker_job job;
    enum state_job_kind kind;
    struct blob *rows;          /* PUT */
    struct state_meta *meta;    /* COMMIT; its replica_state lie behind it in the same memory */
    char *path;                 /* COPY, INSTALL */
    bool is_whole;              /* BEGIN */
    bool merges;                /* COPY, VISIT */
    state_store_visitor *visit; /* VISIT */
    void *visit_context;
    bool is_admitted; /* COPY, VISIT: the next three name the state that it is owed */
    uint64_t last_number;
    uint64_t index;
    uint64_t term;
    bool has_merged;
};

/* Rows on their way to whoever loads them. */
struct state_loaded {
    struct bounded_item item;
    struct blob *rows; /* NULL: the end */
    enum result result;
};

enum { ROW_THREADS = 8, URGENT_THREADS = 2 };

struct row_thread {
    struct state_store *store;
    struct worker *worker; /* NULL: not started */
    uint32_t count;        /* of its orders that were not taken yet; loop thread only */
};

struct state_store {
    struct state_store_options options; /* its strings are the next two */
    char *directory;
    char *node_name;
    struct buf found_replica_state; /* what the meta given at open borrows */
    uint64_t found_bytes;
    struct bounded_queue *loaded;
    struct state_files files; /* the store thread's while it runs, as are the next six */
    struct state_tidy tidy;
    struct state_save save;
    struct worker_job *gathered; /* in whose blobs the rows of the save lie */
    bool passes_over;           /* what was begun was given up; what belongs to it is passed over */
    struct worker_job *readers; /* copies and visits, the oldest first */
    struct state_copy copy;     /* of the first of them */
    struct state_scrub scrub;
    _Atomic uint64_t scrub_period_s;
    pid_t process;
    struct worker *worker;
    struct worker_job *spent; /* worked off, to be freed; loop thread only, as is the next */
    bool is_copying;
    bool is_closing; /* under the worker's mutex, as are the next three */
    uint64_t backlog;
    struct state_space space;
    struct state_store_outcome outcome;
    struct state_reader *reader;
    struct row_thread row_threads[ROW_THREADS + URGENT_THREADS];
    struct worker_job *read_rows;  /* the newest first; under the worker's mutex */
    struct worker_job *taken_rows; /* the oldest first; loop thread only */
};

static inline struct state_job *state_job_of(struct worker_job *job)
{
    return (struct state_job *)job;
}

/* ---- The thread's side: state_store_jobs.c ---- */

/* The worker's on_jobs and on_idle (worker.h); context is the store. */
void state_jobs_run(struct worker_job *first, void *context);
bool state_jobs_tidy(void *context);

/* Before the thread runs, and once it has ended. */
MUST_CHECK enum result state_jobs_open(struct state_store *store);
void state_jobs_close(struct state_store *store);

/* For a thread that has ended: gives up what was begun, and makes a copy that waited for it, of
 * what there is. */
void state_jobs_end(struct state_store *store);

void state_jobs_hand_back(struct state_store *store, struct state_job *job);

/* Ends the threads of state_store_rows.c, and drops what they have read. */
void state_rows_stop(struct state_store *store);

/* ---- Copies and visits: state_store_readers.c ---- */

void state_readers_add(struct state_store *store, struct state_job *job);

/* After every job: unless a save is under way, assigns the present state to new readers. */
void state_readers_admit(struct state_store *store);

/* Does a bounded amount of work for the first reader. False: none is ready for that. */
bool state_readers_step(struct state_store *store);

/* Serves all readers now. No save may be under way. */
void state_readers_finish(struct state_store *store);

#endif
