/* series_links.c -- see series_links.h. */
#include "command/series/series_links.h"

#include "command/command_events.h"
#include "command/series/series_support.h"
#include "kv/keyspace/keyspace_peek.h"
#include "kv/keyspace/keyspace_slots.h"

/* LINK_LIVE only says that the partner is a series. */
static enum link find_partner(struct command_context *context, struct slice key, struct slice name,
                              struct series *out)
{
    if (!keyspace_serves(context->keyspace, name)) {
        context->has_escaped = true;
        reply_error(context->reply, "TRYAGAIN the other series of a compaction rule is locked, or "
                                    "on another shard. Nothing was changed");
        return LINK_FAILED;
    }
    command_charge(context, meter_lookup_steps(name));
    const struct item *item = keyspace_peek(context->keyspace, context->database, name);
    return item != NULL && keyspace_item_type(item) == VALUE_TYPE_SERIES &&
                   !slice_equals(key, name) &&
                   series_open(keyspace_item_container(context->keyspace, item), out)
               ? LINK_LIVE
               : LINK_STALE;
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

bool series_find_latest(struct command_context *context, struct slice key,
                        const struct series *series, struct series_edit *out)
{
    struct rule rule;
    struct sample sample;
    const enum link link = link_from(context, key, series, &rule);
    *out = link == LINK_LIVE && rule_open_sample(&rule, &sample) &&
                   (series->newest.count == 0 || sample.time > series->newest.last.time)
               ? series_edit_of(sample)
               : (struct series_edit){0};
    return link != LINK_FAILED;
}

void series_compact(struct command_context *context, struct slice destination,
                    const struct compactions *compactions)
{
    struct keyspace_change change;
    struct container *container = keyspace_change_begin(
        &change, context->keyspace, context->database, destination, VALUE_TYPE_SERIES);
    for (uint32_t i = 0; i < compactions->count; i++) {
        const struct series_edit *edit = &compactions->edits[i];
        struct series series;
        if (series_open(container, &series) &&
            (!edit->has_value ||
             (edit->from >= series_horizon(&series) && chunk_index_has_room(container)))) {
            command_charge(context, series_edit_steps(&series, edit));
            series_apply(container, edit);
        }
    }
    const bool has_changed = container_as_full(container)->changes > 0;
    if (has_changed) { /* a Redis replica runs the rule itself */
        blocks_tell_command(container, BLOCKS_SAME_COMMAND, NULL, 0);
    }
    (void)keyspace_change_end(&change);
    if (has_changed) {
        command_notify(context, NOTIFY_MODULE, "ts.add:dest", destination);
    }
}
