/* snapshot_backup.c -- the progress of the clients that read a backup or an export: see snapshot.h.
 */
#include "replica/replica_internal.h"
#include "replica/snapshot/snapshot.h"

void snapshot_send_read_for_backup(struct replica *replica, uint64_t offset, uint32_t bytes)
{
    struct backup *backup = &replica->send->backup;
    backup->read_offset = offset;
    backup->read_bytes = bytes;
    /* Not ordered here: clients are served behind the turn, too, when its orders have been taken.
     */
    backup->read = BACKUP_READ_WANTED;
    replica->has_new_requests = true;
}

void snapshot_send_note_served(struct replica *replica)
{
    struct backup *backup = &replica->send->backup;
    uint64_t end = backup->read_offset + backup->read_bytes;
    if (backup->read_offset <= backup->served_bytes && end > backup->served_bytes) {
        backup->served_bytes = end;
        if (end == backup->snapshot.bytes) {
            snapshot_send_note_backup(replica);
        }
    }
}

void snapshot_send_note_backup(struct replica *replica)
{
    replica->send->backup_wall_ms = replica->wall_ms;
}

int64_t snapshot_send_last_backup_ms(const struct replica *replica)
{
    return replica->send->backup_wall_ms;
}

struct backup *snapshot_send_backup(struct replica *replica)
{
    return &replica->send->backup;
}

void snapshot_send_export(struct replica *replica, uint64_t index)
{
    replica->send->export_index = index;
}

void snapshot_send_export_failed(struct replica *replica)
{
    replica->send->has_failed_export = true;
}

void snapshot_send_deinit(struct replica *replica)
{
    buf_deinit(&replica->send->backup.bytes);
}
