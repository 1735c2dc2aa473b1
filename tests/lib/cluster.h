/* cluster.h -- a cluster of real processes on this machine, and what can be done to its nodes.
 *
 * Nodes are called node-1, node-2, ... and are counted from 0 here. Each has a data directory and a
 * log file under the cluster's directory, and three ports that were free when it was made. A node
 * dies with the process that started it (PR_SET_PDEATHSIG), so start and restart nodes from the
 * main thread only. What goes wrong fails the test (check.h); nothing here returns an error.
 *
 * A struct cluster is one Raft group. A sharded cluster is an array of them, and a function
 * concerns one shard unless its comment says otherwise.
 */
#ifndef QUORUM_TESTS_LIB_CLUSTER_H
#define QUORUM_TESTS_LIB_CLUSTER_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

enum {
    CLUSTER_NODES_MAX = 8,
    CLUSTER_SHARDS_MAX = 3,
    CLUSTER_OPTIONS_MAX = 16,
    CLUSTER_PATH_BYTES = 512,
    /* The longest wait without progress on a busy machine. patience.h has a stricter limit. */
    CLUSTER_PATIENCE_MS = 60000,
};

/* For tests that expect no request to time out. It is below REDIS_CLIENT_TIMEOUT_MS. */
#define CLUSTER_PATIENT_REQUESTS "--request-timeout=45000"

struct cluster_node {
    char name[16];
    char data[CLUSTER_PATH_BYTES + 16];
    char log[CLUSTER_PATH_BYTES + 24];
    uint16_t raft_port, http_port, redis_port;
    char join[64];      /* the value of --join, in the place of --peers; "": as all others */
    char announce[64];  /* the value of --announce-raft; "": none */
    char option[32];    /* a further argument for this node alone; "": none */
    const char *binary; /* of another version; NULL: the cluster's */
    pid_t pid;          /* 0: not running */
    bool is_paused;
    bool is_outside; /* no member (yet, any more): is not asked whether it agrees */
};

struct cluster {
    char binary[CLUSTER_PATH_BYTES];
    char directory[CLUSTER_PATH_BYTES];
    char peers[512];                          /* the value of --peers */
    const char *options[CLUSTER_OPTIONS_MAX]; /* further options for every node, up to NULL */
    struct cluster_node nodes[CLUSTER_NODES_MAX];
    uint32_t nodes_count;
    struct cluster *shards; /* all shards, this one among them; NULL without shards */
    uint32_t shards_count;
};

struct cluster_topology {
    uint32_t shards_count;
    uint32_t nodes_counts[CLUSTER_SHARDS_MAX];
};

/* Makes the directory, chooses ports and writes the members' list; starts nothing. */
void cluster_init(struct cluster *cluster, const char *binary, const char *directory,
                  uint32_t nodes_count);

/* Calls cluster_init for each shard. Every node's redis_port serves plain clients for all keys. */
void cluster_init_shards(struct cluster *shards, const char *binary, const char *directory,
                         struct cluster_topology topology);

/* Returns the shard at this place of the array. Without shards, that is the cluster itself. */
struct cluster *cluster_shard(struct cluster *cluster, uint32_t place);

/* Adds "--name=value" for the nodes of all shards, from their next start. The text is borrowed. */
void cluster_add_option(struct cluster *cluster, const char *option);

/*
 * Makes a further node, which is started with --join and the Raft address of node through, and
 * returns its number. Starts nothing. It is outside until the test says otherwise.
 */
uint32_t cluster_add_node(struct cluster *cluster, uint32_t through);

/* Starts the members of all shards that do not run, and does not wait. */
void cluster_launch_all(struct cluster *cluster);

/* Waits until all shards have a leader. New shards get equal ranges of slots, in array order. */
void cluster_wait_ready(struct cluster *cluster);

/* Calls cluster_launch_all and cluster_wait_ready. */
void cluster_start(struct cluster *cluster);

/* Starts one node and does not wait for anything. */
void cluster_launch(struct cluster *cluster, uint32_t node);

/* Starts one node, and waits until it answers and knows a leader. */
void cluster_restart(struct cluster *cluster, uint32_t node);

/* Waits until a node that was launched answers, whether it knows a leader or not. */
void cluster_wait_answer(struct cluster *cluster, uint32_t node);

/* Waits until a node answers a read: it has its state, and reaches a leader. */
void cluster_wait_served(struct cluster *cluster, uint32_t node);

/* kill -9, and waits for the end. */
void cluster_kill(struct cluster *cluster, uint32_t node);

/* SIGTERM without waiting. */
void cluster_ask_to_stop(struct cluster *cluster, uint32_t node);

/* Waits until a node has ended by itself; returns its exit status, or 128 and the signal. */
int cluster_wait_end(struct cluster *cluster, uint32_t node);

/* Sends SIGTERM. The node must exit with 0, and may be idle for at most 5 s before that. */
void cluster_stop(struct cluster *cluster, uint32_t node);

/* kill -9 for all that run. */
void cluster_kill_all(struct cluster *cluster);

/* SIGSTOP, once the process has stopped; SIGCONT. */
void cluster_pause(struct cluster *cluster, uint32_t node);
void cluster_resume(struct cluster *cluster, uint32_t node);

/* Whether a node is a member that runs, unpaused. */
bool cluster_is_serving(const struct cluster *cluster, uint32_t node);

/* Waits until all members that run, unpaused, agree on a leader that is one of them. */
uint32_t cluster_wait_leader(struct cluster *cluster);

/* The next running node after one, round about. */
uint32_t cluster_other(const struct cluster *cluster, uint32_t node);

/* Copies a field of a node's INFO raft; false when the node does not answer. */
bool cluster_get_raft_field(struct cluster *cluster, uint32_t node, const char *field,
                            char text[64]);

/* The same for a field that is a number in any section; the node must answer and have it. */
uint64_t cluster_get_number(struct cluster *cluster, uint32_t node, const char *field);

/* Waits until a field of INFO raft is this. */
void cluster_wait_raft_field(struct cluster *cluster, uint32_t node, const char *field,
                             const char *value);

/* The path of a file in a node's data directory. */
void cluster_path(const struct cluster *cluster, uint32_t node, const char *file,
                  char path[CLUSTER_PATH_BYTES + 64]);

/*
 * Waits until all running members have applied the same entries, and checks that their state hash
 * and their content are the same; fails at once when two nodes differ at the same index. Does so
 * for each shard.
 */
void cluster_check_agreement(struct cluster *cluster);

/* How often text occurs in a node's log file. */
uint32_t cluster_count_in_log(const struct cluster *cluster, uint32_t node, const char *text);

/* Waits until text occurs in a node's log file. */
void cluster_wait_for_log(const struct cluster *cluster, uint32_t node, const char *text);

/* A port on which nobody listens, and that no other test takes while this process lives. */
uint16_t cluster_free_port(void);

#endif
