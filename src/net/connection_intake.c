/* connection_intake.c -- limits the memory of large requests that are arriving.
 *
 * Backpressure (client/backpressure.h) holds a write only once all of it has arrived. Hundreds of
 * large writes would exhaust a small node that way. While they fill their budget, the node
 * therefore leaves further large requests in their sockets, and reads them later.
 *
 * A request is charged for the bytes that it holds, and for those that it will receive in the next
 * seconds at its recent speed. A steady sender thus reserves what it needs to finish, and a stuck
 * one reserves nothing. A charge may rise only while the other requests are within the budget.
 * Otherwise the request returns to the front of the queue. The budget can therefore be exceeded by
 * one request, which lets a request of any size finish.
 *
 * Waiting for a paused sender is useless, so its bytes do not count against the budget. They count
 * against the limit for all clients (client/client_memory.h). If the process is still about to run
 * out of memory, paused senders are closed here. HTTP and NO-EVICT clients are never closed for
 * memory, so further requests wait until those senders finish or time out.
 */
#include <errno.h>

#include "base/logger.h"
#include "base/min_max.h"
#include "client/executor.h"
#include "net/connection_internal.h"
#include "replica/resources/memory_guard.h"

enum {
    FREE_BYTES = 64 * 1024, /* Every connection may read this much without a turn. */
    COUNTED_BYTES_MIN = 4096,
    READ_BYTES_MIN = 16 * 1024,
    REVIEW_MS = 100,
    LOOKAHEAD_REVIEWS = 64,
    /* A sender is slow if SLOW_REVIEWS in a row expect it to need more than FINISH_REVIEWS. */
    SLOW_REVIEWS = 3,
    FINISH_REVIEWS = 16,
    PAUSED_MS = 1000,
    RECENT_PAUSE_MS = 10 * 1000,
    TRICKLE_PART = 4096, /* Progress means recent_bytes >= held_bytes / TRICKLE_PART. */
    MEASURED_EVERY_BYTES = 1024 * 1024,
    RESERVE_BYTES_MAX = 256 * 1024 * 1024,
    WARN_AGAIN_MS = 10 * 1000,
    SLOWED_MS = 60 * 1000,
    /* Slow senders need more memory than waiting writes to keep the node busy. */
    BUDGET_FACTOR = 3,
    /* A request that is still growing is expected to reach this multiple of its known size. */
    GROWTH_FACTOR = 4,
    SMALL_PART = 8, /* A request counts as small up to the budget divided by this. */
    ADMITTED_PART = 16,
    FREE_PART = 4, /* A favored request may take this part of the free memory. */
};

static struct connection *connection_at(struct list *link)
{
    return LIST_MEMBER(link, struct connection, intake.link);
}

/* ---- Accounting ---- */

static uint64_t find_budget(const struct transport *transport)
{
    struct replica *replica = transport->loop->replica;
    return replica == NULL ? INT64_MAX
                           : BUDGET_FACTOR * executor_intake_bytes(executor_of(replica));
}

/* The budget of the admitted requests. Queued ones never take all of it, or none could finish. */
static uint64_t find_admitted_budget(const struct transport *transport)
{
    const uint64_t budget = find_budget(transport);
    return max_u64(minus_u64(budget, transport->intake.charges[INTAKE_QUEUED]),
                   (budget + ADMITTED_PART - 1) / ADMITTED_PART);
}

static bool may_be_favored(const struct connection *connection)
{
    const struct transport *transport = connection->transport;
    if (transport->intake.awaits_memory) {
        return connection->intake.size <= transport->intake.free_bytes / FREE_PART;
    }
    return (transport->intake.lacking_bytes == 0 && transport->intake.recent_pauses > 0) ||
           connection->intake.size <= find_budget(transport) / SMALL_PART;
}

static bool has_budget(const struct connection *connection)
{
    const struct intake *intake = &connection->transport->intake;
    const struct intake_entry *entry = &connection->intake;
    const uint64_t budget = find_admitted_budget(connection->transport);
    if (intake->favored == entry && may_be_favored(connection)) {
        return true;
    }
    if (intake->awaits_memory) {
        return false;
    }
    uint64_t others = intake->charges[INTAKE_ADMITTED];
    others -= entry->state == INTAKE_ADMITTED ? entry->charge : 0;
    /* One huge request must not keep out the small ones for as long as it takes. */
    if (intake->largest != NULL && intake->largest != entry && entry->size <= budget / SMALL_PART) {
        others -= intake->largest->charge;
    }
    /* Only reading shows whether a queued sender has paused. Each recent pause lets one more
     * request exceed the budget, so that a long queue of paused senders drains ever faster. */
    const uint64_t others_count =
        intake->counts[INTAKE_ADMITTED] - (entry->state == INTAKE_ADMITTED);
    return others < budget ||
           (others_count < intake->recent_pauses && intake->lacking_bytes == 0 && budget > 0);
}

