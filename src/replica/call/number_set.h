/* number_set.h -- a set of numbers that are mostly consecutive. Zeroed memory is the empty set. */
#ifndef QUORUM_REPLICA_CALL_NUMBER_SET_H
#define QUORUM_REPLICA_CALL_NUMBER_SET_H

#include <stdbool.h>
#include <stdint.h>

#include "base/bytes.h"

struct number_range {
    uint64_t first;
    uint64_t end;
};

struct number_set {
    struct number_range *ranges; /* ascending, with gaps between them */
    uint32_t count;
    uint32_t capacity;
};

void number_set_deinit(struct number_set *set);

bool number_set_has(const struct number_set *set, uint64_t number);
/* False: it was in the set already. */
bool number_set_add(struct number_set *set, uint64_t number);
void number_set_remove(struct number_set *set, uint64_t number);
/* Adds all numbers below end. */
void number_set_add_below(struct number_set *set, uint64_t end);

/* The lowest number that is not in the set. */
uint64_t number_set_floor(const struct number_set *set);

/* Bytes: for each range, its distance from the one before and its length, as varints. */
void number_set_encode(const struct number_set *set, struct buf *out);
/* Reads all that the reader has left into an empty set. */
void number_set_decode(struct bytes_reader *reader, struct number_set *out);

#endif
