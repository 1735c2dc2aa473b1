/* lua_core_table.c -- reading tables, and the price of changing them: see lua_core.h.
 *
 * Lua alone adds keys and resizes tables, so the order of pairs() is Lua's.
 */
#include <limits.h>
#include <math.h>
#include <string.h>

#include "base/mem.h"
#include "script/budget.h"
#include "script/lua_core.h"

enum {
    STEPS_A_NEW_KEY = 4,
    STEPS_A_REHASHED_NODE = 3,
    SLOTS_SKIPPED_A_STEP = 2,
    /* Lua puts no larger integer key than 2^26 in a table's array. */
    ARRAY_LOG2_MAX = 26,
    /* In a smaller hash part, collisions cost too little to be counted in advance. */
    PREDICTED_NODES_MIN = 64,
};

#define ABSENT (&luaO_nilobject_)

/* ---- Finding a key ---- */

static size_t count_nodes(const struct core_table *table)
{
    return (size_t)1 << table->nodes_log2;
}

/* The index of the node at which the chain of a key begins. mask: the number of nodes less one. */
static inline uint32_t chain_of(const struct core_value *key, uint32_t mask)
{
    switch (key->type) {
    case LUA_TSTRING:
        return ((const struct core_string *)key->pointer)->hash & mask;
    case LUA_TNUMBER:
        if (key->number == 0 || mask == 0) { /* the end of an array is found without a division */
            return 0;
        }
        return ((uint32_t)key->bits + (uint32_t)(key->bits >> 32)) % (mask | 1);
    case LUA_TBOOLEAN:
        return key->boolean & mask;
    default:
        return (uint32_t)key->bits % (mask | 1);
    }
}

static inline struct core_node *first_node(const struct core_table *table,
                                           const struct core_value *key)
{
    return &table->nodes[chain_of(key, (uint32_t)count_nodes(table) - 1)];
}

static inline bool is_same(const struct core_value *key, const struct core_value *other)
{
    if (key->type != other->type) {
        return false;
    }
    return key->type == LUA_TNUMBER    ? key->number == other->number
           : key->type == LUA_TBOOLEAN ? key->boolean == other->boolean
                                       : key->pointer == other->pointer;
}

static inline const struct core_value *find_node(const struct core_table *table,
                                                 const struct core_value *key)
{
    const struct core_node *node = first_node(table, key);
    while (!is_same(key, &node->key)) {
        node = node->next;
        if (node == NULL) {
            return ABSENT;
        }
        budget_meter_later(1);
    }
    return &node->value;
}

/* The number of a key that can be in an array of this size, from 1; 0 for any other key. */
static inline uint32_t position_of(const struct core_value *key, int size)
{
    if (key->type != LUA_TNUMBER || !(key->number >= 1 && key->number <= size)) {
        return 0;
    }
    uint32_t position = (uint32_t)key->number;
    return position == key->number ? position : 0;
}

/* NaN is never a key, and its sign would choose another chain on another processor. */
static inline bool can_be_key(const struct core_value *key)
{
    return key->type != LUA_TNIL && !(key->type == LUA_TNUMBER && isnan(key->number));
}

static inline const struct core_value *find_string(const struct core_table *table,
                                                   struct core_string *key)
{
    return find_node(table, &(struct core_value){.pointer = key, .type = LUA_TSTRING});
}

static inline const struct core_value *find_integer(const struct core_table *table, int key)
{
    return (uint32_t)key - 1 < (uint32_t)table->array_size
               ? &table->array[key - 1]
               : find_node(table, &(struct core_value){.number = key, .type = LUA_TNUMBER});
}

static inline const struct core_value *find(const struct core_table *table,
                                            const struct core_value *key)
{
    if (key->type == LUA_TSTRING) {
        return find_string(table, key->pointer);
    }
    uint32_t position = position_of(key, table->array_size);
    if (position != 0) {
        return &table->array[position - 1];
    }
    return can_be_key(key) ? find_node(table, key) : ABSENT;
}

/* Charges for the cache misses of a search. The only node of an empty hash part is outside the
 * arena, at another address in each process. */
static void touch(const struct core_table *table, const struct core_value *key)
{
    budget_touch(table);
    uint32_t position = position_of(key, table->array_size);
    if (position != 0) {
        budget_touch(&table->array[position - 1]);
        return;
    }
    if (key->type == LUA_TSTRING) {
        budget_touch(key->pointer);
    }
    if (table->nodes_log2 == 0 || !can_be_key(key)) {
        return;
    }
    for (const struct core_node *node = first_node(table, key); node != NULL; node = node->next) {
        budget_touch(node);
        if (is_same(key, &node->key)) {
            break;
        }
    }
}

