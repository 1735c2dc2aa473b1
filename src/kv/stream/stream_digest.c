/* stream_digest.c -- see stream_digest.h. */
#include "kv/stream/stream_digest.h"

#include "base/hash.h"
#include "kv/container_type.h"
#include "kv/stream/stream_group.h"
#include "kv/stream/stream_receipts.h"

static uint64_t mix_text(uint64_t digest, struct slice text)
{
    return hash_mix(digest, hash_bytes(CONTAINER_DIGEST_SEED, text));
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
            digest = mix_text(digest, field);
            digest = mix_text(digest, value);
        }
    }
    return digest;
}

static uint64_t digest_group(uint64_t digest, const struct stream_group *group)
{
    digest = mix_text(digest, stream_group_name(group));
    digest = mix_id(digest, stream_group_last_id(group));
    digest = hash_mix(digest, (uint64_t)stream_group_entries_read(group));
    for (uint32_t i = 0; i < stream_consumers_count(group); i++) {
        const struct stream_consumer *consumer = stream_consumer_at(group, i);
        digest = mix_text(digest, stream_consumer_name(consumer));
        digest = hash_mix(digest, (uint64_t)stream_consumer_seen_ms(consumer));
        if (stream_consumer_active_ms(consumer) != stream_consumer_seen_ms(consumer)) {
            digest = hash_mix(digest, (uint64_t)stream_consumer_active_ms(consumer));
        }
    }
    struct stream_pending pending = {.id = STREAM_ID_MIN};
    while (stream_pending_from(group, pending.id, &pending)) {
        digest = mix_id(digest, pending.id);
        if (pending.consumer == NULL) { /* RESTORE gives a released entry another rank. */
            digest = hash_mix(digest, pending.deliveries);
        } else {
            digest = hash_mix(digest, (uint64_t)pending.delivered_ms);
            digest = hash_mix(digest, pending.deliveries);
            digest = mix_text(digest, stream_consumer_name(pending.consumer));
        }
        if (!stream_id_step_up(&pending.id)) {
            break;
        }
    }
    return digest;
}

static void mix_producer(void *context, struct slice name, uint64_t count)
{
    uint64_t *digest = context;
    *digest = hash_mix(mix_text(*digest, name), count);
}

static void mix_receipt(void *context, const struct stream_receipt *receipt)
{
    uint64_t *digest = context;
    *digest = mix_id(mix_text(*digest, receipt->name), receipt->id);
}

uint64_t stream_digest(const struct container *container)
{
    const struct stream *stream = stream_of_const(container);
    uint64_t digest = digest_entries(stream);
    for (uint32_t i = 0; i < stream_groups_count(stream); i++) {
        digest = digest_group(digest, stream_group_at(stream, i));
    }
    const struct stream_idmp *idmp = stream_idmp(stream);
    if (idmp != NULL) {
        digest = hash_mix(hash_mix(digest, idmp->duration_s), idmp->size_max);
        digest = hash_mix(hash_mix(digest, idmp->added), idmp->duplicates);
        stream_receipts_visit(
            stream, 0, &(struct stream_receipts_visitor){mix_producer, mix_receipt, &digest});
    }
    return digest;
}
