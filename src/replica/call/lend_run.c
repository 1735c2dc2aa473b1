/* lend_run.c -- the scratch of lend.h, and the commands that run in it.
 *
 * Nothing in a scratch is visible outside. So a command that breaks a rule need not be stopped at
 * once: the scratch notes the refusal, replaces the reply, and has no effects any more.
 */
#include "base/assert.h"
#include "base/mem.h"
#include "command/acl/acl_user.h"
#include "command/command_slots.h"
#include "command/scripting/function_store.h"
#include "command/scripting/script_store.h"
#include "kv/keyspace/keyspace_cost.h"
#include "kv/keyspace/keyspace_limits.h"
#include "replica/apply/work.h"
#include "replica/call/lend_internal.h"
#include "replica/replica_internal.h"

enum {
    /* At most about 100 ms, for which the node does nothing else. */
    STEPS_MAX = 10 * 1000 * 1000,
    /* Of the data that the commands add, and of their events. */
    GROWTH_BYTES_MAX = 8 * 1024 * 1024,
    /* With the memory that a command frees again. */
    ROOM_BYTES = 64 * 1024 * 1024,
};

#define USE_TAG "give the keys one hash tag, such as {user1}, so that they are in one shard"
#define TOO_MUCH_WORK                                                                              \
    "CROSSSLOT The command takes too many steps for keys in several shards, and has changed "      \
    "nothing: " USE_TAG
#define TOO_MUCH_DATA                                                                              \
    "CROSSSLOT The command needs more than 8 MB for keys in several shards, and has changed "      \
    "nothing: " USE_TAG
#define UNDECLARED_KEY                                                                             \
    "CROSSSLOT A command with keys in several shards used a key or shard channel that it did not " \
    "declare, or a key of another database, and has changed nothing: declare every key, "          \
    "or " USE_TAG
#define KEYLESS_COMMAND                                                                            \
    "CROSSSLOT A script or transaction with keys in several shards used a command that is not "    \
    "about its own keys, such as SCAN, and has changed nothing: send that command separately, "    \
    "or " USE_TAG

static void refuse(struct lend_scratch *scratch, const char *refusal)
{
    scratch->refusal = scratch->refusal == NULL ? refusal : scratch->refusal;
}

const char *lend_refusal(const struct lend_scratch *scratch)
{
    return scratch->refusal;
}

struct slice lend_events(const struct lend_scratch *scratch)
{
    return buf_slice(&scratch->events.tape);
}

/* ---- What commands do to the scratch ---- */

/* Without lenders, every key counts as absent, and has no entry in the table. */
static struct lent_key *find_lent(struct lend_scratch *scratch, uint32_t database,
                                  struct slice name)
{
    struct lent_key *key = lent_keys_find(&scratch->lent, database, name);
    if (key == NULL && scratch->lenders_count > 0) {
        refuse(scratch, UNDECLARED_KEY);
    }
    return key;
}

static void need_value(struct lend_scratch *scratch, uint32_t database, struct slice name)
{
    const struct lent_key *key = find_lent(scratch, database, name);
    if (key != NULL && key->is_stub) {
        refuse(scratch, UNDECLARED_KEY);
    }
}

static bool replaces_value(enum mutation_kind kind)
{
    return kind == MUTATION_SET || kind == MUTATION_SET_CONTAINER || kind == MUTATION_DELETE ||
           kind == MUTATION_MOVE_TO;
}

static void on_element(void *context, const struct element_change *change)
{
    (void)context;
    (void)change;
}

/* A quiet mutation only notes when a consumer was seen. Writing the whole stream back for that
 * would wake its other blocked consumers, whose tries would then do the same. */
static void on_mutation(void *context, const struct mutation *mutation)
{
    struct lend_scratch *scratch = context;
    if (mutation->database >= LIMIT_DATABASES || mutation->is_quiet) {
        return;
    }
    if (!replaces_value(mutation->kind)) {
        need_value(scratch, mutation->database, mutation->key);
    }
    struct lent_key *key = find_lent(scratch, mutation->database, mutation->key);
    if (key != NULL) {
        key->is_stub = false;
        key->changer = scratch->running;
    }
}

