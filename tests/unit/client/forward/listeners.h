/* listeners.h -- two shards that forward commands, for the tests of waiting and listening clients.
 *
 * Shard 1 has the key a and those with the tag {a}. Shard 0 has all others.
 */
#ifndef QUORUM_TESTS_UNIT_CLIENT_FORWARD_LISTENERS_H
#define QUORUM_TESTS_UNIT_CLIENT_FORWARD_LISTENERS_H

#include "unit/replica/shard_lab.h"

enum { LISTENERS = 4 };

/* They are connected to one node of shard 0: a follower, if there is one. */
extern struct lab_client listeners[LISTENERS];

/* Opens shard 0 alone, and then adds shard 1. listeners_open does both. */
void listeners_open_alone(uint32_t nodes_count);
void listeners_add_shard(uint32_t nodes_count);
void listeners_open(uint32_t nodes_count);

/* The test fails unless a listener has got exactly this text within that time. A '|' stands for
 * the end of a line. */
void listeners_expect_within(uint32_t listener, const char *text, uint64_t ms);
/* The same within a tenth of a second. */
void listeners_expect(uint32_t listener, const char *text);
/* Sends a command first. */
void listeners_ask(uint32_t listener, const char *words, const char *text);

/* From now on all messages of these types between shards are lost: a bit for each type. */
void listeners_lose(uint32_t types);
/* The messages of a type that were sent since the shards were opened. */
uint64_t listeners_count_sent(enum shard_message_type type);

#endif
