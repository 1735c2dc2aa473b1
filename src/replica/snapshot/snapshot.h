/* snapshot.h -- private: a node's snapshots, made (snapshot_save.c), sent (snapshot_send.c) and
 * received (snapshot_receive.c), and the backups that clients take (node_snapshot.c).
 *
 * All three work by turns: replica_end_turn calls the *_turn functions after it applied what is
 * committed, so between entries; what they want done with files goes into replica.orders.
 */
#ifndef QUORUM_REPLICA_SNAPSHOT_SNAPSHOT_H
#define QUORUM_REPLICA_SNAPSHOT_SNAPSHOT_H

#include "base/buf.h"
#include "base/histogram.h"
#include "kv/keyspace/keyspace_snapshot.h"
#include "replica/replica.h"
#include "replica/snapshot/log_retention.h"
#include "replica/snapshot/replicated_state.h"
#include "replica/snapshot/snapshot_schedule.h"
#include "replica/snapshot/snapshot_space.h"

/* ---- Restoring: restore.c ---- */

struct replica_restore {
    struct replica_state_meta meta; /* but for its replica_state, which is decoded: */
    struct replicated_state state;
    struct keyspace *keyspace;
};

/* Whether the state belongs to the log that the node starts with; logs why not. */
MUST_CHECK enum result restore_check(const struct replica_restore *restore,
                                     const struct raft_start *start);

/* Makes it the replica's state, in the place of what it had; frees the rest of restore. */
void restore_take(struct replica *replica, struct replica_restore *restore);

/* ---- Saving exactly the state before the mark of a full set: snapshot_pin.c ---- */

/* A snapshot that precedes the oldest point of an archive would keep the values that were deleted
 * in between. So an archiver pins a node of each shard, and then has a leader begin such a mark
 * (wire/shard/shard_mark.h). No write waits. While a pin lasts, no other snapshot begins, unless
 * the log's size demands one, or somebody has waited for two seconds. A pin that fails only makes
 * the snapshot a later one.
 */
struct snapshot_pin {
    uint64_t client;
    uint64_t until_ms;
    uint64_t index;  /* before the mark; 0: the mark has not come yet */
    bool is_at_mark; /* nothing is applied until the snapshot has had a turn to begin */
};

/* False: a snapshot, a cut or another pin has to end first. Call it again in later turns. */
MUST_CHECK bool snapshot_pin_begin(struct replica *replica, uint64_t client);
bool snapshot_pin_is_held_by(const struct replica *replica, uint64_t client);
/* For the holder, who expects the mark within seconds now. Returns the index, or 0 until then. */
uint64_t snapshot_pin_await(struct replica *replica);
void snapshot_pin_end(struct replica *replica, uint64_t client);

/* For one who has to wait until no pin is held, which it hastens. Returns whether one still is. */
bool snapshot_pin_contend(struct replica *replica);
/* Whether the entry, which is the next to apply, has to wait for the next turn. */
bool snapshot_pin_stops(struct replica *replica, const struct raft_entry *entry);
/* Call this once a turn. Returns whether a snapshot may begin. */
bool snapshot_pin_turn(struct replica *replica);

/* ---- Making: snapshot_save.c ---- */

enum save_phase {
    SAVE_IDLE,
    SAVE_ENCODING,   /* rows are put, bit by bit */
    SAVE_ENCODED,    /* waits until the log is durable up to its index */
    SAVE_COMMITTING, /* waits for replica_on_state_saved */
};

/* The newest entries applied: those behind index hold bytes, about as many as are asked for. */
struct trail {
    uint64_t index;
    uint64_t bytes;
};

struct snapshot_save {
    enum save_phase phase;
    struct snapshot_schedule schedule;
    struct snapshot_pin pin;
    bool is_wanted;                 /* somebody asked for one */
    bool is_whole;                  /* one with all rows is due or under way: snapshot_repair.h */
    struct replica_state_meta meta; /* of the one under way */
    struct buf replica_state;       /* its bytes */
    struct buf rows;
    uint64_t begun_ms;
    uint64_t steps; /* of encoding, done and expected, and the time they shall take */
    uint64_t steps_expected;
    uint64_t pace_ms;
    uint64_t begun_mutations;
    uint64_t begun_log_bytes;
    uint64_t begun_data_bytes;
    uint64_t leaving_bytes; /* of the removed keys that it holds until its end */
    uint64_t backlog_bytes; /* told this turn: rows put and not written */
    bool is_held_back;      /* by that, or by the pace */
    uint64_t written_ms;    /* when it last had rows to write */
    uint64_t rest_ms;       /* how long it then waits for a lagging member (catch_up.h) */

