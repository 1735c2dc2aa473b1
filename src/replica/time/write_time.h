/* write_time.h -- how long a write may take, by its size. */
#ifndef QUORUM_REPLICA_TIME_WRITE_TIME_H
#define QUORUM_REPLICA_TIME_WRITE_TIME_H

#include <stdbool.h>
#include <stdint.h>

struct replica;

/* What nodes write and send to each other in a millisecond, on a machine that has more to do than
 * it can. With the default request-timeout every value fits that the released version took. */
enum { WRITE_TIME_BYTES_A_MS = 16 * 1024 };

/* Several nodes refuse a write that they might not finish within request-timeout. A lone node takes
 * it, as it alone decides what becomes of it: so many milliseconds it may take longer. */
bool write_time_is_alone(const struct replica *replica);
uint64_t write_time_find_extra_ms(const struct replica *replica, uint64_t bytes);

#endif
