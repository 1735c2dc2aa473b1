/* sequencer.c -- see sequencer.h. */
#include "replica/call/sequencer.h"

#include "base/assert.h"
#include "base/mem.h"
#include "replica/call/calls_internal.h"
#include "replica/call/decisions.h"

/* The FINISH of one participant. */
struct ticket {
    struct list link;
    struct call_name decision;
    uint64_t lock;
    uint64_t token;
    uint64_t catalog;
    uint64_t place;
    uint64_t participants;  /* a bit for each */
    int64_t time_ms;        /* 0: the shard may be below LEVEL_ONE_CLOCK and LEVEL_RECEIPTS */
    struct open_call *call; /* NULL: it has to be sent */
};

static struct ticket *ticket_at(struct list *link)
{
    return LIST_MEMBER(link, struct ticket, link);
}

void sequencer_init(struct sequencer *sequencer)
{
    for (uint32_t i = 0; i < LIMIT_SHARDS; i++) {
        list_init(&sequencer->tickets[i]);
    }
}

static void free_ticket(struct ticket *ticket)
{
    calls_close(ticket->call);
    list_remove(&ticket->link);
    mem_free(ticket);
}

void sequencer_reset(struct replica *replica)
{
    struct calls *calls = replica->calls;
    for (uint32_t i = 0; i < LIMIT_SHARDS; i++) {
        for (struct list *link; (link = list_pop_front(&calls->sequencer.tickets[i])) != NULL;) {
            free_ticket(ticket_at(link));
        }
    }
    for (struct call_record *record = NULL;
         (record = call_table_next(&calls->decisions, record)) != NULL;) {
        ((struct decision_record *)record)->is_sent = false;
    }
    buf_deinit(&calls->sequencer.receipt);
    calls->sequencer.busy_shards = calls->sequencer.term = 0;
}

bool sequencer_find_previous(const struct call *finish, struct call_name *out)
{
    struct bytes_reader reader = bytes_reader_of(finish->keys);
    out->origin.node = bytes_get_u64(&reader);
    out->origin.incarnation = bytes_get_varint(&reader);
    out->number = bytes_get_varint(&reader);
    return !reader.bad;
}

/* ---- Sending ---- */

/* All earlier decisions have their tickets, so a shard without any has confirmed them. */
static struct slice make_receipt(struct replica *replica, uint32_t to, const struct ticket *ticket)
{
    struct sequencer *sequencer = &replica->calls->sequencer;
    struct buf *out = &sequencer->receipt;
    buf_clear(out);
    if (ticket->time_ms == 0) {
        return slice_of(NULL, 0);
    }
    bytes_put_varint(out, shards_replacement(replica, replica->shards->state.number).generation);
    bytes_put_varint(out, ticket->place);
    bytes_put_varint(out, ticket->participants);
    for (uint64_t shards = sequencer->busy_shards; shards != 0; shards &= shards - 1) {
        const uint32_t shard = (uint32_t)__builtin_ctzll(shards);
        const uint64_t oldest = ticket_at(sequencer->tickets[shard].next)->token;
        if (shard != to && oldest <= ticket->token) {
            bytes_put_varint(out, shard);
            bytes_put_varint(out, ticket->token - oldest);
        }
    }
    return buf_slice(out);
}

static void send_ticket(struct replica *replica, uint32_t shard, struct ticket *ticket)
{
    struct buf *previous = call_scratch(replica);
    if (call_map_target(replica, shard) == 0) {
        return;
    }
    if (ticket->link.previous != &replica->calls->sequencer.tickets[shard]) {
        const struct ticket *earlier = ticket_at(ticket->link.previous);
        bytes_put_u64(previous, earlier->decision.origin.node);
        bytes_put_varint(previous, earlier->decision.origin.incarnation);
        bytes_put_varint(previous, earlier->lock);
    }
    calls_close(ticket->call);
    ticket->call = calls_open(replica, shard, false, NULL);
    calls_send(replica, ticket->call,
               &(struct call){.kind = CALL_FINISH,
                              .flags = CALL_IS_SHARED | CALL_IS_BOUNDED,
                              .subject = ticket->decision.origin,
                              .lock = ticket->lock,
                              .token = ticket->token,
                              .keys = buf_slice(previous),
                              .time_ms = ticket->time_ms,
                              .receipt = make_receipt(replica, shard, ticket)},
               CALLS_NO_DEADLINE);
}

