/* definitions.c -- the life of a node's part in sharing definitions, and its turn. */
#include "replica/shard/definitions_internal.h"

#include "base/mem.h"

struct definitions *definitions_create(void)
{
    struct definitions *definitions = mem_alloc_zeroed(1, sizeof(*definitions));
    list_init(&definitions->requests);
    return definitions;
}

void definitions_destroy(struct definitions *definitions)
{
    /* The owners end their requests later, but the calls end with the replica. */
    for (struct list *link; (link = list_pop_front(&definitions->requests)) != NULL;) {
        LIST_MEMBER(link, struct definition_request, link)->call = NULL;
    }
    definitions_end_request(definitions->offer);
    definitions_forget_evaluated(definitions, 0);
    mem_free(definitions);
}

void definitions_note_snapshot(struct replica *replica, uint64_t version_before)
{
    const struct shard_state *state = &replica->shards->state;
    replica->shards->definitions->has_new_default |=
        version_before == 0 && state->number != SHARD_FIRST && state->definitions != 0;
}

void definitions_turn(struct replica *replica)
{
    definitions_request_turn(replica);
    if (replica->shards->state.number == SHARD_FIRST && shards_is_leading(replica)) {
        definitions_copy_turn(replica);
    }
}
