/* entry_decision.h -- log entries that decide the outcome of an earlier entry.
 *
 * A replay that stops after an entry (replica/replay/replay.h) must keep these later entries, or
 * the earlier entry would not do what it did in the cluster. They are moved to lower indexes, so
 * such an entry must not depend on its own index, and must change nothing else.
 */
#ifndef QUORUM_WIRE_ENTRY_DECISION_H
#define QUORUM_WIRE_ENTRY_DECISION_H

#include "raft/raft.h"

/* The index of the earlier entry whose outcome this entry decides, or 0. */
uint64_t entry_decided_index(const struct raft_entry *entry);

#endif
