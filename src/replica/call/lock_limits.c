/* lock_limits.c -- see lock_limits.h. */
#include "replica/call/lock_limits.h"

#include "base/hash.h"
#include "base/level.h"
#include "command/admin/cluster_options.h"
#include "command/command_slots.h"
#include "command/command_support.h"
#include "command/command_values.h"
#include "command/search/ft_define.h"
#include "kv/keyspace/keyspace_cost.h"
#include "kv/keyspace/keyspace_limits.h"
#include "replica/apply/exec.h"
#include "replica/apply/exec_entry.h"
#include "replica/apply/exec_values.h"
#include "replica/apply/metering.h"
#include "replica/call/calls_internal.h"
#include "replica/quarantine/quarantine.h"

enum field {
    FIELD_CONDITIONS,
    FIELD_IS_OVERRUN,
    FIELD_ROOM_BYTES, /* UINT64_MAX: no limit */
    FIELD_STRING_BYTES_MAX,
    FIELD_STEPS_MAX,
    FIELD_GROWTH_BYTES_MAX,
    FIELD_HAS_MAXDATA,
    FIELD_VALUES_RULE,
    FIELD_RESERVED_BYTES,
    FIELDS,
};

enum {
    LIMITS_BYTES = FIELDS * sizeof(uint64_t),
    /* A deduction rewrites the other locks, so a share may add this much beyond its own size
     * without one. Part of the replicated behaviour. */
    UNDEDUCTED_BYTES = 128 * 1024,
    /* Any transaction may add this much, whatever its room. */
    UNRESERVED_BYTES = 16 * 1024,
    /* Writes wait while the locks granted in the last DELAY_MS have together reserved more than
     * 1/DELAY_DIVISOR of the unreserved memory. */
    DELAY_MS = 1000,
    DELAY_DIVISOR = 16,
};

static bool has_limits(const struct lock *lock)
{
    return lock->call.receipt.size == LIMITS_BYTES;
}

static uint64_t get_field(const struct lock *lock, enum field field)
{
    return bytes_read_u64(lock->call.receipt.bytes + field * sizeof(uint64_t));
}

/* A lock owns the bytes that its call borrows. */
static void set_field(struct lock *lock, enum field field, uint64_t value)
{
    bytes_set_u64((uint8_t *)(uintptr_t)lock->call.receipt.bytes + field * sizeof(uint64_t), value);
}

/* The home's share runs in the entry that commits it, which a restore replays. Its lock needs the
 * fields only to reserve memory for the trials of a script. */
static bool needs_limits(const struct replica *replica, const struct call *lock)
{
    return keyspace_level(replica->keyspace) >= LEVEL_LIMITS_AT_LOCK &&
           (lock->shard != replica->shards->state.number || (lock->flags & CALL_LENDS_KEYS) != 0) &&
           (lock->flags & CALL_ONLY_READS) == 0;
}

/* ---- Measuring a share ---- */

static bool writes_own_keys(const struct command_context *context)
{
    const struct command *command = context->command;
    return command->class == COMMAND_CLASS_WRITE && command_has_keys(command) &&
           !command_uses_other_keys(command) && !ft_changes_catalog(command) &&
           !command_slots_find_unserved(context, &(uint32_t){0});
}

static bool has_command(const struct replica *replica, struct slice commands,
                        bool (*matches)(const struct command *command), bool is_nested)
{
    struct command_arguments arguments = {0};
    struct bytes_reader reader = bytes_reader_of(commands);
    bool is_found = false;
    while (!is_found && bytes_left(&reader) > 0 &&
           batch_get_command(&reader, &arguments) == RESULT_OK) {
        const struct command *command = exec_values_find_command(replica->keyspace, &arguments);
        is_found = !is_nested && exec_is_entry(&arguments)
                       ? has_command(replica, arguments.slices[2], matches, true)
                       : command != NULL && matches(command);
    }
    command_arguments_deinit(&arguments);
    return is_found;
}

struct slice lock_limits_checked_commands(const struct replica *replica, const struct call *lock)
{
    const struct slice none = slice_of(NULL, 0);
    if (keyspace_budgets(replica->keyspace)->data_bytes_max == 0 || !needs_limits(replica, lock) ||
        (lock->flags & CALL_MAY_ESCAPE) != 0) {
        return none;
    }
    const struct slice commands = exec_unwrap(lock->effects);
    return has_command(replica, commands, command_may_amplify, true) ? commands : none;
}

