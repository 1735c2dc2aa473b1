/* survey.h -- private: asks all shards for their key counts and for the ends of their logs.
 *
 * Each shard answers after a read round, and after the transactions that had locks there. So its
 * answer covers every write that was acknowledged before the survey began.
 */
#ifndef QUORUM_CLIENT_SHARD_SURVEY_H
#define QUORUM_CLIENT_SHARD_SURVEY_H

#include "client/shard/questions.h"
#include "wire/shard/shard_message.h"

struct survey;

struct session;

struct survey_answer {
    uint64_t index;
    uint64_t catalog_version;
    uint64_t move_mark; /* changes whenever the shard accepts slots */
    uint32_t slots_count;
    struct shard_keys keys;
};

/* Begins WAIT_SURVEY with a new survey, unless the session already waits for one. The node must
 * have a catalog. */
void survey_await(struct session *session, uint64_t until_ms);

/* Goes on, and returns whether every shard has answered, with every slot counted once. Call it
 * whenever the session wakes. */
bool survey_has_counts(struct survey *survey);

/* Likewise. Returns whether the indexes of all shards form a cut: if it includes the entry in which
 * a shard has accepted slots, it also includes all changes of these slots on their source. */
bool survey_has_cut(struct survey *survey);

/* The newest answer of a shard; NULL: there is none. */
const struct survey_answer *survey_find(const struct survey *survey, uint32_t shard);

/* A shard whose answer is awaited; SHARD_NONE: there is none. */
uint32_t survey_find_awaited(const struct survey *survey);

/* The other side. */
enum asked_outcome survey_answer(struct executor *executor, struct asked *asked, struct buf *out);

#endif
