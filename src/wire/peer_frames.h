/* peer_frames.h -- all frames between nodes: a row each, with all that is known of it.
 *
 * A new message is a row behind the last one, its struct in peer_message.h, the two functions of
 * its body in a peer_body_*.c file, and what takes it in replica_on_message (replica/turn.c).
 *
 *     MESSAGE_FRAME(ID, number, bytes, more, urgency, level, struct, field, borrowed)
 *
 * number   stands in the frame's header; none is given anew
 * bytes    of the least body; more: how many may follow those
 * urgency  URGENT frames go before BULK ones; those of one kind never pass each other
 * level    the first one (base/level.h) whose nodes know the frame: others are not sent it
 * struct   what the message says: the field of struct peer_message, which peer_body_put_<field>
 *          appends and peer_body_get_<field> reads
 * borrowed how many bytes are sent that `it`, the struct, only refers to
 *
 *     RAFT_FRAME(ID, number, bytes, more, urgency, level, field)    of struct raft_message
 *     TERM_FRAME(ID, number, bytes, more, urgency, level)           a raft message of a term alone
 *     CARRIER_FRAME(ID, number, bytes, more, urgency, level)        is no message itself
 *
 * The comment before a row is the layout of the body: offset, size, what. All numbers are
 * little-endian. Bytes called "zero" are checked when read, so that a later version can give them a
 * meaning. A flag is one byte, 0 or 1.
 *
 * Included where some of these are defined; no include guard on purpose.
 */
#ifndef MESSAGE_FRAME
#define MESSAGE_FRAME(...)
#endif
#ifndef RAFT_FRAME
#define RAFT_FRAME(...)
#endif
#ifndef TERM_FRAME
#define TERM_FRAME(...)
#endif
#ifndef CARRIER_FRAME
#define CARRIER_FRAME(...)
#endif
/* clang-format off */

/*        0    8  term
 *        8    8  last_log_index
 *       16    8  last_log_term
 *       24    1  leadership_transfer
 *       25    7  zero */
RAFT_FRAME(PRE_VOTE, 1, 32, 0, URGENT, LEVEL_FIRST, vote)
/*        0    8  term
 *        8    1  granted
 *        9    7  zero
 *       16    8  disk_id */
RAFT_FRAME(PRE_VOTE_REPLY, 2, 24, 0, URGENT, LEVEL_FIRST, vote_reply)
/* As PRE_VOTE and its reply. */
RAFT_FRAME(VOTE, 3, 32, 0, URGENT, LEVEL_FIRST, vote)
RAFT_FRAME(VOTE_REPLY, 4, 24, 0, URGENT, LEVEL_FIRST, vote_reply)

/*        0    8  term
 *        8    8  previous_index; the first entry's index is the next one
 *       16    8  previous_term
 *       24    8  commit_index
 *       32    8  clock_ms
 *       40    8  sequence
 *       48    4  entries_count
 *       52    4  zero
 *   and entries_count entries, each followed by its payload:
 *        0    8  term
 *        8    4  payload bytes
 *       12    1  type (enum raft_entry_type)
 *       13    3  zero
 * It holds one entry of the largest size, or the bytes of a full message beside one. Bulk even
 * without entries: appends stay in order among themselves. */
RAFT_FRAME(APPEND, 5, 56, LIMIT_APPEND_ENTRIES * PEER_BODY_ENTRY_BYTES + LIMIT_ENTRY_BYTES +
           PEER_APPEND_MORE_BYTES, BULK, LEVEL_FIRST, append)
/*        0    8  term
 *        8    8  match_index
 *       16    8  rejected_index
 *       24    8  conflict_term
 *       32    8  conflict_index
 *       40    1  rejected
 *       41    7  zero
 *       48    8  disk_id
 *       56    8  sequence */
RAFT_FRAME(APPEND_REPLY, 6, 64, 0, URGENT, LEVEL_FIRST, append_reply)

