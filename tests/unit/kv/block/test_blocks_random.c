/* test_blocks_random.c -- random splices beside a plain model, with undo, snapshots, restarts and
 * compaction in between. */
#include "base/mem.h"
#include "kv/block/block_array.h"
#include "kv/container_parts.h"
#include "kv/keyspace/keyspace_change.h"
#include "kv/keyspace/keyspace_journal.h"
#include "lib/unit.h"
#include "unit/kv/keyspace/keyspace_model.h"
#include "unit/kv/keyspace/snapshot_store.h"

enum { LOW_BLOCKS = 70, BLOCKS = 80, BYTES_MAX = 1500, ROUNDS = 2500 };

#define KEY SLICE_LITERAL("blocks")

struct plain {
    uint32_t sizes[BLOCKS];
    uint8_t bytes[BLOCKS][BYTES_MAX];
};

struct run {
    struct keyspace *keyspace;
    struct prng prng;
    struct plain now;
    struct plain saved; /* when the running snapshot began */
    struct snapshot_store store;
    struct keyspace_meta meta;
    bool grows;
    uint32_t packs; /* these count what the run has covered */
    uint32_t large_snapshots;
    uint32_t large_undos;
    uint32_t restarts;
};

/* The high numbers lie on both sides of the boundaries between the levels of the tree. */
static uint32_t number_of(uint32_t block)
{
    static const uint32_t high[BLOCKS - LOW_BLOCKS] = {
        500, 1023, 1024, 32767, 32768, 40000, (1 << 20) - 1, 1 << 20, 5000000, BLOCK_NUMBERS - 1};
    return block < LOW_BLOCKS ? block : high[block - LOW_BLOCKS];
}

static uint32_t draw(struct prng *prng, uint32_t max)
{
    return (uint32_t)prng_below(prng, max + 1);
}

static struct slice draw_bytes(struct prng *prng, uint8_t *out, size_t size)
{
    const uint32_t first = draw(prng, 255);
    for (size_t i = 0; i < size; i++) {
        out[i] = (uint8_t)(first + i % 251);
    }
    return slice_of(out, size);
}

static const struct container *find(struct keyspace *keyspace)
{
    const struct item *item = keyspace_lookup_read(keyspace, 0, KEY, KEYSPACE_UNTOUCHED);
    return item == NULL ? NULL : keyspace_item_container(keyspace, item);
}

static bool has_parts(struct keyspace *keyspace)
{
    return find(keyspace) != NULL && container_parts_of(find(keyspace)) != NULL;
}

/* ---- Checks ---- */

/* The tree needs one node for each prefix of a number. */
static uint64_t expected_memory(const struct plain *plain, const struct container *container)
{
    const struct blocks *blocks = (const void *)container;
    uint64_t bytes = cell_size(sizeof(*blocks)) + blocks->numbers.capacity * sizeof(uint32_t);
    for (uint32_t i = 0; i < BLOCKS; i++) {
        bytes += cell_size(plain->sizes[i]);
    }
    if (blocks->tree.bits == 3) { /* a short node */
        return bytes + 8 * sizeof(struct block_entry);
    }
    for (uint32_t bits = 0; (blocks_end(container) - 1) >> bits > 0;) {
        bits += BLOCK_TREE_NODE_BITS;
        uint32_t prefix = UINT32_MAX;
        for (uint32_t i = 0; i < BLOCKS; i++) {
            if (plain->sizes[i] > 0 && number_of(i) >> bits != prefix) {
                prefix = number_of(i) >> bits;
                bytes += BLOCK_TREE_NODE_ENTRIES * sizeof(struct block_entry);
            }
        }
    }
    return bytes;
}

