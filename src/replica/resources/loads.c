/* loads.c -- see loads.h. */
#include "replica/resources/loads.h"

#include "base/assert.h"
#include "base/hash.h"
#include "base/mem.h"
#include "base/min_max.h"
#include "base/pause.h"
#include "kv/container.h"
#include "replica/apply/work.h"
#include "replica/quarantine/quarantine.h"
#include "replica/replica_internal.h"
#include "replica/resources/cold_limit.h"
#include "script/script.h"

enum {
    BYTES_MAX = 64 * 1024 * 1024,
    BYTES_MIN = 1024 * 1024,
    BYTES_DIVISOR = 8, /* of the memory for values */
    SHARES = 8,
    QUEUED_MAX = 8 * LOADS_MAX,
    ROOM_WINDOWS = 4,
    WINDOW_MIN = 16, /* It keeps all threads of the host busy. */
    PROMPT_US = 20 * 1000,
    PROMPT_TURNS = 2,
};

/* Of SHARES. The log always finds some loads free, and clients do during background work. */
static const uint32_t shares[LOAD_RANKS] = {
    [LOAD_FOR_LOG] = 8,  [LOAD_FOR_CLIENT] = 6, [LOAD_FOR_LONE_READ] = 6,
    [LOAD_FOR_READ] = 5, [LOAD_AHEAD] = 6,      [LOAD_IN_BACKGROUND] = 1};

struct load {
    struct load *next; /* in by_hash */
    struct list link;
    struct list log_link;
    struct list lone_link;
    struct list waits;
    uint64_t entry_index;
    uint64_t bytes;
    uint64_t ticket; /* 0: the host has it */
    uint64_t since_us;
    uint64_t since_turn;
    enum load_rank rank;
    bool is_void; /* it is for an earlier keyspace */
    struct row_name name;
    uint8_t key[];
};

static struct load **bucket_of(struct replica *replica, const struct row_name *name)
{
    return &replica->loads
                ->by_hash[hash_bytes(replica->hash_seed + name->parts_slot + name->first_part,
                                     name->key) %
                          LOADS_MAX];
}

uint64_t loads_bytes_max(const struct replica *replica)
{
    return min_u64(max_u64(replica->cold->values_bytes_max / BYTES_DIVISOR, BYTES_MIN), BYTES_MAX);
}

static bool is_within_share(const struct replica *replica, enum load_rank rank, uint32_t count,
                            uint64_t bytes)
{
    return count < LOADS_MAX / SHARES * shares[rank] &&
           bytes < loads_bytes_max(replica) / SHARES * shares[rank];
}

/* Queued loads can use up the byte budget, so a rank with no load in flight ignores that budget. */
static bool can_start(const struct replica *replica, enum load_rank rank)
{
    const struct loads *loads = replica->loads;
    const uint32_t count_max = rank == LOAD_FOR_READ        ? loads->window
                               : rank == LOAD_FOR_LONE_READ ? LOADS_LONE_MAX
                                                            : LOADS_MAX;
    const bool is_starved = loads->counts[rank] == 0 && loads->queued_count > 0;
    return loads->counts[rank] < count_max &&
           is_within_share(replica, rank, loads->count, is_starved ? 0 : loads->bytes);
}

static struct load *enqueue(struct replica *replica, const struct row_name *name, uint64_t bytes,
                            enum load_rank rank)
{
    struct loads *loads = replica->loads;
    struct load *load = mem_alloc(sizeof(*load) + name->key.size);
    struct load **bucket = bucket_of(replica, name);
    *load = (struct load){
        .next = *bucket, .bytes = bytes, .ticket = ++loads->orders, .rank = rank, .name = *name};
    if (name->key.size > 0) {
        memcpy(load->key, name->key.bytes, name->key.size);
    }
    load->name.key.bytes = load->key;
    *bucket = load;
    list_init(&load->log_link);
    list_init(&load->lone_link);
    list_init(&load->waits);
    list_push_back(&loads->queue, &load->link);
    loads->queued_count++;
    loads->queued_bytes += bytes;
    return load;
}