/*        0    8  term
 *        8    8  commit_index
 *       16    8  read_round
 *       24    8  clock_ms
 *       32    4  patience_ms
 *       36    1  wants_promise; 1 only from LEVEL_LEASES on
 *       37    1  wants_persisted; 1 only from LEVEL_FOLLOWER_COMMIT on
 *       38    2  zero */
RAFT_FRAME(HEARTBEAT, 7, 40, 0, URGENT, LEVEL_FIRST, heartbeat)
/*        0    8  term
 *        8    8  read_round
 *       16    8  disk_id
 *   and, if the heartbeat wants either of them:
 *       24    8  promise_ms; 0 only before a persisted_index
 *       32    8  persisted_index, not 0; absent unless it is wanted */
RAFT_FRAME(HEARTBEAT_REPLY, 8, 24, 16, URGENT, LEVEL_FIRST, heartbeat_reply)

/*        0    8  term
 *        8    8  context
 *       16    8  disk_id */
RAFT_FRAME(READ, 9, 24, 0, URGENT, LEVEL_FIRST, read)
/*        0    8  term
 *        8    8  context
 *       16    8  index
 *       24    8  commit_index
 *       32    1  confirmed
 *       33    7  zero */
RAFT_FRAME(READ_REPLY, 10, 40, 0, URGENT, LEVEL_FIRST, read_reply)

/*        0    8  term */
TERM_FRAME(TIMEOUT_NOW, 11, 8, 0, URGENT, LEVEL_FIRST)

/* A follower's batch for the leader to append.
 *   One batch as in entry_payload.h, header and commands. From LEVEL_ARCHIVE on, a u64 follows
 *   unless it is 0: mark. */
MESSAGE_FRAME(FORWARD, 12, BATCH_HEADER_BYTES, LIMIT_ENTRY_BYTES, BULK, LEVEL_FIRST,
              struct peer_forward, forward, it->commands.size + sizeof(it->mark))
/* Not the leader, or busy: nothing of the batch was appended.
 *        0    8  incarnation
 *        8    8  sequence
 *       16    8  leader */
MESSAGE_FRAME(FORWARD_REFUSED, 13, 24, 0, URGENT, LEVEL_FIRST,
              struct peer_forward_refused, forward_refused, 0)

/* Who the sender is, sent right behind the hello; text NUL-padded, at least one NUL.
 *        0   64  name
 *       64  264  raft_address
 *      328  264  http_address
 *      592  264  redis_address
 *      856   64  version
 *      920    1  is_disk_low
 *      921    7  zero
 *      928    8  memory_bytes_max
 *      936    1  eviction (enum peer_eviction)
 *      937    7  zero
 *   and, between nodes that both know level 2 or a later one, behind which a later version may say
 *   more, which is passed over:
 *      944    1  access.has_password
 *      945    7  zero
 *      952    8  wall_ms
 *      960    8  replicas_up
 *      968    8  sent_us
 *      976    8  echoed_us
 *      984    8  held_us
 *      992    8  tls_port
 *     1000    1  is_out_of_service
 *     1001    7  zero
 *     1008  264  sentinel_address
 *     1272    1  is_save_behind
 *     1273    7  zero
 *     1280    8  memory.source (enum peer_memory_source)
 *     1288    8  memory.limit_bytes
 *     1296    8  memory.capacity_bytes
 *     1304    8  memory.available_bytes
 *     1312  264  https_address
 *     1576    1  is_http_closed
 *     1577    7  zero
 *     1584    1  placement.is_known
 *     1585    7  zero
 *     1592    8  placement.priority
 *     1600   64  placement.zone
 *     1664    1  candidacy.can_lead
 *     1665    7  zero
 *     1672    8  candidacy.start_id
 *     1680    8  candidacy.manual_term
 *     1688   72  access.password_hash
 *     1760    1  access.needs_certificate
 *     1761    7  zero
 *     1768    8  words_fingerprint
 *     1776    8  state_index
 *     1784    8  is_disk_critical
 *     1792    8  retained_index
 *     1800    8  is_behind
 *     1808    8  lag_ms
 *     1816    8  data_bytes
 *     1824    8  next_index
 *     1832    8  archivers
 *     1840    4  lacks_vote
 *     1844    4  lacks_state */
