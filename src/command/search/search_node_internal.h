/* search_node_internal.h -- what the search_node*.c files and t_ft_query.c share. */
#ifndef QUORUM_COMMAND_SEARCH_SEARCH_NODE_INTERNAL_H
#define QUORUM_COMMAND_SEARCH_SEARCH_NODE_INTERNAL_H

#include "base/slot_set.h"
#include "command/search/live_index.h"
#include "command/search/search_node.h"
#include "kv/keyspace/keyspace_watcher.h"

/* How long FT.INFO, and a command that cannot wait for later turns, wait for a build. */
enum { SEARCH_BRIEF_WAIT_MS = 100 };

struct index_list {
    struct live_index **items;
    uint32_t count;
    uint32_t capacity;
};

struct search_node {
    struct search_site site;
    struct key_walk walks[KEY_WALKS];
    struct watcher watcher;
    bool must_review;          /* the indexes may differ from the catalog, or be stale */
    bool is_off;               /* json-and-search is no, so no index has contents */
    uint32_t level;            /* the feature level at the last review */
    bool is_newly_attached;    /* the builds for this keyspace have not all ended once */
    struct index_list indexes; /* in the order of their names */
    struct index_list retired;
    uint64_t notes_count;    /* of changed keys at their indexes, since the last pause */
    uint64_t hidden_changes; /* how often other slots were hidden */

    struct list jobs;
    uint32_t jobs_count;
    uint32_t paused_count; /* jobs that have a fiber */
    uint64_t job_bytes;
    uint64_t optional_bytes;   /* the part of job_bytes in optional rounds */
    uint64_t hurried_until_us; /* short queries have lately met paused ones */
    uint64_t paused_at_us;     /* the end of the last slice of those */
    uint64_t completions;      /* search_node_completions */
    bool has_completed;        /* a job has become done in this turn */

    const struct slice *brief; /* of the handler that is running; NULL: it has none */
    struct cursors *cursors;   /* NULL until they are needed */
};

enum job_state {
    JOB_READY,   /* its stage has not begun, or has to begin again */
    JOB_WAITING, /* for its index; it has no fiber meanwhile */
    JOB_RUNNING,
    JOB_DONE, /* with its stage, or with an error */
};

/* Why a stage was stopped without an error. */
enum job_interruption { JOB_UNINTERRUPTED, JOB_MUST_WAIT, JOB_MUST_RESTART };

/* A part for another node names the slots of its instant, so that a move need not restart it. */
struct part_slots {
    struct slot_set served;
    struct slot_set hidden;
    bool has_hidden;
};

struct search_job {
    struct list link;
    struct search_node *node;
    const struct search_form *form;
    struct live_index *index; /* NULL: it merges parts */
    /* Its own if it merges parts. Otherwise those of the index when its collection began. */
    struct schema *schema;
    struct slice definition;
    /* Not NULL: it runs on the stack of this command, and pauses only through its meter. */
    const struct command_context *caller;
    enum job_state state;
    enum job_interruption interruption;
    bool is_finishing;        /* the second stage; the first one collects the part */
    bool is_optional;         /* its round is optional (search_inquiry.h) */
    bool must_give_way;       /* see search_node_end_query */
    uint32_t failed_attempts; /* to end without a pause, while too many other jobs were paused */
    struct value_wait wait;   /* in search_run_load */
    uint32_t wanted_hits;     /* by search_run_look_ahead */
    struct search_task task;
    struct search_error error;

    struct text_list arguments;
    struct text_list parts;
    struct slice user;
    void *texts;         /* holds the arguments and the user */
    void *part_texts;    /* holds the parts */
    uint64_t text_bytes; /* of texts and part_texts */
    struct search_inquiry inquiry;
    uint64_t applied_index; /* when it was created */
    struct buf part;
    struct buf out;
    struct reply reply;
    uint64_t counted_bytes; /* its share of job_bytes */

    uint64_t begun_ms;
    uint64_t timeout_at_ms;
    uint64_t steps_max;
    uint64_t steps_option; /* command-max-steps */
    uint64_t paid_steps;   /* to the caller's meter */