static void seed_share(const struct replica *replica, const struct lock *lock, struct prng *out)
{
    const struct call_name *name = &lock->record.name;
    prng_init(out, hash_mix(hash_mix(name->origin.node, name->origin.incarnation),
                            hash_mix(replica->shards->state.number, name->number)));
}

/* Expired values would make room in the dry run, but may be gone before the real run. */
static void remove_due(struct replica *replica, struct slice commands)
{
    const struct audience *audience = &replica->audience;
    struct command_arguments arguments = {0};
    struct bytes_reader reader = bytes_reader_of(commands);
    (void)audience->begin_changes(audience->context);
    keyspace_set_cause(replica->keyspace, CHANGE_BY_NOBODY);
    while (bytes_left(&reader) > 0 && batch_get_command(&reader, &arguments) == RESULT_OK) {
        const struct command *command = exec_values_find_command(replica->keyspace, &arguments);
        if (command == NULL) {
            continue;
        }
        struct command_slots walk;
        command_slots_begin(&walk, command, arguments.slices, arguments.count);
        for (struct slice key; command_slots_next(&walk, &key);) {
            for (uint32_t database = 0; database < LIMIT_DATABASES; database++) {
                keyspace_remove_due_at(replica->keyspace, database, key);
            }
        }
    }
    audience->end_changes(audience->context);
    command_arguments_deinit(&arguments);
}

/* Returns whether the budgets have changed since the grant. Commands ask only whether maxdata is
 * set, and eviction must not see a former value while the share pauses. */
static bool use_budgets(struct keyspace *keyspace, const struct lock *lock)
{
    struct budgets budgets = *keyspace_budgets(keyspace);
    budgets.steps_max = get_field(lock, FIELD_STEPS_MAX);
    budgets.growth_bytes_max = get_field(lock, FIELD_GROWTH_BYTES_MAX);
    if (get_field(lock, FIELD_HAS_MAXDATA) != (budgets.data_bytes_max != 0)) {
        budgets.data_bytes_max = budgets.data_bytes_max != 0 ? 0 : INT64_MAX;
    }
    const bool have_changed = memcmp(&budgets, keyspace_budgets(keyspace), sizeof(budgets)) != 0;
    keyspace_set_budgets(keyspace, &budgets);
    return have_changed;
}

/* ---- Waiting for reserved memory ---- */

static bool has_large_reservations(const struct replica *replica)
{
    const struct locks *locks = &replica->calls->locks;
    const uint64_t small_bytes = metering_entry_room(replica) / DELAY_DIVISOR;
    if (locks->reserved_bytes <= small_bytes ||
        locks->reserving_ms_max + DELAY_MS <= keyspace_clock(replica->keyspace)) {
        return false;
    }
    uint64_t bytes = 0;
    for (const struct call_record *record = NULL;
         (record = call_table_next(&locks->table, record)) != NULL;) {
        const struct lock *lock = (const struct lock *)record;
        if (lock->granted_ms + DELAY_MS > keyspace_clock(replica->keyspace)) {
            bytes += lock_limits_reserved_bytes(lock);
        }
    }
    return bytes > small_bytes;
}

static bool may_need_room(const struct command *command)
{
    return command->class == COMMAND_CLASS_WRITE &&
           (command_may_amplify(command) || command_runs_script(command));
}

bool lock_limits_delay_command(const struct replica *replica, const struct command *command)
{
    return may_need_room(command) && has_large_reservations(replica);
}

static bool is_plain_run(const struct call *call)
{
    return call->kind == CALL_RUN && call->participants.size == 0 && !call_is_decision(call);
}

bool lock_limits_divert_scripts(const struct replica *replica, const struct call *call)
{
    return is_plain_run(call) && call_may_escape(replica, call) && has_large_reservations(replica);
}