static void update_charge(struct connection *connection)
{
    struct intake_entry *entry = &connection->intake;
    const uint64_t soon_bytes = entry->held_bytes + LOOKAHEAD_REVIEWS * entry->recent_bytes;
    const uint64_t charge = entry->state == INTAKE_ADMITTED
                                ? minus_u64(min_u64(entry->size, soon_bytes), FREE_BYTES)
                                : entry->held_bytes;
    connection->transport->intake.charges[entry->state] += charge - entry->charge;
    entry->charge = charge;
}

static void unlink_request(struct connection *connection)
{
    struct intake *intake = &connection->transport->intake;
    struct intake_entry *entry = &connection->intake;
    intake->charges[entry->state] -= entry->charge;
    intake->counts[entry->state] -= entry->state != INTAKE_NONE;
    entry->charge = 0;
    list_remove(&entry->link);
    if (intake->largest == entry) {
        intake->largest = NULL;
    }
    if (intake->favored == entry) {
        intake->favored = NULL;
    }
}

static void move_request(struct connection *connection, enum intake_state state,
                         struct list *successor)
{
    unlink_request(connection);
    list_push_back(successor, &connection->intake.link);
    connection->intake.state = state;
    connection->transport->intake.counts[state]++;
    connection->intake.progress_ms = connection->transport->loop->now_ms;
    update_charge(connection);
    if (state == INTAKE_QUEUED &&
        connection->input.capacity / 3 * 2 > buf_size(&connection->input)) {
        connection_fit_input(connection);
    }
}

static void note_progress(struct connection *connection, uint64_t held_bytes, uint64_t size)
{
    struct intake_entry *entry = &connection->intake;
    struct intake *intake = &connection->transport->intake;
    if (size > entry->size) {
        entry->begun_ms = entry->size == 0 ? connection->transport->loop->now_ms : entry->begun_ms;
        size *= entry->size == 0 ? 1 : GROWTH_FACTOR;
        intake->expected_bytes += size - entry->size;
        entry->size = size;
    }
    if (held_bytes > entry->held_bytes) {
        entry->recent_bytes += held_bytes - entry->held_bytes;
        intake->held_bytes += held_bytes - entry->held_bytes;
        entry->held_bytes = held_bytes;
        if (entry->recent_bytes >= held_bytes / TRICKLE_PART) {
            entry->progress_ms = connection->transport->loop->now_ms;
            if (entry->state == INTAKE_PAUSED) {
                move_request(connection, INTAKE_ADMITTED, &intake->admitted);
            }
        }
    }
    update_charge(connection);
}

/* ---- One connection ---- */

void intake_note_slowed(struct connection *connection)
{
    connection->slowed_until_ms = connection->transport->loop->now_ms + SLOWED_MS;
}

static bool is_slowed(const struct connection *connection)
{
    return connection->transport->loop->now_ms < connection->slowed_until_ms;
}

/* Slowed connections and the others alternate in the queue, so that neither kind starves. */
static struct list *find_queue_successor(const struct connection *connection)
{
    struct list *queued = &connection->transport->intake.queued;
    struct list *first_slowed = queued;
    while (!is_slowed(connection) && first_slowed->previous != queued &&
           is_slowed(connection_at(first_slowed->previous))) {
        first_slowed = first_slowed->previous;
    }
    return first_slowed == queued ? queued : first_slowed->next;
}

/* A favored request that returns to the queue keeps what it has read. Hundreds of them would
 * exhaust the memory, so together they may read only about one budget in RECENT_PAUSE_MS. */
static void delay_favors(struct transport *transport, uint64_t held_bytes)
{
    const uint64_t delay_ms = held_bytes * RECENT_PAUSE_MS / (find_budget(transport) + 1);
    transport->intake.favors_from_ms = transport->loop->now_ms + min_u64(delay_ms, PAUSED_MS);
}

void intake_end(struct connection *connection)
{
    struct intake_entry *entry = &connection->intake;
    if (entry->state != INTAKE_NONE) {
        unlink_request(connection);
        connection->transport->intake.expected_bytes -= entry->size;
        connection->transport->intake.held_bytes -= entry->held_bytes;
        *entry = (struct intake_entry){.link = entry->link, .is_no_evict = entry->is_no_evict};
    }
}

