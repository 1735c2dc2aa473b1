/* level.h -- the cluster's level: what all its nodes know, and therefore may do.
 *
 * Nodes of several versions form one cluster while it is upgraded, and each of them applies the
 * same entries. So whatever changes what an applied entry does (a new kind of entry, a new
 * replicated command, a corrected result of an old one) waits for a level: the leader raises it by
 * an entry once every member, learners too, has said that it knows it, and every node changes over
 * at that entry.
 *
 * The level is part of the replicated state: keyspace_level tells it to commands, snapshots carry
 * it. It never falls. Until it is raised, a node may go back to its former version.
 *
 * A change that needs a level gets a name below. Levels that were released keep their meaning: what
 * comes after a release goes into the next number, and LEVEL_LATEST with it.
 */
#ifndef QUORUM_BASE_LEVEL_H
#define QUORUM_BASE_LEVEL_H

enum {
    /* Every cluster begins with it. Nodes that do not tell a level know this one. */
    LEVEL_FIRST = 1,

    /* Floating point of our own, with the same result on every processor. */
    LEVEL_PORTABLE_NUMBERS = 2,
    /* Times of day that clients give are reckoned from the epoch of the log's clock. */
    LEVEL_EPOCH = 2,
    /* A small hash keeps its order when fields go. */
    LEVEL_HASH_ORDER = 2,

    /* Scripts and functions. */
    LEVEL_SCRIPTS = 3,
    /* Commands and options that came after Redis 7.0. */
    LEVEL_LATER_COMMANDS = 3,
    /* Options that shape the state are the cluster's. */
    LEVEL_CLUSTER_OPTIONS = 3,
    /* Users and their permissions, and who gave a command. */
    LEVEL_USERS = 3,
    /* Voters keep what they promise a leader (raft/lease.c), also after a restart. */
    LEVEL_LEASES = 3,
    /* A node's log goes on in further files, which earlier programs cannot read. */
    LEVEL_LOG_FILES = 3,
    /* A snapshot is sent as the files that it lies in, and merged by who receives it. */
    LEVEL_STATE_BUNDLES = 3,
    /* Writes that have a number, so that they are done once however often they are sent. */
    LEVEL_RETRIES = 3,
    /* Expiry can be paused. */
    LEVEL_EXPIRY_PAUSE = 3,
    /* A restored stream has its entries in the nodes that they came in. */
    LEVEL_STREAM_NODES = 3,

    /* Commands, transactions and scripts pay for their work and for the growth of the state. */
    LEVEL_BUDGETS = 4,
    /* Applied commands cannot reach what only one node knows. */
    LEVEL_NO_LOCAL_FACTS = 4,
    /* Text that scripts make of numbers is the same on amd64 and arm64. */
    LEVEL_PORTABLE_SCRIPTS = 4,
    /* QUORUM SKIP makes a command of the log fail on every node. */
    LEVEL_SKIP = 4,
    /* Stored replies have a memory budget of their own, and an operator can free them. */
    LEVEL_RETRY_BUDGET = 4,
    /* WATCH notices a key that was created and deleted again. */
    LEVEL_WATCH_ABSENT = 4,
    /* DUMP of a stream does not count nodes whose entries are all trimmed. */
    LEVEL_STREAM_DUMP = 4,
    /* RESTORE reads the padded listpack lengths of Redis 7.0 (base/dump_block.h). DUMP writes them
     * from LEVEL_STREAM_DUMP on. */
    LEVEL_PADDED_LISTPACKS = LEVEL_STREAM_DUMP,
    /* Commands behave as in Redis 7.4; DELIFEQ, LOLWUT, MODULE and REPLICAOF exist. */
    LEVEL_REDIS_7_4 = 4,
    /* The leader reports the members' progress to a follower that has a client in WAIT. */
    LEVEL_FOLLOWER_WAIT = 4,
    /* The leader reports its persisted index, so that a follower can conclude a commit. */
    LEVEL_FOLLOWER_COMMIT = 4,
    /* Trimming with ACKED keeps the pending entries of a stream that XSETID has rewound. */
    LEVEL_REWOUND_ACKED = 4,
    /* Each script sees a later TIME than the script before it. */
    LEVEL_SCRIPT_CLOCK = 4,
    /* Using a script keeps it in the script cache. */
    LEVEL_SCRIPT_RENEWAL = 4,
    /* Scripts may call blocking commands, which then do not block. */
    LEVEL_SCRIPT_BLOCKING = 4,
    /* ACL checks the keys that a command really uses, and the Redis equivalents of QUORUM. */
    LEVEL_EXACT_ACL = 4,
    /* ACL rules may name commands and categories that version 0.2.0 does not know. */
    LEVEL_ACL_NAMES = 4,
    /* Writes that are pipelined after a blocking command run only if that one does not block. */
    LEVEL_FOLLOWING_WRITES = 4,
    /* A request to the leader may demote a voter to a learner. */
    LEVEL_DEMOTE = 4,
    /* The cluster can become one of several shards. */
    LEVEL_SHARDS = 4,