static void on_event(void *context, enum keyspace_event event, uint32_t database, struct slice key)
{
    struct lend_scratch *scratch = context;
    if (database >= LIMIT_DATABASES) {
        return;
    }
    enum command_id id = scratch->running->id;
    if ((event == KEYSPACE_FOUND || event == KEYSPACE_MISSED) &&
        (id == COMMAND_SORT || id == COMMAND_SORT_RO)) {
        need_value(scratch, database, key); /* BY and GET make up names */
    }
    if (event == KEYSPACE_ADDED) {
        struct lent_key *added = lent_keys_find(&scratch->lent, database, key);
        if (added != NULL) {
            added->creator = scratch->running;
        }
        command_events_put(&scratch->events, NOTIFY_NEW, database, SLICE_LITERAL("new"), key);
    } else if (event == KEYSPACE_MISSED) {
        command_events_put(&scratch->events, NOTIFY_KEY_MISS, database, SLICE_LITERAL("keymiss"),
                           key);
    }
}

/* Every message is kept, because other nodes may have subscribers. */
static uint64_t count_one_receiver(void *context, bool is_sharded, struct slice channel)
{
    (void)context;
    (void)is_sharded;
    (void)channel;
    return 1;
}

static uint64_t find_growth(const struct lend_scratch *scratch)
{
    uint64_t bytes = keyspace_data_bytes(scratch->keyspace) + buf_size(&scratch->events.tape);
    return bytes > scratch->meter.data_bytes_begin ? bytes - scratch->meter.data_bytes_begin : 0;
}

static uint64_t find_room(void *context)
{
    uint64_t growth = find_growth(context);
    return growth < ROOM_BYTES ? ROOM_BYTES - growth : 0;
}

static bool go_on(void *context)
{
    (void)context;
    return true;
}

/* ---- Checks around each command, also within a script ---- */

static bool publishes(const struct command *command)
{
    return command->id == COMMAND_PUBLISH || command->id == COMMAND_SPUBLISH;
}

/* Whether it reads or changes replicated state other than the keys that it names. */
static bool reaches_further(const struct command *command)
{
    return command->handler != NULL && command->class != COMMAND_CLASS_NODE &&
           !publishes(command) && !command_runs_script(command) && !command_has_keys(command);
}

static void check_before(struct lend_scratch *scratch, const struct command_context *run)
{
    scratch->running = run->command;
    if (reaches_further(run->command)) {
        refuse(scratch, KEYLESS_COMMAND);
    }
    struct command_slots walk;
    struct slice name;
    command_slots_begin(&walk, run->command, run->arguments, run->arguments_count);
    while (scratch->lenders_count > 0 && command_slots_next(&walk, &name)) {
        if (run->command->id == COMMAND_SPUBLISH) {
            command_charge(run, (uint64_t)scratch->lent.count * METER_LOOKUP_STEPS);
            refuse(scratch,
                   lent_keys_find_slot(&scratch->lent, name) == NULL ? UNDECLARED_KEY : NULL);
        } else if (run->is_in_script) {
            need_value(scratch, run->database, name);
        } else if (run->command->id != COMMAND_COPY) { /* its target may be in another database */
            (void)find_lent(scratch, run->database, name);
        }
    }
}

/* A handler replies with OOM only if the meter has refused it. */
static void check_after(struct lend_scratch *scratch, const struct command_context *run,
                        size_t reply_start)
{
    struct slice out = buf_slice(run->reply->out);
    struct slice oom = SLICE_LITERAL("-OOM ");
    bool lacks_room = !command_runs_script(run->command) && out.size - reply_start > oom.size &&
                      slice_equals(slice_of(out.bytes + reply_start, oom.size), oom);
    if (lacks_room || find_growth(scratch) > GROWTH_BYTES_MAX) {
        refuse(scratch, TOO_MUCH_DATA);
    }
    if (meter_steps_left(&scratch->meter) == 0) {
        refuse(scratch, TOO_MUCH_WORK);
    }
}

