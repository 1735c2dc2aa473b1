/* unmerged_backup.h -- the file that GET /backup sends if the node has no space for a merge.
 *
 * It is a header of 32 bytes, followed by a bundle (storage/state/state_bundle.h). The header has
 * the magic, the format version and the bundle's size. Without it, older programs would take the
 * first file for the whole backup, and a truncated bundle could pass for an older state.
 */
#ifndef QUORUM_BASE_UNMERGED_BACKUP_H
#define QUORUM_BASE_UNMERGED_BACKUP_H

#define UNMERGED_BACKUP_MAGIC "QuorumBundle"
/* For printf, with the size as an unsigned long long. */
#define UNMERGED_BACKUP_HEADER UNMERGED_BACKUP_MAGIC " 1 %016llx\n"

enum { UNMERGED_BACKUP_HEADER_BYTES = 32 };

#endif
