/* run_search.c -- see run_search.h. */
#include "client/forward/run_search.h"

#include "base/assert.h"
#include "base/level.h"
#include "base/mem.h"
#include "client/auth/acl_log.h"
#include "client/auth/identity.h"
#include "client/scripting/resting.h"
#include "client/scripting/trace.h"
#include "command/command_search.h"
#include "command/search/search_node.h"
#include "replica/apply/run.h"
#include "replica/resources/memory_guard.h"
#include "wire/reply_reader.h"

enum { MERGE_TURN_US = 2000, OPTIONAL_TRIES_MAX = 3 };

#define ERROR_TOO_MANY_RESULTS                                                                     \
    "OOM the search results of this script or transaction are too large for the memory of this "   \
    "node. Nothing was changed: request fewer rows, or send the queries separately"

#define ERROR_DEFINITION_IS_LATE                                                                   \
    "TRYAGAIN the definition of the index has not reached all shards yet"

/* ---- Planning ---- */

struct search_memo *run_search_memo(const struct run *run)
{
    struct forwarding *forwarding = run->session->forwarding;
    if (!forwarding->tries.has_memo) {
        forwarding->tries.has_memo = true;
        search_memo_clear(&forwarding->searches);
    }
    return &forwarding->searches;
}

static bool answers_items(const struct run *run)
{
    return command_searches(forward_item_at(run->session->forwarding, 0)->command);
}

/* Pipelined queries share a round. */
static void want_items(const struct run *run, struct search_memo *memo)
{
    const struct forwarding *forwarding = run->session->forwarding;
    search_memo_rewind(memo, 0);
    for (size_t at = 0, count = 0; at < buf_size(&forwarding->items) && count < SEARCHES_MAX;
         at += forward_item_size(forward_item_at(forwarding, at)), count++) {
        const struct forward_item *item = forward_item_at(forwarding, at);
        if (!command_searches(item->command) ||
            (at > 0 && buf_size(&memo->wanted) + item->bytes > RUN_BYTES_MAX)) {
            return;
        }
        search_question_put(&memo->wanted,
                            &(struct search_question){run->session->reply.protocol,
                                                      forward_item_command(forwarding, at)});
    }
}

/* Returns whether forwarding.searches has questions for a run of their own. */
static bool find_questions(struct run *run)
{
    const struct forwarding *forwarding = run->session->forwarding;
    const struct forward_tries *tries = &forwarding->tries;
    if (answers_items(run)) {
        want_items(run, run_search_memo(run));
        return true;
    }
    if (tries->has_memo && !tries->has_searched && buf_size(&forwarding->searches.wanted) > 0) {
        return true;
    }
    if (forward_item_at(forwarding, 0)->has_searches) {
        (void)run_search_memo(run);
        return run_exec_wants_searches(run);
    }
    return false;
}

/* Nobody waits for the reply any more. */
static void abandon(const struct run *run)
{
    struct forwarding *forwarding = run->session->forwarding;
    if (forward_item_at(forwarding, 0)->state == REQUEST_PENDING) {
        forward_item_fail(forwarding, 0, REQUEST_NOT_RUN, "ERR the connection is closed");
    }
}

bool run_search_plan(struct run *run)
{
    if (!find_questions(run)) {
        return false;
    }
    if (!run->session->is_open) {
        abandon(run);
        return true;
    }
    const struct shard_catalog *catalog = shards_catalog(run->replica);
    run->strategy = STRATEGY_SEARCH;
    run->is_read = true;
    run->queues = run->claims_all = run->definitions.are_changed = false;
    run->form = RUN_DIRECT;
    for (uint32_t shard = 0; shard < LIMIT_SHARDS; shard++) {
        if (catalog->shards[shard].exists) {
            (void)run_share(run, shard); /* the run is refused unless all can be reached */
        }
    }
    return true;
}

/* ---- Asking ---- */

/* While a cursor is refilled, its query takes the place of the question. */
static const struct command *decode(const struct run *run, const struct search_question *question,
                                    const struct search_inquiry *inquiry,
                                    const struct command_arguments **arguments)
{
    *arguments =
        forward_decode(run->session->executor,
                       inquiry->cursor_id != 0 ? buf_slice(&inquiry->command) : question->command);
    return command_lookup_words((*arguments)->slices, (*arguments)->count);
}