static void note_inner(const struct command_context *inner, enum command_moment moment)
{
    struct lend_scratch *scratch = inner->events->context;
    if (moment == COMMAND_BEGINS) {
        check_before(scratch, inner);
    } else if (moment == COMMAND_ENDED) {
        check_after(scratch, inner, 0);
    }
    if (scratch->note_inner != NULL) {
        scratch->note_inner(inner, moment);
    }
    if (scratch->refusal != NULL) {
        (void)script_engine_spend(inner->scripts, UINT64_MAX);
    }
}

/* ---- Running ---- */

/* The values are there, so everything from now on is the doing of a command. */
static void begin_to_listen(struct lend_scratch *scratch)
{
    static const struct meter_host host = {go_on, find_room};
    scratch->has_run = true;
    scratch->recorder = (struct recorder){scratch, on_element, on_mutation};
    keyspace_set_recorder(scratch->keyspace, &scratch->recorder);
    keyspace_set_listener(scratch->keyspace, on_event, scratch);
    /* Misses are left out unless they are asked for: they alone would make effects necessary. */
    uint32_t misses = scratch->replica->options.notify_classes & NOTIFY_KEY_MISS;
    scratch->events =
        (struct command_events){.wanted = NOTIFY_ALL | NOTIFY_NEW | NOTIFY_READY | NOTIFY_MESSAGE |
                                          NOTIFY_SHARD_MESSAGE | misses,
                                .count_receivers = count_one_receiver,
                                .context = scratch};
    struct meter of_read;
    replica_meter_read(scratch->replica, &of_read);
    meter_init(&scratch->meter, scratch->keyspace, &host, scratch);
    scratch->meter.string_bytes_max = of_read.string_bytes_max;
    scratch->meter.steps_max = of_read.steps_max < STEPS_MAX ? of_read.steps_max : STEPS_MAX;
}

/* Copies the script or function that a command names. run has the keyspace with that code. */
static void copy_code(struct lend_scratch *scratch, struct command_context *run)
{
    enum command_id id = run->command->id;
    struct slice named = run->arguments[1];
    char digest[SCRIPT_DIGEST_BYTES];
    if (id == COMMAND_FCALL || id == COMMAND_FCALL_RO) {
        function_store_copy(run->keyspace, scratch->keyspace, named);
        return;
    }
    if (id == COMMAND_EVAL || id == COMMAND_EVAL_RO) {
        script_digest(named, digest);
    } else if (named.size == SCRIPT_DIGEST_BYTES) {
        script_digest_fold(named.bytes, digest);
    } else {
        return;
    }
    struct slice text;
    if (script_store_use(run, digest, &text)) {
        script_store_load(scratch->keyspace, digest, text);
    }
}

/* As in the log, a script that has asked for a fact of this node and written nothing runs again as
 * a read. Its TIME reaches the replicated clock of scripts only by the effects. */
static void run_script(struct lend_scratch *scratch, struct command_context *run)
{
    struct replica *replica = scratch->replica;
    struct script_clock clock = {.applied_us = scratch->script_us,
                                 .read_us = replica->script_clock.read_us};
    const size_t reply_start = buf_size(run->reply->out);
    run->clock = &clock;
    ASSERT(!script_engine_is_running(replica->scripts));
    script_engine_set_rest(replica->scripts, NULL, NULL);
    command_run(run);
    if (run->needs_node && scratch->refusal == NULL) {
        buf_truncate(run->reply->out, reply_start);
        run->is_applied = false;
        run->is_rerun = true;
        command_run(run);
    }
    script_engine_set_rest(replica->scripts, work_rest, replica);
    scratch->has_taken_time |= clock.applied_us != scratch->script_us;
    scratch->script_us = clock.applied_us;
    replica->script_clock.read_us = clock.read_us;
    run->clock = NULL;
}

