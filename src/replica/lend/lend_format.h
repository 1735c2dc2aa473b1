/* lend_format.h -- private: the bytes that a shard and the origin of a lent command exchange.
 *
 * Effects and trials are stored in log entries and snapshots, so a change needs a feature level.
 * Numbers are varints unless a width is given. Records are those of command/transfer.
 *
 * LENT VALUES
 *
 *     u64 epoch, u64 how long expiry stays paused, u64 the last TIME of the shard's scripts
 *     u64 the earliest expiry time of a lent key or field
 *     conditions, room, slice stubs      except under LEND_ALL_OR_NONE
 *     budget                             if the conditions have LENT_IS_EXACT
 *     a record for each key that exists
 *     a USE record for each of them      if the conditions have LENT_IS_EXACT
 *
 * A stub stands for a value that stays on its shard. Its entry is a struct call_key, the value's
 * data bytes, and for a list its length and how many elements of each end are lent. Its record has
 * the key's expiry time, and either those ends with one element between them, or an integer. That
 * is its enum value_type plus 1 from LEVEL_SMALL_COMMANDS on, and 0 before.
 *
 * EFFECTS AND TRIALS
 *
 *     u64 shift       from the scratch's clock to the shard's log clock
 *     time            the last TIME that a script has taken, or 0
 *     slice changes   each a slice with a command's name, and one with a record
 *     events          each a class, a database, a slice name and a slice key
 *
 * From LEVEL_UNDO on, an event of class 0 is an action: 0, its kind, a slice head, a slice body.
 *
 *     KIND      HEAD                                      BODY
 *     CHANGES                                             as the changes above
 *     COMMAND   ACTION_* bits, u64 seed, u64 log clock    as batch_put_command writes it
 *     HIDE      number                                    records for that hidden value
 *     REVEAL    number, database, u64 expiry, slice name  the key that gets the hidden value
 *     LEND      database                                  a key, whose record is the answer
 *     FETCH     database, slice cursor                    a key, whose next piece is the answer
 *     STAGED    number                                    none: that hidden value has events
 *     CLIENT    u64 call.client of the later actions      none
 *
 * With ACTION_IS_QUERY, the head continues with a slice that has a brief (search_inquiry.h), and
 * one that is empty or from catalog_put_index. With ACTION_HAS_LINK_STEP, it continues with a slice
 * that has a step of command_links.h, which runs in place of the command.
 *
 * STAGED exists from LEVEL_EXACT_LENDING on, and CLIENT from LEVEL_WHOLE_TRANSACTIONS on. The
 * answer to an action of a trial is ANSWER_* bits, steps, a slice and a slice cursor.
 */
#ifndef QUORUM_REPLICA_LEND_LEND_FORMAT_H
#define QUORUM_REPLICA_LEND_LEND_FORMAT_H

/* Beside BATCH_IS_FULL and its relatives, from LEVEL_EXACT_LENDING on. */
enum { LENT_IS_EXACT = 1 << 0 };
/* Another condition, which older origins ignore: cold_limit_keeps_values. */
enum { LENT_KEEPS_VALUES = 1 << 1 };
/* The shard has LEVEL_SMALL_COMMANDS and LEVEL_LATER_STREAMS. Older origins ignore this too. */
enum { LENT_AT_LEVEL_7 = 1 << 2 };

/* Append only. */
enum lend_action {
    ACTION_CHANGES,
    ACTION_COMMAND,
    ACTION_HIDE,
    ACTION_REVEAL,
    ACTION_LEND,
    ACTION_FETCH,
    ACTION_STAGED,
    ACTION_CLIENT,
};

enum {
    ACTION_IS_ASKED = 1 << 0, /* the trial answers with its reply */
    ACTION_IS_RESP3 = 1 << 1,
    ACTION_IS_IN_SCRIPT = 1 << 2,
    ACTION_IS_UNMETERED = 1 << 3,  /* although it is asked */
    ACTION_IS_QUERY = 1 << 4,      /* from LEVEL_TRIED_QUERIES on */
    ACTION_HAS_LINK_STEP = 1 << 5, /* from LEVEL_TIME_SERIES on */
};

enum {
    ANSWER_IS_REFUSAL = 1 << 0, /* a budget has stopped the command, which has changed nothing */
    ANSWER_IS_LAST = 1 << 1,    /* piece */
};

#endif