/* Moves a load from the queue to the host. */
static void start(struct replica *replica, struct load *load, enum load_rank rank)
{
    struct loads *loads = replica->loads;
    load->ticket = 0;
    load->rank = rank;
    load->since_us = replica_monotonic_us(replica);
    load->since_turn = loads->arrival_turns;
    list_remove(&load->link);
    list_remove(&load->lone_link);
    list_push_back(&loads->all, &load->link);
    while (loads->by_number[loads->next_number] != NULL) {
        loads->next_number = (loads->next_number + 1) % LOADS_MAX;
    }
    loads->by_number[loads->next_number] = load;
    loads->oldest_us = loads->count == 0 ? load->since_us : loads->oldest_us;
    loads->queued_count--;
    loads->queued_bytes -= load->bytes;
    loads->count++;
    loads->counts[rank]++;
    loads->bytes += load->bytes;
    replica->host.order_row(replica->host.context, loads->next_number, &load->name,
                            rank == LOAD_FOR_LOG || rank == LOAD_FOR_LONE_READ);
}

void loads_serve_queue(struct replica *replica)
{
    const struct list *queue = &replica->loads->queue;
    const struct list *lone = &replica->loads->lone;
    const bool holds_reads = !list_is_empty(queue) && cold_limit_holds_reads(replica);
    while (!holds_reads && !list_is_empty(lone) && can_start(replica, LOAD_FOR_LONE_READ)) {
        start(replica, LIST_MEMBER(lone->next, struct load, lone_link), LOAD_FOR_LONE_READ);
    }
    while (!list_is_empty(queue) && can_start(replica, LOAD_FOR_READ)) {
        struct load *load = LIST_MEMBER(queue->next, struct load, link);
        /* Read-ahead still starts, because the paused command may need it. */
        if (holds_reads && load->rank != LOAD_AHEAD) {
            return;
        }
        start(replica, load, LOAD_FOR_READ);
    }
}

static bool can_queue(const struct replica *replica, enum load_rank rank)
{
    const struct loads *loads = replica->loads;
    return rank == LOAD_FOR_READ || rank == LOAD_FOR_LONE_READ ||
           (rank == LOAD_AHEAD && is_within_share(replica, rank, loads->count + loads->queued_count,
                                                  loads->bytes + loads->queued_bytes));
}

static bool order(void *context, const struct row_name *name, uint64_t bytes, enum load_rank rank)
{
    struct replica *replica = context;
    struct loads *loads = replica->loads;
    if (rank == LOAD_COUNT_ONLY) {
        loads->counted++;
        return true;
    }
    /* A short command may need many values, such as those of a range or a pattern. */
    if (rank == LOAD_FOR_LONE_READ && ++loads->lone_count > LOADS_LONE_MAX) {
        rank = LOAD_FOR_READ;
    }
    struct load *load = *bucket_of(replica, name);
    while (load != NULL && !row_name_equals(&load->name, name)) {
        load = load->next;
    }
    if (load == NULL || load->ticket != 0) {
        const bool passes = rank != LOAD_FOR_READ && rank != LOAD_AHEAD && can_start(replica, rank);
        if (loads->is_detached || (!passes && !can_queue(replica, rank))) {
            return false;
        }
        load = load != NULL ? load : enqueue(replica, name, bytes, rank);
        if (passes) {
            start(replica, load, rank);
        } else if (rank == LOAD_FOR_LONE_READ && list_is_empty(&load->lone_link)) {
            list_push_back(&loads->lone, &load->lone_link);
        }
        loads_serve_queue(replica);
    }
    if (loads->awaited == NULL || load->ticket >= loads->awaited->ticket) {
        loads->awaited = load;
    }
    if (loads->entry_index != 0 && list_is_empty(&load->log_link)) {
        load->entry_index = loads->entry_index;
        list_push_back(&loads->for_log, &load->log_link);
    }
    return true;
}

