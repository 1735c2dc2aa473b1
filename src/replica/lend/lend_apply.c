/* lend_apply.c -- a shard applies effects, and runs trials: see lend_shard.h and lend_format.h.
 *
 * A command has the same result in a trial and in the effects. Its keys are locked, and its action
 * has its clock and its random numbers.
 */
#include "replica/lend/lend_shard.h"

#include "base/level.h"
#include "base/logger.h"
#include "base/min_max.h"
#include "command/acl/acl_users.h"
#include "command/command_links.h"
#include "command/command_search.h"
#include "command/command_undo.h"
#include "command/meter.h"
#include "command/search/catalog.h"
#include "command/search/ft_define.h"
#include "command/search/search_node.h"
#include "command/transfer/transfer.h"
#include "kv/keyspace/keyspace_cost.h"
#include "kv/keyspace/keyspace_peek.h"
#include "kv/keyspace/keyspace_slots.h"
#include "kv/value.h"
#include "replica/apply/metering.h"
#include "replica/apply/run.h"
#include "replica/apply/work.h"
#include "replica/call/calls_internal.h"
#include "replica/lend/lend_format.h"
#include "replica/replica_internal.h"
#include "replica/shard/shards.h"

enum { UNREAD_BYTES_MAX = 4096 };

struct acting {
    struct replica *replica;
    struct command_events *events;
    int64_t shift_ms;
    bool may_write;
    bool is_in_stage;
    uint64_t steps; /* of writes */
    struct command_arguments arguments;
    struct buf reply;
    /* Of a trial. */
    const struct reply *answers; /* NULL: it is none */
    struct meter meter;
    bool has_answered;
    bool is_over;
};

struct action_answer {
    uint32_t bits;
    uint64_t steps;
    struct slice cursor;
};

/* The bytes are those of acting.reply. */
static void answer(struct acting *acting, const struct action_answer *given)
{
    struct buf *out = acting->answers->out;
    bytes_put_varint(out, given->bits);
    bytes_put_varint(out, given->steps);
    bytes_put_slice(out, buf_slice(&acting->reply));
    bytes_put_slice(out, given->cursor);
    acting->has_answered = true;
    acting->is_over |= buf_size(out) >= LEND_BYTES_MAX;
}

/* ---- Values ---- */

/* Commands are named because their IDs differ between versions. */
static uint16_t find_cause(struct slice name)
{
    const uint8_t *bar = name.size == 0 ? NULL : memchr(name.bytes, '|', name.size);
    struct slice words[2] = {name};
    if (bar != NULL) {
        words[0].size = (size_t)(bar - name.bytes);
        words[1] = slice_of(bar + 1, name.size - words[0].size - 1);
    }
    const struct command *command = command_lookup_words(words, bar == NULL ? 1 : 2);
    return (uint16_t)(command == NULL ? COMMAND_RESTORE : command->id);
}

static bool apply_changes(const struct acting *acting, struct slice changes)
{
    struct keyspace *keyspace = acting->replica->keyspace;
    const struct transfer_target target = {
        .keyspace = keyspace, .shift_ms = acting->shift_ms, .is_visible = true};
    struct bytes_reader reader = bytes_reader_of(changes);
    while (bytes_left(&reader) > 0) {
        keyspace_set_cause(keyspace, find_cause(bytes_get_slice(&reader)));
        struct slice record = bytes_get_slice(&reader);
        if (reader.bad || transfer_apply(&target, record) != RESULT_OK) {
            return false;
        }
    }
    return true;
}

static bool hide(const struct acting *acting, struct bytes_reader *head, struct slice records)
{
    uint8_t name[CALL_HIDDEN_KEY_BYTES];
    const struct transfer_target target = {
        .keyspace = acting->replica->keyspace,
        .shift_ms = acting->shift_ms,
        .is_in_pieces = true,
        .row = locks_find_hidden(acting->replica, bytes_get_varint(head), name)};
    return target.row.size > 0 && transfer_apply(&target, records) == RESULT_OK;
}

