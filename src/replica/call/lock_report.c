/* lock_report.c -- see lock_report.h. */
#include "replica/call/lock_report.h"

#include "base/mem.h"
#include "base/min_max.h"
#include "base/sort.h"
#include "command/command_keys.h"
#include "replica/apply/exec_entry.h"
#include "replica/call/calls_internal.h"
#include "wire/shard/call_entry.h"

enum { OLD_MS = 1000 };

/* ---- Names ---- */

static bool wants_names(const struct lock_report *report)
{
    return report->names_count < LOCK_REPORT_NAMES_MAX;
}

static void add_name(struct lock_report *report, struct slice name)
{
    for (uint32_t i = 0; i < report->names_count; i++) {
        if (slice_equals(report->names[i], name)) {
            return;
        }
    }
    report->names[report->names_count++] = name;
}

static void add_keys(struct lock_report *report, const struct command_arguments *arguments)
{
    const struct command *command = command_lookup_words(arguments->slices, arguments->count);
    if (command == NULL) {
        return;
    }
    struct command_keys keys;
    command_keys_begin_exact(&keys, command, arguments->slices, arguments->count);
    for (struct command_key key; wants_names(report) && command_keys_next(&keys, &key);) {
        add_name(report, arguments->slices[key.argument]);
    }
}

static void add_commands(struct lock_report *report, struct slice commands)
{
    struct bytes_reader outer = bytes_reader_of(commands);
    struct bytes_reader transaction = {0};
    struct command_arguments arguments = {0};
    while (wants_names(report)) {
        struct bytes_reader *reader = bytes_left(&transaction) > 0 ? &transaction : &outer;
        if (bytes_left(reader) == 0 || batch_get_command(reader, &arguments) != RESULT_OK) {
            break;
        }
        if (reader == &outer && exec_is_entry(&arguments)) {
            transaction = bytes_reader_of(arguments.slices[2]);
        } else {
            add_keys(report, &arguments);
        }
    }
    command_arguments_deinit(&arguments);
}

static void add_names(struct lock_report *report, const struct call *call)
{
    struct bytes_reader listed = bytes_reader_of(call->reply);
    while (wants_names(report) && bytes_left(&listed) > 0) {
        struct slice name = bytes_get_slice(&listed);
        if (listed.bad) {
            break;
        }
        add_name(report, name);
    }
    add_commands(report, call->commands);
}

/* ---- Claims ---- */

static int compare_claims(const void *left, const void *right)
{
    uint32_t a = bytes_read_u32(left);
    uint32_t b = bytes_read_u32(right);
    return (a > b) - (a < b);
}

static void count_claims(struct lock_report *report, struct slice claims)
{
    const size_t count = claims.size / CLAIM_BYTES;
    if (count == 0) {
        return;
    }
    uint8_t *sorted = (uint8_t *)mem_copy_bytes(claims.bytes, claims.size);
    sort_stable(sorted, count, CLAIM_BYTES, compare_claims);
    for (size_t i = 0; i < count; i++) {
        const uint8_t *claim = sorted + i * CLAIM_BYTES;
        uint32_t slot = claim_slot(bytes_read_u32(claim));
        report->keys += i == 0 || compare_claims(claim - CLAIM_BYTES, claim) != 0;
        slot_set_add_range(&report->slots, (struct slot_range){slot, slot});
    }
    mem_free(sorted);
}

/* ---- Locks ---- */

static const struct lock *next_lock(const struct replica *replica, const struct lock *lock)
{
    return (const struct lock *)call_table_next(&replica->calls->locks.table,
                                                lock == NULL ? NULL : &lock->record);
}

static uint64_t find_absence_ms(const struct replica *replica, uint32_t shard)
{
    if (calls_is_shard_stalled(replica, shard)) {
        return UINT64_MAX;
    }
    return shard == replica->shards->state.number ? 0 : shards_silent_ms(replica, shard);
}

/* A pop lock has several homes, and waits for the one that does not answer. */
static uint32_t find_awaited_home(const struct replica *replica, const struct lock *lock)
{
    uint32_t home = lock->call.shard;
    struct bytes_reader further = bytes_reader_of(lock->call.participants);
    for (uint32_t shard; lock_next_decision(&further, &shard, &(uint64_t){0});) {
        home = find_absence_ms(replica, shard) > find_absence_ms(replica, home) ? shard : home;
    }
    return home;
}

bool lock_report_make(const struct replica *replica, uint32_t home, struct lock_report *out)
{
    struct buf claims = {0};
    *out = (struct lock_report){0};
    for (const struct lock *lock = NULL; (lock = next_lock(replica, lock)) != NULL;) {
        uint64_t age_ms = replica->now_ms - lock->held_since_ms;
        if (lock->granted_ms == 0 || age_ms < OLD_MS || find_awaited_home(replica, lock) != home) {
            continue;
        }
        out->transactions++;
        out->oldest_ms = max_u64(out->oldest_ms, age_ms);
        out->has_all_keys |= (lock->call.flags & CALL_CLAIMS_ALL) != 0;
        buf_append_slice(&claims, lock->call.claims);
        add_names(out, &lock->call);
    }
    count_claims(out, buf_slice(&claims));
    buf_deinit(&claims);
    return out->transactions > 0;
}

uint32_t lock_report_oldest_home(const struct replica *replica)
{
    const struct lock *oldest = next_lock(replica, NULL);
    return oldest == NULL ? SHARD_NONE : find_awaited_home(replica, oldest);
}

struct slice lock_report_find_commands(const struct replica *replica,
                                       const struct call_entry *entry)
{
    const struct call *call = &entry->call;
    bool is_finish = call->kind == CALL_FINISH;
    bool ends_lock = is_finish || (call->kind == CALL_RUN && (call->flags & CALL_HOLDS_LOCK) != 0);
    if (!ends_lock || call->commands.size > 0 || call->effects.size > 0) {
        return call->commands;
    }
    const struct call_name name = {is_finish ? call->subject : entry->header.origin, call->lock};
    const struct lock *lock = locks_find(replica, &name);
    return lock == NULL ? call->commands : lock->call.commands;
}
