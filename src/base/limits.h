/* limits.h -- fixed limits that several layers share, with what happens when each is reached.
 *
 * A limit that only one module needs is defined there. Limits that an operator may change are
 * options (conf/quorum.conf).
 */
#ifndef QUORUM_BASE_LIMITS_H
#define QUORUM_BASE_LIMITS_H

/* Members of a cluster, voters and learners together: adding one more is refused. */
#define LIMIT_MEMBERS 16
/* Raft groups of a sharded cluster, and the largest message between two of them. */
#define LIMIT_SHARDS 64
#define LIMIT_SHARD_MESSAGE_BYTES (160u * 1024 * 1024)
/* Bytes of a node's name and of an address, with NUL: longer ones are refused by configuration. */
#define LIMIT_NODE_NAME_BYTES 64
#define LIMIT_ADDRESS_BYTES 264

/* Requests to change the membership under way: of one node's clients, and in a leader's log. One
 * more is answered CHANGING; only one change at a time can be uncommitted anyway. */
#define LIMIT_CHANGES_PENDING 16

/* Databases that SELECT knows, as redis.conf's default. */
#define LIMIT_DATABASES 16

/* Arguments of one command and bytes of an inline command: more is a protocol error, as in Redis.
 */
#define LIMIT_COMMAND_ARGUMENTS (1024 * 1024)
#define LIMIT_INLINE_BYTES (64 * 1024)
/* What a client may send before AUTH, as in Redis 6.2.6: more is a protocol error. */
#define LIMIT_UNAUTHENTICATED_ARGUMENTS 10
#define LIMIT_UNAUTHENTICATED_BULK_BYTES (16 * 1024)
/* What SRANDMEMBER and the like pick with repetition, for a negative count, which can be any
 * number: more is an error, as is a reply of more bytes than LIMIT_BULK_BYTES. */
#define LIMIT_RANDOM_PICKS (1024 * 1024)
/* Hard ceiling of proto-max-bulk-len; a value, an entry and a frame must hold one. */
#define LIMIT_BULK_BYTES (512u * 1024 * 1024)
/* The largest value that can leave memory under maxdata. */
#define LIMIT_COLD_VALUE_BYTES (4 * 1024 * 1024)

/* An entry is cut here; one larger command is an entry of its own. Small enough that a message with
 * it is one frame, and that what copies and hashes it finds it in the processor's cache. */
#define LIMIT_ENTRY_BYTES_SOFT (128u * 1024)
/* Arguments of the commands of an entry, and of a batch, one command exceeding it at most: the rest
 * is another one. An entry is applied in one go, and small values and elements cost by the piece.
 */
#define LIMIT_ENTRY_ARGUMENTS 6144
/* Largest entry payload: one command of the largest size with room for its keys. */
#define LIMIT_ENTRY_BYTES (LIMIT_BULK_BYTES + 64u * 1024 * 1024)
/* Entries and bytes of one AppendEntries message: the rest goes in the next one. */
#define LIMIT_APPEND_ENTRIES 1024
#define LIMIT_APPEND_BYTES (240u * 1024)
/* Append messages in flight to one follower: further entries wait for an acknowledgement. */
#define LIMIT_APPENDS_IN_FLIGHT 64
/* Bytes a leader appends without having committed them: further proposals are answered busy. */
#define LIMIT_UNCOMMITTED_BYTES (256u * 1024 * 1024)
/* Read rounds awaiting their answer on one node, its own and followers': further ones are answered
 * "not confirmed" at once, and asked again. */
#define LIMIT_READS_PENDING 65536
/* Messages that wait for a hard state, one a type and receiver: the oldest is dropped, as the
 * network might. */
#define LIMIT_MESSAGES_HELD 64

/* Batches an origin has sent and not seen applied: further writes gather unsent. */
#define LIMIT_BATCHES_IN_FLIGHT 64
/* Bytes of writes gathered and unanswered on one node: clients are not read until it falls. */
#define LIMIT_UNANSWERED_BYTES (256u * 1024 * 1024)
/* Bytes of replies that one client has not taken, where client-output-buffer-limit says 0: it is
 * closed beyond them. */
#define LIMIT_OUTPUT_BYTES (1024u * 1024 * 1024)
/* Bytes of the arguments of clients that wait in BLPOP and the like, on one node: one more is
 * refused.
 */
#define LIMIT_BLOCKED_BYTES (256u * 1024 * 1024)
/* Bytes of what clients of one node are subscribed to: a further subscription is refused. */
#define LIMIT_PUBSUB_BYTES (256u * 1024 * 1024)
/* Bytes of the audit log that wait to be written: what has no room is dropped, and told when there
 * is some. */
#define LIMIT_AUDIT_BYTES (4u * 1024 * 1024)
/* Lines a second about clients who are nobody yet: the rest is dropped likewise, for strangers may
 * fill no disk. */
#define LIMIT_AUDIT_STRANGERS 100
/* Bytes of the id under which clients count their writes, and of an Idempotency-Key: a longer one
 * is refused. How much is kept of the answers: command/admin/retry_store.h. */
#define LIMIT_RETRY_ID_BYTES 128
/* Requests of one client that await an answer: it is not read until the number falls. Many clients
 * share LIMIT_NODE_REQUESTS, about what a node answers in a second: what has to wait, waits unread,
 * and is not given up for its age. */
#define LIMIT_SESSION_REQUESTS 16384
#define LIMIT_SESSION_REQUESTS_SHARED 128 /* each may have as many in any case */
#define LIMIT_NODE_REQUESTS (256 * 1024)

/* What one turn of the event loop does before peers, timers and the disk are heard again; the rest
 * is for the next turn, which begins at once. Each is exceeded by the last piece at most: a read,
 * an entry, a reply.
 *
 * Bytes taken in from clients, and as many again that were held back and are executed after all. */
#define LIMIT_TURN_INPUT_BYTES (256u * 1024)
/* Entries proposed, in bytes. */
#define LIMIT_TURN_ENTRY_BYTES (1024u * 1024)
/* Entries applied: their bytes, and the arguments in them. */
#define LIMIT_TURN_APPLY_BYTES LIMIT_TURN_ENTRY_BYTES
#define LIMIT_TURN_APPLY_ARGUMENTS LIMIT_ENTRY_ARGUMENTS
/* Confirmed reads answered, and the bytes of their replies. */
#define LIMIT_TURN_READS 8192
#define LIMIT_TURN_READ_BYTES (4u * 1024 * 1024)

#endif