/* Outside of a script, the reply to PUBLISH counts the subscribers of this node. */
static void reply_receivers(const struct replica *replica, const struct command_context *run)
{
    const struct audience *audience = &replica->audience;
    const struct command_events *events = audience->begin_changes(audience->context);
    bool is_sharded = run->command->id == COMMAND_SPUBLISH;
    uint64_t count = events == NULL || (events->wanted & NOTIFY_MESSAGE) == 0
                         ? 0
                         : events->count_receivers(events->context, is_sharded, run->arguments[1]);
    audience->end_changes(audience->context);
    reply_integer(run->reply, (int64_t)count);
}

static void run_handler(struct lend_scratch *scratch, struct command_context *run,
                        struct keyspace *library)
{
    const size_t reply_start = buf_size(run->reply->out);
    replica_prepare_read(scratch->replica, run);
    run->keyspace = library == NULL ? run->keyspace : library;
    run->is_applied = false;
    if (command_runs_script(run->command)) {
        copy_code(scratch, run);
    }
    run->keyspace = scratch->keyspace;
    run->now_ms = keyspace_clock(scratch->keyspace);
    run->estimate_ms = run->now_ms;
    run->told_ms = run->now_ms;
    run->is_applied = run->command->class == COMMAND_CLASS_WRITE;
    run->prng = &scratch->replica->prng;
    run->events = &scratch->events;
    run->meter = &scratch->meter;
    scratch->note_inner = run->note_inner;
    run->note_inner = note_inner;
    if (command_runs_script(run->command)) {
        run_script(scratch, run);
    } else {
        command_run(run);
    }
    check_after(scratch, run, reply_start);
    if (publishes(run->command)) {
        buf_truncate(run->reply->out, reply_start);
        reply_receivers(scratch->replica, run);
    }
}

void lend_run(struct lend_scratch *scratch, struct command_context *context)
{
    if (context->command->handler == NULL) {
        refuse(scratch, KEYLESS_COMMAND);
    }
    if (!scratch->has_run) {
        begin_to_listen(scratch);
    }
    const size_t reply_start = buf_size(context->reply->out);
    const bool was_cut = context->reply->is_cut;
    struct command_context run = *context;
    run.keyspace = scratch->keyspace;
    if (!acl_context_allows(&run, command_as_named(run.command, run.arguments), run.arguments,
                            run.arguments_count, &context->denial)) {
        acl_refuse(context->reply, &context->denial);
        return;
    }
    check_before(scratch, &run);
    if (scratch->refusal == NULL) {
        run_handler(scratch, &run, context->keyspace);
    }
    context->needs_renewal = run.needs_renewal;
    context->miss = scratch->refusal == NULL ? run.miss : COMMAND_MISS_NONE;
    context->repeats_error = scratch->refusal == NULL && run.repeats_error;
    if (scratch->refusal != NULL) {
        buf_truncate(context->reply->out, reply_start);
        context->reply->is_cut = was_cut;
        reply_error(context->reply, scratch->refusal);
    }
}

/* ---- Life ---- */

struct lend_scratch *lend_begin(struct replica *replica, int64_t clock_ms)
{
    struct lend_scratch *scratch = mem_alloc_zeroed(1, sizeof(*scratch));
    scratch->replica = replica;
    scratch->keyspace = keyspace_create(replica->hash_seed);
    keyspace_set_settings(scratch->keyspace, keyspace_level(replica->keyspace), 0);
    keyspace_set_limits(scratch->keyspace, keyspace_limits(replica->keyspace));
    keyspace_set_budgets(scratch->keyspace, keyspace_budgets(replica->keyspace));
    keyspace_set_clock(scratch->keyspace, clock_ms);
    keyspace_set_applied_index(scratch->keyspace, 1);
    return scratch;
}

void lend_end(struct lend_scratch *scratch)
{
    if (scratch == NULL) {
        return;
    }
    keyspace_destroy(scratch->keyspace);
    for (uint32_t i = 0; i < scratch->lenders_count; i++) {
        buf_deinit(&scratch->lenders[i].list);
    }
    mem_free(scratch->lenders);
    mem_free(scratch->lent.keys);
    command_events_deinit(&scratch->events);
    mem_free(scratch);
}
