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

int descriptor_ranges_copy(enum descriptor_range range, int descriptor)
{
    if (descriptor >= range_begins[range]) {
        return descriptor;
    }
    return fcntl(descriptor, F_DUPFD_CLOEXEC, range_begins[range]);
}

bool descriptor_ranges_move(enum descriptor_range range, int *descriptor)
{
    int moved = descriptor_ranges_copy(range, *descriptor);
    if (moved >= 0 && moved != *descriptor) {
        (void)close(*descriptor);
        *descriptor = moved;
    }
    return moved >= 0;
}