/* Each shard checks the user's permissions against its own definitions. */
static void put_queries(const struct run *run, uint32_t count, struct buf *out, struct buf *briefs)
{
    struct search_round *round = run->search;
    struct bytes_reader questions = round->questions;
    const struct command_arguments *arguments;
    round->asked_end = round->first;
    for (struct search_question question; count-- > 0 && buf_size(briefs) < RUN_BYTES_MAX &&
                                          search_question_next(&questions, &question);) {
        const struct search_inquiry *inquiry = &round->inquiries[round->asked_end++];
        if (command_is_query(decode(run, &question, inquiry, &arguments))) {
            batch_put_command_with(out, arguments->database, arguments->slices, arguments->count,
                                   &(struct command_tail){.user = login_given(run->session)});
            if (inquiry->has_briefs) {
                bytes_put_slice(briefs, buf_slice(&inquiry->brief));
            }
        }
    }
}

void forward_cancel_queries(struct session *session)
{
    const struct run *run = session->forwarding->run;
    if (run == NULL || run->search == NULL ||
        !shards_are_at_level(run->replica, LEVEL_ORPHANED_QUERIES)) {
        return;
    }
    for (uint32_t i = 0; i < run->search->shards_count; i++) {
        const struct open_call *open = run->search->shards[i].call;
        if (calls_answer(open) == NULL) {
            const struct call notice = {
                .kind = CALL_READ, .flags = CALL_IS_ORPHAN, .lock = calls_number(open)};
            calls_send_unheard(run->replica, calls_shard(open), &notice, false);
        }
    }
}

bool forward_describe_query(struct session *session, struct command_context *out)
{
    const struct forwarding *forwarding = session->forwarding;
    const struct run *run = forwarding->run;
    if (run == NULL || run->search == NULL || !answers_items(run) ||
        forward_item_at(forwarding, 0)->waiter.is_silent ||
        forward_item_at(forwarding, 0)->state != REQUEST_PENDING) {
        return false;
    }
    *out = run_context(forward_item_at(forwarding, 0)->command,
                       forward_decode(session->executor, forward_item_command(forwarding, 0)), NULL,
                       NULL);
    return command_is_query(out->command) || out->command->id == COMMAND_FT_CURSOR_READ;
}

/* Asks the first questions that have no reply. With may_skip it sends no calls if none of them
 * needs the shards. */
static void ask(struct run *run, uint32_t count, bool may_skip)
{
    const struct shard_catalog *catalog = shards_catalog(run->replica);
    struct search_round *round = run->search;
    struct buf commands = {0};
    struct buf briefs = {0};
    run_end_search_calls(run);
    run_enter(run, PHASE_SEARCH);
    round->merged = round->questions;
    round->position = round->first;
    round->drops_parts = false;
    put_queries(run, count, &commands, &briefs);
    const bool is_needed = buf_size(&commands) > 0 || !may_skip;
    const struct call call = {
        .kind = CALL_READ,
        .flags = CALL_SEARCHES | CALL_CLAIMS_ALL | CALL_IS_BOUNDED | CALL_WANTS_TRACE |
                 (run->strategy == STRATEGY_SEARCH ? CALL_FOLLOWS_LOCKS : 0),
        .definitions = forward_item_at(run->session->forwarding, 0)->is_unconfirmed
                           ? run->definitions.version + 1
                           : 0,
        .keys = buf_slice(&briefs),
        .commands = buf_slice(&commands)};
    run_allow_time(run, 4);
    for (uint32_t shard = 0; is_needed && shard < LIMIT_SHARDS; shard++) {
        if (catalog->shards[shard].exists) {
            round->shards[round->shards_count].call = run_send(run, shard, &call);
            round->shards_count++; /* only now, because an allocation may look at the calls */
        }
    }
    buf_deinit(&commands);
    buf_deinit(&briefs);
}

void run_search_send(struct run *run)
{
    struct forwarding *forwarding = run->session->forwarding;
    struct search_round *round = mem_alloc_zeroed(1, sizeof(*round));
    ASSERT(run->search == NULL && run->awaited == 0);
    run->search = round;
    round->questions = round->merged = bytes_reader_of(buf_slice(&forwarding->searches.wanted));
    if (forwarding->tries.since_us == 0) {
        forwarding->tries.since_us = executor_clock_us(run->session->executor);
    }
    round->since_us = forwarding->tries.since_us;
    for (struct search_question question; search_question_next(&round->merged, &question);) {
        round->count++;
    }
    round->inquiries = mem_alloc_zeroed(round->count + 1, sizeof(*round->inquiries));
    const bool has_briefs = shards_are_at_level(run->replica, LEVEL_SEARCH_ROUNDS);
    for (uint32_t i = 0; i < round->count; i++) {
        round->inquiries[i].has_briefs = has_briefs;
        round->inquiries[i].begun_us = round->since_us;
    }
    ask(run, round->count, answers_items(run));
}

