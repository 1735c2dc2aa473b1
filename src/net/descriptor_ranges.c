/* descriptor_ranges.c -- see descriptor_ranges.h. */
#include "net/descriptor_ranges.h"

#include <fcntl.h>
#include <unistd.h>

static int range_begins[DESCRIPTOR_RANGES_COUNT];

void descriptor_ranges_set(int peers_from, int clients_from)
{
    range_begins[DESCRIPTOR_RANGE_PEERS] = peers_from;
    range_begins[DESCRIPTOR_RANGE_CLIENTS] = clients_from;
}

bool descriptor_ranges_move(enum descriptor_range range, int *descriptor)
{
    if (*descriptor >= range_begins[range]) {
        return true;
    }
    int moved = fcntl(*descriptor, F_DUPFD_CLOEXEC, range_begins[range]);
    if (moved < 0) {
        return false;
    }
    (void)close(*descriptor);
    *descriptor = moved;
    return true;
}
