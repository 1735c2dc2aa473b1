/* state_facts.c -- see state_facts.h. */
#include "server/state_facts.h"

#include "base/state_meta_convert.h"

struct replica_state_meta state_facts_for_replica(const struct state_meta *meta)
{
    struct replica_state_meta out;
    STATE_META_CONVERT(&out, meta);
    return out;
}

struct state_meta state_facts_for_storage(const struct replica_state_meta *meta)
{
    struct state_meta out;
    STATE_META_CONVERT(&out, meta);
    return out;
}
_Static_assert(REPLICA_STATE_BYTES_MAX <= STATE_REPLICA_STATE_BYTES_MAX,
               "what the replica keeps fits into state.db");
