/* test_value_contract.c -- what every type of value must do, for a small and a large value of each.
 */
#include <stdio.h>

#include "base/hash.h"
#include "base/level.h"
#include "base/mem.h"
#include "command/command.h"
#include "command/rdb/dump_internal.h"
#include "command/rdb/effects.h"
#include "command/rdb/rdb_convert.h"
#include "command/value_types.h"
#include "kv/keyspace/keyspace_compact.h"
#include "kv/keyspace/keyspace_cost.h"
#include "kv/keyspace/keyspace_internal.h"
#include "kv/keyspace/keyspace_journal.h"
#include "kv/keyspace/keyspace_peek.h"
#include "kv/keyspace/value_digest.h"
#include "kv/types/container_types.h"
#include "lib/unit.h"
#include "unit/command/contract/contract_rows.h"
#include "unit/command/transfer/transfer_lab.h"
#include "unit/kv/keyspace/snapshot_store.h"
#include "wire/resp_parser.h"

enum { SEED = 1, OTHER_SEED = 2, WORDS_MAX = 32, ROUNDS = 12, STEP_BYTES = 8 * 1024 };

/* The value under test. It has the key "k". */
static struct {
    enum value_type type;
    bool is_large;
    const struct contract_row *row;
    uint32_t number; /* of the last script */
    struct buf reply;
} subject;

static void expect(bool is_true, const char *what)
{
    if (!is_true) {
        (void)fprintf(stderr, "%s %s: %s\n", subject.is_large ? "large" : "small",
                      value_type_name(subject.type), what);
    }
    CU_ASSERT(is_true);
}
#define EXPECT(condition) expect(condition, #condition)

/* ---- Commands ---- */

static void run_words(struct keyspace *keyspace, const struct slice *words, uint32_t count)
{
    struct reply reply = {.out = &subject.reply, .protocol = REPLY_RESP2};
    struct prng prng;
    prng_init(&prng, subject.number);
    buf_clear(&subject.reply);
    struct command_context context = {.keyspace = keyspace,
                                      .command = command_resolve(words, count, &reply),
                                      .arguments = words,
                                      .arguments_count = count,
                                      .reply = &reply,
                                      .now_ms = keyspace_clock(keyspace),
                                      .prng = &prng,
                                      .bulk_bytes_max = LIMIT_BULK_BYTES};
    if (context.command != NULL && context.command->handler != NULL) { /* not SELECT or MULTI */
        context.command->handler(&context);
    }
    if (buf_size(&subject.reply) > 0 && buf_slice(&subject.reply).bytes[0] == '-') {
        buf_append_byte(&subject.reply, '\0');
        expect(false, (const char *)buf_slice(&subject.reply).bytes);
    }
}

static void run_line(struct keyspace *keyspace, struct slice line)
{
    struct slice words[WORDS_MAX];
    uint32_t count = 0;
    while (line.size > 0 && count < WORDS_MAX) {
        words[count++] = slice_take_word(&line);
    }
    run_words(keyspace, words, count);
}

/* Runs a script (contract_rows.h) within the current entry. */
static void run_inside(struct keyspace *keyspace, const char *script, const char *key)
{
    struct buf line = {0};
    subject.number++;
    for (const char *at = script; *at != '\0'; at++) {
        if (*at == '@') {
            buf_append_slice(&line, slice_of_string(key));
        } else if (*at == '#' || *at == '~') {
            buf_append_format(&line, "%0*u", *at == '#' ? 1 : 200, subject.number);
        } else if (*at != ';') {
            buf_append_byte(&line, (uint8_t)*at);
        }
        if (*at == ';' || at[1] == '\0') {
            run_line(keyspace, buf_slice(&line));
            buf_clear(&line);
        }
    }
    buf_deinit(&line);
}

static void next_entry(struct keyspace *keyspace)
{
    keyspace_set_applied_index(keyspace, keyspace_applied_index(keyspace) + 1);
}

static void run(struct keyspace *keyspace, const char *script, const char *key)
{
    next_entry(keyspace);
    run_inside(keyspace, script, key);
}

static void change(struct keyspace *keyspace)
{
    run(keyspace, subject.row->change, "k");
}

/* Makes the same change to two keys. */
static void change_both(struct keyspace *first, struct keyspace *second, const char *second_key)
{
    change(first);
    subject.number--;
    run(second, subject.row->change, second_key);
}

