/* sim_route.h -- how the simulation's clients find a node, and follow MOVED if there are shards.
 *
 * With shards, most keys have one of a few hash tags. A cluster client remembers the node of the
 * last MOVED in a field moved_to, sends nothing more, and goes there once all its commands are
 * answered. A plain client uses any node, and must never get MOVED.
 */
#ifndef QUORUM_TESTS_SIM_SIM_ROUTE_H
#define QUORUM_TESTS_SIM_SIM_ROUTE_H

#include "sim/sim_client.h"

/* Recorders and tenants use all of them. */
enum sim_tag { SIM_TAG_CLIENTS, SIM_TAG_TYPED, SIM_TAG_RETRIER, SIM_TAGS };

/* What is appended to a key; "" without shards. */
const char *sim_route_tag(const struct sim *sim, uint32_t tag);

/* With shards: whether a new client is to be a plain one (lab_client.is_plain). */
bool sim_route_draw_plain(struct sim *sim);

/* Call this often, so that the checks know when the node has applied a shard's removal. */
void sim_route_note_removal(struct lab_node *node);

/* Whether the reply is MOVED, TRYAGAIN, or the refusal of a removed shard. While there are no
 * faults, this also fails on the errors of faults, and on TRYAGAIN for a plain client, unless its
 * command is from before the second shard. */
bool sim_route_is_refused(struct sim *sim, const struct lab_client *client, struct slice reply,
                          struct lab_node **moved_to);

/* Whether a plain client's command went into its node's log before the cluster had a second shard.
 * A script of that command cannot reach the other shards, and may get one of these errors. */
bool sim_route_is_local(const struct lab_client *client);
bool sim_route_is_unreached_key(struct slice reply);

/* A cluster client's command is forwarded too if it meets a shared lock. */
bool sim_route_is_forwarded(const struct lab_client *client);
/* By how much a command has waited too long. A forwarded one counts from the reply before it, and
 * its last try, its decision and its FINISH may together take one more request-timeout. Long
 * commands and busy links may hold it up further. running_ms, the work on the client's own
 * commands, does not count (docs/limits.md). Only waited_ms is measured by the node's clock. */
uint64_t sim_route_late_ms(const struct sim *sim, const struct lab_client *client,
                           uint64_t waited_ms, uint64_t taken_ms, uint64_t running_ms);
/* Whether the node is working on a long command of this client, which never times out then. */
bool sim_route_is_running(const struct lab_client *client);

/* Closes the connection of a redirected client. False: it must wait for its answers first. */
bool sim_route_follow(struct lab_client *client, const struct lab_node *moved_to,
                      uint32_t unanswered);

/* The node for the next connection, which may be down. It clears moved_to. */
struct lab_node *sim_route_draw(struct sim *sim, struct lab_node **moved_to);

/* As lab_client_ask, but returns as soon as there is a reply. */
const char *sim_route_ask(struct lab_client *client, const char *words, uint64_t ms);

#endif
