/* change_event.h -- private: a change as a feed reports it, and which changes a client wants. */
#ifndef QUORUM_CLIENT_PUBSUB_CHANGE_EVENT_H
#define QUORUM_CLIENT_PUBSUB_CHANGE_EVENT_H

#include "base/number.h"
#include "kv/keyspace/change_log.h"

struct replica;

struct change_filter {
    struct slice pattern; /* of keys; without bytes: all */
    uint32_t database;    /* LIMIT_DATABASES: all */
    bool has_values;
};

bool change_filter_passes(const struct change_filter *filter, const struct change *change);

/* Its slices are borrowed. */
struct change_event {
    struct change_place place;
    struct slice name;
    uint32_t database;
    bool has_key;
    bool has_value; /* the key is a string that is not large */
    struct slice key;
    struct slice type; /* without bytes: no value was looked up */
    struct slice value;
};

void change_event_describe(const struct change *change, struct change_event *out);

/* Adds the key's present type and value, if the event has a key. The value may lie in scratch.
 * False: the value is being loaded, and the caller tries again in a later turn. */
bool change_event_add_value(const struct replica *replica, struct change_event *event,
                            char scratch[NUMBER_INT64_BYTES]);

/* Orders the cold values of the next few changes, so that they are read side by side. */
void change_event_want_values(const struct replica *replica, const struct change_filter *filter,
                              struct change_cursor cursor);

#endif
