/* test_undo.c -- random sections of random commands, compared with a twin keyspace that runs only
 * the commands that are kept. UNDO_SEEDS=N makes a longer search, and UNDO_FIRST_SEED=N moves it.
 */
#include <stdio.h>

#include "base/hash.h"
#include "base/mem.h"
#include "command/command_undo.h"
#include "command/search/ft_define.h"
#include "kv/keyspace/keyspace_change.h"
#include "kv/keyspace/keyspace_cost.h"
#include "kv/keyspace/keyspace_internal.h"
#include "kv/keyspace/keyspace_limits.h"
#include "kv/keyspace/keyspace_peek.h"
#include "lib/unit.h"
#include "unit/command/transfer/transfer_lab.h"
#include "unit/command/undo/random_commands.h"
#include "unit/kv/keyspace/snapshot_store.h"

enum { DEPTH_MAX = 4, ENTRIES = 60, SEEDS = 14, DATABASES = 3 };

struct side {
    struct keyspace *keyspace;
    struct command_events events;
    struct change_log changes;
    struct buf reply;
};

struct world {
    struct transfer_lab lab; /* its source is the subject */
    struct side subject;
    struct side twin;
    char focus;
    struct snapshot_store store;
    struct keyspace_meta meta;
    uint64_t snapshot_rows; /* digest_rows at the beginning of the running snapshot */
    const char *failure;    /* the first one */
};

/* The commands that have changed something in a section that was undone. */
static bool was_undone[COMMAND_ID_COUNT];

static uint64_t below(struct world *world, uint64_t bound)
{
    return prng_below(&world->lab.prng, bound);
}

static void expect(struct world *world, bool is_true, const char *failure)
{
    world->failure = world->failure == NULL && !is_true ? failure : world->failure;
}

/* ---- Digests ---- */

struct rows {
    uint64_t digest;
    uint64_t memory;
    uint64_t data_bytes;
    struct buf bytes;
};

/* The encoded container has the order of elements, their times, and all parts of a stream. */
static void add_row(struct item *item, void *context)
{
    struct rows *rows = context;
    struct value value = item_value(item);
    if (value.container != NULL) {
        buf_clear(&rows->bytes);
        container_encode(value.container, &rows->bytes);
        value.string = buf_slice(&rows->bytes);
    }
    rows->digest +=
        hash_mix(state_hash_of_key(0, item_key(item), &value, keyspace_item_expiry(item)),
                 (uint64_t)item->modified_index * 2 + item_is_timed(item));
    rows->memory += item_memory(item);
    rows->data_bytes += item_data_bytes(item);
}

/* Of all that a snapshot holds. It also checks the sums that the keyspace keeps. */
static uint64_t digest_rows(struct world *world, const struct keyspace *keyspace)
{
    struct rows rows = {0};
    uint64_t digest = keyspace_state_hash(keyspace);
    for (uint32_t i = 0; i < KEYSPACE_DATABASES; i++) {
        rows.memory = 0;
        dict_for_each(&keyspace->databases[i].dict, add_row, &rows);
        expect(world,
               keyspace != world->subject.keyspace ||
                   rows.memory == keyspace->databases[i].memory.item_bytes,
               "memory");
        digest = hash_mix(hash_mix(digest, rows.digest), keyspace_expiring_count(keyspace, i));
    }
    expect(world, rows.data_bytes == keyspace_data_bytes(keyspace), "data bytes");
    buf_clear(&rows.bytes);
    removals_encode(&keyspace->removals, &rows.bytes);
    digest = hash_mix(digest, hash_bytes(keyspace->removals.changed_index, buf_slice(&rows.bytes)));
    buf_deinit(&rows.bytes);
    return hash_mix(hash_mix(digest, (uint64_t)keyspace_next_expiry(keyspace)),
                    keyspace_retry_use(keyspace)->bytes);
}

static uint64_t digest_changes(const struct change_log *log)
{
    struct change_cursor cursor = change_cursor_at(change_log_begin(log));
    struct change change;
    uint64_t digest = hash_mix(log->count, log->bytes);
    while (change_log_read(log, &cursor, &change) == CHANGE_READ) {
        digest =
            hash_mix(hash_bytes(digest, change.key), change.place.index << 32 | change.place.part);
        digest += change.kind * KEYSPACE_DATABASES + change.database;
    }
    return digest;
}

