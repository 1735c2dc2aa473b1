/* write_time.c -- see write_time.h. */
#include "replica/time/write_time.h"

#include "replica/replica_internal.h"

bool write_time_is_alone(const struct replica *replica)
{
    return replica->applied_configuration.members_count <= 1;
}

uint64_t write_time_find_extra_ms(const struct replica *replica, uint64_t bytes)
{
    return write_time_is_alone(replica) ? bytes / WRITE_TIME_BYTES_A_MS : 0;
}
