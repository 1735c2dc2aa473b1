/* search_site.h -- what the indexes and queries of a node share: its keyspace, clock and fibers. */
#ifndef QUORUM_COMMAND_SEARCH_SEARCH_SITE_H
#define QUORUM_COMMAND_SEARCH_SEARCH_SITE_H

#include "base/list.h"
#include "command/search/key_routes.h"
#include "kv/keyspace/keyspace_cold.h"
#include "search/search_work.h"

struct fiber;
struct key_walk;

struct search_host {
    void *context;
    uint64_t (*now_us)(void *context); /* monotonic */
    /* The bytes by which search_node_lasting_bytes may still grow before builds pause. */
    uint64_t (*find_room)(void *context);
    /* The bytes that all queries together may take for a moment. */
    uint64_t (*find_query_room)(void *context);
    uint64_t (*request_timeout_ms)(void *context);
    /* As meter_host.pause, for a write that has no meter. May be NULL. */
    void (*pause)(void *context);
};

enum {
    SEARCH_SLICE_US = 1000,
    SEARCH_SLICE_STEPS = 1000 * 1000,
    SEARCH_LOOK_STEPS = 10 * 1000, /* between two readings of the clock */
    SEARCH_IDLE_FIBERS_MAX = 4,
    /* JSON documents and queries nest at most 128 deep. Untouched pages take no memory. */
    SEARCH_STACK_BYTES = 1024 * 1024,
};

struct search_site {
    struct search_host host;
    struct keyspace *keyspace; /* NULL: the node has no data */
    uint64_t seed;
    uint64_t version_bytes; /* of all struct key_versions */
    uint64_t marks_count;   /* of all indexes */
    uint64_t index_bytes;   /* of all indexes, as live_index_touch has counted them */
    uint64_t lasting_bytes;
    struct key_routes routes;
    struct key_walk *walks; /* KEY_WALKS of them */
    /* Of struct live_index, so that no turn or write visits all indexes. */
    struct list busy;    /* all that have work, and possibly others */
    struct list debtors; /* those that writes wait for */
    struct fiber *idle_fibers[SEARCH_IDLE_FIBERS_MAX];
    uint32_t idle_count;
};

void search_site_deinit(struct search_site *site);

static inline uint64_t search_site_now_us(const struct search_site *site)
{
    return site->host.now_us(site->host.context);
}

static inline uint64_t search_site_now_ms(const struct search_site *site)
{
    return search_site_now_us(site) / 1000;
}

/* The bytes that all queries may take. Some work even when memory is used up. */
uint64_t search_site_query_room(const struct search_site *site);

/* Of work that needs a cold value (kv/keyspace/keyspace_cold.h). Zeroed memory does not wait. */
struct value_wait {
    bool is_waiting;
    uint64_t arrivals;
};

/* Orders the value of an item of database 0, which may be NULL. True: it is in memory. */
bool search_site_want(const struct search_site *site, const struct item *item, enum load_rank rank,
                      struct value_wait *wait);

/* Whether that work has no reason to try again yet. */
bool search_site_is_waiting(const struct search_site *site, const struct value_wait *wait);

/* A function that runs in slices. It has a fiber only while it is paused or running. */
struct search_task {
    struct search_site *site;
    void (*function)(void *context);
    struct search_work work; /* its context is that of the function */
    struct fiber *fiber;
    uint64_t end_us;
    uint64_t end_steps; /* a slice also ends here, because a simulated clock may stand still */
};

/* Starts or continues the function until a monotonic time. True: it has paused. */
bool search_task_run(struct search_task *task, uint64_t end_us);

/* For the function: whether its slice has ended at this time. */
static inline bool search_task_is_over(const struct search_task *task, uint64_t now_us)
{
    return now_us >= task->end_us || task->work.steps >= task->end_steps;
}

#endif
