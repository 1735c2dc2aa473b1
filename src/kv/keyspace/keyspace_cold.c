/* keyspace_cold.c -- loads the values of stubs, and counts them: see keyspace_cold.h. */
#include "kv/keyspace/keyspace_cold.h"

#include "base/assert.h"
#include "base/level.h"
#include "base/min_max.h"
#include "base/pause.h"
#include "kv/keyspace/keyspace_internal.h"
#include "kv/part_cache.h"
#include "kv/types/container_types.h"
#include "kv/types/type_table.h"

void keyspace_set_loader(struct keyspace *keyspace, const struct loader *loader)
{
    keyspace->cold.loader = loader;
    keyspace->large.shared.cache.loader = loader;
}

void keyspace_drop_small_values(struct keyspace *keyspace)
{
    keyspace->cold.drops_small = true;
    cold_choose_parts(keyspace);
}

bool keyspace_allow_waits(struct keyspace *keyspace, bool is_allowed)
{
    const bool was_allowed = keyspace->large.shared.cache.allows_waits;
    keyspace->large.shared.cache.allows_waits = is_allowed;
    return was_allowed;
}

bool keyspace_item_is_cold(const struct item *item)
{
    return item_is_stub(item);
}

bool keyspace_has_stubs(const struct keyspace *keyspace)
{
    return keyspace->cold.has_stubs;
}

uint64_t keyspace_arrivals(const struct keyspace *keyspace)
{
    return keyspace->cold.arrivals;
}

uint64_t keyspace_coolings(const struct keyspace *keyspace)
{
    return keyspace->cold.coolings;
}

/* ---- Counts ---- */

/* Such a value never leaves memory as a whole. */
static bool drops_parts_singly(const struct item *item)
{
    return item->type != VALUE_TYPE_STRING && container_types[item->type].parts->cold != NULL;
}

/* Whether the value of a boxed item is of a kind that can be dropped. */
static bool is_loose(const struct keyspace *keyspace, const struct item *item)
{
    const struct container *container = item_container(item);
    if (container == NULL) {
        return item_box(item)->size <= LIMIT_COLD_VALUE_BYTES;
    }
    return !drops_parts_singly(item) && !item_is_timed(item) &&
           (item_parts(item) == NULL || !item_parts(item)->was_huge) &&
           (container_memory(container) >= COLD_VALUE_BYTES_MIN
                ? keyspace_item_loadable_bytes(item) > 0
                : keyspace->cold.drops_small);
}

static uint64_t text_bytes_of(const struct item_facts *facts)
{
    return facts->bytes - CONTAINER_EMPTY_DATA_BYTES -
           facts->count * container_types[facts->type].element_bytes;
}

static bool is_collection(const struct item *item)
{
    return item->type == VALUE_TYPE_LIST || item->type == VALUE_TYPE_HASH ||
           item->type == VALUE_TYPE_SET || item->type == VALUE_TYPE_ZSET;
}

/* Memory holds numbers in binary, and a row holds them as text. Memory bounds the pinned values. */
static uint64_t row_surcharge_of(const struct item *item)
{
    if (!is_collection(item) || !(item_is_stub(item) || item_has_flag(item, ITEM_IS_LOOSE))) {
        return 0;
    }
    const struct item_facts facts = item_facts(item);
    /* The text bytes of a list include the lengths of its elements. */
    const uint64_t lengths = facts.type == VALUE_TYPE_LIST   ? 0
                             : facts.type == VALUE_TYPE_HASH ? 2
                                                             : 1;
    return minus_u64((text_bytes_of(&facts) + lengths * facts.count) / COLD_ROW_DIVISOR,
                     item_value_memory(item) + item_dropped_memory(item));
}

