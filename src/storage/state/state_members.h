/* state_members.h -- a second copy of the newest snapshot's membership, in the file "members".
 *
 * A compacted log may have no configuration entry. With this copy, a node can use its log and its
 * vote although no state file can be opened. The copy can be old, as after a rollback to 0.5.0, so
 * it counts only if the log has its entry and its cluster ID.
 *
 * The file is a note (note_file.h): the format version 1, the index and the term as 64-bit numbers,
 * and then the encoded configuration after its size.
 */
#ifndef QUORUM_STORAGE_STATE_STATE_MEMBERS_H
#define QUORUM_STORAGE_STATE_STATE_MEMBERS_H

#include "storage/state/state_identity.h"

/* RESULT_IO, logged. A full disk is no failure, because the snapshot is valid without the copy. */
MUST_CHECK enum result state_members_write(const char *directory, const struct state_meta *meta);

/* Sets only the index, term and configuration. Index 0: there is no readable copy. */
void state_members_read(const char *directory, struct state_meta *out);

#endif
