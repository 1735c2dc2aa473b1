/* random_positions.h -- random picks by position, for SRANDMEMBER, HRANDFIELD and ZRANDMEMBER.
 * Private to this directory.
 */
#ifndef QUORUM_COMMAND_COLLECTION_RANDOM_POSITIONS_H
#define QUORUM_COMMAND_COLLECTION_RANDOM_POSITIONS_H

#include <stdbool.h>
#include <stdint.h>

#include "base/prng.h"
#include "base/result.h"
#include "command/command.h"

/* Chooses count different positions below size (count <= size), each set of them equally likely,
 * in ascending order. Returns an array of count; the caller frees with mem_free. */
uint32_t *random_positions(const struct command_context *context, uint32_t size, uint32_t count);

/* Whether a reply may have count elements picked with repetition; else replies with an error. */
MUST_CHECK bool random_picks_allowed(struct command_context *context, uint64_t count);

/* Where such a reply begins. */
struct random_picks {
    size_t offset;
    uint64_t full_size;
};
struct random_picks random_picks_begin(const struct command_context *context);

/* After each pick: false when the reply has become too long, and an error has replaced it. */
MUST_CHECK bool random_picks_fit(struct command_context *context, struct random_picks begin);

#endif