    /* Stream lag, XSETID, LPOS and others have the corrections that Redis made up to 7.4. */
    LEVEL_REDIS_FIXES = 5,
    /* Prices and the default of command-max-steps allow what Redis does in five seconds. */
    LEVEL_CALIBRATED_STEPS = 5,
    /* Each shard records the identity and generation of every other shard in its log. */
    LEVEL_GENERATIONS = 5,
    /* Nodes report their long scripts to all shards, and any node can kill them or ask for a text.
     */
    LEVEL_SCRIPT_REPORTS = LEVEL_GENERATIONS,
    /* Shard 0 takes options in calls, and tells cluster clients' changes from plain clients'. */
    LEVEL_DEFINITION_CALLS = LEVEL_GENERATIONS,
    /* The log records whether any node demands a password or a client certificate. */
    LEVEL_ACCESS_RULES = 5,
    /* Nodes report the keys that their clients read, so that eviction spares them. */
    LEVEL_SHARED_RECENCY = 5,
    /* Every member saves a long string with few copies, so strings may be longer. */
    LEVEL_MEMORY_ROOM = 5,
    /* A forwarded pipeline stops at a budget, and large replies travel in pieces. */
    LEVEL_BOUNDED_REPLIES = 5,
    /* Nodes of different shards acknowledge calls and answers, and report lagging links. */
    LEVEL_FLOW_CONTROL = 5,
    /* The state records that stored replies were dropped early, and a move carries that fact. */
    LEVEL_DROPPED_REPLIES = 5,
    /* Keys and fields do not expire while their slot is frozen or being imported. */
    LEVEL_HELD_EXPIRY = 5,
    /* A script that Quorum stops is undone, and a plain client's script may use any shard. */
    LEVEL_UNDO = 5,

    /* Independent transactions take shared locks, and reads across shards take one round. */
    LEVEL_SHARED_LOCKS = 5,
    /* The log has marks and the reports of archivers. */
    LEVEL_ARCHIVE = 5,
    /* JSON documents, filters and sketches, and the option json-and-search. */
    LEVEL_MODULE_TYPES = 5,

    /* JSONPath filters follow RFC 9535, and JSON.MSET stores all of its values or none. */
    LEVEL_EXACT_JSON = 6,
    /* A write to many values of a document is one pass, and is priced by its real cost. */
    LEVEL_JSON_BULK_WRITES = 6,
    /* JSONPath has functions and any step, and JSON.SET adds a member below several parents. */
    LEVEL_FULL_JSON_PATHS = 6,
    /* JSON.GET, JSON.ARRPOP, TDIGEST.INFO and SSCAN reply as in Redis Stack in some rare cases. */
    LEVEL_STACK_REPLIES = 6,
    /* With the default budgets, only memory limits the size of a new filter, layer or sketch. */
    LEVEL_LARGE_FILTERS = 6,
    /* A deletion in a document or sketch never fails for lack of memory. */
    LEVEL_SURE_DELETIONS = 6,
    /* SCRIPT KILL and FUNCTION KILL undo a script that has written. */
    LEVEL_KILL_AFTER_WRITES = 6,
    /* RESTORE accepts every sketch that RedisBloom can query. */
    LEVEL_LENIENT_SKETCHES = 6,
    /* Without maxmemory, keys are evicted only if an option asks for it. */
    LEVEL_EVICTION_OPTION = 6,
    /* A stored ACL user keeps its denials of commands that a later level adds. */
    LEVEL_LASTING_DENIALS = 6,
    /* The catalog records which shards an operator has drained. */
    LEVEL_DRAINED_SHARDS = 6,
    /* A shard remembers the former generations of the others. */
    LEVEL_FORMER_GENERATIONS = 6,
    /* All shares of a transaction across shards run at one time. */
    LEVEL_ONE_CLOCK = 6,
    /* A shard keeps a receipt for each shared transaction that it has finished. */
    LEVEL_RECEIPTS = 6,
    /* Two shards that cannot reach each other send their messages through a third one. */
    LEVEL_DETOURS = 6,
    /* Lent values and effects carry access counters, quiet changes and memory budgets. */
    LEVEL_EXACT_LENDING = 6,
    /* A cluster client's script sees only its shard's keys, also in a call. */
    LEVEL_CONFINED_CALLS = 6,
    /* A trial may have a query, which answers with the shard's part. */
    LEVEL_TRIED_QUERIES = 6,
    /* A summary of the shard follows its marks, so that a restore can leave the shard out. */
    LEVEL_SUMMARIES = 6,
    /* Streams erase the field names of deleted entries, and Top-K sketches their expelled items. */
    LEVEL_ERASURE = 6,
    /* A snapshot records the date of its latest write, which the log's clock may lag behind. */
    LEVEL_DATED_SNAPSHOTS = 6,
    /* FT.ALTER also indexes the keys that SKIPINITIALSCAN left out. */
    LEVEL_ALTER_SCANS_ALL = 6,
    /* The origin of a query notifies the other shards when its client is gone. */
    LEVEL_ORPHANED_QUERIES = 6,
    /* Suggestions, synonyms, PHONETIC, Chinese, FT.ADD and related commands, and FT.CONFIG. */
    LEVEL_SEARCH_TEXT = 6,
    /* A query across shards may take several rounds. FT.PROFILE, FT.HYBRID and FT.CURSOR GC. */
    LEVEL_SEARCH_ROUNDS = 6,
    /* A few random members of a large container are priced by their number. */
    LEVEL_CHEAP_PICKS = 6,
    /* A shard's status counts a node as serving even if it has no Redis port. */
    LEVEL_SERVING_WITHOUT_PORT = 6,
    /* The option maxdata, and what comes with it: the budgets of command/command_values.h, and
     * packed state files. */
    LEVEL_COLD_VALUES = 6,
    /* The errors of JSON paths that reach a limit give that limit. */
    LEVEL_NAMED_LIMITS = 6,