/* Whether all commands that may need room are scripts that can run again at their origin. */
static bool can_divert_all(const struct replica *replica, const struct call *call)
{
    struct command_arguments arguments = {0};
    struct bytes_reader reader = bytes_reader_of(call->commands);
    bool can_divert = lock_limits_divert_scripts(replica, call);
    while (can_divert && bytes_left(&reader) > 0 &&
           batch_get_command(&reader, &arguments) == RESULT_OK) {
        const struct command *command = exec_values_find_command(replica->keyspace, &arguments);
        can_divert = !exec_is_entry(&arguments) && !arguments.is_for_shard && command != NULL &&
                     (command_runs_script(command) || !may_need_room(command));
    }
    command_arguments_deinit(&arguments);
    return can_divert;
}

/* The dry run has the smallest budgets, because a large write repeats it with each try. */
static bool may_pass(struct replica *replica, const struct call *call)
{
    if (!is_plain_run(call) || replica->quarantine->is_skipping) {
        return false;
    }
    if (has_command(replica, call->commands, command_uses_other_keys, false)) {
        return can_divert_all(replica, call);
    }
    const struct budgets budgets = *keyspace_budgets(replica->keyspace);
    struct budgets smallest = budgets;
    struct prng prng;
    smallest.steps_max = BUDGET_STEPS_MIN;
    smallest.growth_bytes_max = BUDGET_BYTES_MIN;
    prng_init(&prng, call->number);
    keyspace_set_budgets(replica->keyspace, &smallest);
    const bool fits = exec_dry_run(replica, call->commands, &prng, writes_own_keys).error == NULL;
    keyspace_set_budgets(replica->keyspace, &budgets);
    return fits;
}

bool lock_limits_delay_call(struct replica *replica, const struct call *call)
{
    /* Repeated dry runs, and those on cold values, would slow down the awaited transaction. */
    const bool is_measured_first = call->kind == CALL_LOCK && needs_limits(replica, call) &&
                                   (call->flags & CALL_QUEUES) == 0 &&
                                   keyspace_budgets(replica->keyspace)->data_bytes_max == 0;
    return call->kind != CALL_READ && (call->flags & CALL_ONLY_READS) == 0 &&
           has_large_reservations(replica) &&
           ((call->flags & CALL_LENDS_KEYS) != 0 ||
            (has_command(replica, call->commands, may_need_room, false) &&
             !may_pass(replica, call)) ||
            (call->kind == CALL_LOCK && !is_measured_first &&
             has_command(replica, call->effects, may_need_room, false)));
}

/* ---- Deciding ---- */

struct slice lock_limits_attach(struct replica *replica, const struct call_entry *entry)
{
    if (!needs_limits(replica, &entry->call)) {
        return entry->bytes;
    }
    uint8_t limits[LIMITS_BYTES] = {0};
    struct buf *out = call_scratch(replica);
    struct call call = entry->call;
    bytes_set_u64(limits + FIELD_CONDITIONS * sizeof(uint64_t), entry->conditions);
    call.receipt = slice_of(limits, sizeof(limits));
    call_encode(&call, out);
    return buf_slice(out);
}

uint64_t lock_limits_reserved_bytes(const struct lock *lock)
{
    return has_limits(lock) ? get_field(lock, FIELD_RESERVED_BYTES) : 0;
}

bool lock_limits_reserve(struct replica *replica, struct lock *lock, uint64_t bytes)
{
    const uint64_t reserved = lock_limits_reserved_bytes(lock);
    if (!has_limits(lock) || bytes <= max_u64(reserved, UNRESERVED_BYTES)) {
        return false;
    }
    replica->calls->locks.reserved_bytes += bytes - reserved;
    set_field(lock, FIELD_RESERVED_BYTES, bytes);
    return true;
}

static void keep_refusal(struct replica *replica, const struct lock *lock,
                         enum call_outcome outcome, const char *error)
{
    struct buf reply = {0};
    reply_error(&(struct reply){.out = &reply}, error);
    const struct call_answer answer = {
        .outcome = outcome, .number = lock->record.name.number, .replies = buf_slice(&reply)};
    call_answers_keep(replica, &lock->record.name, CALL_RUN, &answer, false);
    buf_deinit(&reply);
}