    /* The newest durable one; index 0: there is none. */
    uint64_t index;
    uint64_t term;
    int64_t saved_wall_ms;
    int64_t took_ms; /* -1: none was made since the start */
    uint64_t saved_mutations;
    uint64_t saved_log_bytes;
    uint64_t saved_ms; /* when it began, or was loaded */

    struct histogram durations_ms;
    uint64_t saves;    /* since the start */
    uint64_t failures; /* likewise */
    bool has_failed;   /* the last try */
    uint64_t retry_wait_ms;
    uint64_t retry_at_ms;

    uint64_t log_bytes;     /* of all entries applied since the start */
    struct trail trailing;  /* stays in the log for followers that are a little behind */
    uint64_t compact_to;    /* the log is being compacted up to here */
    struct trail recent;    /* stays in memory with its payloads */
    uint64_t dropped_index; /* up to here they were dropped */
    uint64_t read_back;     /* entries whose payloads were read for followers, since the start */
    struct log_retention retention;
};

/* What an entry adds to the size of the log. */
static inline uint64_t snapshot_entry_bytes(const struct raft_entry *entry)
{
    return raft_entry_bytes(entry) + sizeof(*entry);
}

void snapshot_save_init(struct replica *replica);
void snapshot_save_deinit(struct replica *replica);

/* The state is that of a durable snapshot of this index. */
void snapshot_save_start_from(struct replica *replica, uint64_t index, uint64_t term);

/* Counts entries that the log holds and the state has, at the start of the node. */
void snapshot_save_count_log(struct replica *replica);

/* Reports what the node can spare for a longer snapshot interval; call it about once a second. */
void snapshot_save_set_resources(struct replica *replica, struct schedule_resources resources);

/* Sets save.meta for the snapshot that the keyspace has just begun. */
void snapshot_save_describe(struct replica *replica, const struct keyspace_meta *keyspace);

/* An entry was applied. */
void snapshot_save_note_applied(struct replica *replica, const struct raft_entry *entry);

/* Goes on with what is under way; returns whether there is more to do at once. */
bool snapshot_save_turn(struct replica *replica, bool may_begin);

/* Has a snapshot of the present state made, when none is under way that shows it. */
void snapshot_save_request(struct replica *replica);

/* The same for a client, who need not wait for the end of a back-off. */
void snapshot_save_request_now(struct replica *replica);

/* Whether one is under way, or asked for. */
static inline bool snapshot_save_is_running(const struct snapshot_save *save)
{
    return save->phase != SAVE_IDLE || save->is_wanted;
}

/* Gives up the snapshot under way for the sake of a fetched one, unless it is being committed. */
void snapshot_save_abandon(struct replica *replica);

/* Drops all but the newest few applied entries from the log's cache, to free memory. They are read
 * from the disk if a follower needs them. */
void snapshot_save_shrink_cache(struct replica *replica);

/* When snapshot_save_turn has something to do, or UINT64_MAX. */
uint64_t snapshot_save_deadline_ms(const struct replica *replica);

/* What is known of them: for clients. */
const struct snapshot_save *snapshot_save_state(const struct replica *replica);

/* ---- Sending: snapshot_send.c ---- */

/* For so long both ends keep a transfer that broke off. */
#define SNAPSHOT_PATIENCE_MS (10 * 60 * 1000u)

/* Pieces that a receiver has asked for and not written yet. The window grows by RECEIVE_WINDOW for
 * each RECEIVE_WINDOW_MS of the round trip to the source, which allows about 100 MB a second. */
enum { RECEIVE_WINDOW = 8, RECEIVE_WINDOW_MAX = 64, RECEIVE_WINDOW_MS = 10 };

enum copy_phase { COPY_NONE, COPY_MAKING, COPY_READY };

/* A member that cannot go on from the log, as its leader sees it. */
struct snapshot_receiver {
    uint64_t peer;
    uint64_t index;     /* the copy has to be of this index or a later one */
    uint64_t wanted_ms; /* when it said last that its state is gone; 0: it did not */
    bool is_behind;     /* it needs entries that are compacted */
    bool is_away;       /* it was fetching, and is not heard any more */
    /* If its disk is low: the index and the data size of the last copy that was made for it. */
    uint64_t renewed_index;
    uint64_t renewed_bytes;
    uint64_t resume_ms; /* no copy is made for it before this time */
    /* Of the copy that there is: */
    uint64_t offered_ms;   /* 0: never */
    uint64_t asked_ms;     /* 0: never */
    bool has_ended;        /* it asked for the last piece */
    bool is_offered_again; /* after that */
};