static void check(struct keyspace *keyspace, const struct plain *plain)
{
    const struct container *container = find(keyspace);
    uint64_t count = 0;
    uint64_t text_bytes = 0;
    uint32_t end = 0;
    for (uint32_t i = 0; i < BLOCKS; i++) {
        const struct slice bytes = slice_of(plain->bytes[i], plain->sizes[i]);
        CU_ASSERT_FATAL(container == NULL
                            ? bytes.size == 0
                            : slice_equals(blocks_get(container, number_of(i)), bytes));
        if (bytes.size > 0) {
            CU_ASSERT_EQUAL_FATAL(blocks_next(container, end), number_of(i));
            count++;
            text_bytes += bytes.size;
            end = number_of(i) + 1;
        }
    }
    if (container != NULL) {
        CU_ASSERT_EQUAL_FATAL(container_count(container), count);
        CU_ASSERT_EQUAL_FATAL(container_text_bytes(container), text_bytes);
        CU_ASSERT_EQUAL_FATAL(blocks_end(container), end);
        CU_ASSERT_FATAL(container->is_pack ||
                        container_memory(container) == expected_memory(plain, container));
    }
}

/* ---- Changes ---- */

static void splice(struct run *run, struct container *container, uint32_t block, bool removes)
{
    uint8_t room[BYTES_MAX];
    uint8_t *held = run->now.bytes[block];
    const uint32_t size = run->now.sizes[block];
    struct block_range range = {number_of(block), 0, size};
    struct slice bytes = slice_of(room, 0);
    if (!removes) {
        range.offset = draw(&run->prng, size);
        range.size = draw(&run->prng, size - range.offset);
        const bool keeps_size = draw(&run->prng, 2) == 0;
        bytes =
            draw_bytes(&run->prng, room,
                       keeps_size ? range.size : draw(&run->prng, BYTES_MAX - size + range.size));
    }
    blocks_splice(container, range, bytes);
    memmove(held + range.offset + bytes.size, held + range.offset + range.size,
            size - range.offset - range.size);
    memcpy(held + range.offset, room, bytes.size);
    run->now.sizes[block] = size - range.size + (uint32_t)bytes.size;
}

static void change(struct run *run)
{
    struct keyspace_change change;
    struct container *container =
        keyspace_change_begin(&change, run->keyspace, 0, KEY, VALUE_TYPE_JSON);
    if (draw(&run->prng, 120) == 0) { /* passes through a state without blocks */
        for (uint32_t block = 0; block < BLOCKS; block++) {
            splice(run, container, block, true);
        }
        splice(run, container, 0, false);
    } else {
        for (uint32_t i = draw(&run->prng, draw(&run->prng, 5) == 0 ? 100 : 3); i > 0; i--) {
            const bool removes = draw(&run->prng, 99) < (run->grows ? 5 : 90);
            splice(run, container, draw(&run->prng, BLOCKS - 1), removes);
        }
    }
    blocks_tell_command(container, "JSON.DEL", NULL, 0);
    uint32_t unused = 0;
    while (unused < LOW_BLOCKS && run->now.sizes[unused] > 0) {
        unused++;
    }
    CU_ASSERT_EQUAL_FATAL(blocks_find_unused(container), unused);
    (void)keyspace_change_end(&change);
}

struct section {
    struct journal_mark mark;
    struct plain before;
    uint64_t state_hash;
};

/* Opens up to three nested sections, and keeps or undoes each. */
static void apply_entry(struct run *run)
{
    static struct section sections[3];
    const uint32_t depth = draw(&run->prng, 1) == 0 ? 0 : 1 + draw(&run->prng, 2);
    change(run);
    for (struct section *section = sections; section < sections + depth; section++) {
        section->before = run->now;
        section->state_hash = keyspace_state_hash(run->keyspace);
        keyspace_journal_begin(run->keyspace, &section->mark);
        change(run);
    }
    for (uint32_t i = depth; i-- > 0;) {
        if (draw(&run->prng, 1) == 0) {
            keyspace_journal_keep(run->keyspace, &sections[i].mark);
            change(run);
            continue;
        }
        run->large_undos += has_parts(run->keyspace);
        keyspace_journal_undo(run->keyspace, &sections[i].mark);
        run->now = sections[i].before;
        CU_ASSERT_EQUAL_FATAL(keyspace_state_hash(run->keyspace), sections[i].state_hash);
    }
}

