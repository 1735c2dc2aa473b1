/* lend_internal.h -- private: the scratch of lend.h, and what its files share.
 *
 *     lend_scratch.c   its life, and the values that it takes
 *     lend_time.c      its clock
 *     lend_memory.c    its share of the node's memory
 *     lend_pass.c      a pass, its scripts and its budgets
 *     lend_route.c     where each command runs: here, in pieces, or on its shard
 *     lend_pieces.c    commands that run in pieces
 *     lend_local.c     commands in the scratch, and what they change
 *     lend_ends.c      commands on the ends of a list that stays on its shard
 *     lend_remote.c    commands on a shard: their trials, answers and guesses
 *     lend_guess.c     how far a pass guesses, and the replies that serve as guesses
 *     lend_scan.c      keys that are read ahead for a loop of SCAN
 *     lend_listed.c    keys that KEYS or SCAN has listed, which need not be lent
 *     lend_query.c     queries, and the rounds that they need
 *     lend_catalog.c   commands that use or change the definitions of indexes
 *     lend_effects.c   what each shard has to apply
 *     lend_stage.c     how large effects get there before the commit
 *     lend_round.c     the questions of a round, and their answers
 *
 * Every command of a pass has an ID: a hash of its arguments, the clock, and the histories of its
 * keys. The keys are locked, so equal IDs mean equal results. The ID therefore finds the answer of
 * an earlier trial, and seeds the command's random numbers.
 *
 * The scratch's clock is that of the home, and its epoch is 0.
 */
#ifndef QUORUM_REPLICA_LEND_LEND_INTERNAL_H
#define QUORUM_REPLICA_LEND_LEND_INTERNAL_H

#include "command/command_undo.h"
#include "command/meter.h"
#include "kv/keyspace/recorder.h"
#include "replica/lend/lend.h"
#include "replica/lend/lend_format.h"
#include "replica/lend/lend_keys.h"

struct key_list {
    struct lent_key **keys;
    uint32_t count;
    uint32_t capacity;
};

void key_list_add(struct key_list *list, struct lent_key *key);

/* An action whose answer is awaited. */
struct asked_action {
    uint64_t id;
    uint64_t likeness;        /* the answer is the guess for commands with this hash; or 0 */
    struct lent_key *fetched; /* NULL: it is no FETCH */
    size_t queued_bytes;      /* its part of the lender's queued reads */
};

/* A place in a lender's events. */
struct trial_end {
    size_t size;
    bool has_actions; /* before it */
};

/* Deletions of listed keys that are to become one command. */
struct deletions {
    struct buf head; /* of its action */
    const struct command *command;
    uint32_t database;
    uint32_t count;
    struct buf names; /* slices */
};

#define LEND_SHARD_IS_OLDER                                                                        \
    "CROSSSLOT The command needs a kind of value or a command that one of the shards does not "    \
    "support yet, and has changed nothing. That works once all nodes are upgraded"

struct lender {
    uint32_t shard;
    uint32_t conditions;
    bool is_exact; /* LENT_IS_EXACT */
    bool has_shift;
    int64_t shift_ms; /* from its log clock to that of the scratch */
    struct buf claims;
    uint64_t hidden_count;
    /* Reads of unchanged keys, each a u64 ID and an action. They do not depend on the
     * effects, so rounds go on until all are answered. */
    struct buf queued;

    /* Of the present pass. */
    struct buf changes; /* the two parts of its effects */
    struct buf events;
    bool has_actions;            /* among the events */
    uint64_t client;             /* of the last action */
    struct deletions deletions;  /* that follow the events */
    struct trial_end scan_begin; /* where the last iteration of SCAN has begun */
    /* Its trial is made of those actions and of the reads. */
    struct buf reads;        /* each the size of events before it, and an action */
    struct buf asked;        /* struct asked_action */
    struct trial_end ending; /* at the last of them */
    struct buf sent;         /* struct asked_action, of the present round */
    struct key_list fetches;
    struct key_list hidings; /* their numbers end at hidden_count */
    uint32_t hidings_done;
    uint64_t hidden_bytes; /* of the values that it has hidden, or is hiding */
    bool is_staging;       /* some of the changes and events have yet to be sent */
    struct buf staged;     /* the actions that stand for the others */
};

