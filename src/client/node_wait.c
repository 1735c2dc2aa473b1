/* node_wait.c -- WAIT and WAITAOF, which count the copies of a write, and CLIENT UNBLOCK. */
#include "base/min_max.h"
#include "base/number.h"
#include "client/blocking/blocked.h"
#include "client/forward/forward.h"
#include "client/node_commands.h"
#include "client/shard/questions.h"
#include "replica/members/copies.h"
#include "replica/shard/shards.h"

static enum wait_queue queue_for_more_than(uint64_t count)
{
    return (enum wait_queue)(QUEUE_COPIES + min_u64(count, LIMIT_MEMBERS));
}

/* ---- Copies in other shards ----
 *
 * The question has an index and the number of copies that the asker knows of, as varints. The
 * answer is the number of copies. It comes when that is higher, or after a while.
 */

enum asked_outcome node_wait_answer(struct executor *executor, struct asked *asked, struct buf *out)
{
    enum { HOLD_MS = 500 };
    struct bytes_reader reader = bytes_reader_of(asked->body);
    uint64_t index = bytes_get_varint(&reader);
    uint64_t known = bytes_get_varint(&reader);
    if (!asked_has_caught_up(executor, asked)) {
        return ASKED_WAITS;
    }
    /* A higher index is from a removed shard that had this number. */
    index = min_u64(index, replica_applied_index(executor->replica));
    uint32_t count = copies_count(executor->replica, index);
    if (count <= known && executor_now_ms(executor) < asked->came_ms + HOLD_MS) {
        copies_watch(executor->replica);
        wait_entry_park(executor, &asked->parked, queue_for_more_than(known), index);
        wait_entry_wake_by(executor, &asked->parked, asked->came_ms + HOLD_MS);
        return ASKED_WAITS;
    }
    bytes_put_varint(out, count);
    return ASKED_ANSWERED;
}

/* Returns whether this WAIT can leave the polling of a shard to another client. A later write never
 * has more copies than an earlier one. Among the clients whose count has not changed, only the
 * client with the earliest write therefore keeps polling, and wakes the others when its count
 * changes. The others poll every RELY_MS, in case that client is not being served. */
static bool relies_on_other(struct session *session, struct shard_question *question,
                            uint64_t count, bool has_no_news)
{
    enum { RELY_MS = 10 * 1000 };
    struct heap *line =
        &session->executor->questions->copies[question->shard][min_u64(count, LIMIT_MEMBERS - 1)];
    for (struct heap *old = question->place.heap; old != NULL && old != line && old->count > 0;) {
        session_wake(LIST_MEMBER(heap_first(old), struct shard_question, place)->context);
        heap_remove(heap_first(old));
    }
    if (has_no_news) {
        question->place.rank = session->id;
        heap_put(line, &question->place, session->forwarding->write_indexes[question->shard]);
    }
    if (question->place.heap == NULL || heap_first(line) == &question->place) {
        return false;
    }
    session_wake_by(session, question->sent_ms + RELY_MS);
    return executor_now_ms(session->executor) < question->sent_ms + RELY_MS;
}

/* A commit proves copies on a majority of the voters. A client that waits asks the shard for more.
 */
static uint64_t count_in_shard(struct session *session, uint32_t shard, int64_t wanted)
{
    const struct shard_roster *roster = shards_roster(session->executor->replica, shard);
    uint64_t voters = 0;
    for (uint32_t i = 0; i < roster->count; i++) {
        voters += roster->nodes[i].role == RAFT_VOTER;
    }
    if (!session_waits_for(session, WAIT_REPLICAS)) {
        return voters / 2;
    }
    struct question_set *set = session->wait.questions;
    struct shard_question *question = &set->questions[shard];
    const uint64_t known = max_u64(voters / 2, set->counts[shard]);
    const bool has_answer = buf_size(&question->answer) > 0;
    if (has_answer) {
        struct bytes_reader reader = bytes_reader_of(buf_slice(&question->answer));
        set->counts[shard] = (uint32_t)bytes_get_varint(&reader);
        question_end(session->executor, question);
    }
    uint64_t count = max_u64(voters / 2, set->counts[shard]);
    const bool lacks = (int64_t)count < wanted;
    if (!relies_on_other(session, question, count, lacks && has_answer && count == known) &&
        lacks) {
        struct buf body = {0};
        bytes_put_varint(&body, session->forwarding->write_indexes[shard]);
        bytes_put_varint(&body, count);
        (void)questions_ask(set, shard, QUESTION_COPIES, buf_slice(&body));
        buf_deinit(&body);
    }
    return count;
}

