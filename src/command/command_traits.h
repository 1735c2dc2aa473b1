/* command_traits.h -- the choices that a row of the command table makes (table/commands.h). */
#ifndef QUORUM_COMMAND_COMMAND_TRAITS_H
#define QUORUM_COMMAND_COMMAND_TRAITS_H

#include <stdint.h>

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
    MERGE_LABELS,  /* series/label_merge.h */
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

/* What a command needs of the keys that it names. Each choice needs less than the one before. */
enum needs {
    NEEDS_VALUES,
    NEEDS_SIZE,      /* the length or size, which a cold value keeps in memory */
    NEEDS_FACTS,     /* what the key itself records, such as the type */
    NEEDS_EXISTENCE, /* only whether it exists, and for how long */
};

/* The bits of command.traits, which command_has tests. Other layers ask for a trait instead of
 * naming commands, so that a new command needs only its row. */

/* ---- Keys and values ---- */

/* It removes the keys that it names, and does nothing else. */
#define TRAIT_DELETES_KEYS (UINT64_C(1) << 0)
/* It gives values another name or database. */
#define TRAIT_MOVES_KEYS (UINT64_C(1) << 1)
/* It empties a database, or all of them. */
#define TRAIT_FLUSHES (UINT64_C(1) << 2)
/* It replies with the names that match a pattern. */
#define TRAIT_LISTS_KEYS (UINT64_C(1) << 3)
/* It may use keys that it does not name. */
#define TRAIT_USES_OTHER_KEYS (UINT64_C(1) << 4)
/* Its keys can be written one by one, if at most one of them fails. */
#define TRAIT_DIVISIBLE (UINT64_C(1) << 5)
/* It reads random elements or keys. */
#define TRAIT_PICKS_AT_RANDOM (UINT64_C(1) << 6)
/* Its reply consists of the strings at its keys. */
#define TRAIT_RETURNS_STRINGS (UINT64_C(1) << 7)
/* It is a write that replies with the string that was there. */
#define TRAIT_RETURNS_OLD_VALUE (UINT64_C(1) << 8)
/* It counts as a use of its keys in spite of CLIENT NO-TOUCH. */
#define TRAIT_ALWAYS_TOUCHES (UINT64_C(1) << 9)
/* It records the versions of its keys, and reveals nothing of them. */
#define TRAIT_ONLY_NOTES_KEYS (UINT64_C(1) << 10)
/* It replies with a key's LRU or LFU data. */
#define TRAIT_SHOWS_USE (UINT64_C(1) << 11)
/* It adds elements at one end of a list. */
#define TRAIT_PUSHES (UINT64_C(1) << 12)
/* It removes elements from one end of a list. */
#define TRAIT_POPS (UINT64_C(1) << 13)
/* It pushes or pops at the head. */
#define TRAIT_AT_HEAD (UINT64_C(1) << 14)
/* It may change a stream's consumer groups or other metadata without changing its entries. */
#define TRAIT_CHANGES_GROUPS (UINT64_C(1) << 15)
/* It gives pending entries to another consumer. */
#define TRAIT_CLAIMS (UINT64_C(1) << 16)
/* It may use the keys that the values at its keys are linked to (command_links.h). */
#define TRAIT_FOLLOWS_LINKS (UINT64_C(1) << 60)
/* It may store a value that is linked to other keys. */
#define TRAIT_MAKES_LINKS (UINT64_C(1) << 61)

/* ---- Replies ---- */

/* Its reply may differ between nodes; see command_replies_alike. */
#define TRAIT_REPLY_VARIES (UINT64_C(1) << 17)
/* Scripts may call it, and it reports facts of one node. */
#define TRAIT_DESCRIBES_NODE (UINT64_C(1) << 18)
/* Its reply depends on which modules the cluster offers. */
#define TRAIT_SHOWS_MODULES (UINT64_C(1) << 19)
/* It may reply with the whole command table. */
#define TRAIT_SHOWS_TABLE (UINT64_C(1) << 20)
/* It is a node command whose reply is about one line. */
#define TRAIT_SHORT_REPLY (UINT64_C(1) << 21)

