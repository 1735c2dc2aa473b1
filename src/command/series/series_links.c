/* series_links.c -- see series_links.h. */
#include "command/series/series_links.h"

#include "base/hash_slot.h"
#include "command/acl/acl_user.h"
#include "command/command_events.h"
#include "command/command_values.h"
#include "command/series/series_reach.h"
#include "command/series/series_support.h"
#include "kv/keyspace/keyspace_peek.h"
#include "kv/keyspace/keyspace_slots.h"
#include "kv/types/hash_table.h"

/* ---- Finding partners ---- */

struct supplied {
    uint8_t flags;
    struct slice head; /* empty: the key has no series */
};

static struct supplied find_supplied(const struct link_piece *piece, struct slice name)
{
    for (struct bytes_reader rest = bytes_reader_of(piece->partners);
         bytes_left(&rest) > 0 && !rest.bad;) {
        const bool is_wanted = slice_equals(bytes_get_slice(&rest), name);
        struct supplied supplied = {.flags = bytes_get_u8(&rest)};
        supplied.head = bytes_get_slice(&rest);
        if (is_wanted) {
            return supplied;
        }
    }
    return (struct supplied){0};
}

static void refuse_unserved(struct command_context *context, struct slice name)
{
    if ((context->may_escape && context->is_forwarded) ||
        keyspace_serves_slot(context->keyspace, hash_slot(name))) {
        context->has_escaped = true;
        reply_error(context->reply, SERIES_PARTNER_IS_HELD);
    } else {
        reply_error(context->reply,
                    "ERR TSDB: the other series of a compaction rule is on another shard. Give "
                    "both keys one hash tag, such as {sensor1}, or send a command that names the "
                    "key from a client that is not in cluster mode");
    }
}

/* LINK_LIVE only says that the partner is a series. The result may have only its head. */
static enum link find_partner(struct command_context *context, struct slice key, struct slice name,
                              struct series *out)
{
    command_charge(context, meter_lookup_steps(name));
    if (slice_equals(key, name)) {
        return LINK_STALE;
    }
    if (context->link_piece != NULL && context->link_piece->buckets == NULL) {
        return series_open_head(find_supplied(context->link_piece, name).head, out) ? LINK_LIVE
                                                                                    : LINK_STALE;
    }
    if (!keyspace_serves(context->keyspace, name)) {
        refuse_unserved(context, name);
        return LINK_FAILED;
    }
    /* A reply depends on the partner, so client tracking has to hear of that lookup. */
    const struct item *item =
        context->command->class == COMMAND_CLASS_READ
            ? keyspace_peek_tracked(context->keyspace, context->database, name)
            : keyspace_peek(context->keyspace, context->database, name);
    return series_open_item(context->keyspace, item, out) ? LINK_LIVE : LINK_STALE;
}

enum link series_link_to(struct command_context *context, struct slice key,
                         struct slice destination)
{
    struct series partner;
    const enum link link = find_partner(context, key, destination, &partner);
    return link == LINK_LIVE && !(partner.has_source && slice_equals(partner.source, key))
               ? LINK_STALE
               : link;
}

/* Whether a series has a source with a rule for its key. If so, it returns that rule. */
static enum link link_from(struct command_context *context, struct slice key,
                           const struct series *series, struct rule *out)
{
    struct series partner;
    const enum link link =
        series->has_source ? find_partner(context, key, series->source, &partner) : LINK_STALE;
    return link == LINK_LIVE && !rule_find(&partner, key, out) ? LINK_STALE : link;
}

bool series_drop_stale_links(struct command_context *context, struct slice key,
                             struct series *series, struct buf *rules)
{
    struct bytes_reader old_rules = bytes_reader_of(series->rules);
    struct rule rule;
    enum link link = link_from(context, key, series, &rule);
    series->has_source = link == LINK_LIVE;
    while (link != LINK_FAILED && rule_next(&old_rules, &rule)) {
        link = series_link_to(context, key, rule.destination);
        if (link == LINK_LIVE) {
            rule_put(rules, &rule);
        }
    }
    series->rules = buf_slice(rules);
    return link != LINK_FAILED;
}

static bool has_remote_source(const struct command_context *context, const struct series *series)
{
    return context->wants_part && context->locks_all_shards && series->has_source &&
           !keyspace_serves(context->keyspace, series->source);
}

