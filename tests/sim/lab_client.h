/* lab_client.h -- clients in the lab: they do what a Redis connection in net does.
 *
 * Commands are offered in order; one that stalls, and all behind it, wait until the session is
 * touched. Replies are cut out of the session's output one by one.
 */
#ifndef QUORUM_TESTS_SIM_LAB_CLIENT_H
#define QUORUM_TESTS_SIM_LAB_CLIENT_H

#include "base/buf.h"
#include "base/list.h"
#include "sim/lab.h"

struct lab_client;

/* What the test is told; each may be NULL. Calls come in the order of the commands. */
struct lab_client_hooks {
    void (*on_taken)(struct lab_client *client); /* the executor has the oldest waiting command */
    void (*on_reply)(struct lab_client *client, struct slice reply);
    void (*on_closed)(struct lab_client *client); /* by the server, or the node crashed */
};

struct lab_client {
    struct list link;
    struct lab_node *node;
    struct session *session; /* NULL: not connected */
    struct buf waiting;      /* commands not taken, as batch_put_command */
    bool is_stalled;
    bool is_slow;
    bool is_raw; /* set by a test that takes the session's output itself, because it is not RESP */
    struct buf replies; /* all replies, when there is no on_reply */
    struct buf heard;   /* what lab_client_hear returned last */
    uint32_t replies_count;
    struct lab_client_hooks hooks;
    void *context; /* the test's own */
    bool is_plain; /* for lab_client_reopen: it uses the plain port, and knows nothing of shards */
    bool has_forwarded;    /* some command was being forwarded when its newest one was taken */
    bool has_second_run;   /* that was not so, but the command has met a lock and become a call */
    uint64_t blocked_ms;   /* the last time that it was waiting for an element */
    uint64_t loaded_ms;    /* by its node: when the disk restarted the timeout of a read */
    uint64_t round_ms;     /* by its node's clock: when its script last fetched further keys */
    uint64_t restarted_ms; /* round_ms, once that script has lost its locks */
};

/* Connects to a node that is up. hooks may be NULL. The lab closes what is left at its end. */
void lab_client_open(struct lab_client *client, struct lab_node *node,
                     const struct lab_client_hooks *hooks);

/* The same for a client that is zeroed or was connected before. It keeps is_plain. */
void lab_client_reopen(struct lab_client *client, struct lab_node *node,
                       const struct lab_client_hooks *hooks);

/* The same by the Sentinel port. */
void lab_client_open_sentinel(struct lab_client *client, struct lab_node *node);

/* The same as one HTTP request. */
void lab_client_open_http(struct lab_client *client, struct lab_node *node);

/* From now on it takes only a few replies a turn of its node: the reads behind them are answered
 * that much later. */
void lab_client_slow_down(struct lab_client *client);

/* The client breaks the connection, whatever is under way. */
void lab_client_close(struct lab_client *client);

/* Frees what the client holds. */
void lab_client_deinit(struct lab_client *client);

/* Sends one command: by arguments, or as words separated by single spaces ('' is an empty one). */
void lab_client_send(struct lab_client *client, const struct slice *arguments,
                     uint32_t arguments_count);
void lab_client_say(struct lab_client *client, const char *words);

/* Runs the lab for ms and returns everything replied since the last call, NUL-terminated. */
const char *lab_client_hear(struct lab_client *client, uint64_t ms);

/* Both: says the words, and returns what is replied within ms. */
const char *lab_client_ask(struct lab_client *client, const char *words, uint64_t ms);

/* For the lab: what happens to a node's clients after a turn, when it ran again
 * after a pause, at a crash, at the end. */
void lab_clients_serve(struct lab_node *node);
/* Whether a slow one has taken what it had, and waits for replies that were held back. */
bool lab_clients_have_room(const struct lab_node *node);
void lab_clients_offer(struct lab_node *node);
void lab_clients_lose(struct lab_node *node);
void lab_clients_close(struct lab *lab);

#endif