/* ---- Scripts and users ---- */

/* It runs a script whose text it carries. */
#define TRAIT_SCRIPT_TEXT (UINT64_C(1) << 22)
/* It runs a script that it names by its SHA-1. */
#define TRAIT_SCRIPT_DIGEST (UINT64_C(1) << 23)
/* It stores a script or a function library without calling it. */
#define TRAIT_STORES_CODE (UINT64_C(1) << 24)
/* It changes ACL users. */
#define TRAIT_CHANGES_USERS (UINT64_C(1) << 25)
/* It changes definitions, and a second run may have another result. */
#define TRAIT_FAILS_IF_REPEATED (UINT64_C(1) << 26)
/* It changes definitions, but never removes one. */
#define TRAIT_ONLY_ADDS (UINT64_C(1) << 27)
/* It changes definitions, but any shard may run it without asking shard 0. */
#define TRAIT_ON_ANY_SHARD (UINT64_C(1) << 28)

/* ---- Pub/Sub ---- */

/* It sends a message to a channel. */
#define TRAIT_PUBLISHES (UINT64_C(1) << 29)
/* It adds subscriptions. */
#define TRAIT_SUBSCRIBES (UINT64_C(1) << 30)
/* It removes subscriptions. */
#define TRAIT_UNSUBSCRIBES (UINT64_C(1) << 31)
/* Its channels reach all shards, whichever kind of client sends it. */
#define TRAIT_BROADCAST (UINT64_C(1) << 32)
/* Its channels belong to hash slots, as keys do. */
#define TRAIT_SHARD_CHANNEL (UINT64_C(1) << 33)
/* A subscriber may send it in RESP2, although it changes no subscription. */
#define TRAIT_WHILE_SUBSCRIBED (UINT64_C(1) << 34)

/* ---- Connections ---- */

/* It runs at once inside MULTI. */
#define TRAIT_NEVER_QUEUED (UINT64_C(1) << 35)
/* It may wait, so MULTI refuses it although Redis does not. */
#define TRAIT_BARRED_FROM_MULTI (UINT64_C(1) << 36)
/* It is a node command that a failed transaction need not undo. */
#define TRAIT_NO_EFFECT (UINT64_C(1) << 37)
/* It is a node command whose effect EXEC itself accounts for. */
#define TRAIT_ENDS_WITH_EXEC (UINT64_C(1) << 38)
/* It waits until other members have the connection's writes. */
#define TRAIT_AWAITS_COPIES (UINT64_C(1) << 39)
/* Its reply includes the state of its own connection. */
#define TRAIT_SHOWS_CLIENTS (UINT64_C(1) << 40)
/* It sets a name or label of its connection. */
#define TRAIT_NAMES_CLIENT (UINT64_C(1) << 41)
/* Later commands of the connection depend on its outcome. */
#define TRAIT_UNSETTLES (UINT64_C(1) << 42)
/* It may change the protocol of later replies. */
#define TRAIT_SETS_PROTOCOL (UINT64_C(1) << 43)
/* Client libraries also send it to the Sentinel port. */
#define TRAIT_ON_SENTINEL (UINT64_C(1) << 44)

/* ---- Node commands ---- */

/* It is administrative but changes nothing, so the audit log omits it. */
#define TRAIT_ONLY_REPORTS (UINT64_C(1) << 45)
/* It needs the current state, which a quarantine holds back. */
#define TRAIT_NEEDS_STATE (UINT64_C(1) << 46)
/* It reveals or uses data of the cluster. */
#define TRAIT_USES_DATA (UINT64_C(1) << 47)
/* It affects or reveals more than this node, so at startup it waits until the node can check the
 * login. */
#define TRAIT_REACHES_CLUSTER (UINT64_C(1) << 48)
/* For a plain client it concerns every shard, although it has no key. */
#define TRAIT_SPANS_SHARDS (UINT64_C(1) << 49)
/* It may make this node ask the other shards for their events. */
#define TRAIT_MAY_WANT_EVENTS (UINT64_C(1) << 50)

#endif