void series_note_lacking(const struct command_context *context, struct slice key,
                         const struct series *series, struct buf *list)
{
    if (context->link_piece == NULL && has_remote_source(context, series)) {
        bytes_put_slice(list, key);
        bytes_put_slice(list, series->source);
    }
}

static bool find_supplied_bucket(const struct link_piece *piece, struct slice key,
                                 struct sample *out)
{
    struct element_scratch scratch;
    struct slice bytes;
    if (!hash_table_get(hash_table_of(piece->buckets), key, &bytes, &scratch)) {
        return false;
    }
    struct bytes_reader reader = bytes_reader_of(bytes);
    out->time = (int64_t)bytes_get_u64(&reader);
    out->value = bytes_get_double(&reader);
    return true;
}

bool series_find_open_bucket(struct command_context *context, struct slice name,
                             struct slice destination, struct sample *out)
{
    const struct item *item = keyspace_peek(context->keyspace, context->database, name);
    struct series source = {0};
    struct rule rule;
    const bool is_open = !keyspace_hides(context->keyspace, name) &&
                         series_open_item(context->keyspace, item, &source) &&
                         rule_find(&source, destination, &rule) && rule_open_sample(&rule, out);
    command_charge(context, meter_lookup_steps(name) + meter_lookup_steps(source.rules));
    return is_open;
}

bool series_find_latest(struct command_context *context, struct slice key,
                        const struct series *series, struct series_edit *out)
{
    struct rule rule;
    struct sample sample;
    const bool is_supplied = context->link_piece != NULL && has_remote_source(context, series);
    const enum link link = is_supplied ? LINK_STALE : link_from(context, key, series, &rule);
    /* A move may have frozen a local source since the first step, which did not ask for it. */
    const bool is_open = is_supplied
                             ? find_supplied_bucket(context->link_piece, key, &sample) ||
                                   series_find_open_bucket(context, series->source, key, &sample)
                             : link == LINK_LIVE && rule_open_sample(&rule, &sample);
    *out = is_open && (series->newest.count == 0 || sample.time > series->newest.last.time)
               ? series_edit_of(sample)
               : (struct series_edit){0};
    return link != LINK_FAILED;
}

bool series_may_write(const struct command_context *context, struct slice destination)
{
    if (context->link_piece != NULL) {
        return (find_supplied(context->link_piece, destination).flags & PARTNER_IS_FORBIDDEN) == 0;
    }
    const struct slice words[] = {context->arguments[0], destination, SLICE_LITERAL("0"),
                                  SLICE_LITERAL("0")};
    struct acl_denial denial;
    return acl_context_allows(context, context->command, words, 4, &denial);
}

/* This skips TS.MADD: a denial means that nothing ran, but other samples may have been stored. */
void series_note_denial(struct command_context *context)
{
    if (context->command->id != COMMAND_TS_MADD) {
        context->denial = (struct acl_denial){ACL_NO_KEY, context->arguments[1]};
    }
}

bool series_open_rule_end(struct command_context *context, uint32_t argument, struct series *out)
{
    if (context->link_piece == NULL) {
        return series_of_item(context, command_find(context, argument), out);
    }
    const struct supplied end = find_supplied(context->link_piece, context->arguments[argument]);
    if ((end.flags & PARTNER_HAS_OTHER_TYPE) != 0) {
        command_refuse_type(context);
        return false;
    }
    return series_open_head(end.head, out) || series_of_item(context, NULL, out);
}

/* ---- RENAME, MOVE and COPY ---- */

static bool peek_series(const struct command_context *context, uint32_t database, struct slice key,
                        struct series *out)
{
    return series_open_item(context->keyspace, keyspace_peek(context->keyspace, database, key),
                            out);
}

/* Replaces the head of a series that has just arrived at a key. With is_implied, a Redis replica
 * needs no command for that, because it updates the links itself. */
static void replace_head(struct command_context *context, uint32_t database, struct slice key,
                         struct slice head, bool is_implied)
{
    struct keyspace_change change;
    struct container *container =
        keyspace_change_begin(&change, context->keyspace, database, key, VALUE_TYPE_SERIES);
    series_store_head(container, head);
    if (is_implied) {
        blocks_tell_command(container, BLOCKS_SAME_COMMAND, NULL, 0);
    }
    (void)keyspace_change_end(&change);
}