/* A hidden hash is gone if all its fields have expired. */
static bool reveal(const struct acting *acting, struct bytes_reader *head, struct slice key)
{
    struct keyspace *keyspace = acting->replica->keyspace;
    uint8_t name[CALL_HIDDEN_KEY_BYTES];
    const struct slice row = locks_find_hidden(acting->replica, bytes_get_varint(head), name);
    const uint64_t number = bytes_get_varint(head);
    const int64_t expiry_ms = (int64_t)bytes_get_u64(head);
    keyspace_set_cause(keyspace, find_cause(bytes_get_slice(head)));
    if (head->bad || row.size == 0 || number >= LIMIT_DATABASES || expiry_ms <= 0) {
        return false;
    }
    const uint32_t database = (uint32_t)number;
    (void)keyspace_lookup_write(keyspace, database, key);
    if (keyspace_lookup_write(keyspace, KEYSPACE_LIBRARY, row) == NULL) {
        (void)keyspace_delete(keyspace, database, key);
        return true;
    }
    keyspace_move(keyspace, KEYSPACE_LIBRARY, row, database, key);
    if (expiry_ms != KEYSPACE_NEVER) {
        keyspace_set_expiry(keyspace, database, key, expiry_ms);
    }
    return true;
}

/* Answers with the whole value, or with its next piece. */
static bool give(struct acting *acting, struct bytes_reader *head, struct slice key, bool is_piece)
{
    const uint64_t number = bytes_get_varint(head);
    const struct slice from = is_piece ? bytes_get_slice(head) : slice_of(NULL, 0);
    if (head->bad || number >= LIMIT_DATABASES || acting->answers == NULL) {
        return false;
    }
    const uint32_t database = (uint32_t)number;
    const struct item *item = keyspace_peek(acting->replica->keyspace, database, key);
    const struct value value =
        item == NULL ? value_of_integer(0) : keyspace_item_value(acting->replica->keyspace, item);
    struct buf cursor = {0};
    bool is_last = true;
    buf_append_slice(&cursor, from);
    if (item == NULL) {
        transfer_put_key(&acting->reply, database, key, NULL, KEYSPACE_NEVER);
    } else if (is_piece) {
        is_last = transfer_put_piece(&acting->reply, database, key, &value, &cursor);
    } else {
        transfer_put_living(&acting->reply, database, key, &value, keyspace_item_expiry(item));
    }
    answer(acting, &(struct action_answer){is_last ? ANSWER_IS_LAST : 0, 0, buf_slice(&cursor)});
    acting->is_over |= !is_last;
    buf_deinit(&cursor);
    return true;
}

/* ---- Commands ---- */

static uint64_t find_any_room(void *context)
{
    (void)context;
    return UINT64_MAX;
}

/* A trial has shown that the command fits the budgets. The meter only lets it pause. */
static struct meter unlimited_meter(struct replica *replica)
{
    static const struct meter_host host = {work_rest, find_any_room, work_pause};
    struct meter meter;
    meter_init(&meter, replica->keyspace, &host, replica);
    meter.steps_max = INT64_MAX;
    meter.free_bytes = UINT64_MAX;
    return meter;
}

/* It counts as a part of a transaction, so that its events wait for the others. */
static void run_at(struct replica *replica, struct applied_command *part, uint64_t seed,
                   int64_t now_ms, struct slice link_step)
{
    const int64_t clock_ms = keyspace_clock(replica->keyspace);
    const struct acl_user *user = part->run.user;
    struct prng prng;
    prng_init(&prng, seed);
    keyspace_set_clock(replica->keyspace, now_ms);
    run_begin(replica, part, &prng);
    /* The origin has checked the permissions, so the user is NULL. The exception is a label query,
     * whose keys only this shard knows. */
    part->run.user = user;
    part->run.is_applied = part->run.command->class == COMMAND_CLASS_WRITE;
    part->run.locks_all_shards = true;
    part->run.wants_part = command_queries_all_shards(part->run.command);
    part->run.search = command_is_query(part->run.command) ? replica->search : NULL;
    keyspace_set_cause(replica->keyspace, (uint16_t)part->run.command->id);
    link_step_run(&part->run, link_step);
    run_end(replica, part);
    keyspace_rewind_clock(replica->keyspace, clock_ms);
}

