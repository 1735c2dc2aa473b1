/* change_merge.c -- see change_merge.h. */
#include "client/pubsub/change_merge.h"

#include <stdio.h>

#include "base/mem.h"
#include "client/executor_internal.h"
#include "client/pubsub/change_batch.h"
#include "client/pubsub/change_feed.h"
#include "replica/shard/shard_mail.h"
#include "replica/shard/shards.h"

/* The time for an answer, besides the time for which a request may wait. Then the next node is
 * asked. */
enum { ANSWER_MS = 300 };

/* How one shard is read. */
struct source {
    struct shard_question question;
    struct change_batch batch; /* borrows from the answer */
    bool has_batch;
    bool has_answered; /* the last request: the next one may wait */
    uint32_t refusals; /* nodes in a row that have not sent a batch, from the first BATCH_LOST */
    struct change_place begin; /* the earliest place that any of these has */
    uint64_t passed_version;  /* it was read up to the entry that has this version of the catalog */
    uint64_t removed_version; /* 0, or the catalog in which the shard was found to be missing */
};

struct change_merge {
    struct executor *executor;
    struct change_filter filter;
    void (*wake)(void *context);
    void *context;
    enum merge_state state;
    uint32_t failed_shard;
    uint64_t seen_version; /* of the catalog */
    uint32_t current;      /* the source that is being read */
    uint32_t named;        /* the source of the last event, while that is the position; or 0 */
    struct buf text;
    struct change_position position;
    struct source *sources[POSITION_SHARDS_MAX]; /* in the order of the position */
    uint8_t pattern[];
};

static void fail(struct change_merge *merge, enum merge_state state, uint32_t shard)
{
    merge->state = state;
    merge->failed_shard = shard;
}

/* ---- The shards ---- */

static void on_answer(void *context)
{
    const struct change_merge *merge = context;
    if (merge->wake != NULL) {
        merge->wake(merge->context);
    }
}

static void open_source(struct change_merge *merge, uint32_t at)
{
    uint32_t shard = merge->position.shards[at].number;
    merge->sources[at] = mem_alloc_zeroed(1, sizeof(struct source));
    merge->sources[at]->question =
        (struct shard_question){.shard = shard,
                                .node = shard_mail_first_node(merge->executor->replica, shard),
                                .wake = on_answer,
                                .context = merge};
}

static void close_source(struct change_merge *merge, uint32_t at)
{
    question_end(merge->executor, &merge->sources[at]->question);
    mem_free(merge->sources[at]);
    uint32_t last = --merge->position.count;
    merge->sources[at] = merge->sources[last];
    merge->position.shards[at] = merge->position.shards[last];
}

/* position.count: there is none. */
static uint32_t find_source(const struct change_merge *merge, uint32_t number, uint32_t tag)
{
    const struct change_position *position = &merge->position;
    uint32_t at = 0;
    while (at < position->count &&
           (position->shards[at].number != number || position->shards[at].tag != tag)) {
        at++;
    }
    return at;
}

static void follow_catalog(struct change_merge *merge)
{
    const struct shard_catalog *catalog = shards_catalog(merge->executor->replica);
    struct change_position *position = &merge->position;
    if (merge->seen_version == catalog->version) {
        return;
    }
    merge->seen_version = catalog->version;
    for (uint32_t number = 0; number < LIMIT_SHARDS; number++) {
        if (catalog->shards[number].replacement.generation != 0 &&
            find_source(merge, number, shards_tag(catalog, number)) == position->count) {
            fail(merge, MERGE_REPLACED, number);
            return;
        }
    }
    for (uint32_t i = 1; i < position->count; i++) {
        const struct shard_position *shard = &position->shards[i];
        bool exists = catalog->shards[shard->number].exists &&
                      shards_tag(catalog, shard->number) == shard->tag;
        if (!exists && merge->sources[i]->removed_version == 0) {
            merge->sources[i]->removed_version = catalog->version;
        }
    }
    for (uint32_t number = 1; number < LIMIT_SHARDS; number++) {
        uint32_t tag = shards_tag(catalog, number);
        if (!catalog->shards[number].exists || find_source(merge, number, tag) < position->count) {
            continue;
        }
        if (position->count == POSITION_SHARDS_MAX) {
            fail(merge, MERGE_REMOVED, position->shards[1].number);
            return;
        }
        position->shards[position->count] = (struct shard_position){.number = number, .tag = tag};
        position->catalog_version = catalog->version;
        open_source(merge, position->count++);
    }
}

