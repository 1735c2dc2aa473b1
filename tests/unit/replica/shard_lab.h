/* shard_lab.h -- a sharded cluster in the lab (sim/lab_shards.h), for unit tests.
 *
 *     shard_lab_open(2, 1);
 *     shard_lab_expect(0, "SET a 1", "+OK\r\n");
 *     CU_ASSERT_EQUAL(shard_lab_move(SHARD_LAB_SLOT_A, 1), MOVE_DONE);
 *     shard_lab_expect(1, "GET a", "$1\r\n1\r\n");
 *     shard_lab_close();
 *
 * Sites register one after the other, so each has the shard number of its site. All nodes have
 * cluster-enabled, and shard 0 owns all slots at first.
 */
#ifndef QUORUM_TESTS_UNIT_REPLICA_SHARD_LAB_H
#define QUORUM_TESTS_UNIT_REPLICA_SHARD_LAB_H

#include "replica/shard/shards.h"
#include "sim/lab_client.h"
#include "sim/lab_shards.h"

/* The slots of the keys a and b, and of those with the hash tags {a} and {b}. */
#define SHARD_LAB_SLOT_A "15495"
#define SHARD_LAB_SLOT_B "3300"

extern struct lab_shards shard_lab;

/* Opens so many shards of so many nodes, and waits until all are members. */
void shard_lab_open(uint32_t shards_count, uint32_t nodes_count);
/* Fails the test if a lab has failed. */
void shard_lab_close(void);

/* Opens one more site, and waits for its leader. joins: a node for shard-of, or NULL. */
struct lab *shard_lab_add(const struct lab_options *options, const struct lab_node *joins);
/* Opens one more shard, and waits until it is a member. */
struct lab *shard_lab_grow(uint32_t nodes_count);

void shard_lab_run(uint64_t ms);

/* Waits for a site's leader. */
struct lab_node *shard_lab_leader(uint32_t site);
/* What that leader has applied. */
const struct shard_state *shard_lab_state(uint32_t site);

/* A site's own client. It connects to the leader whenever it has no connection. */
struct lab_client *shard_lab_client(uint32_t site);
/* Sends a command by that client, and waits up to 20 seconds for the reply. */
const char *shard_lab_ask(uint32_t site, const char *words);
/* The same. The test fails unless the reply begins with this text. */
void shard_lab_expect(uint32_t site, const char *words, const char *begin);
/* Both by any client. */
const char *shard_lab_ask_by(struct lab_client *client, const char *words);
void shard_lab_expect_by(struct lab_client *client, const char *words, const char *begin);

/* Asks for a move, and returns its number. It has hardly begun by then. */
uint64_t shard_lab_begin_move(const char *slots, uint32_t to);
/* Runs until a site's leader has applied that phase. */
void shard_lab_run_to_phase(uint32_t site, enum move_phase phase);
/* Runs until no move is left, nothing is purged, and every live member has the newest catalog.
 * Returns the outcome of the last move. */
enum move_outcome shard_lab_settle(void);
/* Begins a move, and settles. */
enum move_outcome shard_lab_move(const char *slots, uint32_t to);

/* From now on all messages with steps of these types are lost: a bit for each type. */
void shard_lab_lose_steps(uint32_t types);
/* The same for calls of these kinds. */
void shard_lab_lose_calls(uint32_t kinds);

#endif
