/* block_undo.h -- takes back splices of blocks. Private to kv. */
#ifndef QUORUM_KV_BLOCK_BLOCK_UNDO_H
#define QUORUM_KV_BLOCK_BLOCK_UNDO_H

#include "kv/container_type.h"

extern const struct undo_operations block_undo;

#endif
