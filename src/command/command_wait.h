/* command_wait.h -- commands that wait until a key has elements: BLPOP and its kin, XREAD and
 * XREADGROUP.
 *
 * The handler of each is one try: it pops, or it says with command_context.miss that there is
 * nothing to pop, which is all that a transaction or an entry of the log ever does. Waiting is the
 * matter of the node that has the client (replica/blocked.h); here is what it has to know of the
 * arguments.
 */
#ifndef QUORUM_COMMAND_COMMAND_WAIT_H
#define QUORUM_COMMAND_COMMAND_WAIT_H

#include "base/result.h"
#include "command/command.h"
#include "kv/value.h"

struct list_move;

/* What a client waits for. */
struct command_wait {
    uint32_t keys_first; /* argument */
    uint32_t keys_count;
    enum value_type type;  /* of the keys to be popped or read from */
    int64_t timeout_ms;    /* 0: none */
    uint64_t elements_min; /* a list or sorted set with fewer elements does not end the wait */
    uint32_t group;        /* argument of XREADGROUP, the name; else 0 */
    uint64_t count_max;    /* entries that XREADGROUP is sure to take; 0: all */
    int64_t claim_ms;      /* it also claims those that have been idle for so long; -1: none */
    uint32_t quota_arguments[2]; /* the values of MAXCOUNT and MAXSIZE; 0: not given */
};

/* Reads a timeout in seconds, with a fraction: "ERR timeout is not a float or out of range", "ERR
 * timeout is negative" (also for one that is too large, as in Redis 7.0). */
MUST_CHECK bool command_read_timeout(struct command_context *context, uint32_t argument,
                                     int64_t *timeout_ms);

/* Reads the arguments of a move between lists, with its timeout. False: it has replied with an
 * error. */
MUST_CHECK bool command_read_move(struct command_context *context, struct list_move *out);

/* Reads the arguments of a command with COMMAND_FLAG_BLOCKING; false: it does not wait, for its
 * handler refuses them, or XREAD without BLOCK. It may refuse others, too: what comes behind the
 * keys is not looked at. */
MUST_CHECK bool command_wait_read(const struct command *command, const struct slice *arguments,
                                  uint32_t arguments_count, struct command_wait *out);

/* As command_wait_read, but false for options that the keyspace's feature level lacks. Nodes of
 * earlier versions refuse those, and all nodes must agree on whether a command waits. */
MUST_CHECK bool command_waits_in(const struct keyspace *keyspace,
                                 const struct command_context *given, struct command_wait *out);

/* Makes the arguments of another try that pops from one key alone, into room for arguments_count
 * slices; returns how many there are. All are borrowed. */
uint32_t command_wait_narrow(const struct command *command, const struct slice *arguments,
                             uint32_t arguments_count, struct slice key, struct slice *out);

/* command_wait_narrow for XREAD and XREADGROUP, without the search for the key. It writes
 * keys_first + 2 slices: the options, then the key and its ID. */
uint32_t command_wait_narrow_streams(const struct command_wait *wait, const struct slice *arguments,
                                     uint32_t key_argument, struct slice *out);

/* Where what a command popped came from. The arguments are good, and not those of BLMOVE, which
 * gives what it pops a place itself. What XREADGROUP delivers stays pending for its consumer. */
enum command_undo {
    COMMAND_UNDO_NOTHING,
    COMMAND_UNDO_HEAD,
    COMMAND_UNDO_TAIL,
    COMMAND_UNDO_MEMBERS
};
enum command_undo command_wait_undo(const struct command *command, const struct slice *arguments,
                                    uint32_t arguments_count);

#endif
