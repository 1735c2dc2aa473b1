/* run.h -- private: running one command of the log, by itself or as a part of another. */
#ifndef QUORUM_REPLICA_APPLY_RUN_H
#define QUORUM_REPLICA_APPLY_RUN_H

#include "replica/audience.h"
#include "wire/entry_payload.h"

struct prng;
struct replica;

/* The context for a command as a batch has it. */
static inline struct command_context run_context(const struct command *command,
                                                 const struct command_arguments *arguments,
                                                 struct meter *meter, struct reply *reply)
{
    return (struct command_context){.command = command,
                                    .meter = meter,
                                    .database = arguments->database,
                                    .is_full = arguments->is_full,
                                    .lacks_replicas = arguments->lacks_replicas,
                                    .is_disk_low = arguments->is_disk_low,
                                    .is_redis_7_0 = arguments->is_redis_7_0,
                                    .arguments = arguments->slices,
                                    .arguments_count = arguments->count,
                                    .reply = reply};
}

/* The user who gave the command that replica->arguments hold; NULL: a node itself. */
const struct acl_user *run_find_user(const struct replica *replica);
/* Finds that user in a copy of the replica's users. */
const struct acl_user *run_find_user_in(const struct replica *replica,
                                        const struct acl_users *users);

/* Empties replica->nowhere for the next command. It keeps only the beginning of a long reply,
 * unless is_whole. */
void run_discard_reply(struct replica *replica, bool is_whole);

/* For a command by itself, in this order; prng is the entry's. Between the first and the last other
 * commands may run as parts of it. */
void run_begin(struct replica *replica, struct applied_command *command, struct prng *prng);
/* Runs it, a transaction too, unless its user may not: then its reply says so, as on every node. */
void run_whole(struct replica *replica, struct applied_command *command, struct prng *prng);
void run_end(struct replica *replica, struct applied_command *command);

/* Prepares a part of whole, with the reply and the conditions of whole. command may be NULL. */
struct applied_command run_make_part(const struct applied_command *whole,
                                     const struct command *command,
                                     const struct command_arguments *arguments,
                                     struct meter *meter);

/* Runs a command as a part of whole, which has begun: into the reply of that, counted, shown and
 * with its events. What cannot be run there is answered with an error; a command about the client's
 * connection or node runs on the client's own node alone. A read runs only where its reply is
 * wanted, so it is charged to read_meter; NULL: it runs everywhere, as below LEVEL_BUDGETS. False:
 * it has escaped (command.h), and whole has to be undone. */
bool run_part(struct replica *replica, const struct applied_command *whole,
              const struct command_arguments *arguments, struct prng *prng,
              struct meter *read_meter);

/* Whether other shards may run further pieces of such a command in a call. No budget may then stop
 * this piece alone. */
bool run_may_be_piece(const struct command *command);

/* Whether a piece needs a meter, because its size does not bound its work: see meter.is_piece. */
bool run_meters_piece(const struct command *command);

#endif