void cold_count(struct keyspace *keyspace, struct database *database, struct item *item)
{
    struct database_memory *memory = &database->memory;
    item_set_flag(item, ITEM_IS_LOOSE, false);
    if (item_is_stub(item)) {
        memory->cold_keys++;
        memory->cold_bytes += item_dropped_memory(item);
        memory->cold_parts_bytes +=
            item_dropped_parts(item) == NULL ? 0 : item_dropped_memory(item);
        keyspace->cold.has_stubs = true;
        keyspace->cold.coolings++;
    } else if (cold_parts_of(item) != NULL) {
        cold_count_parts(keyspace, database, cold_parts_of(item));
    } else if (database < &keyspace->databases[LIMIT_DATABASES] && is_loose(keyspace, item)) {
        item_set_flag(item, ITEM_IS_LOOSE, true);
        memory->loose_bytes += item_value_memory(item);
        memory->loose_parts_bytes += item_parts(item) == NULL ? 0 : item_value_memory(item);
    }
    memory->row_surcharge += row_surcharge_of(item);
}

void cold_uncount(struct database *database, struct item *item)
{
    struct database_memory *memory = &database->memory;
    memory->row_surcharge -= row_surcharge_of(item);
    if (item_is_stub(item)) {
        memory->cold_keys--;
        memory->cold_bytes -= item_dropped_memory(item);
        memory->cold_parts_bytes -=
            item_dropped_parts(item) == NULL ? 0 : item_dropped_memory(item);
    } else if (item_has_flag(item, ITEM_IS_LOOSE)) {
        item_set_flag(item, ITEM_IS_LOOSE, false);
        memory->loose_bytes -= item_value_memory(item);
        memory->loose_parts_bytes -= item_parts(item) == NULL ? 0 : item_value_memory(item);
    } else if (cold_parts_of(item) != NULL) {
        cold_uncount_parts(database, cold_parts_of(item));
    }
}

void keyspace_spare_parts(struct keyspace *keyspace, bool spares)
{
    keyspace->cold.spares_parts = spares;
}

static bool is_spared(const struct keyspace *keyspace, const struct item *item)
{
    return keyspace->cold.spares_parts && item_parts(item) != NULL;
}

static void count_unsaved(struct keyspace *keyspace, const struct item *item, uint64_t bytes)
{
    struct cold_state *cold = &keyspace->cold;
    cold->unsaved.bytes += bytes;
    cold->unsaved.parts_bytes += item_parts(item) == NULL ? 0 : bytes;
    cold->traffic_bytes += is_spared(keyspace, item) ? 0 : bytes;
}

void cold_note_changed(struct keyspace *keyspace, const struct item *item, uint64_t grown_bytes)
{
    if (item_parts(item) == NULL) {
        cold_note_unsaved(keyspace, item, item_memory(item));
    } else if (item_has_flag(item, ITEM_IS_LOOSE)) {
        /* It stays in memory until the next snapshot, but only its growth needs room now. */
        count_unsaved(keyspace, item, minus_u64(item_value_memory(item), grown_bytes));
        cold_note_unsaved(keyspace, item, grown_bytes);
    }
}

void cold_note_unsaved(struct keyspace *keyspace, const struct item *item, uint64_t bytes)
{
    struct cold_state *cold = &keyspace->cold;
    if (!item_has_flag(item, ITEM_IS_LOOSE)) {
        return;
    }
    count_unsaved(keyspace, item, bytes);
    cold->written_bytes += bytes;
    /* An entry's further writes count as loads, so that saved values make room for them at once. */
    if (cold->written_bytes > ORDINARY_ENTRY_BYTES && cold->loader != NULL) {
        cold->loaded_bytes += bytes;
        cold->gained_bytes += bytes;
    }
}

void cold_begin_snapshot(struct keyspace *keyspace)
{
    keyspace->cold.saving = keyspace->cold.unsaved;
    keyspace->cold.unsaved = (struct unsaved_values){0};
}

void cold_end_snapshot(struct keyspace *keyspace, bool is_saved)
{
    if (!is_saved) {
        keyspace->cold.unsaved.bytes += keyspace->cold.saving.bytes;
        keyspace->cold.unsaved.parts_bytes += keyspace->cold.saving.parts_bytes;
    }
    keyspace->cold.saving = (struct unsaved_values){0};
    keyspace->cold.idle_rounds = 0;
}