/* Bytes of memory. */
struct lend_memory {
    uint64_t budget;        /* of this node, when the scratch began */
    uint64_t shards_budget; /* the least that a lender has reported */
    uint64_t charged;       /* to this node */
    /* Of the present pass. */
    uint64_t lent;    /* the data at its beginning */
    uint64_t fetched; /* the values that it waits for, and its queued reads */
    uint64_t sent;    /* its effects and trials */
    uint64_t largest; /* of the actions among them */
    uint64_t tried;   /* its trials alone */
    uint64_t replies;
};

/* The last SCAN of a pass. */
struct scan_window {
    uint64_t iteration; /* a hash of its options */
    uint64_t cursor;    /* that it has returned */
    uint64_t history;   /* of the scratch when it began */
    uint64_t count;     /* that each shard was asked for so far */
    uint64_t bytes;     /* of the replies to that */
    uint64_t end;       /* the cursor after the window */
    struct buf reply;   /* of the shards */
    struct buf keys;    /* those in reply, in the order of the cursors */
    size_t taken;
};

/* A hash table of the keys that a pass has listed. */
struct listed_keys {
    struct buf records;
    uint64_t *places; /* 32 bits of the hash, and 1 + the offset of the record; 0: free */
    uint32_t capacity;
    uint32_t count;
    bool is_off; /* a database was flushed or swapped */
    /* The IDs of recent reads of such keys, whose answers serve as guesses. */
    struct {
        const struct command *command;
        uint64_t id;
    } samples[8];
};

/* A round costs about as much as copying this many bytes. */
enum { LEND_ROUND_BYTES = 64 * 1024 };

enum { LAST_REPLIES = 32 };

/* What a command has last replied to a script in this pass, before any guess. */
struct last_reply {
    uint64_t kind; /* a hash of the pass, the command, and perhaps its field */
    struct buf bytes;
};

struct lend_scratch {
    struct replica *replica;
    struct lend_setup setup;
    struct keyspace *keyspace;
    struct lender *lenders[LIMIT_SHARDS]; /* the home comes first */
    uint32_t lenders_count;
    struct lent_keys lent;
    bool has_catalog;         /* the pass has copied the indexes into the scratch, to change them */
    struct acl_denial denial; /* of the running command on an index or a linked series */
    struct container *answers; /* a hash from IDs to what lend_remember has stored */
    uint64_t seed;
    uint32_t conditions; /* of all lenders together */
    uint64_t room_bytes; /* of the one with the least */
    struct lend_memory memory;

    /* Time. */
    struct clock_offset home_offset;
    int64_t latest_offset_ms; /* from this node's monotonic clock to the latest lender's */
    int64_t earliest_ms;      /* at which something that was lent expires */
    int64_t doubt_ms;         /* about the shifts, if the clocks differ */
    int64_t now_ms;
    uint32_t renewals;      /* of now_ms */
    int64_t lent_script_us; /* TIME goes on from the latest of the lenders */
    int64_t read_us;

    /* What the passes have shown. */
    uint32_t passes;
    uint64_t repeated_steps;
    uint64_t last_key_uses; /* of the previous pass */
    const char *refusal;
    bool wants_wider;
    struct lend_width wanted_width;
    bool wants_round;
    bool wants_search;
    bool is_complete;

    /* The present pass. */
    bool is_journaled;
    struct undo_section section;
    struct recorder recorder;
    struct command_events events;
    size_t events_done;      /* bytes of the tape that the lenders have got */
    struct meter meter;      /* of all its commands together */
    struct meter read_meter; /* the reads of a transaction have a budget of their own */
    struct meter node_meter;
    uint64_t small_budget; /* the bytes that lend_reduce_budget allows; 0: the budget is whole */
    uint64_t base;         /* of all IDs */
    uint64_t history;      /* of all keys together */
    int64_t script_us;
    bool has_taken_time;
    uint64_t client; /* lend_set_client */
    uint64_t whole_bytes;
    struct key_list changed;
    struct buf wanted; /* the keys that no round has asked for yet */
    size_t certain_bytes;
    uint64_t key_uses; /* calls of lend_use_key */
    uint32_t parts;    /* lend_run */
    uint64_t commands; /* with those of scripts */
    uint64_t script_steps;
    bool is_guessing;
    bool has_guessed_keys;
    bool is_long_loop;        /* the pass had used many keys before its first miss */
    uint64_t extensions_left; /* for lend_extend_guess */
    uint64_t guess_commands_end;
    uint64_t guess_steps_end;
    uint64_t guessed_replies;
    bool is_stopped;
    bool has_written; /* the present request, which then may not search */
    struct last_reply last_replies[LAST_REPLIES]; /* by their kind */
    struct scan_window window;
    struct listed_keys listed;