/* A shard gets the catalog through its log, so it has accepted the slots of a removed shard before
 * it has a catalog without that shard. */
static void forget_removed(struct change_merge *merge)
{
    uint64_t passed = UINT64_MAX;
    for (uint32_t i = 0; i < merge->position.count; i++) {
        const struct source *source = merge->sources[i];
        if (source->removed_version == 0 && source->passed_version < passed) {
            passed = source->passed_version;
        }
    }
    for (uint32_t i = merge->position.count; i-- > 1;) {
        const struct source *source = merge->sources[i];
        if (source->removed_version != 0 && source->removed_version <= passed) {
            close_source(merge, i);
        }
    }
}

struct change_merge *change_merge_create(struct executor *executor,
                                         const struct change_position *position,
                                         const struct change_filter *filter)
{
    struct change_merge *merge = mem_alloc_zeroed(1, sizeof(*merge) + filter->pattern.size);
    merge->executor = executor;
    merge->position = *position;
    merge->position.first_base = change_place_base(executor->replica, SHARD_FIRST);
    merge->position.shards[0].tag = shards_tag(shards_catalog(executor->replica), SHARD_FIRST);
    merge->filter = *filter;
    if (filter->pattern.size > 0) {
        memcpy(merge->pattern, filter->pattern.bytes, filter->pattern.size);
        merge->filter.pattern.bytes = merge->pattern;
    }
    for (uint32_t i = 0; i < position->count; i++) {
        open_source(merge, i);
    }
    return merge;
}

void change_merge_destroy(struct change_merge *merge)
{
    if (merge != NULL) {
        while (merge->position.count > 0) {
            close_source(merge, merge->position.count - 1);
        }
        buf_deinit(&merge->text);
        mem_free(merge);
    }
}

void change_merge_set_waker(struct change_merge *merge, void (*wake)(void *context), void *context)
{
    merge->wake = wake;
    merge->context = context;
}

/* ---- Fetching ---- */

static void ask(struct change_merge *merge, uint32_t at)
{
    const struct shard_position *shard = &merge->position.shards[at];
    const struct change_request request = {shard->place, shard->tag,
                                           merge->sources[at]->has_answered, merge->filter};
    struct buf body = {0};
    change_request_encode(&request, &body);
    question_send(merge->executor, &merge->sources[at]->question, QUESTION_CHANGES,
                  buf_slice(&body));
    buf_deinit(&body);
}

/* Another node may have a longer history, so changes count as lost only after each was asked. */
static void ask_next_node(struct change_merge *merge, uint32_t at)
{
    struct source *source = merge->sources[at];
    uint32_t shard = source->question.shard;
    source->question.node++;
    source->has_answered = false;
    if (source->refusals == 0 ||
        source->refusals++ < shards_roster(merge->executor->replica, shard)->count) {
        ask(merge, at);
    } else {
        merge->position.shards[at].place = source->begin;
        fail(merge, MERGE_LOST, shard);
    }
}

static void take_answer(struct change_merge *merge, uint32_t at)
{
    struct source *source = merge->sources[at];
    bool is_sound = change_batch_decode(buf_slice(&source->question.answer), &source->batch);
    if (is_sound && source->batch.status <= BATCH_COMPLETE) {
        source->has_batch = true;
        source->has_answered = true;
        source->refusals = 0;
        return;
    }
    question_end(merge->executor, &source->question);
    if (is_sound && source->batch.status == BATCH_FOREIGN) {
        fail(merge, MERGE_FOREIGN, source->question.shard);
        return;
    }
    if (is_sound &&
        (source->refusals == 0 || change_place_is_before(source->batch.end, source->begin))) {
        source->begin = source->batch.end;
        source->refusals += source->refusals == 0;
    }
    ask_next_node(merge, at);
}

static void fetch(struct change_merge *merge, uint32_t at)
{
    struct source *source = merge->sources[at];
    uint64_t wait_ms = ANSWER_MS + (source->has_answered ? CHANGE_BATCH_WAIT_MS : 0);
    if (source->has_batch || source->removed_version != 0) {
        return;
    }
    if (buf_size(&source->question.answer) > 0) {
        take_answer(merge, at);
    } else if (source->question.id == 0) {
        ask(merge, at);
    } else if (question_is_overdue(merge->executor, &source->question, wait_ms)) {
        ask_next_node(merge, at);
    }
}