struct cold_figures keyspace_cold_figures(const struct keyspace *keyspace)
{
    const struct cold_state *cold = &keyspace->cold;
    const struct part_cache *cache = &keyspace->large.shared.cache;
    struct cold_figures figures = {.lookups = cold->lookups,
                                   .drops = cold->drops,
                                   .loads = cold->loads + cache->loads,
                                   .cached_bytes = part_cache_bytes(cache)};
    uint64_t loose_parts_bytes = 0;
    for (uint32_t i = 0; i < LIMIT_DATABASES; i++) {
        const struct database_memory *memory = &keyspace->databases[i].memory;
        loose_parts_bytes += memory->loose_parts_bytes;
        figures.parts_bytes += memory->loose_parts_bytes + memory->cold_parts_bytes;
        figures.loose_bytes += memory->loose_bytes;
        figures.cold_keys += memory->cold_keys;
        figures.cold_parts += memory->cold_parts;
        figures.single_bytes += memory->single_bytes;
        figures.cold_bytes += memory->cold_bytes;
    }
    const uint64_t parts_bytes = cold->unsaved.parts_bytes + cold->saving.parts_bytes;
    const uint64_t other_bytes = cold->unsaved.bytes + cold->saving.bytes - parts_bytes;
    figures.spared_bytes = cold->spares_parts ? min_u64(parts_bytes, loose_parts_bytes) : 0;
    figures.unsaved_bytes =
        min_u64(other_bytes + (cold->spares_parts ? figures.spared_bytes : parts_bytes),
                figures.loose_bytes);
    return figures;
}

uint64_t keyspace_traffic_bytes(const struct keyspace *keyspace)
{
    return keyspace->cold.traffic_bytes + keyspace->large.shared.cache.waited_bytes;
}

uint64_t keyspace_size_bytes(const struct keyspace *keyspace)
{
    uint64_t bytes = keyspace_lasting_bytes(keyspace);
    for (uint32_t i = 0; i < LIMIT_DATABASES; i++) {
        const struct database_memory *memory = &keyspace->databases[i].memory;
        bytes += memory->cold_bytes + memory->row_surcharge;
    }
    return min_u64(bytes, keyspace->data_bytes);
}

uint64_t keyspace_key_size_bytes(const struct keyspace *keyspace, uint32_t database,
                                 const struct item *item)
{
    return keyspace_key_memory(keyspace, database, item) + row_surcharge_of(item);
}

uint64_t keyspace_item_dropped_bytes(const struct item *item)
{
    return item_dropped_memory(item);
}

uint64_t keyspace_item_pinned_bytes(const struct item *item)
{
    if (cold_parts_of(item) != NULL) {
        return item_memory(item) - cold_parts_loose_bytes(cold_parts_of(item));
    }
    return item_memory(item) - (item_has_flag(item, ITEM_IS_LOOSE) ? item_value_memory(item) : 0);
}

uint64_t keyspace_item_loadable_bytes(const struct item *item)
{
    const uint64_t bytes = item->is_boxed ? item_facts(item).bytes : 0;
    return !drops_parts_singly(item) && bytes >= COLD_VALUE_BYTES_MIN &&
                   bytes <= LIMIT_COLD_VALUE_BYTES
               ? bytes
               : 0;
}

/* This is safe while a command is paused, because a value lacks ITEM_IS_LOOSE while its memory is
 * being changed. */
uint64_t keyspace_item_saved_bytes(const struct keyspace *keyspace, const struct item *item)
{
    if (item_is_stub(item)) {
        return item_dropped_memory(item);
    }
    return item_has_flag(item, ITEM_IS_LOOSE) && !is_spared(keyspace, item) &&
                   item->modified_index < keyspace->snapshot.fresh_index
               ? item_value_memory(item)
               : 0;
}

