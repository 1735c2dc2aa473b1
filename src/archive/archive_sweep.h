/* archive_sweep.h -- deletes the pieces of interrupted snapshot uploads.
 *
 * Another archiver may only be suspended, and continue its upload at any time. Each side therefore
 * writes before it reads, so that at least one sees the other:
 *
 *     the uploader  writes its last piece, and commits unless it then finds a note in "abandoned"
 *     the sweep     writes that note, and deletes the pieces unless it then finds the last one
 *
 * A manifest thus never names a piece that another archiver has swept, however late any request
 * arrives. An archiver sweeps its own failed uploads without a note, unless it has sent their
 * manifest. The notes expire with their set. Pieces without a tag are never swept, because older
 * archivers ignore the notes.
 */
#ifndef QUORUM_ARCHIVE_ARCHIVE_SWEEP_H
#define QUORUM_ARCHIVE_ARCHIVE_SWEEP_H

#include "archive/archive.h"

struct archive_sweep {
    uint64_t from_set;
    /* The caller's own uploads with tags in this range have ended. The range may wrap around. */
    uint16_t first_tag;
    uint16_t end_tag;
    bool includes_others; /* also sweep the incomplete uploads of other archivers */
    uint64_t age_seconds; /* includes_others also aborts multipart uploads of at least this age */
    bool has_abandoned;   /* output: it has cancelled an upload, which may still add pieces */
};

/* Sweeps from_set and all later sets. A piece that a manifest names always stays, and a shard whose
 * manifests are damaged keeps all its pieces for a repair. */
MUST_CHECK bool archive_sweep(struct archive *archive, struct archive_sweep *sweep);

#endif