struct snapshot_read {
    uint64_t number;
    uint64_t peer; /* RAFT_ID_NONE: for the backup */
    uint64_t offset;
    uint32_t bytes;
};

/* As many as all members ask for at once, and one for the backup: nobody has to wait for another.
 */
enum { SNAPSHOT_READS_MAX = LIMIT_MEMBERS * RECEIVE_WINDOW_MAX };

enum backup_read {
    BACKUP_READ_NONE,
    BACKUP_READ_WANTED,
    BACKUP_READ_WAITS,
    BACKUP_READ_DONE,
    BACKUP_READ_FAILED
};

/* A client that copies the state of this node, one at a time. */
struct backup {
    uint64_t client; /* who it is, by a number of his; 0: nobody */
    uint64_t index;  /* the copy has to be of this index or a later one */
    uint64_t used_ms;
    bool is_begun;                 /* it was told what the copy is: */
    struct peer_snapshot snapshot; /* of that */
    bool is_held;                  /* that copy was dropped since, and stays open for this client */
    bool is_unmerged; /* a merged copy did not fit, so the client has to merge the files */
    enum backup_read read;
    uint64_t read_number;
    uint64_t read_offset;
    uint32_t read_bytes;
    struct buf bytes;      /* what was read */
    uint64_t served_bytes; /* from the start of the copy, without a gap */
};

struct snapshot_send {
    enum copy_phase phase;
    struct peer_snapshot snapshot; /* the copy, when it is ready */
    bool is_whole;                 /* it is known to be one file, as others than members need it */
    bool wants_merge;              /* a member could not use the copy, so the next is merged */
    uint64_t asked_ms;             /* when a piece of it was asked for last, or it was made */
    uint64_t needed_ms;            /* when somebody needed it last */
    uint64_t failures;             /* of making a copy, since the start */
    uint64_t retry_wait_ms;
    uint64_t retry_at_ms;
    bool is_awaited; /* somebody needs a copy that is not there */
    struct snapshot_receiver receivers[LIMIT_MEMBERS];
    uint32_t receivers_count;
    struct snapshot_read reads[SNAPSHOT_READS_MAX];
    uint32_t reads_count;
    uint64_t reads_numbered;
    uint64_t bytes_sent; /* to members, since the start */
    struct backup backup;
    int64_t backup_wall_ms; /* when a backup was last read completely; 0: not since the start */
    uint64_t export_index;  /* snapshot_send_export's */
    bool has_failed_export;
    bool has_held_copy; /* COPY_RELEASE is still to be ordered */
};

void snapshot_send_deinit(struct replica *replica);

/* The node starts, and has a copy from before. */
void snapshot_send_start_from(struct replica *replica, const struct replica_transfers *transfers);

/* A member without its state wants a snapshot of that index or a later one: its log goes on from
 * there. */
void snapshot_send_wanted(struct replica *replica, uint64_t from, uint64_t index);
void snapshot_send_asked(struct replica *replica, uint64_t from,
                         const struct peer_snapshot_ask *ask);

void snapshot_send_turn(struct replica *replica);
uint64_t snapshot_send_deadline_ms(const struct replica *replica);

/* Whether there is a copy of that index or a later one, in one file. */
bool snapshot_send_has_copy(const struct replica *replica, uint64_t index);

/* The record of a member that needs a snapshot, or NULL. */
struct snapshot_receiver *snapshot_send_receiver(struct snapshot_send *send, uint64_t peer);

/* The index that the log should go on from for those who are being sent a snapshot, or UINT64_MAX.
 */
uint64_t snapshot_send_log_needed_from(const struct replica *replica);

/* The backup that a client takes. */
struct backup *snapshot_send_backup(struct replica *replica);

/* The copy, or NULL when there is none in one file. */
const struct peer_snapshot *snapshot_send_copy(const struct replica *replica);

/* The copy if it suits the backup, or NULL. */
const struct peer_snapshot *snapshot_send_backup_copy(const struct replica *replica);

/* How many snapshots and copies could not be made, since the start. */
uint64_t snapshot_send_failures(const struct replica *replica);

/* Somebody on this node needs a copy of that index or a later one, and goes on to need it until the
 * next call; 0: nobody does. */
void snapshot_send_export(struct replica *replica, uint64_t index);

/* An export could not read its copy. The next turn drops the copy, unless others are reading it. */
void snapshot_send_export_failed(struct replica *replica);

/* Asks for bytes of the copy, for the backup. */
void snapshot_send_read_for_backup(struct replica *replica, uint64_t offset, uint32_t bytes);