/* All of these figures are part of the replicated behaviour. */
uint64_t keyspace_item_weight(const struct keyspace *keyspace, const struct item *item)
{
    enum { SHORT_COUNT_MAX = 1024, PACK_BYTES = 16, RECORD_BYTES = 3, TABLE_DIVISOR = 4 };
    const uint64_t bytes = keyspace_item_loadable_bytes(item);
    if (bytes == 0 || keyspace_level(keyspace) < LEVEL_DATA_SIZES || !is_collection(item)) {
        return bytes;
    }
    /* With these encodings, one node may have a table where another has a pack. */
    const struct item_facts facts = item_facts(item);
    const uint64_t each =
        facts.encoding == VALUE_ENCODING_HASHTABLE || facts.encoding == VALUE_ENCODING_SKIPLIST
            ? container_types[facts.type].element_bytes / TABLE_DIVISOR
            : RECORD_BYTES;
    const uint64_t weight = PACK_BYTES + text_bytes_of(&facts) + facts.count * each;
    const bool is_exempt = facts.count > SHORT_COUNT_MAX && !keyspace->cold.weighs_long;
    return weight < COLD_VALUE_BYTES_MIN || is_exempt ? 0 : min_u64(weight, bytes);
}

void keyspace_weigh_long(struct keyspace *keyspace, bool weighs)
{
    keyspace->cold.weighs_long = weighs;
}

uint64_t keyspace_altered_bytes(const struct keyspace *keyspace)
{
    return keyspace->cold.altered_bytes;
}

uint64_t keyspace_released_bytes(const struct keyspace *keyspace)
{
    return keyspace->cold.released_bytes;
}

void cold_note_released(struct keyspace *keyspace, const struct spot *spot)
{
    const struct item *item = *spot->link;
    if (keyspace->budgets.data_bytes_max != 0 && spot->number < LIMIT_DATABASES &&
        item->modified_index < keyspace->window.applied_index) {
        keyspace->cold.released_bytes += keyspace_item_weight(keyspace, item);
    }
    if (drops_parts_singly(item)) {
        keyspace_release_parts(keyspace, item_facts(item).bytes);
    }
}

void cold_begin_entry(struct keyspace *keyspace)
{
    struct cold_state *cold = &keyspace->cold;
    cold->gained_bytes = 0;
    cold->written_bytes = 0;
    if (cold->altered_bytes > 0) {
        cold->altered_bytes = 0;
        memset(cold->altered, 0, sizeof(cold->altered));
    }
}

void keyspace_alter_part(struct keyspace *keyspace, uint64_t hash, uint64_t bytes)
{
    struct cold_state *cold = &keyspace->cold;
    if (bytes > 0 && cold->altered[hash % ALTERED_HASHES] != hash) {
        cold->altered[hash % ALTERED_HASHES] = hash;
        cold->altered_bytes += bytes;
    }
}

/* A change that has no effect or is undone leaves the modification index, but the undo journal may
 * hold the value. So it counts, and the table recognizes most repeats. */
void cold_begin_change(struct keyspace *keyspace, const struct spot *spot)
{
    const struct item *item = *spot->link;
    keyspace_load(keyspace, item);
    if (keyspace->budgets.data_bytes_max == 0 || spot->number >= LIMIT_DATABASES ||
        item->modified_index >= keyspace->window.applied_index) {
        return;
    }
    keyspace_alter_part(keyspace, spot->hash + spot->number, keyspace_item_weight(keyspace, item));
}

/* ---- Loading ---- */

static struct row_name name_of(const struct database *database, const struct item *stub)
{
    const struct dropped_parts *dropped = item_dropped_parts(stub);
    if (dropped != NULL) {
        return (struct row_name){.slot = database->slot,
                                 .type = container_types[stub->type].large_row,
                                 .modified_index = dropped->oldest_index,
                                 .key = item_key(stub),
                                 .parts_slot = dropped->slot,
                                 .parts_index = dropped->modified_index};
    }
    return (struct row_name){.slot = database->slot,
                             .type = stub->type == VALUE_TYPE_STRING
                                         ? STATE_ROW_STRING
                                         : container_types[stub->type].row,
                             .modified_index = stub->modified_index,
                             .key = item_key(stub)};
}

/* Builds the container of a stub from the rows of its parts. Returns NULL if they are not those of
 * that value. The container does not own the rows yet. */