MESSAGE_FRAME(NODE_INFO, 14, 944, 4096, URGENT, LEVEL_FIRST,
              struct peer_node_info, node_info, 0)

/* A part of a frame that is too large to be sent in one go: peer_fragment.c.
 *        0    8  stream
 *        8    8  total bytes of the whole frame, its header included
 *       16    8  offset of these bytes in it
 *   and 1 to PEER_FRAGMENT_BYTES bytes of the whole frame */
CARRIER_FRAME(FRAGMENT, 15, PEER_FRAGMENT_HEADER_BYTES + 1, PEER_FRAGMENT_BYTES - 1, BULK,
              LEVEL_FIRST)

/* A member that has lost its state wants a snapshot of that index or a later one: its log goes on
 * from there.
 *        0    8  index */
MESSAGE_FRAME(SNAPSHOT_WANTED, 16, 8, 0, URGENT, LEVEL_FIRST,
              uint64_t, snapshot_wanted, 0)
/* From a leader to a member that needs one; said again until it is answered.
 *        0    8  index, not 0
 *        8    8  term
 *       16    8  bytes of the whole file, not 0
 *       24    8  hash */
MESSAGE_FRAME(SNAPSHOT_OFFER, 17, 32, 0, URGENT, LEVEL_FIRST,
              struct peer_snapshot, snapshot_offer, 0)
/* The receiver asks for the bytes, piece by piece.
 *        0   32  the snapshot, as in an offer
 *       32    8  offset, less than the file's bytes
 *       40    4  bytes, 1 to PEER_SNAPSHOT_PIECE_BYTES
 *       44    4  zero */
MESSAGE_FRAME(SNAPSHOT_ASK, 18, 48, 0, URGENT, LEVEL_FIRST,
              struct peer_snapshot_ask, snapshot_ask, 0)
/*        0   32  the snapshot, as in an offer
 *       32    8  offset
 *       40    4  bytes, 0 to PEER_SNAPSHOT_PIECE_BYTES
 *       44    4  zero
 *   and the bytes of the file, none beyond its end */
MESSAGE_FRAME(SNAPSHOT_PIECE, 19, 48, PEER_SNAPSHOT_PIECE_BYTES, BULK, LEVEL_FIRST,
              struct peer_snapshot_piece, snapshot_piece, it->bytes.size)

/* Membership, from any node to the leader; text as in NODE_INFO; in a transfer all but number, kind
 * and id is zero.
 *        0    8  number
 *        8    1  kind (enum peer_change_kind)
 *        9    1  kind of the change (enum raft_change_kind); a demotion only from LEVEL_DEMOTE on
 *       10    1  role (enum raft_member_role), or 0; joining or learner when adding
 *       11    1  force
 *       12    4  zero
 *       16    8  member id; 0 only in a transfer
 *       24    8  disk_id
 *       32   64  name
 *       96  264  raft_address
 *      360  264  http_address
 *      624  264  redis_address */
MESSAGE_FRAME(CHANGE, 20, 888, 0, URGENT, LEVEL_FIRST,
              struct peer_change, change, 0)
/* The leader's answer.
 *        0    8  number
 *        8    4  result (enum result, whose rows keep their places: new ones go to its end)
 *       12    4  zero
 *       16    8  index */
MESSAGE_FRAME(CHANGE_REPLY, 21, 24, 0, URGENT, LEVEL_FIRST,
              struct peer_change_reply, change_reply, 0)

/* To the leader: the state hash here at the last check.
 *        0    8  index
 *        8    8  hash */
MESSAGE_FRAME(STATE_HASH, 22, 16, 0, URGENT, LEVEL_FIRST,
              struct peer_state_hash, state_hash, 0)

/* What the sender remembers of the receiver's disk (raft_get_memory); all zero: nothing.
 *        0    8  disk_id
 *        8    8  term
 *       16    8  index */
