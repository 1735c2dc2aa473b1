/* t_object.c -- OBJECT: how a value is kept, and when or how often this node used it. */
#include "command/command_handlers.h"
#include "command/command_support.h"
#include "command/keys/object.h"
#include "command/rdb/dump.h"
#include "command/value_types.h"

enum {
    MS_PER_SECOND = 1000,
    /* Redis shares the objects of small integers and reports this count of references for them. */
    SHARED_INTEGERS = 10000,
    SHARED_REFERENCES = INT32_MAX,
    /* Redis's clock of last uses counts seconds in so many bits. */
    LRU_CLOCK_MASK = (1 << 24) - 1,
    /* What DUMP has besides the value: type, version and CRC. */
    DUMP_FRAME_BYTES = 1 + 2 + 8,
};

/* Looks up the key behind the subcommand; NULL after a null reply. */
static const struct item *find_object(struct command_context *context)
{
    const struct item *item = command_find_untouched(context, 2);
    if (item == NULL) {
        reply_null(context->reply);
    }
    return item;
}

void handle_object_encoding(struct command_context *context)
{
    const struct item *item = find_object(context);
    if (item != NULL) {
        const struct item_facts facts = keyspace_item_facts(item);
        const bool is_of_module = value_operations_of(facts.type)->module_type != NULL;
        reply_bulk_string(context->reply,
                          value_encoding_name(is_of_module ? VALUE_ENCODING_RAW : facts.encoding));
    }
}

void handle_object_freq(struct command_context *context)
{
    const struct item *item = find_object(context);
    if (item != NULL && !keyspace_counts_access(context->keyspace)) {
        reply_error(context->reply,
                    "ERR An LFU maxmemory policy is not selected, access frequency not tracked. "
                    "Please note that when switching between policies at runtime LRU and LFU data "
                    "will take some time to adjust.");
    } else if (item != NULL) {
        reply_integer(context->reply,
                      keyspace_item_frequency(context->keyspace, item, context->estimate_ms));
    }
}

void handle_object_idletime(struct command_context *context)
{
    const struct item *item = find_object(context);
    if (item != NULL && keyspace_counts_access(context->keyspace)) {
        reply_error(context->reply,
                    "ERR An LFU maxmemory policy is selected, idle time not tracked. Please note "
                    "that when switching between policies at runtime LRU and LFU data will take "
                    "some time to adjust.");
    } else if (item != NULL) {
        int64_t idle_ms = keyspace_item_idle_ms(context->keyspace, item, context->estimate_ms);
        reply_integer(context->reply, idle_ms / MS_PER_SECOND);
    }
}

static int64_t references_of(const struct keyspace *keyspace, const struct item *item)
{
    const bool is_integer = keyspace_item_facts(item).encoding == VALUE_ENCODING_INT;
    const int64_t integer = is_integer ? keyspace_item_value(keyspace, item).integer : -1;
    return integer >= 0 && integer < SHARED_INTEGERS ? SHARED_REFERENCES : 1;
}

void handle_object_refcount(struct command_context *context)
{
    const struct item *item = find_object(context);
    if (item != NULL) {
        reply_integer(context->reply, references_of(context->keyspace, item));
    }
}

void object_describe(const struct keyspace *keyspace, const struct item *item, int64_t now_ms,
                     struct buf *out)
{
    struct value value = keyspace_item_value(keyspace, item);
    const void *place = value.container != NULL ? (const void *)value.container : item;
    int64_t idle_s = 0;
    struct buf payload = {0};
    dump_write(&value, keyspace_epoch(keyspace), &payload);
    if (!keyspace_counts_access(keyspace)) {
        idle_s = keyspace_item_idle_ms(keyspace, item, now_ms) / MS_PER_SECOND;
    }
    buf_append_format(out,
                      "Value at:%p refcount:%lld encoding:%s serializedlength:%zu lru:%lld "
                      "lru_seconds_idle:%lld",
                      place, (long long)references_of(keyspace, item),
                      value_encoding_name(value.encoding), buf_size(&payload) - DUMP_FRAME_BYTES,
                      (long long)((now_ms / MS_PER_SECOND - idle_s) & LRU_CLOCK_MASK),
                      (long long)idle_s);
    buf_deinit(&payload);
}

/* MEMORY USAGE. SAMPLES is checked but has no effect, because every value knows its exact size.
 * The reply differs between nodes and versions: command_tells_of_node keeps it out of the state. */
void handle_memory_usage(struct command_context *context)
{
    int64_t samples = 0;
    for (uint32_t i = 3; i < context->arguments_count; i += 2) {
        if (!slice_is_word(context->arguments[i], "samples") || i + 1 >= context->arguments_count) {
            command_refuse_syntax(context);
            return;
        }
        if (!command_read_int64(context, i + 1, &samples)) {
            return;
        }
        if (samples < 0) {
            command_refuse_syntax(context);
            return;
        }
    }
    const struct item *item = command_find_untouched(context, 2);
    if (item == NULL) {
        reply_null(context->reply);
    } else {
        uint64_t bytes = keyspace_key_memory(context->keyspace, context->database, item);
        reply_integer(context->reply, (int64_t)bytes);
    }
}
