/* shard_definitions.h -- the messages that take a change of users, functions, scripts or options to
 * shard 0, and its answer back (replica/shard/definitions.h).
 *
 * Bytes: the fields of each struct in their order. Numbers are varints, and bytes are slices.
 */
#ifndef QUORUM_WIRE_SHARD_SHARD_DEFINITIONS_H
#define QUORUM_WIRE_SHARD_SHARD_DEFINITIONS_H

#include <stdbool.h>
#include <stdint.h>

#include "wire/shard/shard_state.h"

/* The slices are borrowed. */
struct definition_call {
    uint64_t request;
    uint64_t ticket;    /* from an answer; 0: the sender asks for one */
    uint64_t node;      /* differs between the nodes of all shards */
    struct slice user;  /* whose permissions apply; empty: a node gives the command */
    struct slice words; /* the command, each word as a slice; empty: the sender only asks */
};

struct definition_answer {
    uint64_t request;
    uint64_t ticket;    /* never 0 */
    uint64_t version;   /* of the definitions after the command */
    uint32_t lacking;   /* a shard that has not reported this version; SHARD_NONE: all have */
    struct slice reply; /* in RESP; empty: the command has not run */
};

void definition_call_encode(const struct definition_call *call, struct buf *out);
MUST_CHECK bool definition_call_decode(struct slice bytes, struct definition_call *out);

void definition_answer_encode(const struct definition_answer *answer, struct buf *out);
MUST_CHECK bool definition_answer_decode(struct slice bytes, struct definition_answer *out);

#endif