static bool has_lost_parts(const struct searched_shard *shard)
{
    return calls_answer(shard->call)->whole_size != 0 && !shard->large.is_whole;
}

/* Whether an optional round should give up. Parts that are lost again and again are probably too
 * large for their shard to keep. */
static bool gives_up_parts(const struct run *run)
{
    bool is_lost = false;
    for (uint32_t i = 0; i < run->search->shards_count; i++) {
        is_lost |= has_lost_parts(&run->search->shards[i]);
    }
    return is_lost && (run->search->drops_parts ||
                       run->session->forwarding->tries.count >= OPTIONAL_TRIES_MAX ||
                       replica_now_ms(run->replica) >= run_deadline_ms(run));
}

static bool fall_back(struct search_inquiry *inquiry)
{
    return search_inquiry_fall_back(inquiry) && search_inquiry_advance(inquiry);
}

/* Refuses the run unless every shard has sent its parts. */
static void take_answers(struct run *run)
{
    for (uint32_t i = 0; i < run->search->shards_count; i++) {
        struct searched_shard *shard = &run->search->shards[i];
        const struct call_answer *answer = calls_answer(shard->call);
        const bool is_lost = has_lost_parts(shard) && !run->search->drops_parts;
        /* A lock that does not end is probably waiting for the shard that has failed. */
        if (answer->outcome != CALL_DONE && run->refusal == CALL_LOCKED) {
            run->refusal = CALL_DONE;
        }
        if (answer->outcome != CALL_DONE || is_lost) {
            run_refuse(run, is_lost ? CALL_LOST : answer->outcome, calls_shard(shard->call));
        }
        shard->parts = shard->large.is_whole ? buf_slice(&shard->large.bytes) : answer->replies;
        if (run->search->drops_parts) { /* later questions lack parts, and get another round */
            shard->parts = slice_of_string("-" SEARCH_ERROR_GAVE_WAY "\r\n");
        }
        run->token = max_u64(run->token, answer->token);
    }
}

/* ---- Merging ---- */

enum merging {
    MERGING_IS_DONE,
    MERGING_WAITS,
    MERGING_LACKS_PART,
    MERGING_IS_REFUSED,
    MERGING_ASKS_AGAIN, /* its inquiry has the brief of a further round */
};

static bool cover_each_slot_once(struct text_list parts)
{
    struct slot_set covered = {{0}};
    for (uint32_t i = 0; i < parts.count; i++) {
        struct slot_set slots;
        if (!search_part_slots(parts.items[i], &slots) || slot_set_overlaps(&covered, &slots)) {
            return false;
        }
        slot_set_add(&covered, &slots);
    }
    return slot_set_count(&covered) == HASH_SLOTS;
}

/* Shard 0 alone decides whether an index exists, and whether the cluster offers search. */
static bool lacks_definition(struct slice part)
{
    return reply_is_error(part, "ERR unknown command") ||
           reply_is_error(part, "Unknown index name") ||
           (reply_is_error(part, "") && slice_ends_with(part, ": no such index\r\n"));
}

/* Only the trace of an item reaches request_complete, so other denials are logged here. */
static void note_denial(struct run *run, struct command_context *context, struct slice trace)
{
    const struct forwarding *forwarding = run->session->forwarding;
    struct buf records = {0};
    struct command_events misses = {0};
    if (answers_items(run)) {
        buf_append_slice(&run->trace, trace);
        return;
    }
    trace_keep(trace, &records, &misses);
    if (trace_take(&records, context, &(struct trace){0}) &&
        context->denial.reason != ACL_ALLOWED) {
        acl_log_denial(run->session, &context->denial,
                       forward_item_at(forwarding, 0)->has_searches ? ACL_LOG_MULTI
                                                                    : ACL_LOG_SCRIPT);
    }
    command_events_deinit(&misses);
    buf_deinit(&records);
}