    /* The option maxdata counts values at about their size in memory. */
    LEVEL_DATA_SIZES = 7,
    /* A transaction or script that breaks a rule of command/command_values.h changes nothing. */
    LEVEL_WHOLE_TRANSACTIONS = 7,

    /* A share's memory and disk limits are decided when its lock is granted. */
    LEVEL_LIMITS_AT_LOCK = 7,

    /* Scripts round subnormal numbers correctly, whichever C library a node has. */
    LEVEL_EXACT_SUBNORMALS = 7,
    /* A shard stops collecting a cursor's rows at the size that the query's origin has room for. */
    LEVEL_BOUNDED_CURSORS = 7,
    /* A peer accepts a REMEMBERED frame that names a disk without an acknowledgement. */
    LEVEL_REMEMBERED_DISKS = 7,
    /* The target of a move queues up to MOVE_WINDOW_MAX chunks. */
    LEVEL_WIDE_MOVES = 7,
    /* Pops share their locks, and shared locks can overtake queued ones: replica/call/locks.h. */
    LEVEL_POP_LOCKS = 7,
    /* With maxdata, commands that return a length or a size do not count as uses of the value. */
    LEVEL_FREE_LENGTHS = 7,
    /* A recovered target that lacks the end of a completed move records that move as cancelled. */
    LEVEL_LOST_MOVES = 7,
    /* RANDOMKEY never returns an expired key, however many wait to be removed. */
    LEVEL_LIVING_PICKS = 7,
    /* RESTORE accepts the payloads of Redis after 8.0, and those of Valkey. */
    LEVEL_NEWER_DUMPS = 7,
    /* Scripts have Valkey's globals, such as server, and ACL rules accept its word alldbs. */
    LEVEL_VALKEY_SCRIPTS = 7,
    /* The option redis-compat. */
    LEVEL_REDIS_COMPAT = 7,
    /* INCREX, LMOVEM and the other small commands and options of later Redis and Valkey. */
    LEVEL_SMALL_COMMANDS = 7,
    /* Streams remember idempotent producers, and a pending entry may have no consumer. */
    LEVEL_LATER_STREAMS = 7,
    /* Search has the options of Redis 8, and an index's FILTER ignores the order of its terms. */
    LEVEL_LATER_SEARCH = 7,
    /* Time series, and the TS commands. */
    LEVEL_TIME_SERIES = 7,
    /* The state records that a call from version 0.3.0 has arrived without a mark. */
    LEVEL_UNMARKED_CALLS = 7,

    /* The highest one that this program knows. */
    LEVEL_LATEST = 7,
};

/* What a node says that meets a higher one. */
#define LEVEL_REMEDY "the other nodes run a later version of Quorum: upgrade this node too"

#endif