/* ---- The commands ---- */

/* The entry of the connection's last write in this node's shard; 0: there was none. */
static uint64_t own_write_index(const struct session *session)
{
    const uint64_t *indexes = session->forwarding->write_indexes;
    return indexes == NULL ? session->write_index
                           : max_u64(session->write_index,
                                     indexes[shards_state(session->executor->replica)->number]);
}

/* The least number of copies among the shards in which the connection has written. */
static int64_t acknowledged_by(struct session *session, int64_t wanted)
{
    const struct replica *replica = session->executor->replica;
    const uint64_t *indexes = session->forwarding->write_indexes;
    uint64_t least = UINT64_MAX;
    for (uint32_t i = 0; indexes != NULL && i < LIMIT_SHARDS; i++) {
        if (indexes[i] != 0 && i != shards_state(replica)->number &&
            shards_catalog(replica)->shards[i].exists) {
            least = min_u64(least, count_in_shard(session, i, wanted));
        }
    }
    if (least == UINT64_MAX || own_write_index(session) != 0) {
        least = min_u64(least, copies_count(replica, own_write_index(session)));
    }
    return (int64_t)least;
}

/* numreplicas and timeout, which stand at the end. */
static bool parse_wait(struct session *session, const struct slice *arguments, int64_t *wanted,
                       int64_t *timeout_ms)
{
    if (!number_parse_int64(arguments[0], wanted)) {
        reply_error(&session->reply, "ERR value is not an integer or out of range");
        return false;
    }
    if (!number_parse_int64(arguments[1], timeout_ms)) {
        reply_error(&session->reply, "ERR timeout is not an integer or out of range");
        return false;
    }
    if (*timeout_ms < 0) {
        reply_error(&session->reply, "ERR timeout is negative");
        return false;
    }
    return true;
}

/* An HTTP request always gets an answer, so it waits for request-timeout at most. */
static uint64_t find_deadline_ms(const struct session *session, uint64_t now_ms, int64_t timeout_ms)
{
    uint64_t deadline_ms = timeout_ms == 0 ? UINT64_MAX : now_ms + (uint64_t)timeout_ms;
    uint64_t limit_ms = now_ms + replica_options(session->executor->replica)->request_timeout_ms;
    return session->kind == SESSION_HTTP && deadline_ms > limit_ms ? limit_ms : deadline_ms;
}

/* Parks the session until its own shard has enough copies, or this node has stored the write. If
 * only other shards lack copies, their answers wake it. QUEUE_COPIES_LAST never reaches its target,
 * but keeps the local count of copies up to date. */
static void park_for_copies(struct session *session, int64_t wanted, bool lacks_disk)
{
    struct replica *replica = session->executor->replica;
    session->wait.target = own_write_index(session);
    copies_watch(replica);
    session_park(session, copies_count(replica, session->wait.target) < wanted
                              ? queue_for_more_than((uint64_t)wanted - 1)
                          : lacks_disk ? QUEUE_PERSISTED
                                       : QUEUE_COPIES_LAST);
}

/* Returns whether the command waits, because it lacks copies and has time left. */
static bool waits_on(struct session *session, int64_t count, int64_t wanted, bool lacks_disk,
                     int64_t timeout_ms)
{
    uint64_t now_ms = executor_now_ms(session->executor);
    bool is_overdue = session_waits_for(session, WAIT_REPLICAS) && now_ms >= session->wait.until_ms;
    bool is_in_exec = session->requests_count > 0; /* which cannot wait */
    if ((count < wanted || lacks_disk) && !is_overdue && !is_in_exec) {
        if (!session_waits_for(session, WAIT_REPLICAS)) {
            (void)questions_await(session, WAIT_REPLICAS,
                                  find_deadline_ms(session, now_ms, timeout_ms));
            (void)acknowledged_by(session, wanted); /* now it asks the other shards */
        }
        park_for_copies(session, wanted, lacks_disk);
        return true;
    }
    session_wait_end(session);
    return false;
}

