/* run_cut.h -- private: how many of a session's oldest commands make one run. */
#ifndef QUORUM_CLIENT_FORWARD_RUN_CUT_H
#define QUORUM_CLIENT_FORWARD_RUN_CUT_H

#include "client/forward/forward_internal.h"

enum item_kind {
    ITEM_WHOLE, /* one shard runs it just as it is */
    ITEM_SPLIT, /* it falls into pieces, none of which needs the result of another */
    ITEM_LENT,
    ITEM_ALONE,
};

struct cut_item {
    size_t at;
    uint32_t claims_end; /* in forwarder.claims, where those of the next item begin */
    uint8_t kind;
    uint8_t shard; /* of its first key */
    bool is_read;
    bool is_spread;
    bool may_meet_links;
    bool has_script; /* or SORT, which may use keys that they do not name */
    bool is_lendable;
    bool can_run_unlent; /* Its shards can run it themselves, without lent values. */
    bool needs_dry_run;  /* with maxdata: a transaction across shards that may add much data */
    /* Only its shard can tell whether it runs, so no other shard may commit it: its script can be
     * replaced or killed, this node cannot vouch for its permissions, or it may have to stop. */
    bool needs_own_commit;
};

struct cut {
    uint32_t count; /* 0: the oldest command has to be planned by itself */
    bool is_lent;
    bool may_share;
    struct cut_item items[RUN_COMMANDS_MAX];
};

void run_cut(struct run *run, struct cut *cut);

#endif
