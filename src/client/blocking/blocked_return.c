/* blocked_return.c -- puts back what was popped for a client that gets no reply.
 *
 * Only the client's node knows that the client is gone or has got UNKNOWN, so the pop runs all the
 * same. The node learns its reply by applying the entry, or from the late answer to the call, which
 * stays open. It then sends another write. Between the two, others see the key without the element,
 * and a key that ran empty comes back without its expiry. If this node dies between the two, the
 * element is lost, as in Redis when the server dies.
 *
 * A pop is kept here while its connection has further writes under way. It stays done if a write of
 * the same unanswered pipeline takes effect, so that the result is that of a prefix of the
 * pipeline. It also stays done if the client goes on to change the key, because a deleted list must
 * not come back. The other pops are undone newest first, which restores the order of a list.
 */
#include "base/mem.h"
#include "base/min_max.h"
#include "client/blocking/blocked_client.h"
#include "client/executor_internal.h"
#include "client/forward/forward.h"
#include "client/forward/forward_return.h"
#include "client/request/transport.h"
#include "replica/call/calls.h"
#include "wire/reply_reader.h"

enum { RETRY_MS = 20, ELEMENT_OVERHEAD_BYTES = 16 };

enum pop_state {
    POP_AWAITED, /* its call has no answer yet */
    POP_KEPT,
    POP_RETURNING, /* its call pushes the last elements back */
};

/* A pop that may be undone. */
struct lost_pop {
    struct list link;
    enum pop_state state;
    uint64_t sender;
    const struct data_transport *transport;
    const struct command *command;
    struct command_wait wait;
    uint32_t database;
    struct slice *arguments;
    uint32_t arguments_count;
    uint64_t changed_token; /* POP_AWAITED: of the connection's last write that may change a key */
    bool knows_reply;       /* POP_AWAITED: the reply is known, but the outcome is not */
    struct buf reply;
    struct buf popped; /* slices of reply: the key, and then what has not been put back yet */
    struct open_call *call;
    struct open_call *fetch; /* POP_AWAITED: asks for the next piece of a large reply */
    struct return_lock lock;
    uint64_t reply_hash;
    uint32_t sent_count; /* of those slices, in that call */
    uint64_t sent_ms;
};

static uint32_t count_popped(const struct lost_pop *pop)
{
    return (uint32_t)(buf_size(&pop->popped) / sizeof(struct slice));
}

static const struct slice *popped_of(const struct lost_pop *pop)
{
    return (const struct slice *)(const void *)pop->popped.bytes;
}

static void forget(struct lost_pop *pop)
{
    list_remove(&pop->link);
    calls_close(pop->call);
    calls_close(pop->fetch);
    calls_close(pop->lock.call);
    calls_close(pop->lock.decision);
    mem_free(pop->arguments);
    buf_deinit(&pop->reply);
    buf_deinit(&pop->popped);
    mem_free(pop);
}

/* ---- Keeping pops ---- */

/* Returns false, and forgets the pop, if the reply is nil or an error. */
static bool take_reply(struct lost_pop *pop)
{
    struct reply_element element;
    size_t consumed = 0;
    for (struct slice reply = buf_slice(&pop->reply);
         reply_read(reply, &element, &consumed) == PARSE_DONE;
         reply = slice_of(reply.bytes + consumed, reply.size - consumed)) {
        if (element.kind == REPLY_KIND_BULK || element.kind == REPLY_KIND_DOUBLE) {
            buf_append(&pop->popped, &element.text, sizeof(element.text));
        }
    }
    calls_close(pop->call);
    pop->call = NULL;
    pop->state = POP_KEPT;
    if (count_popped(pop) < 2) {
        forget(pop);
        return false;
    }
    return true;
}

/* Returns false if the command has popped nothing that can be put back, and never will. */
static bool keep(struct blocked *blocked, struct session *session, const struct completion *done)
{
    const struct command_context *run = done->run;
    struct command_wait wait;
    if (run->command->across == ACROSS_LIST_MOVE ||
        !command_wait_read(run->command, run->arguments, run->arguments_count, &wait) ||
        wait.type == VALUE_TYPE_STREAM) {
        return false;
    }
    struct lost_pop *pop = mem_alloc(sizeof(*pop));
    *pop =
        (struct lost_pop){.sender = done->waiter->sender,
                          .transport = transport_of_completion(done),
                          .command = run->command,
                          .wait = wait,
                          .database = run->database,
                          .arguments = blocked_copy_arguments(run->arguments, run->arguments_count),
                          .arguments_count = run->arguments_count};
    list_push_back(&blocked->lost_pops, &pop->link);
    if (done->state == REQUEST_UNKNOWN) {
        pop->call = pop->transport->take_late_call(session);
    }
    buf_append_slice(&pop->reply,
                     pop->call == NULL ? request_reply(done) : forward_late_reply(session));
    pop->knows_reply = buf_size(&pop->reply) > 0;
    return pop->call != NULL || take_reply(pop);
}