/* A shard's error becomes the reply, unless the round is optional. */
static enum merging merge_parts(struct run *run, struct command_context *context)
{
    struct search_round *round = run->search;
    struct search_inquiry *inquiry = &round->inquiries[round->position];
    struct slice parts[LIMIT_SHARDS];
    if (round->position >= round->asked_end) {
        return MERGING_LACKS_PART;
    }
    const uint32_t count = round->job == NULL ? round->shards_count : 0; /* a job has copies */
    for (uint32_t i = 0; i < count; i++) {
        struct slice rest = round->shards[i].parts;
        parts[i] = reply_take_whole(&rest);
        if (parts[i].size == 0) {
            return MERGING_LACKS_PART;
        }
    }
    for (uint32_t i = 0; i < count; i++) {
        if (i > 0 && lacks_definition(parts[i])) {
            reply_error(context->reply, ERROR_DEFINITION_IS_LATE);
            return replica_now_ms(run->replica) < run_deadline_ms(run) ? MERGING_IS_REFUSED
                                                                       : MERGING_IS_DONE;
        }
        if (reply_is_error(parts[i], "")) {
            if (fall_back(inquiry)) {
                return MERGING_ASKS_AGAIN;
            }
            buf_append_slice(context->reply->out, parts[i]);
            note_denial(run, context, calls_answer(round->shards[i].call)->trace);
            return MERGING_IS_DONE;
        }
        parts[i] = reply_take(&parts[i]).text;
    }
    if (round->job == NULL && !cover_each_slot_once((struct text_list){parts, count})) {
        run_refuse(run, CALL_MOVED, SHARD_FIRST);
        return MERGING_IS_REFUSED;
    }
    replica_prepare_read(run->replica, context);
    context->user = login_user(run->session);
    context->job = &round->job;
    search_merge(context, (struct text_list){parts, count}, inquiry);
    if (round->job != NULL) {
        return MERGING_WAITS;
    }
    if (search_inquiry_advance(inquiry)) {
        return MERGING_ASKS_AGAIN;
    }
    /* The shards get a new definition at slightly different times. */
    const bool may_retry = reply_is_error(buf_slice(context->reply->out), "TRYAGAIN") &&
                           replica_now_ms(run->replica) < run_deadline_ms(run);
    return may_retry ? MERGING_IS_REFUSED : MERGING_IS_DONE;
}

static void drop_parts(struct search_round *round)
{
    for (uint32_t i = 0; i < round->shards_count; i++) {
        (void)reply_take_whole(&round->shards[i].parts);
    }
}

static enum merging use_cursor(struct run *run, struct command_context *context)
{
    struct executor *executor = run->session->executor;
    const struct command_context cursor = forward_describe_cursor(
        run->session, context->command, context->arguments, context->arguments_count);
    if (search_cursor_begin_round(&cursor, &run->search->inquiries[run->search->position])) {
        return MERGING_ASKS_AGAIN;
    }
    context->client = run->session;
    resting_begin(executor, NULL, false, NULL);
    executor->resting->run = context;
    executor_run(executor, context);
    (void)resting_end(executor, &(size_t){0});
    return MERGING_IS_DONE;
}

static enum merging make_reply(struct run *run, const struct search_question *question)
{
    struct search_round *round = run->search;
    struct search_inquiry *inquiry = &round->inquiries[round->position];
    const struct command_arguments *arguments;
    const struct command *command = decode(
        run, question, round->job != NULL ? search_job_inquiry(round->job) : inquiry, &arguments);
    struct reply reply = {.out = &round->reply, .protocol = question->protocol};
    struct command_context context = run_context(command, arguments, NULL, &reply);
    buf_clear(&round->reply);
    if (command_uses_cursor(command)) {
        return use_cursor(run, &context);
    }
    const enum merging merging = merge_parts(run, &context);
    if (merging == MERGING_IS_DONE || merging == MERGING_ASKS_AGAIN) {
        drop_parts(round);
    }
    if (merging == MERGING_IS_DONE && buf_size(&round->reply) == 0) { /* a cursor was refilled */
        search_inquiry_deinit(inquiry);
        return make_reply(run, question);
    }
    return merging;
}

static void end_item(struct run *run)
{
    struct forwarding *forwarding = run->session->forwarding;
    struct search_round *round = run->search;
    struct forward_item *item = forward_item_at(forwarding, round->item);
    const size_t reply_at = buf_size(&forwarding->replies);
    const uint64_t now_us = executor_clock_us(run->session->executor);
    buf_append_slice(&forwarding->replies, buf_slice(&round->reply));
    forward_item_end(forwarding, round->item, REQUEST_RAN, reply_at);
    item->token = run->token;
    item->shard = SHARD_NONE;
    item->took_us = now_us - round->since_us;
    item->spread = (struct slow_spread){round->shards_count, forwarding->tries.count, 0, false};
    round->since_us = now_us;
    round->item += forward_item_size(item);
}