static void restore(struct keyspace *keyspace, const char *key, struct slice payload)
{
    next_entry(keyspace);
    run_words(keyspace,
              (struct slice[]){SLICE_LITERAL("RESTORE"), slice_of_string(key), SLICE_LITERAL("0"),
                               payload},
              4);
}

/* ---- Values ---- */

static struct keyspace *create(uint64_t seed)
{
    struct keyspace *keyspace = keyspace_create(seed);
    keyspace_set_settings(keyspace, LEVEL_LATEST, 0);
    keyspace_set_clock(keyspace, LAB_START_MS);
    return keyspace;
}

static struct keyspace *build(struct keyspace *keyspace)
{
    subject.number = 0;
    run(keyspace, subject.is_large ? subject.row->large : subject.row->small, "k");
    for (uint32_t i = 0; subject.is_large && i < subject.row->fills; i++) {
        run(keyspace, subject.row->fill, "k");
    }
    return keyspace;
}

static struct value value_of(struct keyspace *keyspace, const char *key)
{
    const struct item *item = keyspace_peek_stored(keyspace, 0, slice_of_string(key));
    return item == NULL ? value_of_integer(0) : keyspace_item_value(keyspace, item);
}

/* A hash of all replicated state of a value, including the order and the layout of its elements. */
static uint64_t exact(struct keyspace *keyspace, const char *key)
{
    const struct value value = value_of(keyspace, key);
    struct buf bytes = {0};
    if (value.container != NULL) {
        container_encode(value.container, &bytes);
        bytes_put_u64(&bytes, container_data_bytes(value.container));
    }
    const uint64_t hash = hash_bytes(value_digest(&value) + value.type, buf_slice(&bytes));
    buf_deinit(&bytes);
    return hash;
}

/* A hash of what Redis would know of a value. */
static uint64_t dumped(struct keyspace *keyspace, const char *key)
{
    const struct value value = value_of(keyspace, key);
    struct buf payload = {0};
    dump_write(&value, 0, &payload);
    const uint64_t hash = hash_bytes(0, buf_slice(&payload));
    buf_deinit(&payload);
    return hash;
}

static void for_each_value(void (*check)(struct keyspace *keyspace))
{
    for (uint32_t i = 0; i < 2 * VALUE_TYPE_COUNT; i++) {
        subject.type = (enum value_type)(i / 2);
        subject.is_large = i % 2 == 1;
        subject.row = &contract_rows[subject.type];
        expect(subject.row->small != NULL, "the type has no row in contract_rows.c");
        if (subject.row->small != NULL) {
            struct keyspace *keyspace = build(create(SEED));
            EXPECT(value_of(keyspace, "k").type == subject.type);
            check(keyspace);
            keyspace_destroy(keyspace);
        }
    }
    buf_deinit(&subject.reply);
}

