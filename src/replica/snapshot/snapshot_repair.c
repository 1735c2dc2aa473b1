/* snapshot_repair.c -- see snapshot_repair.h. */
#include "replica/snapshot/snapshot_repair.h"

#include "base/logger.h"
#include "kv/keyspace/keyspace_cold.h"
#include "replica/replica_internal.h"
#include "replica/snapshot/snapshot.h"

bool snapshot_repair(struct replica *replica)
{
    struct snapshot_save *save = replica->save;
    if (save->is_whole || save->phase != SAVE_IDLE || snapshot_receive_holds_apply(replica)) {
        return true;
    }
    if (keyspace_has_stubs(replica->keyspace)) {
        return false;
    }
    logger_log(LOGGER_WARNING,
               "a state file is damaged: this node writes its state again from memory; check the "
               "disk and the kernel's messages (dmesg)");
    keyspace_snapshot_forget_saved(replica->keyspace);
    save->is_whole = true;
    return true;
}