bool intake_admits(struct connection *connection, uint64_t held_bytes, uint64_t size)
{
    struct intake *intake = &connection->transport->intake;
    const struct intake_entry *entry = &connection->intake;
    if (size > 0 && held_bytes >= COUNTED_BYTES_MIN && entry->is_no_evict &&
        intake->awaits_memory) {
        size = max_u64(size, FREE_BYTES); /* Even a short request must wait for its turn. */
    }
    if (size < FREE_BYTES || entry->state == INTAKE_SHORT) {
        intake_end(connection);
    }
    if (size < FREE_BYTES) {
        if (size > 0 && held_bytes >= COUNTED_BYTES_MIN) {
            note_progress(connection, held_bytes, 0);
            move_request(connection, INTAKE_SHORT, &intake->short_requests);
        }
        return true;
    }
    const uint64_t old_charge =
        intake->lacking_bytes > 0 || intake->awaits_memory ? 0 : entry->charge;
    note_progress(connection, held_bytes, size);
    if (entry->state == INTAKE_NONE && list_is_empty(&intake->queued) && has_budget(connection)) {
        move_request(connection, INTAKE_ADMITTED, &intake->admitted);
    } else if (entry->state == INTAKE_NONE) {
        move_request(connection, INTAKE_QUEUED, find_queue_successor(connection));
    } else if (entry->state == INTAKE_ADMITTED && entry->charge > old_charge &&
               !has_budget(connection)) {
        if (intake->favored == entry) {
            delay_favors(connection->transport, held_bytes);
        }
        move_request(connection, INTAKE_QUEUED, intake->queued.next);
    }
    return entry->state != INTAKE_QUEUED;
}

size_t intake_limit_read(const struct connection *connection, size_t bytes)
{
    const struct intake_entry *entry = &connection->intake;
    const bool is_covered = entry->size == 0 ? list_is_empty(&connection->transport->intake.queued)
                                             : entry->charge + FREE_BYTES == entry->size;
    return is_covered ? bytes : min_u64(bytes, max_u64(entry->recent_bytes, READ_BYTES_MIN));
}

bool intake_is_crowded(const struct connection *connection)
{
    const struct transport *transport = connection->transport;
    const uint64_t others = transport->intake.expected_bytes - connection->intake.size;
    return connection->intake.state == INTAKE_QUEUED ||
           (others > 0 && others >= find_budget(transport) / BUDGET_FACTOR);
}

/* ---- The turn ---- */

static void review_speed(struct intake *intake, struct intake_entry *entry, uint64_t now_ms)
{
    entry->recent_bytes /= 2;
    if (entry->held_bytes + FINISH_REVIEWS * entry->recent_bytes >= entry->size) {
        entry->slow_reviews = 0;
    } else if (++entry->slow_reviews >= SLOW_REVIEWS && !intake->awaits_memory) {
        intake->favors_until_ms = now_ms + RECENT_PAUSE_MS;
        intake->favored = intake->favored == entry ? NULL : intake->favored;
    }
}

/* Lowers the charges of senders that have slowed down, and finds those that have paused. */
static void review_charges(struct intake *intake, uint64_t now_ms)
{
    for (struct list *link = intake->admitted.next; link != &intake->admitted;) {
        struct connection *connection = connection_at(link);
        struct intake_entry *entry = &connection->intake;
        link = link->next;
        review_speed(intake, entry, now_ms);
        update_charge(connection);
        if (now_ms - entry->progress_ms >= PAUSED_MS) {
            move_request(connection, INTAKE_PAUSED, &intake->paused);
            intake->favors_until_ms = now_ms + RECENT_PAUSE_MS;
        } else if (intake->largest == NULL || entry->charge > intake->largest->charge) {
            intake->largest = entry;
        }
    }
    intake->recent_pauses = 0;
    for (struct list *link = intake->paused.previous;
         link != &intake->paused &&
         now_ms - connection_at(link)->intake.progress_ms < RECENT_PAUSE_MS;
         link = link->previous) {
        intake->recent_pauses++;
    }
}

static uint64_t count_no_evict_bytes(struct list *senders)
{
    uint64_t bytes = 0;
    for (struct list *link = senders->next; link != senders; link = link->next) {
        const struct intake_entry *entry = &connection_at(link)->intake;
        bytes += entry->is_no_evict ? entry->held_bytes : 0;
    }
    return bytes;
}

