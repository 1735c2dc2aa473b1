/* state_facts.h -- what a saved state is of, as the replica calls what the storage does. */
#ifndef QUORUM_SERVER_STATE_FACTS_H
#define QUORUM_SERVER_STATE_FACTS_H

#include "replica/snapshot/snapshot_orders.h"
#include "storage/state/state_store.h"

/* What is borrowed stays borrowed. */
struct replica_state_meta state_facts_for_replica(const struct state_meta *meta);
struct state_meta state_facts_for_storage(const struct replica_state_meta *meta);

#endif