    /* The command that runs in the scratch; NULL: what happens there is no command's doing. */
    const struct command *running;
    uint64_t pattern_history; /* of the keys that SORT has made up */
    bool lacks_pattern_key;
};

/* A command of a pass, with its keys. */
struct routed {
    struct command_context *run;
    struct key_list keys;
    struct key_list needed; /* the stubs among them that do not suffice for it */
    uint64_t likeness;      /* a hash of its arguments */
    uint64_t id;
    struct slice query;     /* the end of its action's head, if it has ACTION_IS_QUERY */
    struct slice link_step; /* the same for ACTION_HAS_LINK_STEP */
    bool writes;
    bool is_spread;  /* over several shards */
    bool is_guessed; /* one of its keys is */
    bool is_window;  /* it reads ahead for SCAN, and so goes to each lender's scan_begin */
    bool is_certain; /* to succeed, so its reply is not needed */
};

/* ---- lend_scratch.c ---- */

struct lender *lend_find_lender(const struct lend_scratch *scratch, uint32_t shard);
/* Undoes the last pass, if that is still to be done. */
void lend_rewind(struct lend_scratch *scratch);
/* The same, and frees what the lenders have got from it. */
void lend_discard_pass(struct lend_scratch *scratch);
/* Applies records of a lender. They are no command's doing. */
MUST_CHECK bool lend_apply_records(struct lend_scratch *scratch, const struct lender *lender,
                                   struct slice records);

/* The pass lacks something, so it needs a round, and whatever follows is a guess. */
void lend_miss(struct lend_scratch *scratch);
/* Stops the pass. Unless it is guessing, the command fails with this error. */
void lend_refuse(struct lend_scratch *scratch, const char *error);
/* Finds a key, and wants it if it is not lent. */
struct lent_key *lend_use_key(struct lend_scratch *scratch, uint32_t database, struct slice name);

struct lend_answer {
    uint64_t bits; /* ANSWER_* */
    uint64_t steps;
    struct slice bytes;
};
void lend_remember(struct lend_scratch *scratch, uint64_t id, const struct lend_answer *answer);
/* Borrowed until the next lend_remember. */
MUST_CHECK bool lend_recall(const struct lend_scratch *scratch, uint64_t id,
                            struct lend_answer *out);

/* ---- lend_guess.c ---- */

/* Starts to guess, at the first miss of a pass. */
void lend_begin_guess(struct lend_scratch *scratch);
/* Lets a loop over elements guess further, because it has reached a key for the first time. */
void lend_extend_guess(struct lend_scratch *scratch);
/* Counts the elements that a script has really received from a large value. */
void lend_count_elements(struct lend_scratch *scratch, struct slice reply);
/* Keeps a reply for lend_guess_like_last, once a script has needed several passes. */
void lend_note_reply(struct lend_scratch *scratch, const struct command_context *run,
                     struct slice reply);
/* Appends the command's last reply before the miss, for any key. False: there is none. */
bool lend_guess_like_last(const struct lend_scratch *scratch, const struct command_context *run);

/* ---- lend_memory.c ---- */

void lend_begin_memory(struct lend_scratch *scratch);
/* Frees removed values, which are not charged. The scratch has no other housekeeping. */
void lend_free_garbage(struct lend_scratch *scratch);
/* Charges what the scratch needs now to the node. Returns NULL, or the error if that and so many
 * further bytes do not fit. */
const char *lend_charge(struct lend_scratch *scratch, uint64_t further_bytes);
/* The same in a pass, which it refuses. Returns whether they fit. */
bool lend_afford(struct lend_scratch *scratch, uint64_t further_bytes);
/* The same for bytes that are about to be added to the effects or to a trial. */
bool lend_afford_sending(struct lend_scratch *scratch, uint64_t bytes);
/* Whether half of each budget would stay free. Work that only saves time must check this. */
bool lend_can_spare(const struct lend_scratch *scratch, uint64_t further_bytes);

#define LEND_SHARD_LACKS_MEMORY                                                                    \
    "OOM a node of another shard has too little memory for this command across shards. Nothing "   \
    "was changed: split the work, give the keys one hash tag, such as {user1}, or give that "      \
    "shard more memory"