/* The dry run counts as the running LOCK, so that the origin keeps waiting if it takes long. */
static bool measure_share(struct replica *replica, struct lock *lock)
{
    const bool is_checked = lock_limits_checked_commands(replica, &lock->call).size > 0;
    const struct slice unwrapped = exec_unwrap(lock->call.effects);
    const struct slice commands = unwrapped.size > 0 ? unwrapped : lock->call.effects;
    if (!is_checked && (metering_entry_room(replica) == UINT64_MAX ||
                        !has_command(replica, commands, command_may_amplify, true))) {
        return true;
    }
    struct prng prng;
    seed_share(replica, lock, &prng);
    replica->calls->running =
        (struct running_call){.name = lock->record.name, .since_ms = replica->now_ms};
    locks_enter(replica, lock);
    if (is_checked && keyspace_next_expiry(replica->keyspace) <= lock->granted_ms) {
        remove_due(replica, commands);
    }
    set_field(lock, FIELD_ROOM_BYTES, metering_entry_room(replica));
    const struct dry_run_result dry =
        exec_dry_run(replica, commands, &prng, is_checked ? NULL : writes_own_keys);
    const bool must_wait = dry.error != NULL && has_large_reservations(replica);
    const uint64_t bytes = dry.added_bytes;
    (void)lock_limits_reserve(replica, lock, bytes);
    locks_leave(replica);
    replica->calls->running.name.number = 0;
    if (dry.error == NULL || (!must_wait && !is_checked)) {
        return true;
    }
    keep_refusal(replica, lock, must_wait ? CALL_LOCKED : CALL_REFUSED, dry.error);
    return false;
}

bool lock_limits_decide(struct replica *replica, struct lock *lock)
{
    struct call_answer refusal = {.number = lock->record.name.number};
    if (call_gate_meets_links(replica, &lock->call, &refusal)) {
        call_answers_keep(replica, &lock->record.name, CALL_RUN, &refusal, false);
        return false;
    }
    if (!has_limits(lock)) {
        return true;
    }
    const struct budgets *budgets = keyspace_budgets(replica->keyspace);
    set_field(lock, FIELD_IS_OVERRUN, metering_is_overrun(replica));
    set_field(lock, FIELD_ROOM_BYTES, metering_entry_room(replica));
    set_field(lock, FIELD_STRING_BYTES_MAX, replica->metering->string_bytes_max);
    set_field(lock, FIELD_VALUES_RULE, replica->metering->values_rule);
    set_field(lock, FIELD_STEPS_MAX, budgets->steps_max);
    set_field(lock, FIELD_GROWTH_BYTES_MAX, budgets->growth_bytes_max);
    set_field(lock, FIELD_HAS_MAXDATA, budgets->data_bytes_max != 0);
    return lock->call.effects.size == 0 || replica->quarantine->is_skipping ||
           measure_share(replica, lock);
}

/* ---- Shared locks whose room has shrunk since the grant ---- */

static void reserve_for_shared(struct replica *replica, struct lock *lock)
{
    uint64_t bytes = UNRESERVED_BYTES + 1; /* Any reservation marks the lock as measured. */
    locks_enter(replica, lock);
    if (!replica->quarantine->is_skipping) {
        const struct budgets budgets = *keyspace_budgets(replica->keyspace);
        struct prng prng;
        seed_share(replica, lock, &prng);
        replica->metering->reserved_bytes = 0; /* The order of the locks must not matter. */
        (void)use_budgets(replica->keyspace, lock);
        const uint64_t added =
            exec_measure_pipeline(replica, lock->call.commands, &prng, writes_own_keys);
        keyspace_set_budgets(replica->keyspace, &budgets);
        /* A share that no longer fits may still fit into the room of its grant. */
        bytes += added != UINT64_MAX ? added : metering_entry_room(replica);
    }
    (void)lock_limits_reserve(replica, lock, bytes);
    locks_leave(replica);
    locks_store(replica, lock);
}

/* The room at the grant of a shared lock that has had no dry run, or else 0. */
static uint64_t find_unmeasured_room(const struct lock *lock)
{
    return lock_is_shared(lock) && lock->granted_ms != 0 && has_limits(lock) &&
                   lock_limits_reserved_bytes(lock) == 0
               ? get_field(lock, FIELD_ROOM_BYTES)
               : 0;
}