static uint64_t digest_side(struct world *world, struct side *side)
{
    struct keyspace_stats stats;
    keyspace_get_stats(side->keyspace, &stats);
    const struct slot_keys keys = keyspace_slot_keys(side->keyspace, &world->lab.slots);
    const uint64_t numbers[] = {digest_rows(world, side->keyspace),
                                digest_changes(&side->changes),
                                hash_bytes(0, buf_slice(&side->events.tape)),
                                keyspace_unpacked_bytes(side->keyspace),
                                stats.mutations,
                                stats.expired_keys,
                                stats.expired_fields,
                                keys.all,
                                keys.lasting};
    return hash_bytes(0, slice_of(numbers, sizeof(numbers)));
}

/* ---- Commands ---- */

static const struct command *run_on(struct side *side, struct command_context context)
{
    struct prng prng = *context.prng;
    struct reply reply = {.out = &side->reply, .protocol = REPLY_RESP2};
    buf_clear(&side->reply);
    context.command = command_resolve(context.arguments, context.arguments_count, &reply);
    CU_ASSERT_PTR_NOT_NULL_FATAL(context.command);
    context.keyspace = side->keyspace;
    context.events = &side->events;
    context.reply = &reply;
    context.prng = &prng;
    context.now_ms = context.estimate_ms = context.told_ms = keyspace_clock(side->keyspace);
    context.command->handler(&context);
    return context.command;
}

static void run(struct world *world, const char *pattern, uint32_t database, bool is_doomed)
{
    struct keyspace *keyspace = world->subject.keyspace;
    struct buf bytes = {0};
    struct slice *words = NULL;
    uint32_t capacity = 0;
    struct command_context context = {
        .database = database, .prng = &world->lab.prng, .bulk_bytes_max = LIMIT_BULK_BYTES};
    random_commands_expand(&(struct command_source){&world->lab.prng, keyspace, database}, pattern,
                           &bytes);
    for (struct bytes_reader reader = bytes_reader_of(buf_slice(&bytes));
         bytes_left(&reader) > 0;) {
        words = mem_grow(words, context.arguments_count, &capacity, sizeof(*words));
        words[context.arguments_count++] = bytes_get_slice(&reader);
    }
    context.arguments = words;
    uint64_t state_hash = keyspace_state_hash(keyspace);
    const struct command *command = run_on(&world->subject, context);
    if (is_doomed) {
        was_undone[command->id] |= keyspace_state_hash(keyspace) != state_hash;
    } else {
        (void)run_on(&world->twin, context);
        expect(world, slice_equals(buf_slice(&world->subject.reply), buf_slice(&world->twin.reply)),
               pattern);
    }
    mem_free(words);
    buf_deinit(&bytes);
}

/* What no command does. */
static void change_directly(struct keyspace *keyspace, uint64_t choice)
{
    const struct slice key = slice_of((char[]){"slhezx"[choice / 4 % 6], '0'}, 2);
    const struct slice row = slice_of((char[]){'_', "slhezx"[choice / 4 % 6]}, 2);
    if (choice % 4 == 0) {
        (void)keyspace_remove_due(keyspace, (uint32_t)choice);
    } else if (choice % 4 == 1) {
        keyspace_set_retry(keyspace, key, slice_of("reply", choice % 5),
                           keyspace_clock(keyspace) + 50);
    } else if (keyspace_peek(keyspace, KEYSPACE_LIBRARY, row) != NULL) {
        keyspace_move(keyspace, KEYSPACE_LIBRARY, row, 0, key);
    } else if (keyspace_peek(keyspace, 0, key) != NULL) {
        keyspace_move(keyspace, 0, key, KEYSPACE_LIBRARY, row);
    }
}

static void pass_time(struct world *world)
{
    int64_t now_ms = keyspace_clock(world->subject.keyspace) + (int64_t)below(world, 10);
    keyspace_set_clock(world->subject.keyspace, now_ms);
    keyspace_set_clock(world->twin.keyspace, now_ms);
}

static void act(struct world *world, bool is_doomed)
{
    if (below(world, 12) == 0) {
        uint64_t choice = below(world, 48);
        pass_time(world);
        /* The target of a move would refuse a retry record that is made up. */
        choice -= world->lab.sender != NULL && choice % 4 == 1;
        change_directly(world->subject.keyspace, choice);
        if (!is_doomed) {
            change_directly(world->twin.keyspace, choice);
        }
        return;
    }
    bool may_flush = world->lab.sender == NULL && (is_doomed || below(world, 4) == 0);
    const char *pattern = random_commands_choose(&world->lab.prng, world->focus, may_flush);
    uint32_t database = below(world, 8) == 0 ? (uint32_t)below(world, DATABASES) : 0;
    for (uint64_t left = below(world, 12) == 0 ? 1 + below(world, 80) : 1; left > 0; left--) {
        run(world, pattern, database, is_doomed);
    }
}