/* False: the command has failed. */
static bool keep_reply(struct run *run, const struct search_question *question)
{
    struct forwarding *forwarding = run->session->forwarding;
    const struct slice reply = buf_slice(&run->search->reply);
    if (answers_items(run)) {
        end_item(run);
        return true;
    }
    if (buf_size(&forwarding->searches.answered) + reply.size >
        memory_guard_buffer_bytes_max(run->replica)) {
        forward_item_fail(forwarding, 0, REQUEST_NOT_RUN, ERROR_TOO_MANY_RESULTS);
        return false;
    }
    search_memo_add(&forwarding->searches, question, reply);
    forwarding->tries.has_searched = true;
    forward_restart_timeout(forwarding, replica_now_ms(run->replica));
    run->deadline_ms = max_u64(run->deadline_ms, run_deadline_ms(run));
    return true;
}

/* Whether the first shard's next part has statistics. */
static bool has_statistics(const struct search_round *round)
{
    struct slice rest = round->shards_count == 0 ? slice_of(NULL, 0) : round->shards[0].parts;
    struct slice part = reply_take_whole(&rest);
    return round->position < round->asked_end && part.size > 0 && !reply_is_error(part, "") &&
           search_part_kind(reply_take(&part).text) == PART_STATISTICS;
}

/* A further round gets the time of a further try, so that all of them share the query's limit. */
static enum search_progress ask_again(struct run *run, uint32_t count)
{
    run->grace_ms = run_begin_try(run->replica, run_limit_ms(run), &run->deadline_ms);
    ask(run, count, false);
    return SEARCH_WAITS;
}

/* For a question after one that needs a further round. It must not overtake that one, so only its
 * statistics are of use. */
static enum merging look_ahead(struct run *run, const struct search_question *question)
{
    struct search_round *round = run->search;
    const struct command_arguments *arguments;
    if (command_uses_cursor(
            decode(run, question, &(struct search_inquiry){.cursor_id = 0}, &arguments))) {
        return MERGING_LACKS_PART;
    }
    if (has_statistics(round)) {
        return make_reply(run, question);
    }
    drop_parts(round);
    return MERGING_ASKS_AGAIN;
}

/* A shard may stop after its first part. The remaining questions then get another round. */
static enum search_progress merge_all(struct run *run)
{
    struct search_round *round = run->search;
    const uint64_t begin_us = executor_clock_us(run->session->executor);
    struct bytes_reader rest = round->merged;
    for (struct search_question question; search_question_next(&rest, &question);
         round->merged = rest, round->position++) {
        if ((round->job != NULL && !search_job_is_done(round->job)) ||
            executor_clock_us(run->session->executor) - begin_us > MERGE_TURN_US) {
            return SEARCH_WAITS;
        }
        const bool is_ahead = round->position > round->first;
        const bool shares_round = is_ahead || has_statistics(round);
        const enum merging merging = (is_ahead ? look_ahead : make_reply)(run, &question);
        if (merging == MERGING_WAITS) {
            if (!shares_round && round->position + 1 == round->asked_end) {
                run_free_parts(run);
            }
            return SEARCH_WAITS;
        }
        if (merging == MERGING_ASKS_AGAIN && !shares_round) {
            return ask_again(run, 1);
        }
        if (merging == MERGING_ASKS_AGAIN) {
            continue;
        }
        if (is_ahead || (merging == MERGING_LACKS_PART && round->has_merged)) {
            break;
        }
        if (merging != MERGING_IS_DONE) {
            run_refuse(run, CALL_LATER, SHARD_FIRST);
            return SEARCH_HAS_FAILED;
        }
        if (!keep_reply(run, &question)) {
            return SEARCH_HAS_FAILED;
        }
        round->has_merged = true;
        round->questions = rest;
        round->first++;
    }
    if (round->position > round->first) {
        return ask_again(run, round->position - round->first);
    }
    buf_clear(&run->session->forwarding->searches.wanted);
    return SEARCH_IS_DONE;
}

enum search_progress run_search_advance(struct run *run)
{
    if (run->phase == PHASE_SEARCH) {
        run_fetch_parts(run);
        if (run->awaited > 0) {
            return SEARCH_WAITS;
        }
        run_enter(run, PHASE_MERGE);
        if (gives_up_parts(run) && fall_back(&run->search->inquiries[run->search->first])) {
            return ask_again(run, 1);
        }
        take_answers(run);
    }
    enum search_progress progress = SEARCH_HAS_FAILED;
    if (!run->session->is_open) {
        abandon(run);
    } else if (run->refusal == CALL_DONE) {
        progress = merge_all(run);
    }
    if (progress != SEARCH_WAITS) {
        run_end_search(run);
    }
    return progress;
}

void run_search_await(const struct run *run)
{
    if (run->search != NULL && run->search->job != NULL && !search_job_is_done(run->search->job)) {
        forward_await(run->session, QUEUE_QUERY, 0);
    } else { /* The merge has used up its time in this turn. */
        forward_delay(run->session, 1);
    }
}
