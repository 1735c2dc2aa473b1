/* change_event.c -- see change_event.h. */
#include "client/pubsub/change_event.h"

#include "base/glob.h"
#include "command/command.h"
#include "kv/keyspace/keyspace_cold.h"
#include "kv/keyspace/keyspace_peek.h"
#include "kv/value.h"
#include "replica/service.h"

/* A client has to read larger strings itself. */
enum { VALUE_BYTES_MAX = 64 * 1024 };

bool change_filter_passes(const struct change_filter *filter, const struct change *change)
{
    if (filter->database != LIMIT_DATABASES && filter->database != change->database) {
        return false;
    }
    return change->kind == CHANGE_DATABASE || filter->pattern.size == 0 ||
           glob_matches(filter->pattern, change->key, false);
}

/* As in keyspace notifications if the key is gone, and otherwise the name of the command. */
static const char *name_of(const struct change *change)
{
    if (change->kind == CHANGE_EXPIRED) {
        return "expired";
    }
    if (change->kind == CHANGE_REMOVED) {
        return change->cause == CHANGE_BY_EVICTION ? "evicted" : "del";
    }
    if (change->cause == CHANGE_BY_SLOTS_ADDED || change->cause == CHANGE_BY_SLOTS_REMOVED) {
        return change->cause == CHANGE_BY_SLOTS_ADDED ? "slots-added" : "slots-removed";
    }
    return change->cause >= COMMAND_ID_COUNT ? "hexpired" /* nothing else is changed by nobody */
                                             : command_by_id((enum command_id)change->cause)->name;
}

void change_event_describe(const struct change *change, struct change_event *out)
{
    bool has_key = change->kind != CHANGE_DATABASE;
    *out = (struct change_event){.place = change->place,
                                 .name = slice_of_string(name_of(change)),
                                 .database = change->database,
                                 .has_key = has_key,
                                 .key = has_key ? change->key : slice_of(NULL, 0)};
}

bool change_event_add_value(const struct replica *replica, struct change_event *event,
                            char scratch[NUMBER_INT64_BYTES])
{
    if (!event->has_key) {
        return true;
    }
    struct keyspace *keyspace = replica_keyspace(replica);
    const struct item *item = keyspace_peek(keyspace, event->database, event->key);
    event->type =
        slice_of_string(item == NULL ? "none" : value_type_name(keyspace_item_type(item)));
    if (item == NULL || keyspace_item_type(item) != VALUE_TYPE_STRING ||
        keyspace_item_facts(item).bytes > VALUE_BYTES_MAX) {
        return true;
    }
    if (keyspace_want(keyspace, event->database, item, LOAD_IN_BACKGROUND) != WANTED_IS_THERE) {
        return false;
    }
    const struct value value = keyspace_item_value(keyspace, item);
    event->has_value = true;
    event->value = value_text(&value, scratch);
    return true;
}

void change_event_want_values(const struct replica *replica, const struct change_filter *filter,
                              struct change_cursor cursor)
{
    enum { LOOKS_MAX = 64 };
    char scratch[NUMBER_INT64_BYTES];
    struct change change;
    struct change_event event;
    for (uint32_t i = 0; i < LOOKS_MAX &&
                         change_log_read(replica_changes(replica), &cursor, &change) == CHANGE_READ;
         i++) {
        if (change_filter_passes(filter, &change)) {
            change_event_describe(&change, &event);
            (void)change_event_add_value(replica, &event, scratch);
        }
    }
}