MESSAGE_FRAME(REMEMBERED, 23, 24, 0, URGENT, LEVEL_FIRST,
              struct raft_memory, remembered, 0)

/* To the leader: a client wants the script to end that runs in an entry.
 *        0    8  index of the entry
 *        8    8  script; only from LEVEL_KILL_AFTER_WRITES on, and never 0 */
MESSAGE_FRAME(SCRIPT_KILL, 24, 8, 8, URGENT, LEVEL_SCRIPTS,
              struct peer_script_kill, script_kill, 0)

/* To the leader: an operator wants a quarantined command to be skipped.
 *        0    8  number
 *        8    8  index
 *       16    1  force
 *       17    7  zero */
MESSAGE_FRAME(SKIP_REQUEST, 25, 24, 0, URGENT, LEVEL_SKIP,
              struct peer_skip_request, skip_request, 0)
/*        0    8  number
 *        8    8  detail
 *       16    8  outcome (enum skip_outcome) */
MESSAGE_FRAME(SKIP_ANSWER, 26, 24, 0, URGENT, LEVEL_SKIP,
              struct peer_skip_answer, skip_answer, 0)
/* From the leader, which asks how far a member has applied the log.
 *        0    8  index
 *        8    4  hold_ms
 *       12    4  zero */
MESSAGE_FRAME(SKIP_SURVEY, 27, 16, 0, URGENT, LEVEL_SKIP,
              struct peer_skip_survey, skip_survey, 0)
/*        0    8  survey_index
 *        8    8  commit_index
 *       16    8  applied_index
 *       24    8  index
 *       32    4  offset, 0 only with index 0
 *       36    4  state (enum apply_state) */
MESSAGE_FRAME(SKIP_REPORT, 28, 40, 0, URGENT, LEVEL_SKIP,
              struct peer_skip_report, skip_report, 0)
/* From the leader, before a message that would let a member apply a skipped command.
 *        0    8  index, not 0
 *        8    8  skip_index, greater than index */
MESSAGE_FRAME(SKIP_NOTICE, 29, 16, 0, URGENT, LEVEL_SKIP,
              struct peer_skip_notice, skip_notice, 0)

/* To the leader: a client is in WAIT, so the sender wants PROGRESS frames for a while.
 *        0    8  term */
MESSAGE_FRAME(PROGRESS_WANTED, 30, 8, 0, URGENT, LEVEL_FOLLOWER_WAIT,
              uint64_t, progress_wanted, 0)
/* From the leader: how much of its log each member but the receiver has on disk.
 *        0    8  term
 *   and, for each of these members:
 *        0    8  index */
MESSAGE_FRAME(PROGRESS, 31, 8, LIMIT_MEMBERS * 8, URGENT, LEVEL_FOLLOWER_WAIT,
              struct peer_progress, progress, 0)

/* From the leader to a follower that may conclude a commit (raft/follower_commit.c).
 *        0    8  term
 *        8    8  index
 *       16    8  disk_id */
RAFT_FRAME(DURABLE, 32, 24, 0, URGENT, LEVEL_FOLLOWER_COMMIT, durable)

/* Between nodes of any shards. It travels only on shard links, which carry nothing else.
 *   One message, whose bytes the links do not interpret. */
MESSAGE_FRAME(SHARD, 33, 0, LIMIT_SHARD_MESSAGE_BYTES, BULK, LEVEL_SHARDS,
              struct slice, shard, it->size)

/* To all members, under an LRU or LFU policy: keys that were read here (recency.h).
 *        0    1  1: is_counting, 2: wants_all
 *        1    7  zero
 *   and, for each key:
 *        0    8  hash of the key
 *        8    1  database
 *        9    1  LFU counter, or the code of an idle time */
MESSAGE_FRAME(KEYS_USED, 34, 8, PEER_KEYS_USED_BYTES, BULK, LEVEL_SHARED_RECENCY,
              struct peer_keys_used, keys_used, it->records.size)

/* clang-format on */
#undef MESSAGE_FRAME
#undef RAFT_FRAME
#undef TERM_FRAME
#undef CARRIER_FRAME
