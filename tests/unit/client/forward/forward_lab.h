/* forward_lab.h -- three shards without cluster-enabled, and calls between them that can be lost.
 *
 * The keys b, c and a belong to the shards 0, 1 and 2, and so do those with these hash tags.
 */
#ifndef QUORUM_TESTS_UNIT_CLIENT_FORWARD_FORWARD_LAB_H
#define QUORUM_TESTS_UNIT_CLIENT_FORWARD_FORWARD_LAB_H

#include "replica/call/calls.h"
#include "unit/replica/shard_lab.h"

/* shard_lab_close ends it. */
void forward_lab_open(uint32_t nodes_count);
/* The same with single nodes that know no higher level. */
void forward_lab_open_at(uint32_t level);

/* From now on, messages from this site are lost if they have a call of these kinds: a bit each. */
void forward_lab_lose_calls(uint32_t site, uint32_t kinds);
/* The same for all answers that go to a site, other than the echoes of heartbeats. */
void forward_lab_lose_answers(uint32_t site);
void forward_lab_heal(void);

/* The calls of a kind that have gone from one site to another since forward_lab_heal. */
uint32_t forward_lab_count(enum call_kind kind);

/* Of the leaders of all shards together. */
struct call_figures forward_lab_figures(void);
/* Runs until a shard has granted a lock. */
void forward_lab_run_to_lock(uint32_t site);
/* Fails the test unless all locks and decisions are gone within three seconds. */
void forward_lab_expect_idle(void);
/* Heals, expects that, checks the replay of each leader's log, and closes the lab. */
void forward_lab_close(void);

/* A site's client with numbered writes, whose transactions take exclusive locks. Their home is the
 * shard of the first key. */
struct lab_client *forward_lab_exclusive_client(uint32_t site);

/* Sends commands that are separated by semicolons, and returns all their replies. */
const char *forward_lab_ask(struct lab_client *client, const char *commands);
/* The test fails unless these are exactly the replies. Their line ends are written as spaces. */
void forward_lab_expect(struct lab_client *client, const char *commands, const char *replies);
/* Sends them without waiting. */
uint32_t forward_lab_say(struct lab_client *client, const char *commands);

#endif