static struct container *assemble(const struct keyspace *keyspace, const struct item *stub,
                                  struct slice rows)
{
    const struct dropped_parts *dropped = item_dropped_parts(stub);
    struct container *container =
        container_create(stub->type, keyspace->databases[0].dict.hash_seed);
    struct container_parts *parts =
        dropped_parts_begin_load(dropped, container, &container_types[stub->type], dropped->count);
    struct bytes_reader reader = bytes_reader_of(rows);
    struct state_row row;
    bool is_sound = true;
    while (is_sound && bytes_left(&reader) > 0) {
        is_sound = state_row_decode(&reader, &row) == RESULT_OK &&
                   row.modified_index <= dropped->modified_index &&
                   container_parts_load(parts, &row) == RESULT_OK;
    }
    if (is_sound && parts->awaited == 0 && container_data_bytes(container) == dropped->data_bytes) {
        return container;
    }
    (void)container_parts_release(parts);
    container_free(container);
    return NULL;
}

/* Gives a stub its value. False: the bytes are not those of that value. The copy of a stub gets a
 * container without parts, and leaves the rows to the original. */
static bool fill(const struct keyspace *keyspace, struct item *stub, struct slice bytes,
                 bool is_copy)
{
    const struct item_facts facts = item_facts(stub);
    if (item_dropped_parts(stub) != NULL) {
        struct container *container = assemble(keyspace, stub, bytes);
        if (container != NULL && is_copy) {
            (void)container_parts_release(container_parts_of(container));
            item_set_container(stub, container);
        } else if (container != NULL) {
            item_load_parts(stub, container);
        }
        return container != NULL;
    }
    if (stub->type == VALUE_TYPE_STRING) {
        if (bytes.size != facts.bytes) {
            return false;
        }
        struct item_box *box = item_box_create(bytes.size);
        memcpy(box->bytes, bytes.bytes, bytes.size);
        item_set_box(stub, box);
        return true;
    }
    struct container *container = NULL;
    if (container_decode(facts.type, keyspace->databases[0].dict.hash_seed, bytes, &container) !=
        RESULT_OK) {
        return false;
    }
    if (container_count(container) != facts.count ||
        container_data_bytes(container) != facts.bytes || container->encoding != facts.encoding) {
        container_free(container);
        return false;
    }
    item_set_container(stub, container_close(container));
    return true;
}

static enum result install(struct keyspace *keyspace, struct database *database, struct item *stub,
                           struct slice bytes)
{
    struct pause_scope *scope = pause_enter(NULL);
    keyspace_uncount_item(keyspace, database, stub);
    const bool is_filled = fill(keyspace, stub, bytes, false);
    keyspace_count_item(keyspace, database, stub);
    (void)pause_enter(scope);
    item_set_flag(stub, ITEM_IS_NEW, true);
    keyspace->cold.loaded_bytes += item_value_memory(stub);
    keyspace->cold.gained_bytes += item_value_memory(stub);
    keyspace->cold.newest_hash = dict_hash(&database->dict, item_key(stub));
    keyspace->cold.loads++;
    keyspace->cold.idle_rounds = 0;
    return is_filled ? RESULT_OK : RESULT_CORRUPT;
}

enum result keyspace_install(struct keyspace *keyspace, const struct row_name *name,
                             const struct slice *value)
{
    keyspace->cold.arrivals++;
    if (name->last_part != 0) {
        return part_cache_install(&keyspace->large.shared.cache, name, value);
    }
    const uint32_t number = keyspace_database_of_slot(keyspace, name->slot);
    if (number >= LIMIT_DATABASES) {
        return RESULT_OK;
    }
    const struct spot spot = keyspace_spot(keyspace, number, name->key);
    struct item *item = spot.link == NULL ? NULL : *spot.link;
    if (item == NULL || !item_is_stub(item)) {
        return RESULT_OK;
    }
    const struct row_name present = name_of(spot.database, item);
    if (!row_name_equals(name, &present)) {
        return RESULT_OK;
    }
    return value == NULL ? RESULT_CORRUPT : install(keyspace, spot.database, item, *value);
}

