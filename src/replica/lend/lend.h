/* lend.h -- runs a script, transaction or command whose keys are in several shards.
 *
 * The shards lock its keys, and lend the small values (lend_shard.h). The origin runs a PASS of the
 * commands in a scratch keyspace. Nothing of a pass is visible outside, and no pass waits for the
 * network. When it lacks something, it goes on with guesses to learn what else it will need, and is
 * discarded. One ROUND of calls then brings all that:
 *
 *   - further keys are locked and lent;
 *   - commands on a large value get a TRIAL on its shard, which answers and undoes them;
 *   - a large value is fetched in pieces, if a command needs all of it beside other shards' keys;
 *   - a large result is sent in pieces, and its shard keeps it HIDDEN under the lock;
 *   - after the last pass, large effects are STAGED in the same way.
 *
 * The first pass without a guess has the replies and the EFFECTS, which the shards apply when the
 * transaction commits: whole small values, the tried commands, and the revealing of hidden values.
 *
 *     lend_begin, lend_take
 *     lend_next  --> LEND_PASS    lend_begin_pass, lend_run ..., lend_end_pass
 *                    LEND_ROUND   lend_wanted_keys, lend_ask; lend_take, lend_hear; lend_end_round
 *                    LEND_SEARCH  lend_end_search
 *                    LEND_DONE    lend_effects
 *
 * Pushes and pops of single elements of a long list need no round for the first few, and XCLAIM and
 * XAUTOCLAIM need one. SCAN reads ahead. A key that KEYS or SCAN has returned takes about 100 bytes
 * to delete, 250 to read and 1 KB to change otherwise, and deleting it needs no round. After eight
 * rounds, all passes together may take command-max-steps. A script that keeps meeting
 * conflicts locks its shards whole. While one of its shards is out of memory, a script runs as it
 * would on a full server. Expiry times stay as they are unless the shards' clocks provably differ
 * by more than 100 ms; a key then keeps its remaining lifetime.
 *
 * JSON.MSET copies no document above 8 KB, because each shard tries its part first. Only if several
 * parts fail are the documents copied, to find the first error.
 */
#ifndef QUORUM_REPLICA_LEND_LEND_H
#define QUORUM_REPLICA_LEND_LEND_H

#include <stdbool.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/result.h"
#include "command/command.h"
#include "wire/shard/shard_call.h"

struct lend_scratch;
struct replica;
struct search_memo;

/* Locks on more than single keys. */
struct lend_width {
    bool has_all;     /* every shard, whole */
    bool may_replace; /* and no slot moves meanwhile, so that databases can be flushed or swapped */
    uint32_t slot;    /* in lend_wanted_width without has_all: that slot */
};

struct lend_setup {
    /* All shards are at LEVEL_UNDO. Otherwise a command that would need a round is refused. */
    bool has_rounds;
    bool is_no_touch; /* CLIENT NO-TOUCH */
    /* Its commands may list and change indexes. All shards are locked then, the home is shard 0,
     * and the commit has to fail if the definitions there are not this node's. */
    bool uses_catalog;
    uint64_t client; /* call.client of the calls that will carry the effects */
    struct lend_width width;
    struct search_memo *searches; /* search_memo.h; NULL: no search has a reply */
};

/* Begins with no keys. A pass before any lend_take is short, and shows which keys are wanted. */
struct lend_scratch *lend_begin(struct replica *replica, const struct lend_setup *setup);
void lend_end(struct lend_scratch *scratch);

struct lent_values {
    uint32_t shard;
    struct clock_offset offset; /* only the first one of each shard counts */
    struct slice claims;
    struct slice keys;
    struct slice values; /* of lend_values */
};

/* Adds keys of one shard. The first shard is the home. False: the values are malformed. */
MUST_CHECK bool lend_take(struct lend_scratch *scratch, const struct lent_values *lent);

enum lend_state {
    LEND_PASS,
    LEND_ROUND,
    LEND_WIDER,  /* it has to begin again with the locks of lend_wanted_width */
    LEND_SEARCH, /* a script needs the search in setup.searches, and then lend_end_search */
    LEND_DONE,
    LEND_REFUSED, /* it must change nothing, and its reply is lend_refusal */
};
enum lend_state lend_next(const struct lend_scratch *scratch);

const char *lend_refusal(const struct lend_scratch *scratch);
/* Whether that refusal is only due to the memory that other commands are using. */
bool lend_is_crowded_out(const struct lend_scratch *scratch);
/* Why a shard refuses writes: BATCH_IS_FULL and related bits, or 0. */
uint32_t lend_restrictions(const struct lend_scratch *scratch, uint32_t shard);
/* Whether one of the shards refuses writes, as when it is full. */
bool lend_is_restricted(const struct lend_scratch *scratch);
struct lend_width lend_wanted_width(const struct lend_scratch *scratch);

