/* t_digest_support.h -- what the commands that read and those that write a t-digest share.
 *
 * Both functions have replied with an error when they return false.
 */
#ifndef QUORUM_COMMAND_SKETCH_T_DIGEST_SUPPORT_H
#define QUORUM_COMMAND_SKETCH_T_DIGEST_SUPPORT_H

#include "command/sketch/sketch_support.h"
#include "command/sketch/t_digest.h"

/* Opens the digest at a key argument. It needs closing only after an addition or a compression. */
MUST_CHECK static inline bool t_digest_find(struct command_context *context, uint32_t argument,
                                            struct t_digest *out)
{
    const struct container *container =
        sketch_find(context, argument, VALUE_TYPE_T_DIGEST, "ERR T-Digest: key does not exist");
    return container != NULL &&
           sketch_require_intact(context, t_digest_open(out, context, container));
}

/* Checks the result of an addition or a compression. */
MUST_CHECK static inline bool t_digest_require(struct command_context *context,
                                               const struct t_digest *digest, bool is_done)
{
    return sketch_require_intact(context, !digest->is_damaged) &&
           sketch_require(context, is_done, "ERR T-Digest: overflow detected");
}

#endif