enum wanted keyspace_want(struct keyspace *keyspace, uint32_t database, const struct item *item,
                          enum load_rank rank)
{
    if (item == NULL || !item_is_stub(item)) {
        return WANTED_IS_THERE;
    }
    const struct loader *loader = keyspace->cold.loader;
    const struct row_name name = name_of(&keyspace->databases[database], item);
    return loader->order(loader->context, &name, item_facts(item).bytes, rank) ? WANTED_COMES
                                                                               : WANTED_LATER;
}

enum wanted keyspace_await(struct keyspace *keyspace, uint32_t database, const struct item *item,
                           enum load_rank rank)
{
    uint64_t *awaited = &keyspace->cold.awaited_hash;
    if (item != NULL && (item_is_stub(item) || *awaited != 0)) {
        const uint64_t hash = dict_hash(&keyspace->databases[database].dict, item_key(item));
        *awaited = item_is_stub(item) ? hash : *awaited == hash ? 0 : *awaited;
    }
    return keyspace_want(keyspace, database, item, rank);
}

enum wanted keyspace_want_whole(struct keyspace *keyspace, uint32_t database,
                                const struct item *item, enum load_rank rank)
{
    struct container_parts *parts = item == NULL ? NULL : cold_parts_of(item);
    if (parts == NULL || !cold_parts_exist(parts) ||
        parts->cold.cold_bytes > part_cache_want_bytes_max(parts)) {
        return keyspace_want(keyspace, database, item, rank);
    }
    struct value_request request = {.rank = rank};
    part_cache_want(parts, 0, parts->type->parts->cold->count(item_container(item)), &request);
    return request.worst;
}

bool keyspace_is_suspended(const struct keyspace *keyspace)
{
    const struct loader *loader = keyspace->cold.loader;
    return loader != NULL && loader->is_suspended(loader->context);
}

static uint32_t find_database(struct keyspace *keyspace, const struct item *item)
{
    for (uint32_t i = 0;; i++) {
        ASSERT(i < LIMIT_DATABASES);
        if (keyspace->databases[i].memory.cold_keys > 0) {
            struct item **link = keyspace_spot(keyspace, i, item_key(item)).link;
            if (link != NULL && *link == item) {
                return i;
            }
        }
    }
}

static __attribute__((noinline, cold)) void load(struct keyspace *keyspace, struct item *stub)
{
    const struct loader *loader = keyspace->cold.loader;
    const uint32_t number = find_database(keyspace, stub);
    keyspace->cold.traffic_bytes += item_dropped_memory(stub);
    while (item_is_stub(stub) && keyspace->large.shared.cache.allows_waits &&
           loader->can_wait(loader->context)) {
        (void)keyspace_want(keyspace, number, stub, LOAD_FOR_LOG);
        loader->wait(loader->context);
    }
    if (item_is_stub(stub)) {
        struct database *database = &keyspace->databases[number];
        const struct row_name name = name_of(database, stub);
        struct buf value = {0};
        loader->read(loader->context, &name, false, &value);
        const enum result result = install(keyspace, database, stub, buf_slice(&value));
        ASSERT(result == RESULT_OK); /* the row has matched its checksum */
        buf_deinit(&value);
    }
}

/* Loading changes nothing that a reader can see, so it is allowed through constant pointers. */
void keyspace_load(const struct keyspace *keyspace, const struct item *item)
{
    if (item_is_stub(item)) {
        load((struct keyspace *)(uintptr_t)keyspace, (struct item *)(uintptr_t)item);
    }
}

struct item *cold_read_copy(const struct keyspace *keyspace, const struct database *database,
                            const struct item *stub)
{
    const struct loader *loader = keyspace->cold.loader;
    const struct row_name name = name_of(database, stub);
    struct buf value = {0};
    loader->read(loader->context, &name, true, &value);
    struct item *copy = item_remake((struct item *)(uintptr_t)stub, name.key, false);
    const bool is_filled = fill(keyspace, copy, buf_slice(&value), true);
    ASSERT(is_filled);
    buf_deinit(&value);
    return copy;
}
