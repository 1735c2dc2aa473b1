/* state_meta_convert.h -- between the replica's and the storage's description of a snapshot. */
#ifndef QUORUM_BASE_STATE_META_CONVERT_H
#define QUORUM_BASE_STATE_META_CONVERT_H

#include <string.h>

/* Sets a struct replica_state_meta from a struct state_meta, or the reverse. Neither layer may
 * include the other. What is borrowed stays borrowed. gone_percent is not stored, and becomes 0. */
#define STATE_META_CONVERT(to, from)                                                               \
    do {                                                                                           \
        (to)->index = (from)->index;                                                               \
        (to)->term = (from)->term;                                                                 \
        (to)->configuration = (from)->configuration;                                               \
        (to)->clock_ms = (from)->clock_ms;                                                         \
        (to)->state_hash = (from)->state_hash;                                                     \
        memcpy((to)->slots, (from)->slots, sizeof((to)->slots));                                   \
        (to)->next_slot = (from)->next_slot;                                                       \
        (to)->replica_state = (from)->replica_state;                                               \
        (to)->layout = (from)->layout;                                                             \
        (to)->gone_percent = 0;                                                                    \
    } while (0)

#endif
