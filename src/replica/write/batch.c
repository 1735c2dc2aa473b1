/* batch.c -- gathering this node's writes into batches. */
#include "replica/write/batch.h"

#include "base/assert.h"
#include "base/limits.h"
#include "base/mem.h"
#include "wire/entry_payload.h"

enum { BATCH_KEEP_BYTES = 4 * 1024 * 1024, BATCH_WAITERS_MIN = 64 };

void batches_init(struct batches *batches)
{
    *batches = (struct batches){.next_sequence = 1, .window = LIMIT_BATCHES_IN_FLIGHT};
    batches->clients.bytes_max = WRITE_WINDOW_FIRST_BYTES;
    list_init(&batches->sent);
    list_init(&batches->queued);
    list_init(&batches->spares);
}

static void batch_free(struct batch *batch)
{
    if (batch != NULL) {
        buf_deinit(&batch->commands);
        mem_free(batch->waiters);
        mem_free(batch);
    }
}

static void free_list(struct list *list)
{
    struct list *link;
    while ((link = list_pop_front(list)) != NULL) {
        batch_free(LIST_MEMBER(link, struct batch, link));
    }
}

void batches_deinit(struct batches *batches)
{
    free_list(&batches->sent);
    free_list(&batches->queued);
    batch_free(batches->open);
    free_list(&batches->spares);
    batches->open = NULL;
    batches->spare_bytes = 0;
}

static size_t memory_of(const struct batch *batch)
{
    return sizeof(*batch) + batch->commands.capacity +
           batch->waiters_capacity * sizeof(*batch->waiters);
}

static struct batch *open_batch(struct batches *batches)
{
    if (batches->open != NULL) {
        return batches->open;
    }
    struct batch *batch;
    if (list_is_empty(&batches->spares)) {
        batch = mem_alloc_zeroed(1, sizeof(*batch));
        list_init(&batch->link);
    } else {
        batch = LIST_MEMBER(batches->spares.previous, struct batch, link); /* likely in the cache */
        list_remove(&batch->link);
        batches->spare_bytes -= memory_of(batch);
    }
    batch->generation = ++batches->generations;
    batch->opened_ms = batches->now_ms;
    batch->opened_us = batches->now_us;
    batches->open = batch;
    return batch;
}

void batches_close_open(struct batches *batches)
{
    if (batches->open != NULL) {
        list_push_back(&batches->queued, &batches->open->link);
        batches->open = NULL;
    }
}

/* A command was appended to the open batch, whose commands had size bytes before. */
static void note_added(struct batches *batches, const struct waiter *waiter, size_t size,
                       uint32_t arguments_count)
{
    struct batch *batch = batches->open;
    if (batch->commands_count == batch->waiters_capacity) {
        uint32_t capacity = batch->waiters_capacity * 2;
        batch->waiters_capacity = capacity < BATCH_WAITERS_MIN ? BATCH_WAITERS_MIN : capacity;
        batch->waiters =
            mem_realloc(batch->waiters, batch->waiters_capacity * sizeof(*batch->waiters));
    }
    batch->waiters[batch->commands_count++] = *waiter;
    batch->arguments_count += arguments_count;
    const size_t bytes = buf_size(&batch->commands) - size;
    if (waiter->client != NULL) {
        batch->client_bytes += bytes;
        batches->clients.bytes += bytes;
    }
    batches->bytes += bytes;
    batch->bytes_up_to = batches->bytes;
    if (buf_size(&batch->commands) >= LIMIT_ENTRY_BYTES_SOFT ||
        batch->arguments_count >= LIMIT_ENTRY_ARGUMENTS) {
        batches_close_open(batches);
    }
}

uint64_t batches_add(struct batches *batches, const struct waiter *waiter,
                     const struct given_command *given)
{
    struct batch *batch = open_batch(batches);
    size_t size = buf_size(&batch->commands);
    const struct command_tail tail = {
        .number = given->number,
        .user = batches->names_users ? given->user : slice_of(NULL, 0),
    };
    batch_put_command_with(&batch->commands, given->database, given->arguments,
                           given->arguments_count, &tail);
    note_added(batches, waiter, size, given->arguments_count);
    return batch->generation;
}

