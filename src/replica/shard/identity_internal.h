/* identity_internal.h -- what the files behind shard_identity.h share with this directory. */
#ifndef QUORUM_REPLICA_SHARD_IDENTITY_INTERNAL_H
#define QUORUM_REPLICA_SHARD_IDENTITY_INTERNAL_H

#include "replica/shard/shard_identity.h"
#include "wire/shard/shard_catalog.h"
#include "wire/shard/shard_message.h"
#include "wire/shard/shard_step.h"

/* A round of questions: at the start of a node, and for each admission. */
struct identity_inquiry {
    bool has_begun;
    bool seeks_original; /* it asks all nodes whether the shard has a leader elsewhere */
    bool has_found_original;
    uint64_t begun_ms;
    uint64_t ask_at_ms;
    uint64_t answered; /* a bit for each shard */
};

struct shard_identity {
    struct shard_generations logged;
    struct shard_record known[LIMIT_SHARDS]; /* the logged records, or later ones from messages */
    bool has_unlogged;                       /* some of them may be worth an entry */
    uint64_t directory;
    bool is_relocated;
    /* A message has arrived. A clone that announces its original's address gets none. */
    bool is_reachable;
    struct shard_id greeter; /* the Raft group whose greeting has arrived last */
    struct identity_inquiry inquiry;
    bool has_started; /* the first inquiry is answered, or has timed out */
    /* What another shard knows and this node's log lacks; generation number 0: nothing. */
    struct generation_position missing;
    bool is_replaced;                  /* another shard knows a later replacement of this one */
    struct shard_id expecting_cluster; /* it has a shard at this group's addresses; or zero */
    uint64_t resend_ms;                /* of a request for admission */
    /* identity_review derives these two from the rest. */
    enum shard_rejection rejection;
    bool is_unconfirmed;
};

/* ---- identity_records.c ---- */

/* This group's generation. Its number is 0 until it is logged. */
struct shard_generation identity_own(const struct replica *replica);
/* The number that this generation has, or will have once it is logged. */
uint64_t identity_own_number(const struct replica *replica);
/* Whether quorumctl recover has run since the last generation was logged. */
bool identity_is_recovered(const struct replica *replica);
/* For the header of this node's messages. */
struct generation_position identity_position(const struct replica *replica);
/* The latest that this node knows about another shard of the catalog, or NULL. */
const struct generation_position *identity_known(const struct replica *replica, uint32_t shard);

/* Whether a message from a shard of the catalog is of that shard's current generation. */
bool identity_check_sender(struct replica *replica, const struct shard_message *message);

/* The catalog has this replacement for a shard. It prevails over a rival with the same number. */
void identity_note_replacement(struct replica *replica, uint32_t shard,
                               const struct catalog_replacement *replacement);

/* For the leader. Each proposes a step, unless an earlier one is still under way. */
void identity_log_own(struct replica *replica, const struct shard_generation *generation);
void identity_log_rejection(struct replica *replica, enum shard_rejection rejection);
void identity_log_others(struct replica *replica);

void identity_apply(struct replica *replica, const struct shard_step *step);
/* The keyspace has been replaced. */
void identity_load(struct replica *replica);

/* ---- identity_inquiry.c ---- */

void identity_begin_inquiry(struct replica *replica, bool seeks_original);
void identity_inquiry_turn(struct replica *replica);
/* Begins a message that only shows that this Raft group can reach the receiver. */
void identity_begin_greeting(struct replica *replica);
/* False: the message is no greeting. */
bool identity_take_greeting(struct replica *replica, const struct shard_message *message);
/* Whether every shard whose generation is known has answered. */
bool identity_has_all_answers(const struct replica *replica);

/* Reports to the sender of a message what this node knows about the sender's shard. */
void identity_answer(struct replica *replica, const struct shard_message *message);
void identity_receive_answer(struct replica *replica, const struct shard_message *message);
/* Asks a shard that the catalog does not list whom it expects at this address. */
void identity_ask_stranger(struct replica *replica, const struct shard_message *message);

/* ---- identity_standing.c ---- */

/* Another node knows this position of this node's shard. */
void identity_note_position(struct replica *replica, const struct generation_position *position);
void identity_review(struct replica *replica);
void identity_turn(struct replica *replica);
bool identity_may_send(const struct replica *replica, const struct shard_message *message);
void identity_receive_admission(struct replica *replica, const struct shard_message *message);

#endif