/* Whether a write may change a key of a pop. Another blocking command only takes elements. */
static bool may_change(const struct lost_pop *pop, const struct command_context *run)
{
    const struct command *command = run->command;
    if ((command->flags & COMMAND_FLAG_BLOCKING) != 0 || command_has(command, TRAIT_BROADCAST)) {
        return false;
    }
    bool names_key = command->first_key == 0; /* transactions, scripts and FLUSHALL may */
    for (uint32_t i = 0; i < pop->wait.keys_count && !names_key; i++) {
        for (uint32_t j = 1; j < run->arguments_count && !names_key; j++) {
            names_key = slice_equals(run->arguments[j], pop->arguments[pop->wait.keys_first + i]);
        }
    }
    return names_key;
}

void blocked_note_write(struct executor *executor, struct session *session,
                        const struct completion *done)
{
    const struct command_context *run = done->run;
    struct list *pops = &executor->blocked->lost_pops;
    const bool is_open = session != NULL && session->is_open;
    const struct data_transport *transport = transport_of_completion(done);
    const bool is_unknown = done->state == REQUEST_UNKNOWN && transport->take_late_call != NULL;
    if ((done->state != REQUEST_RAN && !is_unknown) || run->command->class != COMMAND_CLASS_WRITE) {
        return;
    }
    /* XREADGROUP creates its consumer even if it finds nothing. */
    if ((run->command->flags & COMMAND_FLAG_BLOCKING) != 0 &&
        !command_has(run->command, TRAIT_CHANGES_GROUPS) &&
        (run->miss != COMMAND_MISS_NONE ||
         ((!is_open || is_unknown) && keep(executor->blocked, session, done)))) {
        return;
    }
    for (struct list *link = pops->next; link != pops;) {
        struct lost_pop *pop = LIST_MEMBER(link, struct lost_pop, link);
        link = link->next;
        if (pop->sender != done->waiter->sender ||
            ((is_open || transport->holds_writes_after_pop) && !may_change(pop, run))) {
            continue;
        }
        if (pop->state == POP_AWAITED) { /* the pop may yet run after this write */
            uint64_t token = is_unknown ? UINT64_MAX : done->token;
            pop->changed_token = max_u64(pop->changed_token, token);
        } else if (pop->state == POP_KEPT) {
            forget(pop);
        }
    }
}

/* ---- Putting back ---- */

/* Makes the command that puts back the last of the remaining elements, and sets sent_count. Lists
 * get the last popped element first. A member that was added meanwhile keeps its new score. */
static uint32_t make_undo(struct lost_pop *pop, struct slice *out)
{
    const enum command_undo undo =
        command_wait_undo(pop->command, pop->arguments, pop->arguments_count);
    const bool has_scores = undo == COMMAND_UNDO_MEMBERS;
    const struct slice *popped = popped_of(pop);
    uint32_t left = count_popped(pop) - 1;
    uint32_t count = 0;
    out[count++] = slice_of_string(has_scores                  ? "ZADD"
                                   : undo == COMMAND_UNDO_HEAD ? "LPUSH"
                                                               : "RPUSH");
    out[count++] = popped[0];
    if (has_scores) {
        out[count++] = SLICE_LITERAL("NX");
    }
    for (size_t bytes = 0; left > 0 && (bytes < LIMIT_ENTRY_BYTES_SOFT || (has_scores && left % 2));
         left--) {
        out[count++] = popped[left];
        bytes += popped[left].size + ELEMENT_OVERHEAD_BYTES;
    }
    pop->sent_count = count_popped(pop) - 1 - left;
    return count;
}

static void drop_sent(struct lost_pop *pop)
{
    buf_truncate(&pop->popped, (count_popped(pop) - pop->sent_count) * sizeof(struct slice));
}

static void put_back(struct replica *replica, struct lost_pop *pop)
{
    struct slice *arguments = mem_alloc((count_popped(pop) + (size_t)2) * sizeof(*arguments));
    while (count_popped(pop) > 1 && pop->call == NULL) {
        uint32_t count = make_undo(pop, arguments);
        pop->call = pop->state == POP_RETURNING
                        ? forward_return_push(replica, pop->database, arguments, count, &pop->lock)
                        : pop->transport->put_back(replica, pop->database, arguments, count);
        if (pop->call == NULL) {
            drop_sent(pop);
        } else { /* the remaining elements follow by calls too, which keeps their order */
            pop->state = POP_RETURNING;
            pop->sent_ms = replica_now_ms(replica);
        }
    }
    mem_free(arguments);
    if (pop->call == NULL) {
        forget(pop);
    }
}

