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
};

/* Of SHARES. The log always finds some loads free, and clients do during background work. */
static const uint32_t shares[LOAD_RANKS] = {
    [LOAD_FOR_LOG] = 8, [LOAD_FOR_CLIENT] = 6, [LOAD_IN_BACKGROUND] = 1};

struct load {
    struct load *next; /* in by_hash */
    struct list link;
    struct list log_link;
    uint64_t entry_index;
    uint64_t bytes;
    uint64_t since_us;
    bool is_void; /* it is for an earlier keyspace */
    struct row_name name;
    uint8_t key[];
};

static struct load **bucket_of(struct replica *replica, const struct row_name *name)
{
    return &replica->loads->by_hash[hash_bytes(replica->hash_seed, name->key) % LOADS_MAX];
}

static bool is_for(const struct load *load, const struct row_name *name)
{
    return load->name.slot == name->slot && load->name.modified_index == name->modified_index &&
           slice_equals(load->name.key, name->key);
}

uint64_t loads_bytes_max(const struct replica *replica)
{
    return min_u64(max_u64(replica->cold->values_bytes_max / BYTES_DIVISOR, BYTES_MIN), BYTES_MAX);
}

static struct load *begin(struct replica *replica, const struct row_name *name, uint64_t bytes,
                          enum load_rank rank)
{
    struct loads *loads = replica->loads;
    if (loads->is_detached || loads->count >= LOADS_MAX / SHARES * shares[rank] ||
        loads->bytes >= loads_bytes_max(replica) / SHARES * shares[rank]) {
        return NULL;
    }
    struct load *load = mem_alloc(sizeof(*load) + name->key.size);
    struct load **bucket = bucket_of(replica, name);
    *load = (struct load){
        .next = *bucket, .bytes = bytes, .since_us = replica_monotonic_us(replica), .name = *name};
    if (name->key.size > 0) {
        memcpy(load->key, name->key.bytes, name->key.size);
    }
    load->name.key.bytes = load->key;
    *bucket = load;
    list_init(&load->log_link);
    list_push_back(&loads->all, &load->link);
    while (loads->by_number[loads->next_number] != NULL) {
        loads->next_number = (loads->next_number + 1) % LOADS_MAX;
    }
    loads->by_number[loads->next_number] = load;
    loads->count++;
    loads->bytes += bytes;
    loads->orders++;
    replica->host.order_row(replica->host.context, loads->next_number, &load->name,
                            rank == LOAD_FOR_LOG);
    return load;
}

static bool order(void *context, const struct row_name *name, uint64_t bytes, enum load_rank rank)
{
    struct replica *replica = context;
    struct loads *loads = replica->loads;
    struct load *load = *bucket_of(replica, name);
    while (load != NULL && !is_for(load, name)) {
        load = load->next;
    }
    load = load != NULL ? load : begin(replica, name, bytes, rank);
    if (load != NULL && loads->entry_index != 0 && list_is_empty(&load->log_link)) {
        load->entry_index = loads->entry_index;
        list_push_back(&loads->for_log, &load->log_link);
    }
    return load != NULL;
}

bool loads_hold_entry(const struct loads *loads, uint64_t index)
{
    return !list_is_empty(&loads->for_log) &&
           LIST_MEMBER(loads->for_log.next, struct load, log_link)->entry_index <= index;
}

enum result replica_on_row_read(struct replica *replica, uint64_t number, const struct slice *value)
{
    struct loads *loads = replica->loads;
    ASSERT(number < LOADS_MAX && loads->by_number[number] != NULL);
    struct load *load = loads->by_number[number];
    loads->by_number[number] = NULL;
    loads->count--;
    loads->bytes -= load->bytes;
    list_remove(&load->link);
    list_remove(&load->log_link);
    histogram_add(&loads->durations_us, replica_monotonic_us(replica) - load->since_us);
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
    mem_free(load);
    return result;
}

uint64_t replica_row_waited_ms(const struct replica *replica)
{
    const struct list *all = &replica->loads->all;
    return list_is_empty(all) ? 0
                              : minus_u64(replica->host.turn_us(replica->host.context),
                                          LIST_MEMBER(all->next, struct load, link)->since_us) /
                                    1000;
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
static void read_now(void *context, const struct row_name *name, bool is_for_digest,
                     struct buf *out)
{
    struct replica *replica = context;
    replica->loads->blocking_reads +=
        !is_for_digest && replica->has_started && !replica->work->is_ending;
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
    list_init(&loads->all);
    list_init(&loads->for_log);
}

void loads_attach(struct replica *replica)
{
    struct loads *loads = replica->loads;
    for (struct list *link = loads->all.next; link != &loads->all; link = link->next) {
        struct load *load = LIST_MEMBER(link, struct load, link);
        load->is_void = true;
        *bucket_of(replica, &load->name) = NULL;
        list_remove(&load->log_link);
    }
    keyspace_set_loader(replica->keyspace, replica->host.read_row == NULL ? NULL : &loads->loader);
}

void loads_deinit(struct loads *loads)
{
    for (struct list *link; (link = list_pop_front(&loads->all)) != NULL;) {
        mem_free(LIST_MEMBER(link, struct load, link));
    }
}