/* The backup's client was sent the bytes that were read for it. */
void snapshot_send_note_served(struct replica *replica);
/* Records that a client has just completed a backup. */
void snapshot_send_note_backup(struct replica *replica);

/* When a client last read a whole backup, in Unix milliseconds; 0: not since the node started. */
int64_t snapshot_send_last_backup_ms(const struct replica *replica);

/* ---- Receiving: snapshot_receive.c ---- */

enum receive_phase {
    RECEIVE_NONE,
    RECEIVE_FETCHING,
    RECEIVE_VERIFYING,
    RECEIVE_LOADING,
    RECEIVE_INSTALLING,
};

struct receive_slot {
    struct blob *bytes; /* came before one that is missing */
    uint64_t asked_ms;  /* 0: not asked */
};

struct snapshot_receive {
    enum receive_phase phase;
    uint64_t source; /* who is asked; RAFT_ID_NONE: nobody yet, since the node was restarted */
    struct peer_snapshot snapshot;
    uint64_t written;       /* bytes, without gaps; a whole number of pieces until the end */
    uint64_t backlog_bytes; /* told this turn: pieces given to be written and not written */
    struct receive_slot slots[RECEIVE_WINDOW_MAX]; /* by number of piece */
    bool is_broken_off;                            /* no piece has come since */
    uint64_t heard_ms;                             /* when a piece came last */
    uint64_t wanted_ms;              /* when it was last said that the state is gone */
    uint64_t wanted_index;           /* snapshot_receive_want; 0: none */
    uint64_t dropped_index;          /* of the last sound state that made way for a snapshot */
    struct replica_restore *restore; /* while loading and installing */
    bool needs_room;                 /* there is no memory for two states */
    bool awaits_room;                /* loading begins when the old data has been freed */
    bool is_unsound;                 /* a row does not fit: what comes is passed over */
    bool is_loaded; /* all rows are there: to be installed as soon as no script is at work */
    enum result load_result; /* then */
    uint64_t turn_bytes;     /* of rows taken in this turn */
    uint64_t verified_bytes; /* while VERIFYING */
    uint64_t loaded_bytes;   /* of all rows so far */
    uint64_t reported_ms;    /* when the progress was last logged */
    uint64_t installs;       /* since the start, as is the next */
    uint64_t resumptions;    /* of transfers that had broken off */
    struct snapshot_space space;
};

void snapshot_receive_deinit(struct replica *replica);

/* Asks the leader for a snapshot of index or later, until the state has reached that index. */
void snapshot_receive_want(struct replica *replica, uint64_t index);
bool snapshot_receive_is_wanted(const struct replica *replica);

/* The node starts, and has a part of a snapshot from before. */
void snapshot_receive_start_from(struct replica *replica,
                                 const struct replica_transfers *transfers);

void snapshot_receive_offer(struct replica *replica, uint64_t from,
                            const struct peer_snapshot *snapshot);
void snapshot_receive_piece(struct replica *replica, uint64_t from,
                            const struct peer_snapshot_piece *piece);
/* The link to a peer is new or gone: what was asked of it is asked again. */
void snapshot_receive_link_changed(struct replica *replica, uint64_t peer);

/* Between snapshot_receive.c and snapshot_install.c. A snapshot is of use if it would advance this
 * node. */
bool snapshot_receive_is_of_use(const struct replica *replica, uint64_t index);
void snapshot_receive_give_up(struct replica *replica, const char *reason);
void snapshot_install_verify(struct replica *replica);
void snapshot_install_turn(struct replica *replica);
/* Frees the data, so that the node has no state until it installs a snapshot. The log names the
 * resource that is short. False: a command is still at work on the data. */
bool snapshot_install_drop_data(struct replica *replica, const char *resource);

void snapshot_receive_turn(struct replica *replica);
uint64_t snapshot_receive_deadline_ms(const struct replica *replica);

/* A snapshot is fetched, verified and loaded. This is the progress of the current step. */
struct receive_progress {
    const char *step; /* "fetched", "verified" or "loaded" */
    uint64_t bytes;   /* at most the size of the snapshot */
};
struct receive_progress snapshot_receive_progress(const struct replica *replica);

/* Whether nothing may be applied: there is no state, or another is about to take its place. */
bool snapshot_receive_holds_apply(const struct replica *replica);

/* Whether a transfer is under way, and its source has not fallen silent. */
bool snapshot_receive_is_advancing(const struct replica *replica);

/* Forgets what was taken in the turn before. */
static inline void snapshot_receive_begin_turn(struct snapshot_receive *receive)
{
    receive->turn_bytes = 0;
}

#endif