/* Copies rules with one destination renamed, and drops a rule for the overwritten key. */
static void put_renamed_rules(struct buf *out, struct slice rules, struct slice from,
                              struct slice to)
{
    struct bytes_reader reader = bytes_reader_of(rules);
    for (struct rule rule; rule_next(&reader, &rule);) {
        if (!slice_equals(rule.destination, to)) {
            rule.destination = slice_equals(rule.destination, from) ? to : rule.destination;
            rule_put(out, &rule);
        }
    }
}

/* Adds the change that gives a live partner the new name. False: the reply has an error. */
static bool plan_renamed_partner(struct command_context *context, struct slice name,
                                 struct buf *changes)
{
    const struct slice from = context->arguments[1];
    const struct slice to = context->arguments[2];
    struct series partner;
    if (find_partner(context, from, name, &partner) != LINK_LIVE) {
        return false;
    }
    struct buf rules = {0};
    struct buf head = {0};
    put_renamed_rules(&rules, partner.rules, from, to);
    partner.rules = buf_slice(&rules);
    partner.source = partner.has_source && slice_equals(partner.source, from) ? to : partner.source;
    const bool fits = series_prepare_head(context, &partner, &head);
    series_put_head(changes, name, buf_slice(&head), "");
    command_charge(context, meter_lookup_steps(buf_slice(&head)));
    buf_deinit(&rules);
    buf_deinit(&head);
    return fits;
}

/* Plans the new head of a series and the changes of its partners. False: the reply has an error. */
static bool plan_rename(struct command_context *context, struct series series, struct buf *head,
                        struct buf *changes)
{
    const struct slice from = context->arguments[1];
    const struct slice to = context->arguments[2];
    struct buf live = {0};
    struct buf kept = {0};
    bool is_planned = series_drop_stale_links(context, from, &series, &live);
    put_renamed_rules(&kept, series.rules, from, to);
    series.rules = buf_slice(&kept);
    series.has_source = series.has_source && !slice_equals(series.source, to);
    is_planned =
        is_planned && (!series.has_source || plan_renamed_partner(context, series.source, changes));
    struct bytes_reader rules = bytes_reader_of(series.rules);
    for (struct rule rule; is_planned && rule_next(&rules, &rule);) {
        is_planned = plan_renamed_partner(context, rule.destination, changes);
    }
    series_encode_head(&series, head);
    buf_deinit(&live);
    buf_deinit(&kept);
    return is_planned;
}

bool series_rename(struct command_context *context)
{
    const uint32_t database = context->database;
    const struct slice from = context->arguments[1];
    const struct slice to = context->arguments[2];
    struct series series;
    struct buf head = {0};
    struct buf changes = {0};
    const bool is_open = peek_series(context, database, from, &series);
    const bool is_planned = !is_open || plan_rename(context, series, &head, &changes);
    if (is_planned) {
        /* Stale links are dropped, or one could become valid again under the new name. */
        const bool has_new_head = is_open && !slice_equals(series.head, buf_slice(&head));
        keyspace_move(context->keyspace, database, from, database, to);
        if (has_new_head) {
            replace_head(context, database, to, buf_slice(&head), true);
        }
        series_make_changes(context, buf_slice(&changes));
    }
    buf_deinit(&head);
    buf_deinit(&changes);
    return is_planned;
}

void series_drop_links(struct command_context *context, uint32_t database, struct slice key)
{
    struct series series;
    if (!peek_series(context, database, key, &series) ||
        (!series.has_source && series.rules.size == 0)) {
        return;
    }
    struct buf head = {0};
    series.has_source = false;
    series.rules.size = 0;
    series_encode_head(&series, &head);
    replace_head(context, database, key, buf_slice(&head), false);
    buf_deinit(&head);
}

/* ---- Changes of other series ----
 *
 * A change has two slices, each of which may be empty: the name of its event, and a new head. Any
 * edits follow them.
 */

enum { EDIT_BYTES = 25 };

static void put_change(struct buf *changes, struct slice key, const char *event, struct slice head,
                       const struct compactions *compactions)
{
    struct buf change = {0};
    bytes_put_slice(&change, slice_of_string(event));
    bytes_put_slice(&change, head);
    for (uint32_t i = 0; i < compactions->count; i++) {
        const struct series_edit *edit = &compactions->edits[i];
        bytes_put_u64(&change, (uint64_t)edit->from);
        bytes_put_u64(&change, (uint64_t)edit->to);
        bytes_put_u8(&change, edit->has_value);
        bytes_put_u64(&change, sample_bits(edit->value));
    }
    bytes_put_slice(changes, key);
    bytes_put_slice(changes, buf_slice(&change));
    buf_deinit(&change);
}

