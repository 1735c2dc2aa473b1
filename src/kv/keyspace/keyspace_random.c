/* keyspace_random.c -- RANDOMKEY: a key by chance, which only chance and the contents decide.
 *
 * Nodes differ in the size of a table and the order of its chains. So the keys are divided by their
 * hashes into cells (dict_cells_count). One is drawn, and of its keys the one with the lowest rank
 * is taken: a mixture of what was drawn and the key's hash.
 *
 * A cell with s keys is taken in s of 8 cases, else another is drawn. That gives all keys the same
 * chance, but for those in the few cells with more than 8: they come up somewhat less often. Cells
 * are drawn anew, not walked in the order of a scan, because a client that deletes what it scans
 * leaves a long gap in that order, and the keys behind it would come up all the time.
 */
#include "base/assert.h"
#include "base/hash.h"
#include "base/level.h"
#include "base/pause.h"
#include "kv/keyspace/keyspace.h"
#include "kv/keyspace/keyspace_internal.h"

enum {
    /* What is left of a draw when it is to be below 8. */
    CELL_DRAW_SHIFT = 61,
    CELL_DRAWS_MAX = 1024,
    /* About 0.5 ms. It applies below LEVEL_LIVING_PICKS. */
    DUE_LOOKS_MAX = 2048,
    DUE_LOOK_STEPS = 8,
    /* About 2 ms. */
    HIDDEN_LOOKS_MAX = 16384,
};

struct pick {
    const struct keyspace *keyspace;
    const struct dict *dict;
    uint32_t database;
    uint64_t draw;
    const struct item *item; /* of the lowest rank so far */
    uint64_t rank;
    uint32_t living_count;
    uint32_t due_count;
    uint32_t hidden_count;
};

static void consider(struct item *item, void *context)
{
    struct pick *pick = context;
    struct slice key = item_key(item);
    if (keyspace_is_hidden(pick->keyspace, pick->database, key)) {
        pick->hidden_count++;
        return;
    }
    bool is_due = keyspace_is_due(pick->keyspace, item);
    pick->living_count += !is_due;
    pick->due_count += is_due;
    /* Due keys come behind all others. */
    uint64_t rank = hash_mix(pick->draw, dict_hash(pick->dict, key)) >> 1 | (uint64_t)is_due << 63;
    if (pick->item == NULL || rank < pick->rank ||
        (rank == pick->rank && slice_compare(key, item_key(pick->item)) < 0)) {
        pick->item = item;
        pick->rank = rank;
    }
}

const struct item *keyspace_random_item(struct keyspace *keyspace, uint32_t database,
                                        struct prng *prng)
{
    ASSERT(database < KEYSPACE_DATABASES);
    const struct dict *dict = &keyspace->databases[database].dict;
    if (keyspace_keys_count(keyspace, database) == 0) {
        return NULL;
    }
    struct pick pick = {.living_count = 0};
    for (int i = 0; i < CELL_DRAWS_MAX; i++) {
        pick = (struct pick){
            .keyspace = keyspace, .dict = dict, .database = database, .draw = prng_next(prng)};
        dict_visit_cell(dict, pick.draw, consider, &pick);
        if (pick.draw >> CELL_DRAW_SHIFT < pick.living_count) {
            return pick.item;
        }
    }
    /* Hardly any cell has a key that is not due: the next one from here on. */
    uint64_t cells = dict_cells_count(dict);
    const bool takes_due = keyspace_level(keyspace) < LEVEL_LIVING_PICKS;
    for (uint64_t i = 1; i < cells && pick.living_count == 0; i++) {
        if (takes_due &&
            (pick.due_count >= DUE_LOOKS_MAX || pick.hidden_count >= HIDDEN_LOOKS_MAX)) {
            return pick.item;
        }
        if (pick.hidden_count >= HIDDEN_LOOKS_MAX) {
            break;
        }
        dict_visit_cell(dict, pick.draw + i, consider, &pick);
        pause_after(PAUSE_ELEMENT_BYTES);
    }
    keyspace->steps += takes_due ? 0 : (uint64_t)pick.due_count * DUE_LOOK_STEPS;
    return pick.living_count == 0 ? NULL : pick.item;
}
