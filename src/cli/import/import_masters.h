/* import_masters.h -- the masters of a Redis Cluster that is the source of an import.
 *
 * The masters' replication streams have no common order. They can be merged only while each key
 * stays with one master, so a resharding or a failover ends the import. Every master is asked for
 * its map regularly, and again before a cut-over succeeds.
 */
#ifndef QUORUM_CLI_IMPORT_IMPORT_MASTERS_H
#define QUORUM_CLI_IMPORT_IMPORT_MASTERS_H

#include "base/slot_set.h"
#include "cli/import/import_control.h"

struct import_master {
    char id[IMPORT_HISTORY_BYTES];
    struct ctl_target node;
    struct slot_set slots;
};

/* Those with slots, ordered by their first slot. Zeroed, it stands for a source that is no cluster.
 */
struct import_masters {
    struct import_master *all;
    uint32_t count;
    uint32_t capacity;
};

/* Asks any node. Leaves out empty if the node is not part of a Redis Cluster. Returns false, after
 * printing the reason, if the node cannot tell or the cluster cannot be imported now. */
bool import_masters_find(struct import_control *control, struct import_masters *out);

/* Asks master number index whether it and all others still have their slots, and prints the cause
 * if not. is_patient: a master that does not answer is waited for, and then counts as a failure;
 * otherwise it is passed over. */
bool import_masters_check(const struct import_masters *masters, uint32_t index,
                          struct import_control *control, bool is_patient);

void import_masters_free(struct import_masters *masters);

#endif