/* A large reply comes in pieces, and begins again if another node answers. */
static bool take_late_answer(struct replica *replica, struct lost_pop *pop,
                             const struct call_answer *answer)
{
    const struct call_answer *piece = pop->fetch == NULL ? answer : calls_answer(pop->fetch);
    if (piece == NULL) {
        return false;
    }
    if (piece->outcome != CALL_DONE || (piece->replies.size == 0 && !pop->knows_reply) ||
        (pop->changed_token != 0 && answer->token <= pop->changed_token)) {
        forget(pop);
        return false;
    }
    if (pop->knows_reply) {
        return take_reply(pop);
    }
    if (piece == answer || piece->whole_hash != pop->reply_hash) {
        buf_clear(&pop->reply);
    }
    buf_append_slice(&pop->reply, piece->replies);
    pop->reply_hash = piece->whole_hash;
    const bool is_whole = buf_size(&pop->reply) >= piece->whole_size;
    calls_close(pop->fetch);
    pop->fetch = is_whole ? NULL : calls_open(replica, calls_shard(pop->call), true, NULL);
    if (!is_whole) {
        calls_send(replica, pop->fetch,
                   &(struct call){.kind = CALL_READ,
                                  .flags = CALL_FETCHES,
                                  .lock = calls_number(pop->call),
                                  .decision = CALL_RUN,
                                  .token = buf_size(&pop->reply),
                                  .request = pop->reply_hash},
                   CALLS_NO_DEADLINE);
    }
    return is_whole && take_reply(pop);
}

/* Returns whether the pop is still there, and has no call any more. */
static bool take_answer(struct replica *replica, struct lost_pop *pop)
{
    const struct call_answer *answer = calls_answer(pop->call);
    if (answer == NULL) {
        return false;
    }
    if (pop->state == POP_AWAITED) {
        return take_late_answer(replica, pop, answer);
    }
    forward_return_unlock(replica, &pop->lock);
    /* A push that may have taken effect is not repeated. */
    if (answer->outcome == CALL_DONE || answer->outcome == CALL_LOST ||
        answer->outcome == CALL_UNKNOWN) {
        drop_sent(pop);
    } else if (replica_now_ms(replica) < pop->sent_ms + RETRY_MS) {
        return false; /* the heartbeats for the open call cause further turns */
    } else if (answer->outcome == CALL_LOCKED) {
        forward_return_lock(replica, popped_of(pop)[0], &pop->lock);
    }
    calls_close(pop->call);
    pop->call = NULL;
    return true;
}

void blocked_give_back(struct executor *executor)
{
    struct list *pops = &executor->blocked->lost_pops;
    uint64_t sender = 0;
    bool has_writes = false;
    for (struct list *link = pops->previous; link != pops;) {
        struct lost_pop *pop = LIST_MEMBER(link, struct lost_pop, link);
        link = link->previous;
        if ((pop->call != NULL && !take_answer(executor->replica, pop)) ||
            (pop->lock.call != NULL && calls_answer(pop->lock.call) == NULL)) {
            continue;
        }
        if (pop->sender != sender) {
            sender = pop->sender;
            has_writes = replica_holds_write_of(executor->replica, sender) ||
                         forward_holds_write_of(executor, sender);
        }
        if (!has_writes || pop->state == POP_RETURNING) {
            put_back(executor->replica, pop);
        }
    }
}

bool blocked_is_giving_back(const struct blocked *blocked)
{
    const struct list *pops = &blocked->lost_pops;
    for (struct list *link = pops->next; link != pops; link = link->next) {
        if (LIST_MEMBER(link, struct lost_pop, link)->state != POP_AWAITED) {
            return true;
        }
    }
    return false;
}

void blocked_forget_pops(struct blocked *blocked)
{
    for (struct list *link = blocked->lost_pops.next; link != &blocked->lost_pops;) {
        struct lost_pop *pop = LIST_MEMBER(link, struct lost_pop, link);
        link = link->next;
        if (pop->transport == &direct_transport && pop->state == POP_KEPT) {
            forget(pop);
        }
    }
}

void blocked_drop_pops(struct blocked *blocked)
{
    for (struct list *link; (link = list_pop_front(&blocked->lost_pops)) != NULL;) {
        forget(LIST_MEMBER(link, struct lost_pop, link));
    }
}
