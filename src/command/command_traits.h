/* command_traits.h -- the choices that a row of the command table makes (table/commands.h). */
#ifndef QUORUM_COMMAND_COMMAND_TRAITS_H
#define QUORUM_COMMAND_COMMAND_TRAITS_H

/* How a command runs for a client that sees several shards as one server. A command whose keys are
 * all in one shard always runs there unchanged. */
enum across {
    /* Allowed only where there is no choice: for a command with exactly one key, a container, and
     * a node command without keys. */
    ACROSS_UNDECLARED,
    ACROSS_OWN_SHARD,   /* the client's node runs it without being forwarded */
    ACROSS_ANY_SHARD,   /* one shard runs it, in order with the client's forwarded commands */
    ACROSS_FIRST_SHARD, /* shard 0 runs it, because it reads the newest definitions */
    ACROSS_ALL_SHARDS,  /* every shard runs it, and the replies are merged */
    ACROSS_SPLIT,       /* every shard runs it with its own keys, and the replies are merged */
    ACROSS_LEND,        /* the shards lend the values, and the client's node runs it on them */
    ACROSS_DEFINITION,  /* it changes users, functions, scripts or options, which shard 0 keeps */
    ACROSS_TRANSACTION, /* EXEC and WATCH, and MIGRATE, which is made of them */
    /* These need only a few facts about each key, so they work on values of any size. */
    ACROSS_POP,        /* pops from the first key that has elements */
    ACROSS_LIST_MOVE,  /* moves an element between two lists */
    ACROSS_SET_MOVE,   /* moves a member between two sets */
    ACROSS_IF_ABSENT,  /* sets keys if none of them exists */
    ACROSS_GROUP_READ, /* reads streams for a consumer group */
    ACROSS_COUNT,
};

/* How the replies of several shards become one. An error from any shard becomes the reply. */
enum merge {
    MERGE_UNDECLARED,
    MERGE_LOCAL,   /* not for rows: the reply is known without a shard */
    MERGE_FIRST,   /* the first reply */
    MERGE_SUM,     /* of integers */
    MERGE_ARRAYS,  /* their elements, in order */
    MERGE_STREAMS, /* the same for XREAD, whose reply may be a map, or nil */
    MERGE_RANDOM,  /* one reply, chosen in proportion to the shards' numbers of keys */
    MERGE_SCAN,
    MERGE_SESSION, /* CLIENT SESSION */
    MERGE_SEARCH,  /* search/search_node.h */
};

/* When a command is taken while earlier ones are unanswered (client/request/pipeline.h). */
enum pipeline_rule {
    PIPELINE_WAITS, /* for all earlier replies; docs/compatibility.md lists these commands */
    PIPELINE_DATA,  /* a read or a write */
    /* No later command is dispatched by its effect. It may not stall, and it may run between two
     * commands of an entry. */
    PIPELINE_IN_TURN,
    PIPELINE_AHEAD, /* depends on no earlier outcome, and changes only how commands are taken */
};

/* What of its keys a command goes through (command_effort.h). */
enum extent {
    EXTENT_FEW = 0,
    EXTENT_ALL,      /* everything at every key that it names */
    EXTENT_TEXTS,    /* the same of strings alone, which are hardly ever long */
    EXTENT_SMALLEST, /* as many elements as the smallest has */
    EXTENT_NUMBER,   /* the number of elements given by the argument after the key */
    EXTENT_RANGE,    /* between two ranks, scores or members, given after the key */
    EXTENT_ENTRIES,  /* of streams, behind an ID or between two */
    EXTENT_POINTS,   /* around a place */
    EXTENT_DATABASE, /* all keys, but not their values */
    EXTENT_REACH,    /* zeros, up to an offset behind the end */
    EXTENT_PACKED,   /* what a payload of DUMP holds */
    EXTENT_PAIRS,    /* each byte of one string with each of another */
};

#endif