static void play_section(struct world *world, uint32_t depth, bool is_doomed)
{
    bool is_undone = below(world, depth == 1 ? 3 : 2) > 0;
    uint64_t before = is_undone ? digest_side(world, &world->subject) : 0;
    struct undo_section section;
    command_undo_begin(&section, world->subject.keyspace, &world->subject.events);
    for (uint64_t left = below(world, below(world, 4) == 0 ? 40 : 8); left > 0; left--) {
        if (depth < DEPTH_MAX && below(world, 6 * depth) == 0) {
            play_section(world, depth + 1, is_doomed || is_undone);
        } else {
            act(world, is_doomed || is_undone);
        }
    }
    if (is_undone) {
        command_undo_revert(&section);
        expect(world, digest_side(world, &world->subject) == before, "the state after an undo");
    } else {
        command_undo_keep(&section);
    }
}

/* ---- Entries, snapshots and the move ---- */

static void next_entry(struct world *world)
{
    struct side *sides[] = {&world->subject, &world->twin};
    for (size_t i = 0; i < 2; i++) {
        struct keyspace *keyspace = sides[i]->keyspace;
        keyspace_set_applied_index(keyspace, keyspace_applied_index(keyspace) + 1);
        buf_clear(&sides[i]->events.tape);
        (void)keyspace_do_housekeeping(keyspace);
    }
}

static void fill(struct world *world)
{
    for (const char *const *pattern = random_commands_fillers; *pattern != NULL; pattern++) {
        run(world, *pattern, 0, false);
    }
    for (int i = 0; i < 1200; i++) {
        char sample[32];
        (void)snprintf(sample, sizeof(sample), "TS.ADD R0 %d %%.%%", i * 160);
        run(world, sample, 0, false);
        run(world, "XADD x0 + a $", 0, false);
        if (i % 50 == 0) {
            run(world, "XREADGROUP GROUP g0 c^ COUNT # STREAMS x0 >", 0, false);
        }
    }
}

static void end_snapshot(struct world *world)
{
    uint64_t refused = 0;
    snapshot_store_commit(&world->store, &world->meta);
    keyspace_snapshot_end(world->subject.keyspace, true);
    struct keyspace *restored = snapshot_store_load(&world->store, 1, &refused);
    expect(world, refused + world->store.corrupt == 0, "a refused row");
    expect(world, world->store.repeated == 0, "a repeated row");
    expect(world, refused > 0 || digest_rows(world, restored) == world->snapshot_rows,
           "a snapshot");
    keyspace_destroy(restored);
}

static void step_snapshot(struct world *world, uint32_t items_max)
{
    struct keyspace *keyspace = world->subject.keyspace;
    if (!keyspace_snapshot_is_running(keyspace)) {
        world->snapshot_rows = digest_rows(world, keyspace);
        keyspace_snapshot_begin(keyspace, &world->meta);
    } else if (items_max < UINT32_MAX && below(world, 12) == 0) {
        snapshot_store_give_up(&world->store);
        keyspace_snapshot_end(keyspace, false);
    } else if (keyspace_snapshot_step(keyspace, &world->store.pending, SIZE_MAX / 2, items_max)) {
        end_snapshot(world);
    }
}

static void finish_move(struct world *world)
{
    struct transfer_lab *lab = &world->lab;
    keyspace_set_clock(lab->target, keyspace_clock(lab->source));
    (void)keyspace_remove_due(lab->source, UINT32_MAX / 2);
    transfer_sender_finish(lab->sender);
    transfer_lab_level(lab);
    (void)keyspace_remove_due(lab->target, UINT32_MAX / 2);
    expect(world, lab->refusals == 0 && transfer_lab_differences(lab) == 0, "the move");
}

static void open_side(struct side *side, struct keyspace *keyspace, uint64_t seed)
{
    struct container_limits limits = container_limits_default;
    limits.stream_entries_max = seed % 3 == 0 ? 100 : 7;
    limits.hash_fields_max = seed % 4 == 0 ? 4000 : seed % 4 == 1 ? 4 : 128;
    limits.hash_bytes_max = seed % 2 == 0 ? 1000 : 64;
    side->keyspace = keyspace;
    side->events.wanted = UINT32_MAX;
    keyspace_set_limits(keyspace, &limits);
    keyspace_set_spare_bytes(keyspace, seed % 5 == 0 ? 0 : UINT32_MAX);
    change_log_set_bytes_max(&side->changes, seed % 2 == 0 ? 1 : 150000, 1);
    keyspace_set_change_log(keyspace, &side->changes);
}

