/* keyspace_sample.c -- some keys of a database, none twice: what a node chooses victims from. */
#include "base/assert.h"
#include "kv/keyspace/keyspace.h"
#include "kv/keyspace/keyspace_internal.h"

/* A prime over every size of a heap: steps of it meet each position once before the first again. */
#define STRIDE UINT64_C(4294967291)

struct sample_visitor {
    const struct keyspace *keyspace;
    uint32_t database;
    keyspace_visitor *visit;
    void *context;
};

static void visit_item(struct item *item, void *context)
{
    const struct sample_visitor *visitor = context;
    if (!keyspace_is_hidden(visitor->keyspace, visitor->database, item_key(item))) {
        visitor->visit(item, visitor->context);
    }
}

/* The heap is ordered by expiry time: neighbours would be alike. */
static bool sample_heap(const struct expiry_heap *heap, struct keyspace_sample *sample,
                        uint32_t count_min, struct sample_visitor *visitor)
{
    for (uint32_t seen = 0; seen < count_min && sample->looked < heap->count; seen++) {
        uint64_t position =
            (sample->start % heap->count + sample->looked * STRIDE % heap->count) % heap->count;
        visit_item(expiry_heap_at(heap, position)->item, visitor);
        sample->looked++;
    }
    return sample->looked < heap->count;
}

/* Keys lie in the buckets by their hash, so neighbours have nothing in common. */
static bool sample_dict(const struct dict *dict, struct keyspace_sample *sample, uint32_t count_min,
                        struct sample_visitor *visitor)
{
    uint64_t buckets = dict->count == 0 ? 0 : dict_buckets_count(dict);
    uint32_t seen = 0;
    while (seen < count_min && sample->looked < buckets) {
        uint64_t position = (sample->start % buckets + sample->looked) % buckets;
        seen += dict_visit_bucket(dict, position, visit_item, visitor);
        sample->looked++;
    }
    return sample->looked < buckets;
}

bool keyspace_sample_more(struct keyspace *keyspace, struct keyspace_sample *sample,
                          uint32_t count_min, keyspace_visitor *visit, void *context)
{
    ASSERT(sample->database < KEYSPACE_DATABASES);
    const struct database *database = &keyspace->databases[sample->database];
    struct sample_visitor visitor = {keyspace, sample->database, visit, context};
    uint64_t visible = sample->is_volatile ? keyspace_expiring_count(keyspace, sample->database)
                                           : keyspace_keys_count(keyspace, sample->database);
    if (visible == 0) {
        return false;
    }
    return sample->is_volatile ? sample_heap(&database->expiries, sample, count_min, &visitor)
                               : sample_dict(&database->dict, sample, count_min, &visitor);
}
