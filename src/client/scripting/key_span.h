/* key_span.h -- private: whether the keys of some commands are in several hash slots. */
#ifndef QUORUM_CLIENT_SCRIPTING_KEY_SPAN_H
#define QUORUM_CLIENT_SCRIPTING_KEY_SPAN_H

#include "command/command.h"

enum { KEY_SPAN_EXAMPLES = 3, KEY_SPAN_KEY_BYTES = 128 };

struct key_example {
    size_t size; /* of the whole key, of which bytes has the beginning */
    uint8_t bytes[KEY_SPAN_KEY_BYTES];
};

/* Zeroed memory has no keys. It owns no memory, and may be copied. */
struct key_span {
    /* The first key, the first one of another slot, and one that shortens their common prefix to
     * that of all keys. */
    struct key_example examples[KEY_SPAN_EXAMPLES];
    uint32_t count;
    uint32_t slot; /* of the first key */
    bool has_several_slots;
    size_t prefix_size;                     /* common to the examples */
    const struct command *all_keys_command; /* the last one, such as KEYS; or NULL */
};

/* Adds the keys and patterns of a command. The argument count was checked. */
void key_span_add(struct key_span *span, const struct command *command,
                  const struct slice *arguments, uint32_t count);

static inline bool key_span_is_wide(const struct key_span *span)
{
    return span->has_several_slots || span->all_keys_command != NULL;
}

/* Replies with an array of the examples. Long ones end as they do in the slow log. */
void key_span_reply_examples(const struct key_span *span, struct reply *reply);

#endif
