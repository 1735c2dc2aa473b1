/* inbox.c -- see inbox.h. */
#include "replica/write/inbox.h"

#include "base/mem.h"
#include "replica/replica_internal.h"

enum {
    /* Followers' batches held for the next entries: more are refused and come again. */
    INBOX_BYTES_MAX = 64 * 1024 * 1024,
};

void inbox_drop(struct inbox *inbox, struct inbox_batch *batch)
{
    list_remove(&batch->link);
    inbox->bytes -= batch->commands.size;
    mem_free(batch);
}

void inbox_deinit(struct inbox *inbox)
{
    while (!list_is_empty(&inbox->batches)) {
        inbox_drop(inbox, LIST_MEMBER(inbox->batches.next, struct inbox_batch, link));
    }
}

static void refuse(struct replica *replica, uint64_t to, const struct batch_header *header)
{
    struct peer_message message = {
        .type = PEER_MESSAGE_FORWARD_REFUSED, .from = replica->self, .to = to};
    message.forward_refused = (struct peer_forward_refused){header->incarnation, header->sequence,
                                                            replica->status.leader};
    outbox_add_message(&replica->outbox, &message);
}

static struct inbox_batch *batch_at(struct list *link)
{
    return LIST_MEMBER(link, struct inbox_batch, link);
}

/* A follower's writes must not time out behind the backlog of another follower. */
static void insert_fairly(struct inbox *inbox, struct inbox_batch *batch)
{
    struct list *end = &inbox->batches;
    struct list *before = end->previous;
    while (before != end->next && batch_at(before)->header.origin != batch->header.origin) {
        before = before->previous;
    }
    batch->rank = (before == end ? 0 : batch_at(before)->rank) + batch->commands.size;
    while (before->next != end && batch_at(before->next)->rank <= batch->rank) {
        before = before->next;
    }
    list_push_back(before->next, &batch->link);
}

void inbox_receive(struct replica *replica, uint64_t from, const struct peer_forward *forward)
{
    struct inbox *inbox = &replica->inbox;
    const struct batch_header *header = &forward->header;
    uint64_t arguments_count = 0;
    bool is_sound = header->origin == from &&
                    batch_validate(header, forward->commands, &arguments_count) == RESULT_OK;
    if (!is_sound) {
        return; /* a correct peer never sends it; there is nobody to answer */
    }
    replica_note_mark(replica, forward->mark);
    if (replica->status.role != RAFT_LEADER || inbox->bytes > INBOX_BYTES_MAX) {
        refuse(replica, from, header);
        return;
    }
    /* What is in the log of this term already is not appended again, and a gap not at all: so
     * resending costs the log nothing. What decides is still the judgement at apply. */
    sequences_raise(&inbox->accepted, &replica->sequences);
    switch (
        sequences_take(&inbox->accepted, header->origin, header->incarnation, header->sequence)) {
    case SEQUENCE_NEXT:
        break;
    case SEQUENCE_REPEAT:
        raft_announce_commit(replica->raft, from, replica->status.last_index);
        return;
    case SEQUENCE_GAP:
    case SEQUENCE_STRANGER:
        refuse(replica, from, header);
        return;
    }
    size_t size = forward->commands.size;
    struct inbox_batch *batch = mem_alloc(sizeof(*batch) + size);
    batch->header = *header;
    batch->arguments_count = arguments_count;
    batch->commands = slice_of(batch + 1, size);
    if (size > 0) {
        memcpy(batch + 1, forward->commands.bytes, size);
    }
    list_init(&batch->link);
    insert_fairly(inbox, batch);
    raft_announce_commit(replica->raft, from, replica->status.last_index + 1);
    inbox->bytes += size;
}

void inbox_refuse_all(struct replica *replica)
{
    struct inbox *inbox = &replica->inbox;
    while (!list_is_empty(&inbox->batches)) {
        struct inbox_batch *batch = LIST_MEMBER(inbox->batches.next, struct inbox_batch, link);
        refuse(replica, batch->header.origin, &batch->header);
        inbox_drop(inbox, batch);
    }
}