#define CONTRACT(name)                                                                             \
    static void check_##name(struct keyspace *keyspace);                                           \
    UNIT_TEST(value_contract, name)                                                                \
    {                                                                                              \
        for_each_value(check_##name);                                                              \
    }                                                                                              \
    static void check_##name(struct keyspace *keyspace)

/* ---- Snapshots ---- */

/* Takes a snapshot, checks what it restores, and returns the bytes that it has written. */
static size_t save(struct keyspace *keyspace, struct snapshot_store *store, bool is_changing)
{
    const uint64_t before = exact(keyspace, "k");
    const uint64_t data_bytes = keyspace_data_bytes(keyspace);
    struct keyspace_meta meta;
    keyspace_snapshot_begin(keyspace, &meta);
    for (uint32_t step = 0, is_done = false; !is_done; step++) {
        if (is_changing && step < ROUNDS) {
            change(keyspace);
        }
        is_done = keyspace_snapshot_step(keyspace, &store->pending, STEP_BYTES, 4);
    }
    const size_t bytes = buf_size(&store->pending);
    snapshot_store_commit(store, &meta);
    keyspace_snapshot_end(keyspace, true);
    uint64_t refused = 0;
    struct keyspace *restored = snapshot_store_load(store, OTHER_SEED, &refused);
    EXPECT(refused + store->repeated + store->corrupt == 0);
    EXPECT(exact(restored, "k") == before);
    EXPECT(keyspace_data_bytes(restored) == data_bytes);
    if (!is_changing && data_bytes > 0) {
        keyspace_set_settings(restored, LEVEL_LATEST, 0);
        keyspace_set_applied_index(restored, keyspace_applied_index(keyspace));
        change_both(keyspace, restored, "k");
        EXPECT(keyspace_state_hash(restored) == keyspace_state_hash(keyspace));
    }
    keyspace_destroy(restored);
    return bytes;
}

CONTRACT(snapshots_restore_it)
{
    struct snapshot_store store = {0};
    const size_t full_bytes = save(keyspace, &store, false);
    const size_t changed_bytes = save(keyspace, &store, false);
    if (subject.is_large && subject.type != VALUE_TYPE_STRING) {
        EXPECT(snapshot_store_count(&store) > 2);
        EXPECT(changed_bytes < full_bytes / 2);
    }
    (void)save(keyspace, &store, true);
    (void)save(keyspace, &store, false);
    run(keyspace, "COPY k old;DEL k;RENAME old k", "");
    (void)save(keyspace, &store, true);
    run(keyspace, "DEL k", "");
    (void)save(keyspace, &store, false);
    snapshot_store_deinit(&store);
}

/* ---- The state ---- */

CONTRACT(the_state_hash_follows_it_on_every_node)
{
    struct keyspace *twin = build(create(OTHER_SEED));
    for (uint32_t i = 0; i < ROUNDS; i++) {
        const uint64_t state_hash = keyspace_state_hash(keyspace);
        const uint64_t content_hash = keyspace_content_hash(keyspace);
        change_both(keyspace, twin, "k");
        EXPECT(keyspace_state_hash(keyspace) != state_hash);
        EXPECT(keyspace_content_hash(keyspace) != content_hash);
        EXPECT(keyspace_state_hash(keyspace) == keyspace_state_hash(twin));
    }
    EXPECT(exact(keyspace, "k") == exact(twin, "k"));
    change(keyspace);
    change(twin); /* with another number */
    EXPECT(keyspace_state_hash(keyspace) != keyspace_state_hash(twin));
    keyspace_destroy(twin);
}

CONTRACT(undo_restores_it)
{
    const uint64_t before = exact(keyspace, "k");
    const uint64_t state_hash = keyspace_state_hash(keyspace);
    const uint64_t data_bytes = keyspace_data_bytes(keyspace);
    for (uint32_t changes = 1; changes <= 100; changes *= 10) {
        struct journal_mark mark;
        next_entry(keyspace);
        keyspace_journal_begin(keyspace, &mark);
        for (uint32_t i = 0; i < changes; i++) {
            run_inside(keyspace, subject.row->change, "k");
        }
        run_inside(keyspace, changes == 10 ? "DEL k" : "EXPIRE k 10", "");
        keyspace_journal_undo(keyspace, &mark);
        EXPECT(exact(keyspace, "k") == before);
        EXPECT(keyspace_state_hash(keyspace) == state_hash);
        EXPECT(keyspace_data_bytes(keyspace) == data_bytes);
    }
}

CONTRACT(copy_and_rename_keep_it)
{
    const uint64_t before = exact(keyspace, "k");
    run(keyspace, "COPY k copy;RENAME copy other;COPY k spare", "");
    EXPECT(exact(keyspace, "other") == before);
    change_both(keyspace, keyspace, "other");
    EXPECT(exact(keyspace, "other") == exact(keyspace, "k"));
    EXPECT(exact(keyspace, "spare") == before);
}

CONTRACT(its_memory_is_counted)
{
    const uint64_t bytes_min = subject.is_large ? 100 * 1000 : 1;
    for (uint32_t i = 0; i < ROUNDS; i++) {
        change(keyspace);
    }
    const struct item *item = keyspace_peek(keyspace, 0, SLICE_LITERAL("k"));
    EXPECT(keyspace->item_bytes == item_memory(item) && keyspace->item_bytes >= bytes_min);
    EXPECT(keyspace_data_bytes(keyspace) == keyspace_item_data_bytes(item));
    EXPECT(keyspace_data_bytes(keyspace) >= bytes_min);
    run(keyspace, "DEL k", "");
    while (keyspace_do_housekeeping(keyspace)) {
    }
    EXPECT(keyspace->item_bytes == 0 && keyspace_data_bytes(keyspace) == 0);
}

CONTRACT(compaction_moves_it)
{
    struct keyspace *twin = build(create(SEED));
    const uintptr_t address = (uintptr_t)value_of(keyspace, "k").container;
    bool has_moved = address == 0;
    cell_force_moves(true);
    for (bool has_more = true; has_more;) {
        has_more = keyspace_compact_step(keyspace, 16);
        has_moved |= (uintptr_t)value_of(keyspace, "k").container != address;
    }
    EXPECT(has_moved);
    for (uint32_t i = 0; i < ROUNDS; i++) {
        (void)keyspace_compact_step(keyspace, 16);
        change_both(keyspace, twin, "k");
    }
    cell_force_moves(false);
    EXPECT(exact(keyspace, "k") == exact(twin, "k"));
    keyspace_destroy(twin);
}

/* ---- Redis's formats ---- */

CONTRACT(dump_and_restore_keep_it)
{
    struct buf payload = {0};
    change(keyspace);
    const uint64_t before = exact(keyspace, "k");
    const struct value value = value_of(keyspace, "k");
    dump_write(&value, 0, &payload);
    restore(keyspace, "copy", buf_slice(&payload));
    EXPECT(exact(keyspace, "k") == before);
    EXPECT(value_of(keyspace, "copy").type == subject.type);
    EXPECT(dumped(keyspace, "copy") == dumped(keyspace, "k"));
    run(keyspace, subject.row->change, "copy");
    EXPECT(dumped(keyspace, "copy") != dumped(keyspace, "k"));
    buf_deinit(&payload);
}

static int compare_rows(const void *a, const void *b)
{
    return state_row_compare(a, b);
}

static enum result read_rows(void *context, rdb_on_row *on_row, void *row_context)
{
    struct bytes_reader reader = bytes_reader_of(buf_slice(context));
    struct state_row *rows = NULL;
    uint32_t count = 0;
    uint32_t capacity = 0;
    enum result result = RESULT_OK;
    while (result == RESULT_OK && bytes_left(&reader) > 0) {
        rows = mem_grow(rows, count, &capacity, sizeof(*rows));
        result = state_row_decode(&reader, &rows[count]);
        count +=
            rows[count].type != STATE_ROW_REMOVED && rows[count].type != STATE_ROW_SLOT_REMOVED;
    }
    if (count > 0) {
        qsort(rows, count, sizeof(*rows), compare_rows);
    }
    for (uint32_t i = 0; i < count && result == RESULT_OK; i++) {
        result = on_row(&rows[i], row_context);
    }
    mem_free(rows);
    return result;
}

static enum result append(void *context, struct slice bytes)
{
    buf_append_slice(context, bytes);
    return RESULT_OK;
}

CONTRACT(an_export_has_it)
{
    struct buf rows = {0};
    struct buf file = {0};
    struct rdb_source source = {.read = read_rows,
                                .context = &rows,
                                .level = LEVEL_LATEST,
                                .has_keys = true,
                                .free_bytes = UINT64_MAX};
    struct rdb_output output = {.write = append, .context = &file};
    keyspace_snapshot_begin(keyspace, &source.meta);
    while (!keyspace_snapshot_step(keyspace, &rows, STEP_BYTES, 100)) {
    }
    keyspace_snapshot_end(keyspace, true);
    EXPECT(rdb_convert_rows(&source, &output) == RESULT_OK);
    struct bytes_reader reader = bytes_reader_of(buf_slice(&file)); /* database 0 is selected */
    buf_clear(&rows);
    bytes_put_u8(&rows, bytes_get_u8(&reader));
    EXPECT(slice_equals(bytes_get_slice(&reader), SLICE_LITERAL("k")));
    buf_append(&rows, reader.at, bytes_left(&reader));
    dump_put_footer(&rows, 0);
    restore(keyspace, "copy", buf_slice(&rows));
    EXPECT(dumped(keyspace, "copy") == dumped(keyspace, "k"));
    buf_deinit(&output.file.out);
    buf_deinit(&file);
    buf_deinit(&rows);
}

static void repeat_effects(struct effects *effects, struct keyspace *replica)
{
    static const struct resp_limits limits = {LIMIT_COMMAND_ARGUMENTS, LIMIT_BULK_BYTES,
                                              LIMIT_INLINE_BYTES, false};
    struct resp_parser *parser = resp_parser_create();
    struct resp_command command;
    const char *error = NULL;
    struct slice rest;
    while (effects->inexact.count > 0) {
        effects_correct(effects);
    }
    EXPECT(effects_end(effects, &rest));
    next_entry(replica);
    subject.number++; /* a replica has other random numbers */
    while (rest.size > 0 && resp_parse(parser, rest, &limits, &command, &error) == PARSE_DONE) {
        run_words(replica, command.arguments, command.arguments_count);
        rest = slice_of(rest.bytes + command.consumed, rest.size - command.consumed);
    }
    EXPECT(rest.size == 0);
    resp_parser_destroy(parser);
    effects_clear(effects);
}

CONTRACT(its_effects_keep_a_replica_equal)
{
    struct keyspace *replica = create(OTHER_SEED);
    struct effects effects;
    effects_init(&effects, keyspace, (const uint8_t[EFFECTS_MARK_BYTES]){"mark"});
    run(keyspace, "DEL k", "");
    keyspace_set_recorder(keyspace, &effects.recorder);
    run(build(keyspace), "EXPIRE k 100", "");
    for (uint32_t i = 0; i < (subject.is_large ? 2 : ROUNDS); i++) {
        change(keyspace);
        repeat_effects(&effects, replica);
        EXPECT(dumped(replica, "k") == dumped(keyspace, "k"));
    }
    run(keyspace, "COPY k copy;PERSIST copy", "");
    repeat_effects(&effects, replica);
    EXPECT(dumped(replica, "copy") == dumped(keyspace, "copy"));
    EXPECT(keyspace_next_expiry(replica) == keyspace_next_expiry(keyspace));
    keyspace_set_recorder(keyspace, NULL);
    effects_deinit(&effects);
    keyspace_destroy(replica);
}

/* ---- Other shards ---- */

/* Only a stream may have another layout afterwards, because the target numbers its parts. */
static bool has_arrived(struct keyspace *source, struct keyspace *target)
{
    return dumped(target, "k") == dumped(source, "k") &&
           (subject.type == VALUE_TYPE_STREAM || exact(target, "k") == exact(source, "k"));
}

CONTRACT(a_move_carries_it_while_it_changes)
{
    struct transfer_lab lab;
    transfer_lab_open(&lab, 1);
    keyspace_destroy(lab.source);
    lab.source = keyspace;
    keyspace_count_slots(keyspace);
    run(keyspace, "EXPIRE k 100", "");
    const uint64_t data_bytes = keyspace_data_bytes(keyspace);
    uint64_t sent_bytes = 0;
    transfer_lab_start(&lab, 32 * 1024);
    for (uint32_t i = 0; i < ROUNDS || !transfer_sender_progress(lab.sender).is_copied; i++) {
        transfer_sender_step(lab.sender, &lab.records, STEP_BYTES);
        EXPECT(buf_size(&lab.records) < 8 * STEP_BYTES);
        sent_bytes += buf_size(&lab.records);
        transfer_lab_deliver(&lab);
        EXPECT(i != 2 || transfer_lab_restore_target(&lab));
        if (i < ROUNDS) {
            change(keyspace);
        }
    }
    EXPECT(!subject.is_large || sent_bytes < data_bytes * 3 / 2);
    transfer_lab_level(&lab);
    change(keyspace);
    transfer_sender_finish(lab.sender);
    transfer_lab_level(&lab);
    EXPECT(lab.refusals == 0 && transfer_lab_differences(&lab) == 0);
    keyspace_hide_slots(lab.target, &(struct slot_set){0});
    EXPECT(has_arrived(keyspace, lab.target));
    lab.source = create(SEED);
    transfer_lab_close(&lab);
}

/* The older target is at the first level that has shards. */
CONTRACT(it_is_lent_only_to_a_shard_that_knows_it)
{
    const bool is_known = value_operations_of(subject.type)->level <= LEVEL_SHARDS;
    const struct value value = value_of(keyspace, "k");
    struct transfer_target target = {.keyspace = create(OTHER_SEED), .is_in_pieces = true};
    struct transfer_target older = {.keyspace = keyspace_create(OTHER_SEED)};
    struct buf records = {0};
    struct buf cursor = {0};
    keyspace_set_settings(older.keyspace, LEVEL_SHARDS, 0);
    next_entry(target.keyspace);
    next_entry(older.keyspace);
    for (bool is_last = false; !is_last; buf_clear(&records)) {
        is_last = transfer_put_piece(&records, 0, SLICE_LITERAL("k"), &value, &cursor);
        EXPECT(transfer_apply(&target, buf_slice(&records)) == RESULT_OK);
        EXPECT((transfer_apply(&older, buf_slice(&records)) == RESULT_OK) == is_known);
    }
    EXPECT(has_arrived(keyspace, target.keyspace));
    EXPECT(keyspace_keys_count(older.keyspace, 0) == is_known);
    buf_deinit(&records);
    buf_deinit(&cursor);
    keyspace_destroy(target.keyspace);
    keyspace_destroy(older.keyspace);
}