uint64_t batches_add_encoded(struct batches *batches, const struct waiter *waiter,
                             struct slice command, uint32_t arguments_count)
{
    struct batch *batch = open_batch(batches);
    size_t size = buf_size(&batch->commands);
    buf_append_slice(&batch->commands, command);
    note_added(batches, waiter, size, arguments_count);
    return batch->generation;
}

/* A command that a node gives by itself, whom no rules bind. */
static uint64_t add_own(struct batches *batches, uint32_t database, const struct slice *arguments,
                        uint32_t arguments_count)
{
    const struct given_command given = {.database = database,
                                        .arguments_count = arguments_count,
                                        .arguments = arguments,
                                        .user = SLICE_LITERAL("")};
    return batches_add(batches, &(struct waiter){.client = NULL}, &given);
}

void batches_add_owed(struct batches *batches, uint32_t database, const struct slice *arguments,
                      uint32_t arguments_count)
{
    open_batch(batches)->is_owed = true;
    (void)add_own(batches, database, arguments, arguments_count);
}

void batches_watch_open(struct batches *batches)
{
    open_batch(batches)->is_watched = true;
}

uint64_t batches_add_watched(struct batches *batches, uint32_t database,
                             const struct slice *arguments, uint32_t arguments_count)
{
    batches_watch_open(batches);
    return add_own(batches, database, arguments, arguments_count);
}

static const struct batch *find(const struct list *list, uint64_t generation)
{
    for (struct list *link = list->next; link != list; link = link->next) {
        const struct batch *batch = LIST_MEMBER(link, struct batch, link);
        if (batch->generation == generation) {
            return batch;
        }
    }
    return NULL;
}

enum batch_outcome batches_outcome(const struct batches *batches, uint64_t generation)
{
    const struct batch *open = batches->open;
    const struct batch *batch = find(&batches->sent, generation);
    batch = batch == NULL ? find(&batches->queued, generation) : batch;
    batch = batch == NULL && open != NULL && open->generation == generation ? open : batch;
    if (batch != NULL) {
        return batch->is_given_up ? BATCH_UNKNOWN : BATCH_WAITS;
    }
    for (uint32_t i = 0; i < BATCH_OUTCOMES; i++) {
        if (batches->outcomes[i].generation == generation) {
            return batches->outcomes[i].is_applied ? BATCH_APPLIED : BATCH_DROPPED;
        }
    }
    return BATCH_UNKNOWN;
}

struct batch *batches_first_unsent(struct batches *batches)
{
    if (list_is_empty(&batches->queued)) {
        batches_close_open(batches);
    }
    if (list_is_empty(&batches->queued)) {
        return NULL;
    }
    return LIST_MEMBER(batches->queued.next, struct batch, link);
}

const struct batch *batches_peek_unsent(const struct batches *batches)
{
    return list_is_empty(&batches->queued) ? batches->open
                                           : LIST_MEMBER(batches->queued.next, struct batch, link);
}

struct batch *batches_next_unsent(const struct batches *batches, const struct batch *batch)
{
    return batch->link.next == &batches->queued ? NULL
                                                : LIST_MEMBER(batch->link.next, struct batch, link);
}

void batches_mark_sent(struct batches *batches, struct batch *batch)
{
    ASSERT(batch->sequence == 0);
    ASSERT(batches->queued.next == &batch->link);
    list_remove(&batch->link);
    list_push_back(&batches->sent, &batch->link);
    batch->sequence = batches->next_sequence++;
    batch->sent_us = batches->now_us;
    batches->generation_sent = batch->generation;
    batches->sent_count++;
}

struct batch *batches_first_sent(const struct batches *batches)
{
    return list_is_empty(&batches->sent) ? NULL
                                         : LIST_MEMBER(batches->sent.next, struct batch, link);
}