/* Only the first asked command is certain to be real, and not a guess that has used up a budget. */
static void answer_command(struct acting *acting, struct reply *reply, uint64_t steps)
{
    const bool is_refused = acting->meter.has_refused || reply->is_cut;
    if (reply->is_cut) {
        buf_clear(reply->out);
        reply_error(&(struct reply){.out = reply->out},
                    "OOM a reply exceeds the memory of a node: read the value in parts");
    }
    if (!is_refused || !acting->has_answered) {
        answer(acting,
               &(struct action_answer){.bits = is_refused ? ANSWER_IS_REFUSAL : 0, .steps = steps});
    }
    acting->is_over |= is_refused;
}

static const struct command *read_command(struct acting *acting, struct slice bytes)
{
    struct bytes_reader reader = bytes_reader_of(bytes);
    struct command_arguments *arguments = &acting->arguments;
    struct reply nowhere = {.out = &acting->reply};
    const struct command *command =
        batch_get_command(&reader, arguments) == RESULT_OK
            ? command_resolve(arguments->slices, arguments->count, &nowhere)
            : NULL;
    if (command == NULL || command->handler == NULL || command_runs_script(command)) {
        return NULL;
    }
    command = command_read_form(command, arguments->slices, arguments->count);
    return command->class == COMMAND_CLASS_READ || acting->may_write ? command : NULL;
}

/* Returns whether a command that changes the indexes has to run here. */
static bool prepare_definition(const struct acting *acting, const struct command *command)
{
    struct keyspace *keyspace = acting->replica->keyspace;
    const struct command_arguments *arguments = &acting->arguments;
    if (acting->answers != NULL) { /* An undo would rebuild the index, and no query needs it. */
        return ft_drop_deletes(command, arguments->slices, arguments->count);
    }
    if (command->id == COMMAND_FT_CREATE && catalog_is_copy(keyspace)) {
        catalog_start_early(keyspace, arguments->slices[1]);
        return false;
    }
    catalog_note_change(keyspace);
    return true;
}

static bool run_command(struct acting *acting, struct bytes_reader *head, struct slice bytes)
{
    struct replica *replica = acting->replica;
    const uint64_t bits = bytes_get_varint(head);
    const uint64_t seed = bytes_get_u64(head);
    const int64_t now_ms = (int64_t)bytes_get_u64(head);
    const bool is_query = (bits & ACTION_IS_QUERY) != 0;
    const struct slice brief = is_query ? bytes_get_slice(head) : slice_of(NULL, 0);
    const struct slice definition = is_query ? bytes_get_slice(head) : slice_of(NULL, 0);
    const struct slice step =
        (bits & ACTION_HAS_LINK_STEP) != 0 ? bytes_get_slice(head) : slice_of(NULL, 0);
    const struct command *command = read_command(acting, bytes);
    if (head->bad || command == NULL || now_ms > INT64_MAX / 8 ||
        (is_query && !command_is_query(command)) ||
        (step.size > 0 && !command_has(command, TRAIT_FOLLOWS_LINKS) &&
         !command_is_label_query(command)) ||
        (definition.size > 0 && (acting->answers == NULL || !acting->may_write))) {
        return false;
    }
    if (definition.size > 0) {
        acting->arguments.slices[1] = catalog_try_index(replica->keyspace, definition);
    }
    const bool is_asked = (bits & ACTION_IS_ASKED) != 0 && acting->answers != NULL;
    if (ft_changes_catalog(command) && !prepare_definition(acting, command)) {
        return true;
    }
    struct meter unlimited = unlimited_meter(replica);
    struct meter *meter =
        is_asked && (bits & ACTION_IS_UNMETERED) == 0 ? &acting->meter : &unlimited;
    struct reply reply = {.out = &acting->reply,
                          .protocol = (bits & ACTION_IS_RESP3) != 0 ? REPLY_RESP3 : REPLY_RESP2,
                          .bytes_max = is_asked ? acting->answers->bytes_max : UNREAD_BYTES_MAX};
    struct applied_command part = {.run = run_context(command, &acting->arguments, meter, &reply),
                                   .index = replica->applied_index + 1,
                                   .is_part = true,
                                   .is_call = true};
    const uint64_t steps = meter->steps;
    if (command_is_label_query(command) && acting->arguments.names_user) {
        const struct acl_user *user = acl_users_find(replica->users, acting->arguments.user);
        part.run.user = user == NULL ? acl_users_nobody() : user;
    }
    part.run.is_in_script = (bits & ACTION_IS_IN_SCRIPT) != 0;
    search_node_set_brief(replica->search, is_query ? &brief : NULL);
    run_at(replica, &part, seed, now_ms, step);
    search_node_set_brief(replica->search, NULL);
    acting->steps += command->class == COMMAND_CLASS_WRITE ? meter->steps - steps : 0;
    if (is_asked) {
        answer_command(acting, &reply, meter->steps - steps);
    }
    return true;
}

