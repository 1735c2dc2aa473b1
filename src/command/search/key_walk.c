/* key_walk.c -- see key_walk.h. */
#include "command/search/key_walk.h"

#include "base/min_max.h"
#include "command/search/live_index.h"
#include "kv/keyspace/dict.h"
#include "kv/keyspace/keyspace_slots.h"

#define ROUND (UINT64_C(1) << 32)

enum {
    STEP_BUCKETS = 32,
    KEY_STEPS = 25,
    /* The walk waits for a member with more marks than this, until it has indexed some. */
    BACKLOG_MARKS = 64,
    URGENT_BACKLOG_MARKS = 64 * 1024,
    OWED_MARKS_MAX = 128,
};

static struct live_index *member_of(struct list *link)
{
    return LIST_MEMBER(link, struct live_index, build.link);
}

/* How far the walk is from the place of a cursor, in this round or the next. */
static uint32_t distance_to(const struct key_walk *walk, uint64_t cursor)
{
    return (uint32_t)((dict_scan_place(cursor) >> 32) - walk->position);
}

/* A walk that has only just got a member comes first, then a free one, and then the one that its
 * last member needs the longest. */
static uint64_t rank_of(const struct key_walk *walk)
{
    return walk->first == NULL ? ROUND - 1
                               : member_of(walk->members.previous)->build.end - walk->position;
}

void key_walk_join(struct live_index *index)
{
    key_walk_leave(index);
    struct key_walk *walk = index->site->walks;
    for (uint32_t i = 1; i < KEY_WALKS; i++) {
        walk = rank_of(&index->site->walks[i]) > rank_of(walk) ? &index->site->walks[i] : walk;
    }
    if (walk->first == NULL) {
        *walk = (struct key_walk){.first = index};
        list_init(&walk->members);
    }
    index->build.walk = walk;
    index->build.end = walk->position + ROUND;
    list_push_back(&walk->members, &index->build.link);
}

void key_walk_leave(struct live_index *index)
{
    struct key_walk *walk = index->build.walk;
    if (walk == NULL) {
        return;
    }
    list_remove(&index->build.link);
    index->build.walk = NULL;
    walk->awaited = walk->awaited == index ? NULL : walk->awaited;
    walk->first = list_is_empty(&walk->members) ? NULL : member_of(walk->members.next);
    if (walk->first != NULL) {
        live_index_touch(walk->first);
    }
}

bool key_walk_will_reach(const struct live_index *index, struct slice key)
{
    const struct key_walk *walk = index->build.walk;
    return walk != NULL &&
           walk->position + distance_to(walk, keyspace_scan_cursor(index->site->keyspace, key)) <
               index->build.end;
}

bool key_walk_is_due(const struct live_index *index)
{
    const struct key_walk *walk = index->build.walk;
    return walk != NULL && !walk->lacks_memory &&
           (walk->awaited == NULL || (index->build.is_urgent && walk->awaited != index &&
                                      walk->awaited->marks.count < URGENT_BACKLOG_MARKS));
}

static void note_backlog(struct key_walk *walk, struct live_index *index)
{
    if (index->marks.count > (walk->awaited == NULL ? BACKLOG_MARKS : walk->awaited->marks.count)) {
        walk->awaited = index;
    }
}

struct step {
    struct search_site *site;
    struct key_walk *walk;
    const struct item *item;
    uint64_t steps;
};

static void offer_key(void *context, struct live_index *index)
{
    struct step *step = context;
    step->steps += KEY_STEPS;
    if (index->build.walk == step->walk && live_index_has_type(index, step->item)) {
        live_index_mark(index, keyspace_item_key(step->item));
        note_backlog(step->walk, index);
    }
}

static void route_key(const struct item *item, void *context)
{
    struct step *step = context;
    step->item = item;
    step->steps += KEY_STEPS;
    key_routes_visit(&step->site->routes, keyspace_item_key(item), offer_key, step);
}

uint64_t key_walk_step(struct live_index *index)
{
    struct key_walk *walk = index->build.walk;
    struct step step = {.site = index->site, .walk = walk, .steps = STEP_BUCKETS};
    const struct slots_scan scan = {NULL, STEP_BUCKETS, route_key, &step};
    walk->cursor = keyspace_scan_slots(index->site->keyspace, 0, walk->cursor, &scan);
    const uint32_t distance = distance_to(walk, walk->cursor);
    walk->position += distance == 0 ? ROUND : distance;
    note_backlog(walk, index);
    if (walk->awaited != NULL) {
        walk->marks_owed = min_u64(walk->awaited->marks.count, OWED_MARKS_MAX);
    }
    while (walk->first != NULL && walk->first->build.end <= walk->position) {
        struct live_index *member = walk->first;
        key_walk_leave(member);
        live_index_end_build(member);
    }
    return step.steps;
}

void key_walk_note_indexed(const struct live_index *index)
{
    struct key_walk *walk = index->build.walk;
    if (walk != NULL && walk->awaited == index && --walk->marks_owed == 0) {
        walk->awaited = NULL;
    }
}

double key_walk_progress(const struct index_build *build)
{
    return build->walk == NULL ? 1
                               : 1 - (double)(build->end - build->walk->position) / (double)ROUND;
}