bool change_merge_prepare(struct change_merge *merge)
{
    bool has_all = true;
    follow_catalog(merge);
    for (uint32_t i = 0; i < merge->position.count && merge->state == MERGE_READS; i++) {
        fetch(merge, i);
        has_all &= merge->sources[i]->has_batch || merge->sources[i]->removed_version != 0;
    }
    return has_all;
}

/* ---- Reading ---- */

/* Whether the source of some slots has been read up to their handover. */
static bool has_passed(struct change_merge *merge, const struct source *target, struct slice bytes)
{
    struct shard_handover handover;
    if (!shard_handover_decode(bytes, &handover)) {
        fail(merge, MERGE_LOST, target->question.shard);
        return false;
    }
    uint32_t at = find_source(merge, handover.shard, handover.tag);
    bool is_known = at < merge->position.count;
    if (is_known && merge->position.shards[at].place.index > handover.index) {
        return true;
    }
    /* An unknown shard may only be missing from this node's catalog so far. */
    if (is_known ? merge->sources[at]->removed_version != 0 && !merge->sources[at]->has_batch
                 : target->batch.catalog_version <= merge->seen_version) {
        fail(merge, MERGE_REMOVED, handover.shard);
    }
    return false;
}

static void end_batch(struct change_merge *merge, uint32_t at)
{
    struct source *source = merge->sources[at];
    merge->position.shards[at].place = source->batch.end;
    if (source->batch.status == BATCH_COMPLETE) {
        source->passed_version = source->batch.catalog_version;
        source->question.node += !source->batch.has_leader;
    }
    source->has_batch = false;
    question_end(merge->executor, &source->question);
    fetch(merge, at);
}

enum reading { READ_EVENT, READ_SOME, READ_NOTHING };

static enum reading read_source(struct change_merge *merge, uint32_t at, struct change_event *out)
{
    struct source *source = merge->sources[at];
    struct bytes_reader events = source->batch.events;
    if (!source->has_batch) {
        return READ_NOTHING;
    }
    if (!change_batch_next(&events, out)) {
        end_batch(merge, at);
        return READ_SOME;
    }
    if (out->name.size == 0 && !has_passed(merge, source, out->key)) {
        /* Another shard may wait for the entries before this one. */
        struct change_place *place = &merge->position.shards[at].place;
        const struct change_place before = {.index = out->place.index};
        bool has_moved = change_place_is_before(*place, before);
        *place = has_moved ? before : *place;
        return has_moved ? READ_SOME : READ_NOTHING;
    }
    source->batch.events = events;
    merge->position.shards[at].place = out->place;
    return out->name.size == 0 ? READ_SOME : READ_EVENT;
}

bool change_merge_next(struct change_merge *merge, struct change_event *out)
{
    const struct change_position *position = &merge->position;
    merge->named = 0;
    follow_catalog(merge);
    /* One source's progress may release another, so all are tried again after any. */
    for (uint32_t idle = 0; idle < position->count && merge->state == MERGE_READS;) {
        uint32_t at = merge->current % position->count;
        fetch(merge, at);
        enum reading reading =
            merge->state == MERGE_READS ? read_source(merge, at, out) : READ_NOTHING;
        if (reading == READ_EVENT) {
            merge->named = at;
            return true;
        }
        idle = reading == READ_SOME ? 0 : idle + 1;
        merge->current = at + 1;
    }
    if (merge->state == MERGE_READS) {
        forget_removed(merge);
    }
    return false;
}

enum merge_state change_merge_state(const struct change_merge *merge,
                                    char reason[CHANGE_MERGE_REASON_BYTES])
{
    static const char *const causes[] = {
        [MERGE_LOST] = "no longer has the next changes on any node that answers",
        [MERGE_REMOVED] = "was removed before all its changes were read",
        [MERGE_REPLACED] = "was replaced, and has lost changes",
        [MERGE_FOREIGN] = ("has a log that ends before the position, which is from another cluster "
                           "or from before a restore")};
    if (merge->state != MERGE_READS) {
        (void)snprintf(reason, CHANGE_MERGE_REASON_BYTES,
                       "shard %u %s. Start a new feed without a position, and read all data again",
                       merge->failed_shard, causes[merge->state]);
    }
    return merge->state;
}

struct slice change_merge_position(struct change_merge *merge)
{
    buf_clear(&merge->text);
    change_position_write(&merge->position, merge->named, &merge->text);
    return buf_slice(&merge->text);
}