/* Ends a client's WAIT or WAITAOF. False: it is in neither. */
static bool unblock_wait(struct session *session, bool is_error)
{
    if (!session_waits_for(session, WAIT_REPLICAS)) {
        return false;
    }
    session->wait.until_ms = 1; /* long ago */
    session->wait.is_aborted = is_error;
    session_wake(session);
    return true;
}

/* Replies with the error of CLIENT UNBLOCK ... ERROR, if that has ended the wait. */
static bool was_aborted(struct session *session)
{
    bool is_aborted = session_waits_for(session, WAIT_REPLICAS) && session->wait.is_aborted;
    if (is_aborted) {
        session_wait_end(session);
        reply_error(&session->reply, "UNBLOCKED client unblocked via CLIENT UNBLOCK");
    }
    return is_aborted;
}

enum execute_result node_wait(struct session *session, const struct slice *arguments,
                              uint32_t arguments_count)
{
    (void)arguments_count;
    int64_t wanted;
    int64_t timeout_ms;
    if (was_aborted(session) || !parse_wait(session, arguments + 1, &wanted, &timeout_ms)) {
        return EXECUTE_TAKEN;
    }
    int64_t acknowledged = acknowledged_by(session, wanted);
    if (waits_on(session, acknowledged, wanted, false, timeout_ms)) {
        return EXECUTE_STALLED;
    }
    reply_integer(&session->reply, acknowledged);
    return EXECUTE_TAKEN;
}

/* What is acknowledged is on disks: the log is what Redis has its append-only file for. */
enum execute_result node_waitaof(struct session *session, const struct slice *arguments,
                                 uint32_t arguments_count)
{
    (void)arguments_count;
    int64_t wanted_here;
    int64_t wanted;
    int64_t timeout_ms;
    if (!number_parse_int64(arguments[1], &wanted_here) || wanted_here < 0 || wanted_here > 1) {
        reply_error(&session->reply, "ERR value is out of range, value must between 0 and 1");
        return EXECUTE_TAKEN;
    }
    if (was_aborted(session) || !parse_wait(session, arguments + 2, &wanted, &timeout_ms)) {
        return EXECUTE_TAKEN;
    }
    const struct raft_status *status = replica_raft_status(session->executor->replica);
    int64_t here = status->persisted_index >= own_write_index(session);
    int64_t acknowledged = acknowledged_by(session, wanted);
    if (waits_on(session, acknowledged, wanted, here < wanted_here, timeout_ms)) {
        return EXECUTE_STALLED;
    }
    reply_array(&session->reply, 2);
    reply_integer(&session->reply, here);
    reply_integer(&session->reply, acknowledged);
    return EXECUTE_TAKEN;
}

enum execute_result node_client_unblock(struct session *session, const struct slice *arguments,
                                        uint32_t arguments_count)
{
    bool is_error = arguments_count == 4 && slice_is_word(arguments[3], "error");
    int64_t id;
    if (arguments_count > 4) {
        node_refuse_subcommand(session, "CLIENT", arguments[1]);
    } else if (arguments_count == 4 && !is_error && !slice_is_word(arguments[3], "timeout")) {
        reply_error(&session->reply, "ERR CLIENT UNBLOCK reason should be TIMEOUT or ERROR");
    } else if (!number_parse_int64(arguments[2], &id)) {
        reply_error(&session->reply, "ERR value is not an integer or out of range");
    } else {
        struct session *found = id < 1 ? NULL : node_find_client(session->executor, (uint64_t)id);
        reply_integer(&session->reply, found != NULL && (blocked_unblock(found, is_error) ||
                                                         unblock_wait(found, is_error)));
    }
    return EXECUTE_TAKEN;
}