/* Meters steps, and returns whether a search can do without find_slowly. */
static inline bool is_quick(int64_t steps)
{
    struct budget *budget = budget_current;
    return __builtin_expect((budget->credit -= steps) >= 0 && !budget->is_large, 1);
}

/* Kept apart, so that the usual searches call nothing and need no stack frame. */
static __attribute__((noinline)) const struct core_value *
find_slowly(const struct core_table *table, struct core_value key)
{
    if (budget_current->is_large) {
        touch(table, &key);
    }
    budget_meter(0);
    return find(table, &key);
}

/* The instruction that reads a field has paid for it, unless the search is long. */
const struct core_value *lua_core_get(struct core_table *table, const struct core_value *key)
{
    return is_quick(key->type == LUA_TSTRING ? 0 : 1) ? find(table, key) : find_slowly(table, *key);
}

const struct core_value *lua_core_get_integer(struct core_table *table, int key)
{
    return is_quick(1)
               ? find_integer(table, key)
               : find_slowly(table, (struct core_value){.number = key, .type = LUA_TNUMBER});
}

/* Lua looks up metamethods with it, up to 100 of them in one instruction. */
const struct core_value *lua_core_get_string(struct core_table *table, struct core_string *key)
{
    return is_quick(1)
               ? find_string(table, key)
               : find_slowly(table, (struct core_value){.pointer = key, .type = LUA_TSTRING});
}

/* ---- Adding a key ---- */

/* Whether a new key finds no free node, so that Lua rehashes the table. */
static bool is_full(const struct core_table *table, const struct core_value *key)
{
    const struct core_node *first = first_node(table, key);
    bool has_no_nodes =
        table->nodes_log2 == 0 && first->key.type == LUA_TNIL && table->free_end <= table->nodes;
    if (first->value.type == LUA_TNIL) {
        return has_no_nodes;
    }
    for (const struct core_node *node = table->free_end; node > table->nodes; node--) {
        if (node[-1].key.type == LUA_TNIL) {
            return false;
        }
    }
    return true;
}

/* The keys of a table, and those that an array could hold by their binary order of magnitude. */
struct census {
    size_t keys;
    size_t positions[ARRAY_LOG2_MAX + 1]; /* [n]: above 2^(n-1) and up to 2^n */
};

static void count_key(struct census *census, uint32_t position)
{
    census->keys++;
    if (position != 0) {
        census->positions[position == 1 ? 0 : 32 - __builtin_clz(position - 1)]++;
    }
}

/* The number of keys that a rehash leaves in the hash part. The array gets the largest size that is
 * a power of two and more than half used. */
static size_t count_hashed_keys(const struct core_table *table, const struct core_value *new_key)
{
    struct census census = {0};
    count_key(&census, position_of(new_key, 1 << ARRAY_LOG2_MAX));
    for (int i = 0; i < table->array_size; i++) {
        if (table->array[i].type != LUA_TNIL) {
            count_key(&census, (uint32_t)i + 1);
        }
    }
    for (size_t i = 0; i < count_nodes(table); i++) {
        if (table->nodes[i].value.type != LUA_TNIL) {
            count_key(&census, position_of(&table->nodes[i].key, 1 << ARRAY_LOG2_MAX));
        }
    }
    size_t below = 0;
    size_t in_array = 0;
    for (size_t order = 0; order <= ARRAY_LOG2_MAX; order++) {
        below += census.positions[order];
        in_array = below > ((size_t)1 << order) / 2 ? below : in_array;
    }
    return census.keys - in_array;
}

/* The nodes that a rehash visits in chains. Keys can collide at the new size alone, and Lua cannot
 * be interrupted while it moves them, so they are counted before. */
static uint64_t count_collisions(const struct core_table *table, const struct core_value *new_key)
{
    const size_t keys = count_hashed_keys(table, new_key);
    if (keys < PREDICTED_NODES_MIN) {
        return 0;
    }
    const uint32_t mask = UINT32_MAX >> __builtin_clz((uint32_t)keys - 1);
    uint32_t *lengths = mem_alloc_zeroed((size_t)mask + 1, sizeof(*lengths));
    uint64_t collisions = 0;
    for (size_t i = 0; i < count_nodes(table); i++) {
        if (table->nodes[i].value.type != LUA_TNIL) {
            collisions += lengths[chain_of(&table->nodes[i].key, mask)]++;
        }
    }
    mem_free(lengths);
    return collisions;
}

