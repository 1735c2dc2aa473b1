/* sim_recorded.h -- what recorders (sim_recorder.h) ask: commands and transactions, drawn by chance
 * over the few keys that all of them share, as words of a history (linear/history.h).
 */
#ifndef QUORUM_TESTS_SIM_SIM_RECORDED_H
#define QUORUM_TESTS_SIM_SIM_RECORDED_H

#include "linear/history.h"
#include "sim/sim_client.h"

enum {
    SIM_WORDS_MAX = 40, /* of a transaction; a command has 7 at the most */
    SIM_WORD_BYTES = 40,
};

/* What recorders share. */
struct sim_record {
    struct sim *sim;
    struct history history;
    uint64_t time;       /* counts events */
    uint64_t values;     /* given out */
    uint64_t epoch;      /* of the keys */
    uint64_t ends_ms;    /* when that is over */
    uint32_t unknown;    /* outcomes in this epoch */
    uint32_t tag;        /* of the keys that are drawn next: sim_route.h */
    bool favours_queues; /* Most commands with scattered keys are pushes and pops. */
    bool is_scattered;   /* the next request draws a tag for each of its keys instead */
    /* Drawn by the seed. */
    uint32_t keys_count;
    uint32_t recorders_count;
    uint64_t pace_ms;               /* between requests, on average half of it */
    uint64_t joint_per_mille;       /* requests that name several keys */
    uint64_t container_per_mille;   /* the others that are about a list, a set or the like */
    uint64_t transaction_per_mille; /* requests that are transactions, some with WATCH */
    uint64_t retry_per_mille;       /* requests of unknown outcome that are sent again */
    uint64_t hangup_per_mille;      /* turns that break the connection */
};

/* A request. It is several commands on the wire when it is a transaction, or when WATCH comes
 * before it; the reply to the last one is what counts. */
struct sim_recorded {
    char words[SIM_WORDS_MAX][SIM_WORD_BYTES];
    uint32_t words_count;
    bool is_read;
    bool watches;     /* a GET behind a WATCH of its key */
    bool is_watched;  /* a transaction after that */
    uint32_t retries; /* of the same words */
    uint64_t begin;
    uint32_t sent, taken, answered; /* commands on the wire */
    bool is_hampered;               /* one before the last was refused */
    uint64_t taken_ms;              /* the last that was taken */
    uint64_t paused_ms;             /* of its node, in all, when it was */
    uint64_t running_ms;            /* since then, a command of its own client waited for a value */
};

/* What a recorder's connection watches. */
struct sim_watch {
    bool is_set;
    bool is_known; /* the key's value was read since: */
    bool is_there;
    uint64_t epoch;
    char key[SIM_WORD_BYTES];
    char value[SIM_WORD_BYTES];
};

bool sim_recorded_is_transaction(const struct sim_recorded *request);

/* Fills an empty request. only_reads: with one that never changes a value. */
void sim_recorded_draw(struct sim_record *record, bool only_reads, struct sim_recorded *request);

/* A transaction that may be done only while the watched key is as it was read; watch->is_known. */
void sim_recorded_draw_watched(struct sim_record *record, const struct sim_watch *watch,
                               struct sim_recorded *request);

/* GET, SMEMBERS and the like: reads all of one key, whose type has this letter. */
void sim_recorded_read_all(const struct sim_record *record, char letter, uint32_t key,
                           struct sim_recorded *request);

/* Sends the request's commands. unwatches: the connection watches something else. */
void sim_recorded_send(struct sim_recorded *request, bool unwatches, struct lab_client *client);

#endif
