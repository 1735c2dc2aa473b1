/* key_span.c -- see key_span.h. */
#include "client/scripting/key_span.h"

#include "base/hash_slot.h"
#include "base/min_max.h"
#include "command/command_keys.h"
#include "command/command_slots.h"

static size_t kept_size(size_t size)
{
    return (size_t)min_u64(size, KEY_SPAN_KEY_BYTES);
}

static void keep(struct key_span *span, uint32_t at, struct slice key)
{
    span->examples[at].size = key.size;
    if (key.size > 0) {
        memcpy(span->examples[at].bytes, key.bytes, kept_size(key.size));
    }
    span->count = at + 1;
}

static void add_key(struct key_span *span, struct slice key)
{
    uint32_t slot = hash_slot(key);
    if (span->count == 0) {
        span->slot = slot;
        span->prefix_size = kept_size(key.size);
        keep(span, 0, key);
        return;
    }
    size_t common = 0;
    while (common < span->prefix_size && common < key.size &&
           key.bytes[common] == span->examples[0].bytes[common]) {
        common++;
    }
    if (slot != span->slot && !span->has_several_slots) {
        /* An earlier key of the first slot stays, because it has shortened the prefix. */
        span->examples[2] = span->examples[1];
        uint32_t count = span->count + 1;
        keep(span, 1, key);
        span->count = count;
        span->has_several_slots = true;
    } else if (common < span->prefix_size) {
        keep(span, span->has_several_slots ? 2 : 1, key);
    }
    span->prefix_size = common;
}

/* Unless a pattern has a hash tag, its slot is as arbitrary as those of the keys it stands for. */
static void add_sort_patterns(struct key_span *span, const struct slice *arguments, uint32_t count)
{
    for (uint32_t i = 2; i + 1 < count; i++) {
        if (slice_is_word(arguments[i], "store")) {
            i++;
        } else if (slice_is_word(arguments[i], "by") || slice_is_word(arguments[i], "get")) {
            struct slice pattern = arguments[++i];
            if (pattern.size > 0 && memchr(pattern.bytes, '*', pattern.size) != NULL) {
                add_key(span, pattern);
            }
        }
    }
}

void key_span_add(struct key_span *span, const struct command *command,
                  const struct slice *arguments, uint32_t count)
{
    if (command_concerns_all_keys(command)) {
        struct slice pattern = command_key_pattern(command, arguments, count);
        if (hash_slot_of_pattern(pattern) == HASH_SLOTS) {
            span->all_keys_command = command;
        }
        if (!slice_equals(pattern, SLICE_LITERAL("*"))) {
            add_key(span, pattern);
        }
        return;
    }
    struct command_slots walk;
    command_slots_begin(&walk, command, arguments, count);
    for (struct slice key; command_slots_next(&walk, &key);) {
        add_key(span, key);
    }
    if (command_has(command, TRAIT_USES_OTHER_KEYS)) {
        add_sort_patterns(span, arguments, count);
    }
}

void key_span_reply_examples(const struct key_span *span, struct reply *reply)
{
    reply_array(reply, span->count);
    for (uint32_t i = 0; i < span->count; i++) {
        const struct key_example *key = &span->examples[i];
        struct buf text = {0};
        buf_append(&text, key->bytes, kept_size(key->size));
        if (key->size > KEY_SPAN_KEY_BYTES) {
            buf_append_format(&text, "... (%zu more bytes)", key->size - KEY_SPAN_KEY_BYTES);
        }
        reply_bulk(reply, buf_slice(&text));
        buf_deinit(&text);
    }
}
