/* lend_local.c -- commands that run in the scratch, and what they change there. */
#include "base/assert.h"
#include "base/hash.h"
#include "command/command_links.h"
#include "replica/lend/lend_internal.h"
#include "replica/replica_internal.h"

/* ---- What commands do to the scratch ---- */

static void on_element(void *context, const struct element_change *change)
{
    (void)context;
    (void)change;
}

/* A quiet mutation only notes when a consumer was seen. Its command usually goes to the shard.
 * Writing the whole stream back instead would wake the other blocked consumers, whose tries would
 * then do the same. */
static void on_mutation(void *context, const struct mutation *mutation)
{
    struct lend_scratch *scratch = context;
    if (scratch->running == NULL || mutation->database >= LIMIT_DATABASES || mutation->is_quiet) {
        return;
    }
    struct lent_key *key = lend_use_key(scratch, mutation->database, mutation->key);
    DEBUG_ASSERT(!key->is_stub || key->is_guessed || mutation->kind == MUTATION_SET ||
                 mutation->kind == MUTATION_SET_CONTAINER || mutation->kind == MUTATION_DELETE ||
                 mutation->kind == MUTATION_MOVE_TO);
    const bool is_removal = mutation_is_removal(mutation);
    if (key->changer == NULL) {
        key_list_add(&scratch->changed, key);
    } else if (key->changer != scratch->running || key->is_removed != is_removal) {
        const struct earlier_change earlier = {key->changer, key->is_removed};
        buf_append(&key->earlier, &earlier, sizeof(earlier));
    }
    key->client = key->changer == NULL || key->client == scratch->client ? scratch->client : 0;
    key->is_removed = is_removal;
    key->is_renamed |= mutation->kind == MUTATION_MOVE_TO;
    key->is_stub = key->ends.is_known = false;
    key->changer = scratch->running;
}

/* BY and GET make up names. */
static void note_pattern_key(struct lend_scratch *scratch, uint32_t database, struct slice name)
{
    if (scratch->is_stopped || !lend_afford(scratch, name.size)) {
        return;
    }
    struct lent_key *key = lend_use_key(scratch, database, name);
    if (key->is_stub && !key->is_guessed) {
        lend_want_value(scratch, key);
    }
    scratch->lacks_pattern_key |= key->is_stub || key->is_guessed;
    scratch->pattern_history = hash_mix(scratch->pattern_history, key->history);
}

static void on_event(void *context, enum keyspace_event event, uint32_t database, struct slice key)
{
    struct lend_scratch *scratch = context;
    if (scratch->running == NULL || database >= LIMIT_DATABASES) {
        return;
    }
    if ((event == KEYSPACE_FOUND || event == KEYSPACE_MISSED) &&
        command_has(scratch->running, TRAIT_USES_OTHER_KEYS)) {
        note_pattern_key(scratch, database, key);
    }
    if (event == KEYSPACE_ADDED) {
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

/* lend_format.h says how a stub holds the type of its value. */
static enum value_type find_real_type(void *context, uint32_t database, const struct item *item)
{
    struct lend_scratch *scratch = context;
    const struct lent_key *key = lent_keys_find(&scratch->lent, database, keyspace_item_key(item));
    const struct value value = keyspace_row_value(item);
    if (key == NULL || !key->is_stub || value.encoding != VALUE_ENCODING_INT) {
        return value.type;
    }
    return value.integer == 0 ? VALUE_TYPE_COUNT : (enum value_type)(value.integer - 1);
}

void lend_listen(struct lend_scratch *scratch)
{
    scratch->recorder =
        (struct recorder){.context = scratch, .on_element = on_element, .on_mutation = on_mutation};
    keyspace_set_recorder(scratch->keyspace, &scratch->recorder);
    keyspace_set_listener(scratch->keyspace, on_event, scratch);
    /* Misses are left out unless they are asked for: they alone would make effects necessary. */
    uint32_t misses = scratch->replica->options.notify_classes & NOTIFY_KEY_MISS;
    scratch->events = (struct command_events){
        .wanted = NOTIFY_WRITES | NOTIFY_READY | NOTIFY_MESSAGE | NOTIFY_SHARD_MESSAGE | misses,
        .count_receivers = count_one_receiver,
        .find_type = find_real_type,
        .context = scratch};
}

/* ---- Running ---- */

bool lend_run_seeded(const struct routed *routed, struct command_events *events)
{
    struct command_context run = *routed->run;
    struct meter *meter = run.meter;
    const bool had_refused = meter != NULL && meter->has_refused;
    struct prng prng;
    prng_init(&prng, routed->id);
    run.prng = &prng;
    run.events = events;
    if (meter != NULL) {
        meter->has_refused = false;
    }
    link_step_run(&run, routed->link_step);
    routed->run->miss = run.miss;
    const bool is_refused = meter != NULL && meter->has_refused;
    if (meter != NULL) {
        meter->has_refused |= had_refused;
    }
    return !is_refused;
}

bool lend_run_locally(struct lend_scratch *scratch, const struct routed *routed)
{
    scratch->running = routed->run->command;
    const bool has_run = lend_run_seeded(routed, &scratch->events);
    scratch->running = NULL;
    return has_run;
}

bool lend_run_unnoted(struct lend_scratch *scratch, const struct routed *routed)
{
    const uint64_t hash = keyspace_state_hash(scratch->keyspace);
    struct command_events events = {.wanted = NOTIFY_ALL};
    (void)lend_run_seeded(routed, &events);
    const bool has_events = buf_size(&events.tape) > 0;
    command_events_deinit(&events);
    return has_events || keyspace_state_hash(scratch->keyspace) != hash;
}

void lend_run_without_stubs(struct lend_scratch *scratch, const struct routed *routed)
{
    struct undo_section section;
    command_undo_begin(&section, scratch->keyspace, NULL);
    for (uint32_t i = 0; i < routed->keys.count; i++) {
        const struct lent_key *key = routed->keys.keys[i];
        if (key->is_stub) {
            (void)keyspace_delete(scratch->keyspace, key->database, key->name);
        }
    }
    if (routed->keys.count > 0 || !routed->writes) {
        (void)lend_run_seeded(routed, NULL);
    } else {
        reply_ok(routed->run->reply);
    }
    command_undo_revert(&section);
}