/* Measuring reads several files, so it is done only while the requests hold much memory. */
static void measure_memory(struct intake *intake, const struct loop *loop)
{
    intake->lacking_bytes = 0;
    intake->awaits_memory = false;
    if (loop->replica == NULL ||
        intake->held_bytes < memory_guard_clients_bytes_max(loop->replica) / 4 * 3) {
        return;
    }
    const uint64_t reserve = memory_guard_buffer_bytes_max(loop->replica) / 2;
    const uint64_t kept_bytes =
        count_no_evict_bytes(&intake->paused) + count_no_evict_bytes(&intake->short_requests);
    intake->free_bytes = loop_free_bytes(loop);
    intake->lacking_bytes = minus_u64(min_u64(reserve, RESERVE_BYTES_MAX), intake->free_bytes);
    intake->awaits_memory = intake->free_bytes < kept_bytes; /* A complete request is copied. */
}

/* Closes the first senders of the list until they have freed this many bytes. */
static void close_senders(struct intake *intake, struct list *senders, uint64_t bytes)
{
    const uint64_t target_bytes = minus_u64(intake->held_bytes, bytes);
    for (struct list *link = senders->next; link != senders && intake->held_bytes > target_bytes;) {
        struct connection *connection = connection_at(link);
        link = link->next;
        if (connection->intake.is_no_evict) {
            continue;
        }
        const uint64_t now_ms = connection->transport->loop->now_ms;
        if (now_ms >= intake->warn_at_ms) {
            intake->warn_at_ms = now_ms + WARN_AGAIN_MS;
            logger_log(LOGGER_WARNING, "closing clients that stopped in the middle of a request, "
                                       "because the node is running out of memory");
        }
        connection->protocol->on_broken(connection, ETIMEDOUT);
    }
}

static void protect_memory(struct transport *transport)
{
    struct intake *intake = &transport->intake;
    measure_memory(intake, transport->loop);
    if (intake->held_bytes > intake->charges[INTAKE_PAUSED]) { /* Another request is arriving. */
        close_senders(intake, &intake->paused, intake->lacking_bytes);
    }
    /* A few short requests are not the cause. */
    const uint64_t excess =
        minus_u64(intake->charges[INTAKE_SHORT], intake->held_bytes / SMALL_PART);
    close_senders(intake, &intake->short_requests, min_u64(intake->lacking_bytes, excess));
    intake->measured_bytes = intake->held_bytes;
}

static void admit(struct connection *connection)
{
    struct transport *transport = connection->transport;
    move_request(connection, INTAKE_ADMITTED, &transport->intake.admitted);
    connection->active_ms = transport->loop->now_ms; /* The wait is not the client's idle time. */
    connection_want_input(connection, true);
}

static bool is_promising(const struct connection *connection, uint64_t now_ms)
{
    const struct intake_entry *entry = &connection->intake;
    return (connection->transport->intake.awaits_memory ||
            (now_ms - entry->begun_ms < RECENT_PAUSE_MS && entry->slow_reviews < SLOW_REVIEWS)) &&
           may_be_favored(connection);
}

/* If senders pause or are slow, the queue may be full of others like them. New requests then pass
 * it one by one. */
static void favor_newest(struct transport *transport, bool searches)
{
    struct intake *intake = &transport->intake;
    const uint64_t now_ms = transport->loop->now_ms;
    if ((now_ms >= intake->favors_until_ms && !intake->awaits_memory) || intake->favored != NULL ||
        now_ms < intake->favors_from_ms || list_is_empty(&intake->queued) ||
        find_budget(transport) == 0) {
        return;
    }
    struct connection *newest = NULL;
    /* The newest request is not the last one if it has returned to the queue. */
    for (struct list *link = searches ? intake->queued.next : intake->queued.previous;
         link != &intake->queued; link = link->next) {
        struct connection *connection = connection_at(link);
        if ((newest == NULL || connection->intake.begun_ms >= newest->intake.begun_ms) &&
            is_promising(connection, now_ms)) {
            newest = connection;
        }
    }
    if (newest != NULL) {
        admit(newest);
        intake->favored = &newest->intake;
    }
}

void intake_turn(struct transport *transport)
{
    struct intake *intake = &transport->intake;
    const uint64_t now_ms = transport->loop->now_ms;
    const bool is_review_due = now_ms - intake->reviewed_ms >= REVIEW_MS;
    if (is_review_due) {
        intake->reviewed_ms = now_ms;
        review_charges(intake, now_ms);
    }
    if (is_review_due || intake->held_bytes >= intake->measured_bytes + MEASURED_EVERY_BYTES) {
        protect_memory(transport);
    }
    while (!list_is_empty(&intake->queued) && has_budget(connection_at(intake->queued.next))) {
        admit(connection_at(intake->queued.next));
    }
    favor_newest(transport, is_review_due);
}