static void meter_rehash(const struct core_table *table, const struct core_value *key)
{
    const size_t nodes = count_nodes(table);
    const uint64_t steps = STEPS_A_REHASHED_NODE +
                           (uint64_t)(budget_current->is_large ? budget_current->miss_steps : 0);
    budget_meter(STEPS_A_NEW_KEY + nodes * steps +
                 (uint64_t)table->array_size / SLOTS_SKIPPED_A_STEP);
    if (nodes >= PREDICTED_NODES_MIN) {
        budget_meter(count_collisions(table, key));
    }
}

static struct core_value *add_key(lua_State *lua, struct core_table *table,
                                  const struct core_value *key)
{
    if (budget_current->is_metered && can_be_key(key)) {
        budget_meter(STEPS_A_NEW_KEY);
        if (is_full(table, key)) {
            meter_rehash(table, key);
        }
    }
    return luaH_set(lua, table, key);
}

struct core_value *lua_core_set(lua_State *lua, struct core_table *table,
                                const struct core_value *key)
{
    const struct core_value *value = lua_core_get(table, key);
    if (value == ABSENT) {
        return add_key(lua, table, key);
    }
    table->absent_metamethods = 0;
    return (struct core_value *)(uintptr_t)value;
}

struct core_value *lua_core_set_integer(lua_State *lua, struct core_table *table, int key)
{
    const struct core_value *value = lua_core_get_integer(table, key);
    return value != ABSENT
               ? (struct core_value *)(uintptr_t)value
               : add_key(lua, table, &(struct core_value){.number = key, .type = LUA_TNUMBER});
}

struct core_value *lua_core_set_string(lua_State *lua, struct core_table *table,
                                       struct core_string *key)
{
    return lua_core_set(lua, table, &(struct core_value){.pointer = key, .type = LUA_TSTRING});
}

/* ---- Walking ---- */

/* The index after a key, counted through the array and then the nodes. SIZE_MAX: no such key. */
static size_t index_after(const struct core_table *table, const struct core_value *key)
{
    uint32_t position = position_of(key, table->array_size);
    if (position != 0 || key->type == LUA_TNIL) {
        return position;
    }
    if (!can_be_key(key)) {
        return SIZE_MAX;
    }
    if (budget_current->is_large) {
        touch(table, key);
    }
    for (const struct core_node *node = first_node(table, key); node != NULL; node = node->next) {
        budget_meter_later(1);
        if (is_same(key, &node->key) ||
            (node->key.type == CORE_DEAD_KEY && key->type >= LUA_TSTRING &&
             node->key.pointer == key->pointer)) {
            return (size_t)table->array_size + (size_t)(node - table->nodes) + 1;
        }
    }
    return SIZE_MAX;
}

int lua_core_next(lua_State *lua, struct core_table *table, struct core_value *key)
{
    budget_meter(1);
    const size_t slots = (size_t)table->array_size;
    const size_t begin = index_after(table, key);
    if (begin == SIZE_MAX) {
        return luaH_next(lua, table, key); /* raises the error */
    }
    size_t at = begin;
    while (at < slots && table->array[at].type == LUA_TNIL) {
        at++;
    }
    if (at < slots) {
        budget_meter_later((at - begin) / SLOTS_SKIPPED_A_STEP);
        key[0] = (struct core_value){.number = (lua_Number)(at + 1), .type = LUA_TNUMBER};
        key[1] = table->array[at];
        return 1;
    }
    const size_t end = slots + count_nodes(table);
    while (at < end && table->nodes[at - slots].value.type == LUA_TNIL) {
        at++;
    }
    budget_meter_later((at - begin) / SLOTS_SKIPPED_A_STEP);
    if (at == end) {
        return 0;
    }
    key[0] = table->nodes[at - slots].key;
    key[1] = table->nodes[at - slots].value;
    return 1;
}

/* ---- Length ---- */

static bool has_position(struct core_table *table, uint32_t position)
{
    return lua_core_get_integer(table, (int)position)->type != LUA_TNIL;
}

/* A table with holes has several lengths. The order of these probes decides which one Lua gives. */
int lua_core_length(struct core_table *table)
{
    uint32_t present = 0;
    uint32_t absent = (uint32_t)table->array_size;
    if (absent == 0 || has_position(table, absent)) {
        for (present = absent++; has_position(table, absent);) {
            present = absent;
            absent *= 2;
            if (absent > INT_MAX - 2) {
                for (present = 0; has_position(table, present + 1);) {
                    present++;
                }
                return (int)present;
            }
        }
    }
    while (absent - present > 1) {
        uint32_t middle = (present + absent) / 2;
        *(has_position(table, middle) ? &present : &absent) = middle;
    }
    return (int)present;
}