void series_put_compactions(struct buf *changes, struct slice destination,
                            const struct compactions *compactions)
{
    put_change(changes, destination, "ts.add:dest", slice_of(NULL, 0), compactions);
}

void series_put_head(struct buf *changes, struct slice key, struct slice head, const char *event)
{
    put_change(changes, key, event, head, &(struct compactions){0});
}

static struct series_edit get_edit(struct bytes_reader *edits)
{
    struct series_edit edit = {.from = (int64_t)bytes_get_u64(edits)};
    edit.to = (int64_t)bytes_get_u64(edits);
    edit.has_value = bytes_get_u8(edits) != 0;
    edit.value = bytes_get_double(edits);
    return edit;
}

static bool take_block(void *context, const struct block_use *block)
{
    return command_take_block(context, block);
}

bool series_admit_changes(struct command_context *context, struct slice changes)
{
    for (struct bytes_reader rest = bytes_reader_of(changes); bytes_left(&rest) > 0 && !rest.bad;) {
        const struct slice key = bytes_get_slice(&rest);
        struct bytes_reader change = bytes_reader_of(bytes_get_slice(&rest));
        (void)bytes_get_slice(&change);
        (void)bytes_get_slice(&change);
        for (struct series series; bytes_left(&change) >= EDIT_BYTES &&
                                   keyspace_weighs_parts(context->keyspace) &&
                                   peek_series(context, context->database, key, &series);) {
            const struct series_edit edit = get_edit(&change);
            uint32_t looks_left = UINT32_MAX; /* An edit has only two ends. */
            series_reach_edit(key, &series, &edit,
                              &(struct block_visitor){take_block, context, &looks_left, true});
        }
    }
    return !command_is_stopped(context);
}

static void apply_edits(const struct command_context *context, struct container *container,
                        struct bytes_reader *edits)
{
    for (struct series series;
         bytes_left(edits) >= EDIT_BYTES && series_open(container, &series);) {
        const struct series_edit edit = get_edit(edits);
        if (!edit.has_value ||
            (edit.from >= series_horizon(&series) && chunk_index_has_room(container))) {
            command_charge(context, series_edit_steps(&series, &edit));
            series_apply(container, &edit);
        }
    }
}

/* It does nothing unless the key has a series. */
static void apply_change(struct command_context *context, struct slice key, struct slice change)
{
    struct bytes_reader reader = bytes_reader_of(change);
    const struct slice event = bytes_get_slice(&reader);
    const struct slice head = bytes_get_slice(&reader);
    struct series series;
    if (reader.bad || !peek_series(context, context->database, key, &series) ||
        (head.size > 0 && !series_open_head(head, &series))) {
        return;
    }
    (void)keyspace_lookup_write(context->keyspace, context->database,
                                key); /* It counts as a use. */
    struct keyspace_change stored;
    struct container *container = keyspace_change_begin(&stored, context->keyspace,
                                                        context->database, key, VALUE_TYPE_SERIES);
    if (head.size > 0) {
        series_store_head(container, head);
    }
    apply_edits(context, container, &reader);
    const bool has_changed = container_as_full(container)->changes > 0;
    if (has_changed) { /* A Redis replica gets the command with its first key, and runs the rule. */
        const bool is_first = slice_equals(key, context->arguments[1]) && head.size > 0;
        blocks_tell_command(container, is_first ? context->command->name : BLOCKS_SAME_COMMAND,
                            context->arguments + 2, is_first ? context->arguments_count - 2 : 0);
    }
    (void)keyspace_change_end(&stored);
    if (has_changed && context->events != NULL && event.size > 0) {
        command_events_put(context->events, NOTIFY_MODULE, context->database, event, key);
    }
}

void series_make_changes(struct command_context *context, struct slice changes)
{
    if (context->link_piece != NULL) {
        buf_append_slice(&context->link_piece->changes, changes);
        return;
    }
    for (struct bytes_reader rest = bytes_reader_of(changes); bytes_left(&rest) > 0 && !rest.bad;) {
        const struct slice key = bytes_get_slice(&rest);
        apply_change(context, key, bytes_get_slice(&rest));
    }
}
