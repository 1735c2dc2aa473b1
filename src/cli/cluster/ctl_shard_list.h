/* ctl_shard_list.h -- the table of shards and running moves, for quorumctl shards and top. */
#ifndef QUORUM_CLI_CLUSTER_CTL_SHARD_LIST_H
#define QUORUM_CLI_CLUSTER_CTL_SHARD_LIST_H

#include <jansson.h>

#include "cli/ctl_shards.h"

/* A table that is wider than width loses its least important columns; width 0: no limit. */
void ctl_shard_list_write(const struct ctl_shards *shards, size_t width, struct buf *out);

/* Appends "shard 1 (5461 slots)". */
void ctl_shard_list_name(const struct ctl_shard *shard, struct buf *out);

/* The running and the recent moves, for programs. The caller owns the array. */
json_t *ctl_shard_list_json_moves(const struct ctl_shards *shards);

/* Adds the fields "shard", "slots" and "slots_count" to an object. */
void ctl_shard_list_json_name(const struct ctl_shard *shard, json_t *object);

#endif
