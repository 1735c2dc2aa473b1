/* descriptor_ranges.h -- keeps connections from using the descriptors that files need.
 *
 *   0 ....... peers_from ....... clients_from ....... ulimit -n
 *   files     + other nodes      + clients
 *
 * The kernel gives every new file or socket the lowest free number. A connection is moved to a
 * number in its own range at once, and is refused if that range is full. The numbers below a range
 * therefore stay available, whatever the kinds and the limits of the connections are.
 *
 * Threads: the loop's only. The ranges belong to the process, as its descriptors do.
 *
 * Files and listening sockets have the first 112 descriptors, and other nodes the next 48. Up to
 * four health checks borrow from the latter. With a limit below 192 the reserve is smaller, and the
 * node logs a warning.
 */
#ifndef QUORUM_NET_DESCRIPTOR_RANGES_H
#define QUORUM_NET_DESCRIPTOR_RANGES_H

#include <stdbool.h>

#include "base/result.h"

enum descriptor_range {
    DESCRIPTOR_RANGE_PEERS,
    DESCRIPTOR_RANGE_CLIENTS, /* also what a client causes: MIGRATE, an export; shard links */
    DESCRIPTOR_RANGES_COUNT
};

/* Until this is called, both ranges begin at 0. */
void descriptor_ranges_set(int peers_from, int clients_from);

/* Returns the descriptor itself if it is in the range, else a duplicate that is. -1: the range is
 * full, and errno is set. */
int descriptor_ranges_copy(enum descriptor_range range, int descriptor);

/* Moves a new close-on-exec descriptor into a range, and updates *descriptor. False: the range is
 * full, errno is set, and *descriptor is still open; the caller closes it without delay. */
MUST_CHECK bool descriptor_ranges_move(enum descriptor_range range, int *descriptor);

#endif
