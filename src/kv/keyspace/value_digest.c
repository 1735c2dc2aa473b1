/* value_digest.c -- a hash of one value: see value_digest.h. */
#include "kv/keyspace/value_digest.h"

#include "base/hash.h"
#include "kv/stream/stream_group.h"
#include "kv/types/container_types.h"

/* Fixed, so that nodes can compare. */
#define SEED_STRING 0x737472696e672d64u
#define SEED_ELEMENT 0x656c656d656e742du

static uint64_t digest_string(const struct value *value)
{
    char scratch[NUMBER_INT64_BYTES];
    return hash_bytes(SEED_STRING, value_text(value, scratch));
}

/* The sum does not tell in which order the elements lie. */
static uint64_t digest_elements(const struct container *container)
{
    struct buf bytes = {0};
    uint64_t sum = 0;
    for (uint64_t i = 0; i < container_count(container); i++) {
        buf_clear(&bytes);
        container_encode_elements(container, i, i + 1, &bytes);
        sum += hash_bytes(SEED_ELEMENT, buf_slice(&bytes));
    }
    buf_deinit(&bytes);
    return sum;
}

static uint64_t digest_list(const struct container *container)
{
    struct buf bytes = {0};
    container_encode(container, &bytes);
    uint64_t digest = hash_bytes(SEED_ELEMENT, buf_slice(&bytes));
    buf_deinit(&bytes);
    return digest;
}

static uint64_t mix_id(uint64_t digest, struct stream_id id)
{
    return hash_mix(hash_mix(digest, id.ms), id.seq);
}

static uint64_t digest_entries(const struct stream *stream)
{
    uint64_t digest = stream_head(stream)->entries_added;
    digest = mix_id(digest, stream_head(stream)->last_id);
    digest = mix_id(digest, stream_head(stream)->max_deleted_id);
    struct stream_walk walk;
    struct stream_entry entry;
    struct slice field;
    struct slice value;
    stream_walk_begin(&walk, stream, STREAM_ID_MIN, STREAM_ID_MAX, false);
    while (stream_walk_next(&walk, &entry)) {
        digest = mix_id(digest, entry.id);
        while (stream_entry_next(&entry, &field, &value)) {
            digest = hash_mix(digest, hash_bytes(SEED_ELEMENT, field));
            digest = hash_mix(digest, hash_bytes(SEED_ELEMENT, value));
        }
    }
    return digest;
}

static uint64_t digest_group(uint64_t digest, const struct stream_group *group)
{
    digest = hash_mix(digest, hash_bytes(SEED_ELEMENT, stream_group_name(group)));
    digest = mix_id(digest, stream_group_last_id(group));
    digest = hash_mix(digest, (uint64_t)stream_group_entries_read(group));
    for (uint32_t i = 0; i < stream_consumers_count(group); i++) {
        const struct stream_consumer *consumer = stream_consumer_at(group, i);
        digest = hash_mix(digest, hash_bytes(SEED_ELEMENT, stream_consumer_name(consumer)));
        digest = hash_mix(digest, (uint64_t)stream_consumer_seen_ms(consumer));
        if (stream_consumer_active_ms(consumer) != stream_consumer_seen_ms(consumer)) {
            digest = hash_mix(digest, (uint64_t)stream_consumer_active_ms(consumer));
        }
    }
    struct stream_pending pending = {.id = STREAM_ID_MIN};
    while (stream_pending_from(group, pending.id, &pending)) {
        digest = mix_id(digest, pending.id);
        digest = hash_mix(digest, (uint64_t)pending.delivered_ms);
        digest = hash_mix(digest, pending.deliveries);
        digest = hash_mix(digest, hash_bytes(SEED_ELEMENT, stream_consumer_name(pending.consumer)));
        if (!stream_id_step_up(&pending.id)) {
            break;
        }
    }
    return digest;
}

/* Which node an entry lies in does not tell. */
static uint64_t digest_stream(const struct stream *stream)
{
    uint64_t digest = digest_entries(stream);
    for (uint32_t i = 0; i < stream_groups_count(stream); i++) {
        digest = digest_group(digest, stream_group_at(stream, i));
    }
    return digest;
}

uint64_t value_digest(const struct value *value)
{
    switch (value->type) {
    case VALUE_TYPE_STRING:
        return digest_string(value);
    case VALUE_TYPE_LIST:
        return hash_mix(value->type, digest_list(value->container));
    case VALUE_TYPE_STREAM:
        return hash_mix(value->type, digest_stream(stream_of_const(value->container)));
    case VALUE_TYPE_HASH:
    case VALUE_TYPE_SET:
    case VALUE_TYPE_ZSET:
        return hash_mix(value->type, digest_elements(value->container));
    case VALUE_TYPE_JSON:
    case VALUE_TYPE_BLOOM:
    case VALUE_TYPE_CUCKOO:
    case VALUE_TYPE_CMS:
    case VALUE_TYPE_TOP_K:
    case VALUE_TYPE_T_DIGEST:
    case VALUE_TYPE_COUNT:
        break;
    }
    return 0;
}
