/* node_changes.c -- QUORUM CHANGES: what is asked for, and whether it can be had. */
#include "base/number.h"
#include "client/node_commands.h"
#include "client/pubsub/change_feed.h"
#include "client/pubsub/change_merge.h"
#include "client/request/refusal.h"
#include "client/shard/survey.h"
#include "replica/call/calls.h"
#include "replica/shard/shards.h"

struct feed_request {
    struct change_filter filter;
    struct change_position position; /* without shards: the feed starts now */
};

/* Reads an option with its value; false after an error. */
static bool read_option(struct session *session, struct slice name, struct slice value,
                        struct feed_request *request)
{
    bool is_from = slice_is_word(name, "from");
    int64_t database = 0;
    if (is_from || slice_is_word(name, "after")) {
        if (!change_position_read(value, is_from, &request->position)) {
            reply_error(&session->reply, "ERR not a place in the log: give an index, as 12, or the "
                                         "place of a change, as 12-3");
            return false;
        }
    } else if (slice_is_word(name, "match")) {
        /* "*" would match all keys but the one without bytes. */
        request->filter.pattern =
            slice_equals(value, SLICE_LITERAL("*")) ? slice_of(NULL, 0) : value;
    } else if (slice_is_word(name, "db")) {
        if (!number_parse_int64(value, &database) || database < 0 || database >= LIMIT_DATABASES) {
            reply_error(&session->reply, "ERR DB index is out of range");
            return false;
        }
        request->filter.database = (uint32_t)database;
    } else {
        reply_error(&session->reply, "ERR syntax error: see QUORUM HELP");
        return false;
    }
    return true;
}

static bool read_options(struct session *session, const struct slice *arguments, uint32_t count,
                         struct feed_request *request)
{
    for (uint32_t i = 0; i < count; i++) {
        if (slice_is_word(arguments[i], "values")) {
            request->filter.has_values = true;
        } else {
            struct slice value = i + 1 < count ? arguments[i + 1] : slice_of(NULL, 0);
            struct slice name = i + 1 < count ? arguments[i] : slice_of(NULL, 0);
            if (!read_option(session, name, value, request)) {
                return false;
            }
            i++;
        }
    }
    return true;
}

static enum execute_result refuse(struct session *session, const char *error)
{
    session_wait_end(session);
    reply_error(&session->reply, error);
    return EXECUTE_TAKEN;
}

/* Why there can be no feed; NULL: there can. */
static const char *find_refusal(const struct session *session)
{
    const struct replica *replica = session->executor->replica;
    if (replica_options(replica)->changes_log_bytes == 0) {
        return "ERR the change feed is disabled on this node. Enable it with CONFIG SET "
               "changes-log-bytes 16mb, or use another node";
    }
    return replica_is_state_missing(replica) ? ERROR_STATE_MISSING : NULL;
}

static void refuse_place(struct session *session, struct change_place place,
                         struct change_place begin)
{
    char wanted[CHANGE_PLACE_BYTES];
    char first[CHANGE_PLACE_BYTES];
    const uint64_t base = change_place_own_base(session->executor->replica);
    change_place_write(place, base, wanted);
    change_place_write(begin, base, first);
    reply_error_format(&session->reply,
                       "GONE changes right after %s are no longer on this node, only those after "
                       "%s. Use another node, or start over: run QUORUM CHANGES without a "
                       "position, read all data, then apply the changes that the feed sends",
                       wanted, first);
}

/* This node has not applied so much. Either it is behind, and gets there; or nobody has, and what
 * the client followed was another log. A read round tells which. */
static enum execute_result wait_for_log(struct session *session)
{
    struct replica *replica = session->executor->replica;
    if (session_wait_begin(session, WAIT_CHANGES, WAIT_NO_DEADLINE)) {
        session->wait.target = replica_join_round(replica);
        return EXECUTE_STALLED;
    }
    enum replica_round_state state = replica_round_state(replica, session->wait.target);
    if (state == REPLICA_ROUND_WAITS) {
        return EXECUTE_STALLED;
    }
    session_wait_end(session);
    if (state == REPLICA_ROUND_FAILED) {
        reply_error(&session->reply, refusal_find_reason(replica));
        return EXECUTE_TAKEN;
    }
    reply_error_format(
        &session->reply,
        "ERR the log ends at %llu, before that position. The position is from another cluster, or "
        "from before a backup was restored. Start over with QUORUM CHANGES without a position",
        (unsigned long long)replica_applied_index(replica));
    return EXECUTE_TAKEN;
}

/* Makes the first place of a position one of that shard's log. False: it has replied with an error,
 * because the place is in the log of nodes that were replaced. */
static bool locate(struct session *session, struct change_position *position, uint32_t shard)
{
    const uint64_t base = change_place_base(session->executor->replica, shard);
    if (position->count > 0 && position->shards[0].place.index <= base) {
        session_wait_end(session);
        reply_error_format(&session->reply,
                           "GONE shard %u was replaced, and has lost changes. Start a new feed "
                           "without a position, and read all data again",
                           shard);
        return false;
    }
    position->shards[0].place.index -= position->count > 0 ? base : 0;
    return true;
}

