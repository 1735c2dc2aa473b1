/* cold_reads.h -- private: a read waits in its own queue for values that are not in memory.
 *
 * It orders them when it is admitted, so that the disk works during its round, and on the reads of
 * a pipeline at once. Other clients and the log go on meanwhile. If its values are dropped again
 * before all have come, it stops waiting, and pauses the node's work for them.
 */
#ifndef QUORUM_CLIENT_REQUEST_COLD_READS_H
#define QUORUM_CLIENT_REQUEST_COLD_READS_H

#include <stdbool.h>
#include <stdint.h>

#include "replica/resources/loads.h"

struct request;
struct session;
struct slice;

/* Of a session. Zeroed memory does not wait. */
struct cold_reads {
    uint64_t coolings;      /* keyspace_coolings when the queue was last empty */
    struct load_wait loads; /* of the read at the head of the queue, since it got there */
    uint64_t since_ms;      /* from when its timeout counts; 0: it has not waited for a value */
    uint64_t free_ms; /* until then, the queue waited for the client or for earlier cold reads */
    uint32_t count;   /* of the queued reads that were cold when they were admitted */
    bool is_pipeline; /* count has exceeded LOADS_LONE_MAX since the queue was last empty */
    struct load_wait write_loads; /* of the write that is being admitted */
    bool wants_look_ahead;        /* session_wants_look_ahead */
};

/* The stream entries that this node's writes in flight will take, or somewhat more. The newer
 * counts replace the older ones when until_index is applied. Zeroed memory has none. */
struct cold_writes {
    struct entry_counts older;
    struct entry_counts newer;
    uint64_t until_index;
};

#define COLD_READS_ERROR                                                                           \
    "CLUSTERDOWN this node's disk has not returned a value within request-timeout. The command "   \
    "was not run: try another node"

/* For a read that is about to be queued: orders its values, and sets request.is_cold. */
void cold_reads_admit(struct session *session, struct request *request,
                      const struct slice *arguments);

enum cold_verdict {
    COLD_READY,
    COLD_WAITS,   /* the arrival of its values resumes the session */
    COLD_PAUSES,  /* run it where the node can pause */
    COLD_OVERDUE, /* the disk has made no progress for request-timeout */
};

/* For the read at the head of the queue. */
enum cold_verdict cold_reads_judge(struct session *session, const struct request *request);

/* Requests the cold values that a command needs, with the settings in `values`. Returns `values`
 * with the outcome filled in. */
struct value_request cold_reads_want(const struct session *session, const struct request *request,
                                     const struct slice *arguments, struct value_request values);

/* The command that was offered has been taken or refused. */
static inline void cold_reads_end_write(struct cold_reads *reads)
{
    if (reads->write_loads.passes_queue) {
        load_wait_cancel(&reads->write_loads);
        reads->write_loads = (struct load_wait){0};
    }
}

/* Advances since_ms of a waiting read to the time of the disk's last progress. */
void cold_reads_note_progress(struct session *session);

/* That read leaves the queue. */
static inline void cold_reads_pass_on(struct cold_reads *reads, bool was_cold, uint64_t now_ms)
{
    reads->free_ms = reads->since_ms != 0 ? now_ms : reads->free_ms;
    reads->count -= was_cold;
    load_wait_cancel(&reads->loads);
    reads->loads = (struct load_wait){0};
    reads->since_ms = 0;
}

#endif