/* ---- The sequence ---- */

/* The effects have the "new" events of whole values themselves, at their places. */
static bool change_values(struct acting *acting, uint64_t kind, struct bytes_reader *head,
                          struct slice body)
{
    const uint32_t wanted = acting->events->wanted;
    acting->events->wanted &= ~NOTIFY_NEW;
    const bool is_sound = acting->may_write && (kind == ACTION_CHANGES ? apply_changes(acting, body)
                                                : kind == ACTION_HIDE  ? hide(acting, head, body)
                                                                      : reveal(acting, head, body));
    acting->events->wanted = wanted;
    return is_sound;
}

static bool follow_events(struct acting *acting, struct bytes_reader *reader);

/* The piece is deleted first, so that the shard never holds all of them beside their results. */
static bool follow_staged(struct acting *acting, struct bytes_reader *head)
{
    struct keyspace *keyspace = acting->replica->keyspace;
    uint8_t name[CALL_HIDDEN_KEY_BYTES];
    const struct slice row = locks_find_hidden(acting->replica, bytes_get_varint(head), name);
    const struct item *item = row.size == 0 ? NULL : keyspace_peek(keyspace, KEYSPACE_LIBRARY, row);
    if (item == NULL || keyspace_item_type(item) != VALUE_TYPE_STRING || acting->answers != NULL ||
        acting->is_in_stage || keyspace_level(keyspace) < LEVEL_EXACT_LENDING) {
        return false;
    }
    struct buf piece = {0};
    buf_append_slice(&piece, keyspace_row_value(item).string);
    (void)keyspace_delete(keyspace, KEYSPACE_LIBRARY, row);
    keyspace_reclaim(keyspace, buf_size(&piece));
    struct bytes_reader events = bytes_reader_of(buf_slice(&piece));
    acting->is_in_stage = true;
    const bool is_sound = follow_events(acting, &events);
    acting->is_in_stage = false;
    buf_deinit(&piece);
    return is_sound;
}

static bool act(struct acting *acting, uint64_t kind, struct slice head, struct slice body)
{
    struct bytes_reader reader = bytes_reader_of(head);
    buf_clear(&acting->reply);
    switch (kind) {
    case ACTION_CHANGES:
    case ACTION_HIDE:
    case ACTION_REVEAL:
        return change_values(acting, kind, &reader, body);
    case ACTION_COMMAND:
        return run_command(acting, &reader, body);
    case ACTION_LEND:
    case ACTION_FETCH:
        return give(acting, &reader, body, kind == ACTION_FETCH);
    case ACTION_STAGED:
        return follow_staged(acting, &reader);
    case ACTION_CLIENT:
        if (keyspace_level(acting->replica->keyspace) < LEVEL_WHOLE_TRANSACTIONS) {
            return false;
        }
        acting->replica->calls->applied_client = bytes_get_u64(&reader);
        return !reader.bad;
    default:
        return false;
    }
}

