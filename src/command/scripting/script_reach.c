/* script_reach.c -- see script_reach.h. */
#include "command/scripting/script_reach.h"

#include "command/across/across.h"
#include "command/command_search.h"
#include "command/command_slots.h"
#include "command/search/catalog.h"
#include "kv/keyspace/keyspace_slots.h"
#include "script/script.h"

#define NON_LOCAL_KEY                                                                              \
    "ERR Script attempted to access a non local key in a cluster node. It has changed nothing: "   \
    "give all its keys one hash tag, or send it to the plain port"
#define OTHER_SHARD                                                                                \
    "TRYAGAIN The script needs a key of another shard, which this node could not reach for it. "   \
    "It has changed nothing: try again, after any upgrade has finished"
#define NOT_IN_DEBUGGER                                                                            \
    "ERR Of the keys of other shards, the debugger has only those that the script declares. "      \
    "Declare each key that the script uses, or debug it on a cluster with one shard"

const char *script_reach_find_obstacle(const struct command_context *inner, bool has_whole_shard)
{
    const struct keyspace *keyspace = inner->keyspace;
    uint32_t slot;
    if ((inner->may_escape && command_searches(inner->command)) ||
        (inner->is_forwarded && command_concerns_all_keys(inner->command) &&
         !keyspace_serves_all(keyspace) && !across_lists_served_slot(inner))) {
        return OTHER_SHARD;
    }
    /* Shard 0 removes the search indexes, even if this shard has all slots. */
    if (inner->may_escape && command_replaces_database(inner->command) &&
        catalog_count_indexes(inner->keyspace) > 0) {
        return OTHER_SHARD;
    }
    if ((command_replaces_database(inner->command) ||
         (inner->may_escape && command_concerns_all_keys(inner->command))) &&
        keyspace_has_guard(keyspace) && !has_whole_shard) {
        return SCRIPT_KEY_IS_HELD;
    }
    if (!command_slots_find_unserved(inner, &slot)) {
        return NULL;
    }
    return keyspace_serves_slot(keyspace, slot) ? SCRIPT_KEY_IS_HELD
           : inner->is_forwarded                ? OTHER_SHARD
                                                : NON_LOCAL_KEY;
}

/* Below LEVEL_UNDO, the command gets an error and the script goes on. */
static const char *find_foreign_key(const struct command_context *inner, bool is_forwarded)
{
    uint32_t slot;
    if (is_forwarded && command_concerns_all_keys(inner->command) &&
        !keyspace_serves_all(inner->keyspace)) {
        return "CROSSSLOT A script cannot use a command that concerns the keys of all shards: send "
               "that command outside of the script";
    }
    if (command_replaces_database(inner->command) && keyspace_has_guard(inner->keyspace)) {
        return "TRYAGAIN A script cannot flush or swap databases while a transaction across shards "
               "holds keys: try again, or send that command outside of the script";
    }
    if (!command_slots_find_unserved(inner, &slot)) {
        return NULL;
    }
    return is_forwarded ? "ERR Script attempted to access a non local key in a cluster node: "
                          "declare the key, or give it the hash tag of a declared key"
                        : "ERR Script attempted to access a non local key in a cluster node";
}

/* The debugger's copy of the process cannot fetch keys. Its session goes on after the error. */
const char *script_reach_find_refusal(const struct command_context *inner, bool can_undo)
{
    if (script_engine_has_debugger(inner->scripts) && inner->is_forwarded) {
        return script_reach_find_obstacle(inner, false) == NULL ? NULL : NOT_IN_DEBUGGER;
    }
    return can_undo ? NULL : find_foreign_key(inner, inner->is_forwarded);
}