/* ---- A pass ---- */

void lend_begin_pass(struct lend_scratch *scratch);

/* What SCRIPT KILL means for a script in this pass. */
enum lend_kill {
    LEND_KILL_ENDS_IT,
    LEND_KILL_ENDS_PASS,   /* the kill is meant for another script, so this one runs again */
    LEND_KILL_HAS_ENDED_IT /* it only gets the error */
};

/* Runs one data command, which may be a script, and appends exactly one reply. Each pass must run
 * the same ones. The caller sets command, database, arguments, reply and user, and may set what
 * script_calls_listen does, and a keyspace that has the code in place of the node's. It gets miss,
 * denial, repeats_error and needs_renewal back. This may pause (replica/apply/work.h).
 * The reply obeys its bytes_max: once it is_cut, the commands still have their effects.
 * Returns whether SCRIPT KILL has stopped the script during this call. */
bool lend_run(struct lend_scratch *scratch, struct command_context *context, enum lend_kill kill);

/* A shard runs a write of this request in its log, so later scripts may not search. */
void lend_note_write(struct lend_scratch *scratch);

/* The next commands belong to this client, for CLIENT TRACKING NOLOOP. A client other than
 * setup.client needs LEVEL_WHOLE_TRANSACTIONS on all shards. */
void lend_set_client(struct lend_scratch *scratch, uint64_t client);

/* The next commands are another request, with a budget of their own. */
void lend_renew_budget(struct lend_scratch *scratch);
/* Makes that budget small, for a request without scripts that its shards could run themselves. If
 * the request exceeds this or any other budget, the pass is refused, and lend_is_too_heavy holds.
 */
void lend_reduce_budget(struct lend_scratch *scratch, uint64_t request_bytes);
bool lend_is_too_heavy(const struct lend_scratch *scratch);
void lend_end_pass(struct lend_scratch *scratch);

/* Appends a struct call_key for each key that a command names, and for SPUBLISH's channel. */
void lend_list_keys(const struct command_context *given, struct buf *out);

/* ---- A round ---- */

/* The keys that the last pass has lacked, as a list of struct call_key. The first certain_bytes of
 * it do not rest on a guess. Very many keys are divided among several rounds. */
struct slice lend_wanted_keys(const struct lend_scratch *scratch, size_t *certain_bytes);

/* Whether the round only tries reads on keys that are lent already, so that it needs no locks. */
bool lend_round_only_reads(const struct lend_scratch *scratch);

struct lend_question {
    bool is_logged;        /* its trial writes, or it hides values */
    uint64_t hidden_count; /* if not 0, the shard applies it, and the lock owns this many values */
    bool needs_room;       /* a shard that is out of memory has to refuse it */
};

/* The size of the values that the shards have hidden, or are to hide in the next round. */
uint64_t lend_hidden_bytes(const struct lend_scratch *scratch);

/* An estimate of what the last pass would leave for the shards' snapshots. */
struct lend_weight {
    uint64_t sent_bytes; /* of its effects and hidden values */
    uint64_t stub_bytes; /* of the values that it changes on their shards */
    uint32_t stubs_count;
};
struct lend_weight lend_weigh(const struct lend_scratch *scratch);

/* Appends what a shard is to try or hide in this round, if anything. */
struct lend_question lend_ask(struct lend_scratch *scratch, uint32_t shard, struct buf *out);

/* Takes the answers of lend_try. False: they are malformed. */
MUST_CHECK bool lend_hear(struct lend_scratch *scratch, uint32_t shard, struct slice answers);

void lend_end_round(struct lend_scratch *scratch);
void lend_end_search(struct lend_scratch *scratch);

/* ---- The result ---- */

/* The events of the commands that have run here, as a tape of command_events.h. */
struct slice lend_events(const struct lend_scratch *scratch);

/* Appends what the commands have done to the keys of a shard, with their events. The home also gets
 * the published messages. Nothing is appended if there is nothing to apply. Call it once for each
 * shard: an empty out takes over the scratch's memory. */
void lend_effects(struct lend_scratch *scratch, uint32_t shard, struct buf *out);

/* How often a node may hold each byte that one call carries, until it is applied: as effects,
 * decision, call, message, log entry and stored decision. */
enum { LEND_EFFECT_COPIES = 6 };

/* All scratches of a node share one memory budget. This keeps the effects charged to it beyond
 * lend_end, and returns the amount. Give that to lend_release_charge when the command is over. */
uint64_t lend_keep_charge(struct lend_scratch *scratch);
void lend_release_charge(struct replica *replica, uint64_t bytes);

#endif