static void close_side(struct side *side)
{
    command_events_deinit(&side->events);
    change_log_deinit(&side->changes);
    buf_deinit(&side->reply);
}

static void play_entry(struct world *world)
{
    next_entry(world);
    if (below(world, 25) == 0) {
        fill(world);
    }
    for (uint64_t left = below(world, 6); left > 0; left--) {
        act(world, false);
    }
    play_section(world, 1, false);
    expect(world, digest_side(world, &world->subject) == digest_side(world, &world->twin),
           "the twin");
    step_snapshot(world, 1 + (uint32_t)below(world, below(world, 2) == 0 ? 60 : 3000));
    if (world->lab.sender != NULL) {
        transfer_sender_step(world->lab.sender, &world->lab.records, 1 + below(world, 30000));
        transfer_lab_deliver(&world->lab);
    }
}

static bool undoes_correctly(uint64_t seed)
{
    struct world *world = mem_alloc_zeroed(1, sizeof(*world));
    transfer_lab_open(&world->lab, 1);
    prng_init(&world->lab.prng, seed);
    struct keyspace *twin = keyspace_create(1);
    keyspace_set_settings(twin, LEVEL_LATEST, 0);
    keyspace_set_clock(twin, LAB_START_MS);
    open_side(&world->subject, world->lab.source, seed);
    open_side(&world->twin, twin, seed);
    world->focus = "\0x\0hl\0xez\0s"[seed % 11];
    next_entry(world);
    fill(world);
    if (seed % 3 == 1) {
        transfer_lab_start(&world->lab, 2000);
    }
    for (int i = 0; i < ENTRIES && world->failure == NULL; i++) {
        play_entry(world);
    }
    for (uint64_t commits = world->store.commits; world->store.commits < commits + 2;) {
        step_snapshot(world, UINT32_MAX);
    }
    if (world->lab.sender != NULL) {
        next_entry(world);
        finish_move(world);
    }
    const char *failure = world->failure;
    if (failure != NULL) {
        (void)fprintf(stderr, "seed %llu: %s differs\n", (unsigned long long)seed, failure);
    }
    transfer_lab_close(&world->lab);
    keyspace_destroy(twin);
    close_side(&world->subject);
    close_side(&world->twin);
    snapshot_store_deinit(&world->store);
    mem_free(world);
    return failure == NULL;
}

/* ---- The test ---- */

static bool needs_no_pattern(const struct command *command)
{
    /* They change only through the commands that they call, or change nothing. */
    if (command_runs_script(command) || command->id == COMMAND_PUBLISH ||
        command->id == COMMAND_SPUBLISH) {
        return true;
    }
    /* No script can call these, and they also change state outside the keyspace. */
    const char *const containers[] = {"quorum", "function", "script", "acl"};
    for (size_t i = 0; command->container != NULL && i < 4; i++) {
        if (strcmp(command->container, containers[i]) == 0) {
            return true;
        }
    }
    return ft_changes_catalog(command); /* no script can call these either */
}

static uint64_t number_from(const char *variable, uint64_t otherwise)
{
    const char *text = getenv(variable);
    return text == NULL ? otherwise : strtoull(text, NULL, 10);
}

UNIT_TEST(undo, random_commands_are_undone_without_a_trace)
{
    CU_ASSERT(undoes_correctly(0));
    CU_ASSERT(undoes_correctly(1));
}

static const struct command *find_never_undone(void)
{
    for (uint32_t id = 0; id < COMMAND_ID_COUNT; id++) {
        const struct command *command = command_by_id((enum command_id)id);
        if (command->class == COMMAND_CLASS_WRITE && command->handler != NULL &&
            !needs_no_pattern(command) && !was_undone[id]) {
            return command;
        }
    }
    return NULL;
}

/* A new pattern changes what each seed draws, so further seeds run until no command is missing. */
UNIT_TEST_LARGE(undo, every_write_command_is_undone_without_a_trace)
{
    uint64_t first = number_from("UNDO_FIRST_SEED", 0);
    uint64_t count = number_from("UNDO_SEEDS", SEEDS);
    const uint64_t most = count >= SEEDS ? 3 * count : count;
    for (uint64_t i = 0; i < count || (i < most && find_never_undone() != NULL); i++) {
        CU_ASSERT(undoes_correctly(first + i));
    }
    if (count >= SEEDS && find_never_undone() != NULL) {
        (void)fprintf(stderr, "no change by %s was undone\n", find_never_undone()->name);
        CU_FAIL("a write command lacks a pattern in random_commands.c");
    }
}