const struct batch *batches_peek_first(const struct batches *batches)
{
    return list_is_empty(&batches->sent) ? batches_peek_unsent(batches)
                                         : batches_first_sent(batches);
}

struct batch *batches_next_sent(const struct batches *batches, const struct batch *batch)
{
    return batch->link.next == &batches->sent ? NULL
                                              : LIST_MEMBER(batch->link.next, struct batch, link);
}

void batches_note_applied(struct batches *batches, struct batch *batch)
{
    batch->is_applied = true;
    batches->window += batches->window < LIMIT_BATCHES_IN_FLIGHT;
    histogram_add(&batches->applied_us, batches->now_us - batch->opened_us);
}

static uint64_t count_commands(const struct list *list)
{
    uint64_t count = 0;
    for (struct list *link = list->next; link != list; link = link->next) {
        count += LIST_MEMBER(link, struct batch, link)->commands_count;
    }
    return count;
}

uint64_t batches_count_commands(const struct batches *batches)
{
    return count_commands(&batches->sent) + count_commands(&batches->queued) +
           (batches->open == NULL ? 0 : batches->open->commands_count);
}

static bool has_sender(const struct batch *batch, uint64_t sender)
{
    for (uint32_t i = 0; i < batch->commands_count; i++) {
        if (batch->waiters[i].sender == sender) {
            return true;
        }
    }
    return false;
}

static bool list_has_sender(const struct list *list, uint64_t sender)
{
    for (struct list *link = list->next; link != list; link = link->next) {
        if (has_sender(LIST_MEMBER(link, struct batch, link), sender)) {
            return true;
        }
    }
    return false;
}

bool batches_have_sender(const struct batches *batches, uint64_t sender)
{
    return list_has_sender(&batches->sent, sender) || list_has_sender(&batches->queued, sender) ||
           (batches->open != NULL && has_sender(batches->open, sender));
}

static void note_outcome(struct batches *batches, const struct batch *batch)
{
    uint32_t at = batches->outcomes_next;
    batches->outcomes[at].generation = batch->generation;
    batches->outcomes[at].is_applied = batch->is_applied;
    batches->outcomes_next = (at + 1) % BATCH_OUTCOMES;
}

void batches_remove(struct batches *batches, struct batch *batch)
{
    if (batch->is_watched) {
        note_outcome(batches, batch);
    }
    for (uint32_t i = 0; i < batch->commands_count; i++) {
        DEBUG_ASSERT(batch->waiters[i].client == NULL);
    }
    list_remove(&batch->link);
    if (batch->sequence != 0) {
        batches->sent_count--;
    }
    batches->dropped_count += !batch->is_applied;
    batches->postponed_count -= batch->is_postponed;
    batch->is_postponed = false;
    ASSERT(batches->bytes >= buf_size(&batch->commands));
    batches->bytes -= buf_size(&batch->commands);
    batches->clients.bytes -= batch->client_bytes;
    batch->client_bytes = 0;
    if (batches->open == batch) {
        batches->open = NULL;
    }
    if (batches->spare_bytes + memory_of(batch) > BATCH_KEEP_BYTES) {
        batch_free(batch);
        return;
    }
    buf_clear(&batch->commands);
    batch->sequence = 0;
    batch->commands_count = 0;
    batch->arguments_count = 0;
    batch->is_given_up = false;
    batch->is_owed = false;
    batch->is_watched = false;
    batch->is_applied = false;
    batches->spare_bytes += memory_of(batch);
    list_push_back(&batches->spares, &batch->link);
}

void batches_renumber(struct batches *batches)
{
    batches->next_sequence = 1;
    struct batch *batch = batches_first_sent(batches);
    while (batch != NULL) {
        struct batch *next = batches_next_sent(batches, batch);
        if (batch->is_given_up && !batch->is_owed) {
            batches_remove(batches, batch);
        } else {
            batch->sequence = batches->next_sequence++;
        }
        batch = next;
    }
}

bool batches_are_stuck(const struct batches *batches)
{
    const struct batch *first = batches_first_sent(batches);
    return first != NULL && first->is_given_up;
}