static void issue_tickets(struct replica *replica, struct decision_record *record)
{
    struct sequencer *sequencer = &replica->calls->sequencer;
    struct decision decision;
    const bool is_found = decisions_find(replica, &record->record.name, &decision);
    ASSERT(is_found);
    struct bytes_reader participants = bytes_reader_of(decision.participants);
    struct slice bytes;
    struct call finish;
    uint64_t shards = 0;
    for (uint32_t shard; decisions_next_participant(&participants, &shard, &bytes);) {
        shards |= UINT64_C(1) << shard;
    }
    participants = bytes_reader_of(decision.participants);
    record->is_sent = true;
    record->unconfirmed_count = 0;
    for (uint32_t shard; decisions_next_participant(&participants, &shard, &bytes) &&
                         call_decode(bytes, &finish);) {
        struct ticket *ticket = mem_alloc(sizeof(*ticket));
        *ticket = (struct ticket){.decision = record->record.name,
                                  .lock = finish.lock,
                                  .token = decision.token,
                                  .catalog = decision.catalog,
                                  .place = record->place,
                                  .participants = shards,
                                  .time_ms = finish.time_ms};
        list_push_back(&sequencer->tickets[shard], &ticket->link);
        sequencer->busy_shards |= UINT64_C(1) << shard;
        record->unconfirmed_count++;
        send_ticket(replica, shard, ticket);
    }
}

static bool is_new(struct list *link)
{
    const struct decision_record *record = LIST_MEMBER(link, struct decision_record, record.link);
    return record->is_shared && !record->is_sent;
}

static void issue_new_tickets(struct replica *replica)
{
    struct list *records = &replica->calls->decisions.records;
    struct list *first = records;
    while (first->previous != records && is_new(first->previous)) {
        first = first->previous;
    }
    for (; first != records; first = first->next) {
        issue_tickets(replica, LIST_MEMBER(first, struct decision_record, record.link));
    }
}

/* ---- Answers ---- */

static void confirm(struct replica *replica, struct ticket *ticket)
{
    struct decision_record *record =
        (struct decision_record *)call_table_find(&replica->calls->decisions, &ticket->decision);
    if (record != NULL && --record->unconfirmed_count == 0) {
        call_recovery_forget(replica, &record->record, true);
    }
    free_ticket(ticket);
}

/* A shard leaves the catalog only without slots, and so without locks. */
static bool is_finished(const struct replica *replica, uint32_t shard, const struct ticket *ticket)
{
    if (call_map_target(replica, shard) == 0) {
        return replica->shards->catalog->version >= ticket->catalog;
    }
    const struct call_answer *answer = calls_answer(ticket->call);
    return answer != NULL && answer->outcome == CALL_DONE;
}

static bool has_failed(const struct ticket *ticket)
{
    const struct call_answer *answer = calls_answer(ticket->call);
    return ticket->call == NULL || (answer != NULL && answer->outcome != CALL_DONE);
}

static void follow_tickets(struct replica *replica, uint32_t shard)
{
    struct sequencer *sequencer = &replica->calls->sequencer;
    struct list *tickets = &sequencer->tickets[shard];
    struct list *link = tickets->next;
    while (link != tickets && is_finished(replica, shard, ticket_at(link))) {
        link = link->next;
        confirm(replica, ticket_at(link->previous));
    }
    if (link == tickets) {
        sequencer->busy_shards &= ~(UINT64_C(1) << shard);
    } else if (has_failed(ticket_at(link))) {
        for (; link != tickets; link = link->next) {
            if (has_failed(ticket_at(link))) {
                send_ticket(replica, shard, ticket_at(link));
            }
        }
    }
}

void sequencer_turn(struct replica *replica)
{
    struct sequencer *sequencer = &replica->calls->sequencer;
    if (sequencer->term == 0 && replica->calls->decisions.count == 0) {
        return;
    }
    if (sequencer->term != 0 && sequencer->term != replica->status.term) {
        sequencer_reset(replica);
    }
    for (uint64_t shards = sequencer->busy_shards; shards != 0; shards &= shards - 1) {
        follow_tickets(replica, (uint32_t)__builtin_ctzll(shards));
    }
    if (shards_is_leading(replica)) {
        sequencer->term = replica->status.term;
        issue_new_tickets(replica);
    }
}