static enum execute_result begin_in_log(struct session *session, struct feed_request *request)
{
    const struct replica *replica = session->executor->replica;
    if (!locate(session, &request->position, shards_state(replica)->number)) {
        return EXECUTE_TAKEN;
    }
    const struct change_place end = {.index = replica_applied_index(replica) + 1};
    const struct change_feed_options options = {
        .filter = request->filter,
        .place = request->position.count == 0 ? end : request->position.shards[0].place};
    const char *refusal = find_refusal(session);
    if (refusal != NULL) {
        return refuse(session, refusal);
    }
    if (change_place_is_before(end, options.place)) {
        return wait_for_log(session);
    }
    session_wait_end(session);
    struct change_place begin = change_log_begin(replica_changes(replica));
    if (change_place_is_before(options.place, begin)) {
        refuse_place(session, options.place, begin);
    } else {
        change_feed_begin(session, &options);
    }
    return EXECUTE_TAKEN;
}

/* ---- The feed of all shards ---- */

static uint64_t find_deadline_ms(const struct executor *executor)
{
    return executor_now_ms(executor) + replica_options(executor->replica)->request_timeout_ms;
}

/* Fills in the position of this moment. Returns false while the session waits, and after an error.
 */
static bool find_end(struct session *session, struct change_position *position)
{
    struct executor *executor = session->executor;
    const struct shard_catalog *catalog = shards_catalog(executor->replica);
    survey_await(session, find_deadline_ms(executor));
    if (survey_has_cut(session->wait.survey)) {
        position->catalog_version = catalog->version;
        for (uint32_t i = 0; i < LIMIT_SHARDS; i++) {
            const struct survey_answer *answer = survey_find(session->wait.survey, i);
            if (answer != NULL) {
                position->shards[position->count++] = (struct shard_position){
                    i, shards_tag(catalog, i), {.index = answer->index + 1}};
            }
        }
        return true;
    }
    if (executor_now_ms(executor) >= session->wait.until_ms) {
        uint32_t shard = survey_find_awaited(session->wait.survey);
        reply_error_format(&session->reply,
                           "CLUSTERDOWN shard %u is not available, and a feed without a position "
                           "needs all shards. Try again later, or pass a position",
                           shard == SHARD_NONE ? SHARD_FIRST : shard);
        session_wait_end(session);
    }
    return false;
}

static void release_merge(struct session_wait *wait)
{
    change_merge_destroy(wait->merge);
}

/* Changes that are gone cause an error if that is known soon, and otherwise a gap. So a shard that
 * is down does not keep the feed from starting. */
static enum execute_result resume_in_shards(struct session *session, struct feed_request *request)
{
    enum { PATIENCE_MS = 1000 };
    struct executor *executor = session->executor;
    struct session_wait *wait = &session->wait;
    const struct shard_catalog *catalog = shards_catalog(executor->replica);
    uint64_t now_ms = executor_now_ms(executor);
    (void)session_wait_begin(session, WAIT_MERGE, find_deadline_ms(executor));
    if (catalog == NULL || catalog->version < request->position.catalog_version) {
        return now_ms < wait->until_ms
                   ? EXECUTE_STALLED
                   : refuse(session, "ERR this node does not know the shards of that position. Use "
                                     "another node. If the position is from another cluster or "
                                     "from before a restore, start over without a position");
    }
    if (wait->merge == NULL) {
        if (!locate(session, &request->position, SHARD_FIRST)) {
            return EXECUTE_TAKEN;
        }
        wait->merge = change_merge_create(executor, &request->position, &request->filter);
        wait->release = release_merge;
        wait->until_ms = now_ms + PATIENCE_MS;
    }
    char reason[CHANGE_MERGE_REASON_BYTES];
    bool is_ready = change_merge_prepare(wait->merge) || now_ms >= wait->until_ms;
    enum merge_state state = change_merge_state(wait->merge, reason);
    if (state != MERGE_READS) {
        reply_error_format(&session->reply, "%s %s", state == MERGE_FOREIGN ? "ERR" : "GONE",
                           reason);
    } else if (!is_ready) {
        return EXECUTE_STALLED;
    } else {
        change_feed_begin(session, &(struct change_feed_options){.filter = request->filter,
                                                                 .merge = wait->merge});
        wait->merge = NULL;
    }
    session_wait_end(session);
    return EXECUTE_TAKEN;
}

static enum execute_result begin_in_shards(struct session *session, struct feed_request *request)
{
    const char *refusal = find_refusal(session);
    if (shards_state(session->executor->replica)->standing == SHARD_REMOVED) {
        refusal = "ERR this node's shard was removed from its cluster. Use a node of another shard";
    }
    if (refusal != NULL) {
        return refuse(session, refusal);
    }
    if (request->position.count > 0) {
        return resume_in_shards(session, request);
    }
    if (!find_end(session, &request->position)) {
        return session_waits(session) ? EXECUTE_STALLED : EXECUTE_TAKEN;
    }
    session_wait_end(session);
    struct change_merge *merge =
        change_merge_create(session->executor, &request->position, &request->filter);
    change_feed_begin(session,
                      &(struct change_feed_options){.filter = request->filter, .merge = merge});
    return EXECUTE_TAKEN;
}

enum execute_result node_quorum_changes(struct session *session, const struct slice *arguments,
                                        uint32_t arguments_count)
{
    struct feed_request request = {.filter = {.database = LIMIT_DATABASES}};
    if (!read_options(session, arguments + 2, arguments_count - 2, &request)) {
        return EXECUTE_TAKEN;
    }
    /* Such a position stays valid when the other shards have been removed. */
    bool names_shards = request.position.count > 1;
    if (forward_is_on(session) || (names_shards && !calls_are_needed(session->executor->replica))) {
        return begin_in_shards(session, &request);
    }
    if (names_shards) {
        return refuse(session,
                      "ERR that position is from the feed of all shards, but this connection sees "
                      "one shard. Use a connection without cluster mode and CLIENT ROUTING SHARD");
    }
    return begin_in_log(session, &request);
}