#define LEND_NO_MEMORY                                                                             \
    "OOM this node has too little memory to copy these values between shards. Nothing was "        \
    "changed: give the keys one hash tag, such as {user1}, or use a node with more memory"

/* ---- lend_stage.c ---- */

/* Of the effects for all shards together. */
enum { LEND_UNSTAGED_BYTES_MAX = 1024 * 1024 };

/* Whether all lenders know ACTION_STAGED. */
bool lend_may_stage(const struct lend_scratch *scratch);
/* After a complete pass: asks for rounds if its effects are large. */
void lend_begin_staging(struct lend_scratch *scratch);
/* Appends the action that hides the next piece. */
void lend_put_stage(struct lender *lender, struct buf *out);

/* ---- lend_time.c ---- */

/* Of the times with which lent values begin: lend_format.h. */
enum { LEND_TIMES_BYTES = 32 };

void lend_begin_time(struct lend_scratch *scratch);
/* False: the times are malformed. */
MUST_CHECK bool lend_take_times(struct lend_scratch *scratch, struct lender *lender,
                                const struct lent_values *lent, struct slice times);
/* Sets now_ms for the next pass. */
void lend_choose_time(struct lend_scratch *scratch);

/* ---- lend_route.c ---- */

/* Runs a data command that is no script. */
void lend_route(struct lend_scratch *scratch, struct command_context *run);
/* The same for a piece of one. */
void lend_route_piece(struct lend_scratch *scratch, struct command_context *run, bool is_certain);
/* The same for a step of command_links.h. */
void lend_route_step(struct lend_scratch *scratch, struct command_context *run, struct slice step,
                     bool is_certain);
/* Runs a command that concerns all keys, or those of a slot. */
void lend_run_on_all(struct lend_scratch *scratch, struct routed *routed);
/* Sets the likeness, and the ID as it is before any key counts. */
void lend_identify(const struct lend_scratch *scratch, struct routed *routed);

/* ---- lend_pieces.c ---- */

/* Runs a command as across.h divides it. */
void lend_run_in_pieces(struct lend_scratch *scratch, const struct command_context *whole);
/* Runs a command that may follow links, in the steps of command_links.h. */
void lend_run_with_links(struct lend_scratch *scratch, struct command_context *whole);
/* Runs JSON.MSET as one such command on each shard, or on none if one would fail. Returns whether
 * it has run. */
bool lend_run_all_or_none(struct lend_scratch *scratch, const struct routed *routed);
/* Whether a lender has locked a whole slot. */
bool lend_has_slot(const struct lender *lender, uint32_t slot);
/* Runs a command without keys on all lenders, or on the one that has locked the slot. */
void lend_ask_lenders(struct lend_scratch *scratch, const struct routed *routed, uint32_t slot);

/* ---- lend_query.c ---- */

/* Runs a query on all lenders, which must have got all changes so far. */
void lend_run_query(struct lend_scratch *scratch, const struct routed *routed);

/* ---- lend_catalog.c ---- */

/* Lets catalog_find work for this name in the scratch. */
void lend_use_index(struct lend_scratch *scratch, struct slice name);
/* Removes all indexes from the scratch, as a flush of database 0 does. */
void lend_flush_catalog(struct lend_scratch *scratch);
/* Runs a command of ft_uses_catalog. The home must be shard 0. */
void lend_run_on_catalog(struct lend_scratch *scratch, const struct routed *routed);

/* ---- lend_local.c ---- */

void lend_listen(struct lend_scratch *scratch);
/* Returns false if a budget has refused the command. */
bool lend_run_locally(struct lend_scratch *scratch, const struct routed *routed);
/* Appends the reply that the command would have if its stubs did not exist, and changes nothing. */
void lend_run_without_stubs(struct lend_scratch *scratch, const struct routed *routed);
/* Runs a command without noting its changes or events, because its shard will run it too. Returns
 * whether it has changed anything. */
bool lend_run_unnoted(struct lend_scratch *scratch, const struct routed *routed);
/* Runs a command with the random numbers of its ID. Returns false if a budget has refused it. */
bool lend_run_seeded(const struct routed *routed, struct command_events *events);

/* ---- lend_ends.c ---- */