/* ---- Snapshots ---- */

static void end_snapshot(struct run *run)
{
    const bool is_saved = draw(&run->prng, 4) > 0;
    keyspace_snapshot_end(run->keyspace, is_saved);
    if (!is_saved) {
        snapshot_store_give_up(&run->store);
        return;
    }
    snapshot_store_commit(&run->store, &run->meta);
    uint64_t refused = 0;
    struct keyspace *loaded = snapshot_store_load(&run->store, 2, &refused);
    CU_ASSERT_EQUAL_FATAL(refused, 0);
    check(loaded, &run->saved);
    run->large_snapshots += has_parts(loaded);
    if (draw(&run->prng, 9) > 0) {
        keyspace_destroy(loaded);
        return;
    }
    keyspace_destroy(run->keyspace);
    run->keyspace = loaded;
    run->now = run->saved;
    run->restarts++;
}

static void advance_snapshot(struct run *run)
{
    if (!keyspace_snapshot_is_running(run->keyspace)) {
        keyspace_snapshot_begin(run->keyspace, &run->meta);
        run->saved = run->now;
    } else if (keyspace_snapshot_step(run->keyspace, &run->store.pending, 100000,
                                      1 + draw(&run->prng, 60))) {
        end_snapshot(run);
    }
}

UNIT_TEST(blocks_random, splices_match_the_model_through_undo_snapshots_and_compaction)
{
    struct run *run = mem_alloc_zeroed(1, sizeof(*run));
    run->keyspace = keyspace_create(1);
    prng_init(&run->prng, 1);
    for (uint64_t index = 1; index <= ROUNDS; index++) {
        run->grows = index % 150 < 100;
        keyspace_set_applied_index(run->keyspace, index);
        apply_entry(run);
        model_compact(run->keyspace, 1 + draw(&run->prng, 100));
        (void)keyspace_do_housekeeping(run->keyspace);
        check(run->keyspace, &run->now);
        run->packs += find(run->keyspace) != NULL && find(run->keyspace)->is_pack;
        advance_snapshot(run);
    }
    CU_ASSERT_EQUAL(run->store.repeated, 0);
    CU_ASSERT(run->packs > 10);
    CU_ASSERT(run->large_snapshots > 100);
    CU_ASSERT(run->large_undos > 100);
    CU_ASSERT(run->restarts > 10);
    keyspace_destroy(run->keyspace);
    snapshot_store_deinit(&run->store);
    mem_free(run);
}

UNIT_TEST(blocks_random, an_array_matches_flat_bytes)
{
    enum { SIZE = 5 * BLOCK_ARRAY_BLOCK_BYTES };
    static uint8_t flat[2 * SIZE]; /* zeros from size on */
    static uint8_t room[SIZE];
    struct container *container = container_create(VALUE_TYPE_BLOOM, 1);
    struct prng prng;
    uint32_t size = 0;
    prng_init(&prng, 2);
    for (uint32_t i = 0; i < 500; i++) {
        if (i % 5 == 0) {
            size = i % 3 == 0 ? draw(&prng, 5) * BLOCK_ARRAY_BLOCK_BYTES : draw(&prng, SIZE);
            block_array_resize(container, size);
        }
        uint32_t offset = draw(&prng, SIZE);
        const struct slice bytes = draw_bytes(&prng, room, draw(&prng, SIZE / 2));
        block_array_write(container, offset, bytes);
        memcpy(flat + offset, room, bytes.size);
        memset(flat + size, 0, sizeof(flat) - size);
        offset = draw(&prng, SIZE);
        block_array_read(container, offset, room, SIZE);
        CU_ASSERT_EQUAL_FATAL(memcmp(room, flat + offset, SIZE), 0);
        CU_ASSERT_EQUAL_FATAL(block_array_size(container), size);
    }
    container_free(container);
}