    bool describes;      /* it does not need a complete build */
    uint64_t syncs_seen; /* that began before it did; only a later one has all its writes */
    uint32_t fields;     /* how many of the index's first fields it needs */
    const struct search_index *contents; /* a view at its instant, while it reads the index */
    struct instant instant;
    /* These outlive the instant, so that the part can be checked before it is used. */
    bool has_seen_index;
    uint64_t hidden_changes;
    struct part_slots *slots; /* NULL: the job also makes the reply */
    int64_t next_expiry_ms;   /* of all documents at the instant */
    int64_t horizon_ms;       /* what expires until then must not be returned (keyspace_probe.h) */
};

/* ---- search_node.c ---- */

/* Finds an index by its name, after the indexes were made to match the catalog. */
struct live_index *search_node_find(struct search_node *node, struct slice name);

/* ---- search_node_job.c: one job ---- */

/* Copies the context's arguments and the parts. NULL: there are too many jobs. */
struct search_job *search_job_create(const struct command_context *context,
                                     const struct search_form *form, struct live_index *index,
                                     struct text_list parts);

/* Gives a new job the contents of an inquiry. */
void search_job_take_inquiry(struct search_job *job, struct search_inquiry *inquiry);

/* Begins the second stage, whose reply is meant for this one. */
void search_job_begin_finish(struct search_job *job, const struct reply *reply);

/* Starts or continues a job that is ready or running, until a monotonic time. */
void search_job_run(struct search_job *job, uint64_t end_us);

/* Lets a job read its index: at the instant of the sync that was reached, or else at present. */
void search_job_admit(struct search_job *job);
/* Whether the fields that it needs are being built. */
static inline bool search_job_awaits_build(const struct search_job *job)
{
    return job->fields > job->index->whole_fields;
}
/* Sets job.slots, if it has them, to the present ones. */
void search_job_note_slots(struct search_job *job);
/* The slots whose keys must not match; NULL: none. */
const struct slot_set *search_job_hidden_slots(const struct search_job *job);
void search_job_stop_reading(struct search_job *job);

/* Whether the part that it has or is collecting must not be used. */
bool search_job_is_outdated(const struct search_job *job);

/* Discards its work. It is then ready, or has failed because request-timeout has passed. */
void search_job_restart(struct search_job *job);

/* Discards its work. It is then done, and its error is the caller's to set. */
void search_job_stop(struct search_job *job);
/* Frees a failed job's copies of the shards' partial results. */
void search_job_free_parts(struct search_job *job);

/* Sets the error of a job that cannot wait for its index any longer. */
void search_job_explain_wait(struct search_job *job);

/* Returns false, and sets the error, if the time of its TIMEOUT option has come. */
bool search_job_is_in_time(struct search_job *job, uint64_t now_ms);

/* ---- search_node_round.c ---- */

/* Each runs a stage of the job's form. It first completes the run or the parts from the inquiry. */
MUST_CHECK bool search_job_collect(struct search_job *job, struct search_run *run);
MUST_CHECK bool search_job_finish(struct search_job *job, const struct search_parts *given);

/* As search_index_find, and it adds the search to the run's profile. */
MUST_CHECK bool search_run_measure(const struct search_run *run, const struct search_index *index,
                                   struct index_search *search, struct hits *out);

/* ---- t_ft_query.c ---- */

/* Takes the job that an earlier run of the command has left. NULL: there is none. */
struct search_job *search_query_take_job(const struct command_context *context);

/* The handler of a query, which works until a monotonic time. Unless it continues a job, it takes
 * ownership of the inquiry's contents. A round that refills a cursor replies only with an error. */
void search_query_run(struct command_context *context, struct search_inquiry *inquiry,
                      uint64_t end_us);

/* ---- search_node_schedule.c: all jobs ---- */

/* Works on an index, and admits the jobs that have waited for it. */
void search_jobs_work_on(struct search_node *node, struct live_index *index, uint64_t end_us);

/* Does what it can for a job that is not done, until a monotonic time. */
void search_jobs_advance(struct search_job *job, uint64_t end_us);

/* Restarts the jobs that read an index. */
void search_jobs_evict(struct search_node *node, const struct live_index *index);

/* Stops the jobs of an index that is about to be retired. Their handlers start over. */
void search_jobs_abandon(struct search_node *node, const struct live_index *index);

/* Restarts outdated jobs, and ends the waits that are over. */
void search_jobs_review(struct search_node *node);

void search_jobs_run(struct search_node *node);
bool search_jobs_have_work(const struct search_node *node);
uint64_t search_jobs_due_ms(const struct search_node *node);

#endif