/* A load that arrives within few turns was late because of the event loop, and not the disk. */
static void note_arrival(struct replica *replica, const struct load *load)
{
    struct loads *loads = replica->loads;
    const uint64_t now_us = replica_monotonic_us(replica);
    const uint64_t turn_us = replica->host.turn_us(replica->host.context);
    loads->arrival_turns += turn_us != loads->arrival_us;
    loads->arrival_us = turn_us;
    loads->oldest_us = loads->all.next == &load->link ? now_us : loads->oldest_us;
    histogram_add(&loads->durations_us, now_us - load->since_us);
    if (load->rank != LOAD_FOR_READ) {
        return;
    }
    if (now_us - load->since_us > PROMPT_US &&
        loads->arrival_turns - load->since_turn > PROMPT_TURNS) {
        loads->window -= loads->window > WINDOW_MIN;
    } else {
        loads->window += loads->queued_count > 0 && loads->counts[LOAD_FOR_READ] >= loads->window;
    }
}

bool loads_hold_entry(const struct loads *loads, uint64_t index)
{
    return !list_is_empty(&loads->for_log) &&
           LIST_MEMBER(loads->for_log.next, struct load, log_link)->entry_index <= index;
}

/* Wakes the reads that wait for the load. replica is NULL if the node is stopping. */
static void free_load(struct replica *replica, struct load *load)
{
    for (struct list *link = load->waits.next; link != &load->waits;) {
        struct load_wait *wait = LIST_MEMBER(link, struct load_wait, link);
        link = link->next;
        if (replica != NULL) {
            wait->wake(replica, wait);
        }
        load_wait_cancel(wait);
    }
    mem_free(load);
}

enum result replica_on_row_read(struct replica *replica, uint64_t number, const struct slice *value)
{
    struct loads *loads = replica->loads;
    ASSERT(number < LOADS_MAX && loads->by_number[number] != NULL);
    struct load *load = loads->by_number[number];
    loads->by_number[number] = NULL;
    note_arrival(replica, load);
    loads->count--;
    loads->counts[load->rank]--;
    loads->bytes -= load->bytes;
    replica->cold->owed_bytes += load->bytes;
    list_remove(&load->link);
    list_remove(&load->log_link);
    if (load->is_void) {
        load->name.slot = STATE_ROW_LIBRARY_SLOT; /* only the arrival counts */
    } else {
        struct load **link = bucket_of(replica, &load->name);
        while (*link != load) {
            link = &(*link)->next;
        }
        *link = load->next;
    }
    const enum result result = keyspace_install(replica->keyspace, &load->name, value);
    loads->awaited = NULL;
    free_load(replica, load);
    loads_serve_queue(replica);
    return result;
}

/* The oldest load waits for no other, so this is the disk's own time, plus any time for which the
 * host has held the row back to save memory. */
uint64_t replica_row_waited_ms(const struct replica *replica)
{
    const struct loads *loads = replica->loads;
    return loads->count == 0
               ? 0
               : minus_u64(replica->host.turn_us(replica->host.context), loads->oldest_us) / 1000;
}

/* ---- Read commands ---- */

bool loads_is_small(const struct command *command, uint32_t arguments_count)
{
    return arguments_count <= 1 + LOADS_LONE_MAX ||
           (command->first_key > 0 && command->last_key == command->first_key);
}

uint64_t loads_room(const struct replica *replica)
{
    return minus_u64((uint64_t)ROOM_WINDOWS * replica->loads->window, replica->loads->queued_count);
}

/* A read queues all of its values or none. Otherwise its first values could be dropped again while
 * the others wait. For the same reason, a read that has had its turn does not queue again. */
enum load_rank loads_begin_look(struct replica *replica, struct load_wait *wait, bool is_lone)
{
    struct loads *loads = replica->loads;
    loads->awaited = NULL;
    loads->look_orders = loads->orders;
    loads->lone_count = 0;
    if (wait->passes_queue) {
        return LOAD_FOR_CLIENT;
    }
    return is_lone                            ? LOAD_FOR_LONE_READ
           : loads->queued_count < QUEUED_MAX ? LOAD_FOR_READ
                                              : LOAD_AHEAD;
}