/* If a command needs an element at an end that is used up, adds that element or a guess at it. */
void lend_refill_end(struct lend_scratch *scratch, struct routed *routed);
/* Whether a command needs only the known ends of its list. */
bool lend_fits_ends(const struct routed *routed);
/* Runs such a command on those ends. Returns whether it has changed the list. */
bool lend_run_on_ends(const struct routed *routed);

/* ---- lend_remote.c ---- */

/* Runs a command on a shard that has all its keys. Returns false if a budget has refused it. */
bool lend_run_remotely(struct lend_scratch *scratch, struct lender *lender,
                       const struct routed *routed);
/* Adds a write whose result is known to the effects. */
void lend_log_command(struct lend_scratch *scratch, struct lender *lender,
                      const struct routed *routed);
/* If a trial has shown that a command does not reply OK there, appends its reply and returns true.
 */
bool lend_reply_failure(struct lend_scratch *scratch, const struct lender *lender,
                        const struct routed *routed);
/* The number of shards on which the trial of their piece of that command has failed. */
uint32_t lend_count_failures(const struct lend_scratch *scratch, const struct routed *routed);
/* Finds the answer to a read that ignores the pass's writes. False: a round has to bring it. */
bool lend_read_as_locked(struct lend_scratch *scratch, struct lender *lender,
                         const struct routed *routed, struct lend_answer *out);
/* Runs a read of a listed key. */
void lend_read_listed(struct lend_scratch *scratch, struct lender *lender,
                      const struct routed *routed);
/* Appends the head of a command's action. */
void lend_put_command_head(const struct lend_scratch *scratch, const struct lender *lender,
                           const struct routed *routed, uint64_t bits, struct buf *out);
/* A hash that stands for the present value of a key. */
uint64_t lend_id_of_value(const struct lend_scratch *scratch, const struct lent_key *key);
/* Appends a guess at the reply to a command on stubs. */
void lend_guess(struct lend_scratch *scratch, const struct routed *routed);
/* Puts the value of a stub into the scratch. False: a round has to bring it. */
bool lend_bring(struct lend_scratch *scratch, struct lent_key *key);
/* Asks for the value of a stub, and leaves the scratch alone. */
void lend_want_value(struct lend_scratch *scratch, struct lent_key *key);
/* Brings every value that an earlier round has answered with. */
void lend_bring_known(struct lend_scratch *scratch);

/* ---- lend_scan.c ---- */

/* Notes a SCAN that does not continue the last one. Its reply begins at start. */
void lend_scan_begin(struct lend_scratch *scratch, const struct command_context *run, size_t start);
/* Runs a SCAN that does. False: it does not. */
bool lend_scan_continue(struct lend_scratch *scratch, const struct command_context *run);

/* ---- lend_listed.c ---- */

/* Notes the keys in a lender's reply, which begins at start, if that is to KEYS or SCAN. */
void lend_note_listed(struct lend_scratch *scratch, const struct lender *lender,
                      const struct command_context *run, size_t start);
void lend_forget_listed(struct lend_scratch *scratch);
/* Runs a command that reads or deletes listed keys, without lending them. False: it is none. */
bool lend_run_on_listed(struct lend_scratch *scratch, struct routed *routed);
/* Whether the pass has deleted a key, as far as it knows. */
bool lend_has_deleted(const struct lend_scratch *scratch, uint32_t database, struct slice name);

/* ---- lend_effects.c ---- */

struct action {
    enum lend_action kind;
    struct slice head;
    struct slice body;
};
void lend_put_action(struct buf *out, const struct action *action);
void lend_put_header(const struct lender *lender, int64_t script_us, size_t changes_size,
                     struct buf *out);
/* Adds an action to the effects, after the events so far. False: the pass is refused instead. */
bool lend_log(struct lend_scratch *scratch, struct lender *lender, const struct action *action);
/* Adds the deletion of a listed key, by DEL or UNLINK, to the effects. */
void lend_log_deletion(struct lend_scratch *scratch, struct lender *lender,
                       const struct routed *routed);
/* Whether a changed key would travel in pieces. */
bool lend_is_bulky(struct lend_scratch *scratch, const struct lent_key *key);
/* Hands the changes of a key, or of all keys, to the shard, so that later actions see them. This
 * stops the pass if a value has to be hidden first. */
void lend_write_back(struct lend_scratch *scratch, struct lent_key *key);
void lend_write_back_all(struct lend_scratch *scratch);
/* The same at the end of a complete pass. */
void lend_complete_effects(struct lend_scratch *scratch);

#endif
