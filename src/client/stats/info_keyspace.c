/* info_keyspace.c -- see info_keyspace.h. */
#include "client/stats/info_keyspace.h"

#include "client/executor_internal.h"
#include "client/shard/survey.h"
#include "replica/shard/shards.h"

enum { PATIENCE_MS = 200 };

bool info_keyspace_holds(struct session *session)
{
    struct executor *executor = session->executor;
    uint64_t now_ms = executor_now_ms(executor);
    bool is_in_script = session->reply.out != &session->output;
    bool may_stall = session->requests_count == 0 && !session->is_in_exec && !is_in_script;
    if (!forward_is_on(session) || !may_stall || replica_is_paused(executor->replica)) {
        return false;
    }
    survey_await(session, now_ms + PATIENCE_MS);
    return !survey_has_counts(session->wait.survey) && now_ms < session->wait.until_ms;
}

static void add(struct shard_keys *sum, const struct shard_keys *keys)
{
    for (uint32_t i = 0; i < LIMIT_DATABASES; i++) {
        sum->all[i] += keys->all[i];
        sum->expiring[i] += keys->expiring[i];
    }
}

static void add_shard(const struct session *session, uint32_t shard, struct shard_keys *sum)
{
    const struct replica *replica = session->executor->replica;
    const struct survey_answer *answer =
        session_waits_for(session, WAIT_SURVEY) ? survey_find(session->wait.survey, shard) : NULL;
    const struct shard_status *status = shards_status(replica, shard);
    struct shard_keys own;
    if (answer != NULL) {
        add(sum, &answer->keys);
    } else if (shard == shards_state(replica)->number) {
        shards_count_own_keys(replica, &own);
        add(sum, &own);
    } else if (status != NULL) {
        add(sum, &status->database_keys);
    }
}

void info_keyspace_write(const struct session *session, struct buf *out)
{
    const struct replica *replica = session->executor->replica;
    struct shard_keys sum = {{0}, {0}};
    if (!forward_is_on(session)) {
        shards_count_own_keys(replica, &sum);
    }
    for (uint32_t i = 0; forward_is_on(session) && i < LIMIT_SHARDS; i++) {
        if (shards_catalog(replica)->shards[i].exists) {
            add_shard(session, i, &sum);
        }
    }
    for (uint32_t i = 0; i < LIMIT_DATABASES; i++) {
        if (sum.all[i] > 0) {
            buf_append_format(out, "db%u:keys=%llu,expires=%llu,avg_ttl=0\r\n", i,
                              (unsigned long long)sum.all[i], (unsigned long long)sum.expiring[i]);
        }
    }
}
