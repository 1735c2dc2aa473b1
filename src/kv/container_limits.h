/* container_limits.h -- from which size on a container is reported, and kept in order, as a large
 * one; and what belongs into one node of a stream.
 *
 * Redis lays memory out by them. Here they decide what OBJECT ENCODING answers, in which order
 * small containers are listed, and how much is trimmed with ~: all of that is replicated state. So
 * a keyspace has one set of them, the same on every node (keyspace_limits.h), and hands it to
 * whatever adds elements.
 */
#ifndef QUORUM_KV_CONTAINER_LIMITS_H
#define QUORUM_KV_CONTAINER_LIMITS_H

#include "base/node_options.h"

/* The highest settings of idempotent XADD, as in Redis. */
enum { STREAM_IDMP_DURATION_MAX = 86400, STREAM_IDMP_SIZE_MAX = 10000 };

/* Rows of base/node_options.h, which say what each is. Of what goes into a node of a stream, 0 is
 * no limit. */
struct container_limits {
#define OPTION_limits(type, field) option_##type field;
#include "base/node_options.h"
};

/* Redis's defaults, which all clusters had before there was a choice. Also for what is copied or
 * read back with the encoding that it had. */
extern const struct container_limits container_limits_default;

#endif