/* Only one node ever applies an entry as the leader of that entry's term, and it does so once. The
 * previous entry has the same term, because a leader's first entry is empty. */
static bool is_relay(const struct replica *replica)
{
    return replica->status.role == RAFT_LEADER && replica->applied_term == replica->status.term;
}

static bool follow_events(struct acting *acting, struct bytes_reader *reader)
{
    struct replica *replica = acting->replica;
    while (bytes_left(reader) > 0 && !acting->is_over && !replica->work->is_ending) {
        uint64_t class = bytes_get_varint(reader);
        uint64_t database = bytes_get_varint(reader);
        struct slice name = bytes_get_slice(reader);
        struct slice key = bytes_get_slice(reader);
        if (reader->bad || class > UINT32_MAX || database >= LIMIT_DATABASES) {
            return false;
        }
        if (class == 0 && keyspace_level(replica->keyspace) >= LEVEL_UNDO) {
            if (!act(acting, database, name, key)) {
                return false;
            }
            continue;
        }
        command_events_put(acting->events, (uint32_t) class, (uint32_t)database, name, key);
        if (class == NOTIFY_MESSAGE && is_relay(replica) && acting->answers == NULL) {
            shards_publish(replica, key, name);
        }
    }
    return true;
}

static struct lend_cost run_all(struct acting *acting, struct slice effects)
{
    struct replica *replica = acting->replica;
    const struct audience *audience = &replica->audience;
    struct bytes_reader reader = bytes_reader_of(effects);
    acting->shift_ms = (int64_t)bytes_get_u64(&reader);
    const uint64_t script_us = bytes_get_varint(&reader);
    const struct slice changes = bytes_get_slice(&reader);
    if (script_us != 0 && script_us <= INT64_MAX / 2 && acting->answers == NULL) {
        script_clock_note(&replica->script_clock, (int64_t)script_us);
    }
    struct command_events unheard = {0};
    struct undo_section trial;
    const uint64_t client = replica->calls->applied_client;
    const uint64_t data_bytes = keyspace_data_bytes(replica->keyspace);
    acting->events = audience->begin_changes(audience->context);
    acting->events = acting->events == NULL ? &unheard : acting->events;
    if (acting->answers != NULL) {
        command_undo_begin(&trial, replica->keyspace, acting->events);
    }
    const bool is_sound =
        !reader.bad &&
        (changes.size == 0 || change_values(acting, ACTION_CHANGES, NULL, changes)) &&
        follow_events(acting, &reader);
    const uint64_t added_bytes = minus_u64(keyspace_data_bytes(replica->keyspace), data_bytes);
    if (acting->answers != NULL) {
        command_undo_revert(&trial);
    }
    audience->end_changes(audience->context);
    replica->calls->applied_client = client;
    if (!is_sound) {
        logger_log(LOGGER_WARNING, "The effects of a transaction across shards are malformed, and "
                                   "this shard has applied only a part of them: report this bug");
    }
    command_arguments_deinit(&acting->arguments);
    buf_deinit(&acting->reply);
    return (struct lend_cost){acting->steps, added_bytes};
}

uint64_t lend_apply(struct replica *replica, struct slice effects)
{
    struct acting acting = {.replica = replica, .may_write = true};
    return effects.size == 0 ? 0 : run_all(&acting, effects).steps;
}

struct lend_cost lend_try(struct replica *replica, struct slice trial, bool is_logged,
                          const struct reply *answers)
{
    struct acting acting = {.replica = replica, .may_write = is_logged, .answers = answers};
    if (!is_logged || metering_begin(replica, &acting.meter) == NULL) {
        replica_meter_read(replica, &acting.meter);
    }
    return trial.size == 0 ? (struct lend_cost){0} : run_all(&acting, trial);
}