void lock_limits_raise_bounds(struct locks *locks, const struct lock *lock)
{
    locks->unmeasured_room_max = max_u64(locks->unmeasured_room_max, find_unmeasured_room(lock));
    if (lock_limits_reserved_bytes(lock) > 0 && lock->granted_ms > locks->reserving_ms_max) {
        locks->reserving_ms_max = lock->granted_ms;
    }
}

static bool has_shrunk(uint64_t granted_room, uint64_t room)
{
    enum { LOST_DIVISOR = 16, LOST_BYTES_MIN = 1024 * 1024 };
    return minus_u64(granted_room, room) > max_u64(room / LOST_DIVISOR, LOST_BYTES_MIN);
}

void lock_limits_review_shared(struct replica *replica)
{
    struct locks *locks = &replica->calls->locks;
    const uint64_t room = metering_entry_room(replica);
    if (!has_shrunk(locks->unmeasured_room_max, room)) {
        return;
    }
    locks->unmeasured_room_max = 0;
    for (struct call_record *record = NULL;
         (record = call_table_next(&locks->table, record)) != NULL;) {
        struct lock *lock = (struct lock *)record;
        if (has_shrunk(find_unmeasured_room(lock), room)) {
            reserve_for_shared(replica, lock);
        }
        lock_limits_raise_bounds(locks, lock);
    }
}

/* ---- Running ---- */

bool lock_limits_enter(struct replica *replica, const struct lock *lock, struct limited_share *out)
{
    if (!needs_limits(replica, &lock->call)) {
        return false;
    }
    struct metering *metering = replica->metering;
    *out = (struct limited_share){.data_bytes_begin = keyspace_data_bytes(replica->keyspace),
                                  .entry_data_bytes_max = metering->data_bytes_max,
                                  .entry_string_bytes_max = metering->string_bytes_max,
                                  .entry_values_rule = metering->values_rule,
                                  .entry_share = *replica->share};
    seed_share(replica, lock, &out->prng);
    fair_share_begin_section(replica);
    metering->reserved_bytes = 0; /* The grant has deducted them. locks_leave sets them again. */
    metering->data_bytes_max = metering->string_bytes_max = 0;
    metering_use_values_rule(replica, VALUES_FIT);
    if (has_limits(lock)) {
        out->conditions = (uint32_t)get_field(lock, FIELD_CONDITIONS);
        out->has_other_budgets = use_budgets(replica->keyspace, lock);
        metering->data_bytes_max = metering_data_bytes_max(
            replica, get_field(lock, FIELD_ROOM_BYTES), get_field(lock, FIELD_IS_OVERRUN) != 0);
        metering->string_bytes_max = get_field(lock, FIELD_STRING_BYTES_MAX);
        metering_use_values_rule(replica, get_field(lock, FIELD_VALUES_RULE));
    }
    return true;
}

static void deduct_from_later(struct replica *replica, const struct lock *lock, uint64_t bytes)
{
    for (struct call_record *record = NULL;
         (record = call_table_next(&replica->calls->locks.table, record)) != NULL;) {
        struct lock *other = (struct lock *)record;
        if (other != lock && lock_is_shared(other) && other->call.shard == lock->call.shard &&
            has_limits(other) && get_field(other, FIELD_ROOM_BYTES) != UINT64_MAX) {
            set_field(other, FIELD_ROOM_BYTES,
                      minus_u64(get_field(other, FIELD_ROOM_BYTES), bytes));
            locks_store(replica, other);
        }
    }
}

void lock_limits_leave(struct replica *replica, const struct lock *lock,
                       const struct limited_share *share)
{
    const uint64_t growth =
        minus_u64(keyspace_data_bytes(replica->keyspace), share->data_bytes_begin);
    replica->metering->data_bytes_max = share->entry_data_bytes_max;
    replica->metering->string_bytes_max = share->entry_string_bytes_max;
    metering_use_values_rule(replica, share->entry_values_rule);
    fair_share_end_section(replica, &share->entry_share);
    if (share->has_other_budgets) { /* the share itself may have set an option */
        struct cluster_options options;
        cluster_options_read(replica->keyspace, &options);
        keyspace_set_budgets(replica->keyspace, &options.budgets);
    }
    if (lock_is_shared(lock) && growth > lock->bytes.size + UNDEDUCTED_BYTES) {
        deduct_from_later(replica, lock, growth);
    }
}
