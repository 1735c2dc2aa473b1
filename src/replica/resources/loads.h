/* loads.h -- private: the reads of cold values that are under way (kv/keyspace/keyspace_cold.h).
 *
 * This is the keyspace's loader. The host reads rows in other threads, and reports each one through
 * replica_on_row_read. Their number and their bytes are bounded.
 *
 * The loads of read commands wait in a queue, first come, first served. The host gets only as many
 * of them as the disk completes promptly, so that all other loads pass them. Those other loads are
 * not queued: a caller that is refused asks again in a later turn. A few loads of small reads may
 * pass the queue too. A waiting read is attached to one load, whose arrival wakes it.
 */
#ifndef QUORUM_REPLICA_RESOURCES_LOADS_H
#define QUORUM_REPLICA_RESOURCES_LOADS_H

#include "base/histogram.h"
#include "base/list.h"
#include "kv/keyspace/keyspace_cold.h"

struct command;
struct load;
struct replica;

enum { LOADS_MAX = 1024, LOADS_LONE_MAX = 4 /* the cold values of a small read */ };

struct loads {
    struct loader loader;
    struct load *by_number[LOADS_MAX];
    struct load *by_hash[LOADS_MAX];
    struct list all; /* those that the host has, the oldest first */
    struct list queue;
    struct list lone;    /* the queued loads of small reads */
    struct list for_log; /* those that entries wait for, in the order of the entries */
    bool is_detached;
    uint32_t count;
    uint32_t next_number;
    uint64_t bytes;
    uint32_t counts[LOAD_RANKS];
    uint32_t window; /* how many loads from the queue the host may have */
    uint32_t queued_count;
    uint64_t queued_bytes;
    struct load *awaited;   /* the load that should arrive last, since loads_begin_look */
    uint64_t look_orders;   /* the value of orders at loads_begin_look */
    uint32_t lone_count;    /* of the orders since then with LOAD_FOR_LONE_READ */
    uint64_t counted;       /* orders with LOAD_COUNT_ONLY */
    uint64_t oldest_us;     /* when the oldest load in flight became the oldest */
    uint64_t arrival_us;    /* the last turn in which a row arrived */
    uint64_t arrival_turns; /* the number of such turns */
    uint64_t entry_index;   /* whose values are being ordered; 0: none */
    uint64_t orders;        /* ever */
    uint64_t pauses;        /* turns in which a command waited for a value */
    uint64_t
        blocking_reads; /* that have held up the event loop of a running node, apart from digests */
    struct histogram durations_us;
};

const struct loads *loads_of(const struct replica *replica);

/* A read that waits for values. Zeroed memory has not looked for them yet. */
struct load_wait {
    uint64_t orders;   /* loads that it has caused for the keys in its arguments */
    uint32_t rounds;   /* its looks that ordered an indirect load, or all missing values */
    bool passes_queue; /* it has had its turn, or it holds locks */
    struct list link;  /* among the waits of a load */
    void (*wake)(struct replica *replica, struct load_wait *wait); /* NULL: it is not parked */
};

/* Whether a read that is its client's only request is small enough to pass the queue. */
bool loads_is_small(const struct command *command, uint32_t arguments_count);
/* How many more loads the queue can take and still start them soon. */
uint64_t loads_room(const struct replica *replica);
/* Between these two calls, a read that could run orders its values with the returned rank. */
enum load_rank loads_begin_look(struct replica *replica, struct load_wait *wait, bool is_lone);
void loads_end_look(const struct replica *replica, struct load_wait *wait, bool is_lone,
                    const struct value_request *request);

/* Parks a read that lacks values. Call it directly after loads_end_look. wake is called once, when
 * the read should check its values again, and must only schedule that check. Returns false if no
 * load is in flight, because nothing would wake the read. */
MUST_CHECK bool loads_park(struct replica *replica, struct load_wait *wait,
                           void (*wake)(struct replica *replica, struct load_wait *wait));

/* Whether its values seem to be dropped as fast as they come, so that it should stop waiting. */
static inline bool load_wait_is_in_vain(const struct load_wait *wait, uint64_t orders_max)
{
    enum { ROUNDS_MAX = 9 };
    return wait->orders > orders_max || wait->rounds > ROUNDS_MAX;
}

static inline bool load_wait_is_parked(const struct load_wait *wait)
{
    return wait->wake != NULL;
}

static inline void load_wait_cancel(struct load_wait *wait)
{
    if (load_wait_is_parked(wait)) {
        list_remove(&wait->link);
        wait->wake = NULL;
    }
}

/* Starts the queued loads that fit within the limits. Call it after each pause of a command, which
 * can leave loads in the queue and none in flight (cold_limit_holds_reads). */
void loads_serve_queue(struct replica *replica);

/* Returns the later of since_ms and the disk's last progress. A read's timeout counts from then. */
uint64_t loads_progress_ms(const struct replica *replica, uint64_t since_ms);

/* For a forked process, which has no threads: from now on, every load blocks. */
void loads_detach(struct replica *replica);

void loads_init(struct replica *replica);
void loads_deinit(struct loads *loads);

/* The keyspace is new, or has lost all data: what is under way is of no use. */
void loads_attach(struct replica *replica);

/* Whether a value of this entry or of an earlier one is still being read. */
bool loads_hold_entry(const struct loads *loads, uint64_t index);

/* The bytes that may be under way. */
uint64_t loads_bytes_max(const struct replica *replica);

#endif