void loads_end_look(const struct replica *replica, struct load_wait *wait, bool is_lone,
                    const struct value_request *request)
{
    const struct loads *loads = replica->loads;
    const uint64_t orders = loads->orders - loads->look_orders;
    wait->orders += minus_u64(orders, request->indirect);
    wait->rounds += orders > 0 && (request->indirect > 0 || request->worst != WANTED_LATER);
    wait->passes_queue |= !is_lone && loads->awaited != NULL && loads->awaited->ticket != 0;
}

/* A read that could not request a load waits for the newest load in flight, and then retries. */
bool loads_park(struct replica *replica, struct load_wait *wait,
                void (*wake)(struct replica *replica, struct load_wait *wait))
{
    const struct loads *loads = replica->loads;
    if (loads->count == 0) {
        return false;
    }
    struct load *load = loads->awaited != NULL
                            ? loads->awaited
                            : LIST_MEMBER(loads->all.previous, struct load, link);
    load_wait_cancel(wait);
    wait->wake = wake;
    list_push_back(&load->waits, &wait->link);
    return true;
}

uint64_t loads_progress_ms(const struct replica *replica, uint64_t since_ms)
{
    return max_u64(since_ms, minus_u64(replica->now_ms, replica_row_waited_ms(replica)));
}

/* ---- Waiting ---- */

/* Nobody reports rows before the node has started. */
static bool can_wait(void *context)
{
    const struct replica *replica = context;
    return replica->has_started && !replica->loads->is_detached && replica_can_pause(replica) &&
           !replica->work->is_ending;
}

static bool is_suspended(void *context)
{
    return replica_is_paused(context);
}

static void pause_work(void *context)
{
    container_suspend_change(work_await_rows, context);
}

static void wait_a_turn(void *context)
{
    struct replica *replica = context;
    struct pause_scope *scope = pause_enter(NULL);
    replica->loads->pauses++;
    script_engine_pause(replica->scripts, pause_work, replica);
    (void)pause_enter(scope);
}

/* If the process ends here, the disk is to blame, and not the running command. */
static void read_now(void *context, const struct row_name *name, bool is_unavoidable,
                     struct buf *out)
{
    struct replica *replica = context;
    replica->loads->blocking_reads +=
        !is_unavoidable && replica->has_started && !replica->work->is_ending;
    quarantine_note_pause(replica->quarantine, true);
    replica->host.read_row(replica->host.context, name, out);
    quarantine_note_pause(replica->quarantine, !replica_can_pause(replica));
}

/* ---- Life ---- */

const struct loads *loads_of(const struct replica *replica)
{
    return replica->loads;
}

void loads_detach(struct replica *replica)
{
    replica->loads->is_detached = true;
}

void loads_init(struct replica *replica)
{
    struct loads *loads = replica->loads;
    loads->loader = (struct loader){replica, order, can_wait, wait_a_turn, is_suspended, read_now};
    loads->window = WINDOW_MIN;
    list_init(&loads->all);
    list_init(&loads->queue);
    list_init(&loads->lone);
    list_init(&loads->for_log);
}

static void free_loads(struct replica *replica, struct list *list)
{
    for (struct list *link; (link = list_pop_front(list)) != NULL;) {
        free_load(replica, LIST_MEMBER(link, struct load, link));
    }
}

void loads_attach(struct replica *replica)
{
    struct loads *loads = replica->loads;
    for (struct list *link = loads->all.next; link != &loads->all; link = link->next) {
        struct load *load = LIST_MEMBER(link, struct load, link);
        load->is_void = true;
        list_remove(&load->log_link);
    }
    memset(loads->by_hash, 0, sizeof(loads->by_hash));
    free_loads(replica, &loads->queue);
    list_init(&loads->lone);
    loads->awaited = NULL;
    loads->queued_count = 0;
    loads->queued_bytes = 0;
    keyspace_set_loader(replica->keyspace, replica->host.read_row == NULL ? NULL : &loads->loader);
}

void loads_deinit(struct loads *loads)
{
    free_loads(NULL, &loads->all);
    free_loads(NULL, &loads->queue);
}
