/* definitions_serve.c -- the leader of shard 0 proposes forwarded commands, and tells their senders
 * how far they are. Senders repeat their calls, so a new leader needs nothing from the old one.
 */
#include "replica/shard/definitions_internal.h"

#include "base/mem.h"
#include "replica/settings/access.h"

enum {
    CALLERS_MAX = 4096,
    FORGET_AFTER_MS = 2 * SHARD_RETRY_MS,
    PROPOSE_AGAIN_MS = 1000, /* a batch may be dropped during an election */
};

struct caller {
    struct list link;
    uint64_t request;
    uint64_t heard_ms;
    uint64_t propose_ms;
    bool wants_answer; /* it has called since the last one */
    bool has_reply;
    bool lacks_password;
    char address[LIMIT_ADDRESS_BYTES];
};

static void forget(struct caller *caller)
{
    list_remove(&caller->link);
    mem_free(caller);
}

void definitions_forget_callers(struct definitions *definitions)
{
    for (struct list *link; (link = list_pop_front(&definitions->callers)) != NULL;) {
        mem_free(LIST_MEMBER(link, struct caller, link));
    }
}

/* Adds the caller if it is new. NULL: there are too many. */
static struct caller *find_caller(struct list *callers, uint64_t request)
{
    uint32_t count = 0;
    for (struct list *link = callers->next; link != callers; link = link->next, count++) {
        if (LIST_MEMBER(link, struct caller, link)->request == request) {
            return LIST_MEMBER(link, struct caller, link);
        }
    }
    if (count == CALLERS_MAX) {
        return NULL;
    }
    struct caller *caller = mem_alloc_zeroed(1, sizeof(*caller));
    caller->request = request;
    list_push_back(callers, &caller->link);
    return caller;
}

void definitions_receive_call(struct replica *replica, const struct shard_message *message)
{
    struct definition_call call;
    if (replica->shards->state.number != SHARD_FIRST ||
        !definition_call_decode(message->body, &call)) {
        return;
    }
    struct caller *caller = find_caller(&replica->shards->definitions->callers, call.request);
    if (caller == NULL) {
        return;
    }
    memcpy(caller->address, message->address, sizeof(caller->address));
    caller->heard_ms = replica->now_ms;
    caller->wants_answer = true;
    /* Anybody may be the default user on such a node, which may run version 0.3.0. */
    caller->lacks_password = !message->has_password &&
                             replica->access->cluster.rules.has_password &&
                             slice_equals(call.user, SLICE_LITERAL("default"));
    if (call.words.size > 0 && !caller->has_reply && !caller->lacks_password &&
        replica->now_ms >= caller->propose_ms &&
        replica_unanswered_bytes(replica) < LIMIT_UNANSWERED_BYTES) {
        caller->propose_ms = replica->now_ms + PROPOSE_AGAIN_MS;
        definitions_propose(replica, &call);
    }
}

static uint32_t find_lacking(const struct replica *replica, uint64_t version)
{
    for (uint32_t i = SHARD_FIRST + 1; i < LIMIT_SHARDS; i++) {
        const struct shard_status *status = shards_status(replica, i);
        if (replica->shards->catalog->shards[i].exists &&
            (status == NULL || status->definitions < version)) {
            return i;
        }
    }
    return SHARD_NONE;
}

/* Returns whether the caller needs no further answer. */
static bool serve(struct replica *replica, struct caller *caller)
{
    struct definition_answer answer = {.request = caller->request,
                                       .ticket = definitions_next_ticket(replica),
                                       .lacking = SHARD_NONE};
    definitions_find_answer(replica, &answer);
    if (answer.reply.size == 0 && caller->lacks_password) {
        answer.reply = SLICE_LITERAL("-ERR shard 0 has requirepass, and this node has none. Set "
                                     "requirepass on every node of every shard\r\n");
    }
    bool has_reply = answer.reply.size > 0;
    if (has_reply && answer.reply.bytes[0] == '-') {
        answer.version = 0; /* nothing has changed */
    } else if (has_reply) {
        answer.lacking = find_lacking(replica, answer.version);
    }
    bool is_complete = has_reply && answer.lacking == SHARD_NONE;
    if (caller->wants_answer || is_complete || has_reply != caller->has_reply) {
        struct buf *body = &replica->shards->body;
        buf_clear(body);
        definition_answer_encode(&answer, body);
        shard_send_begin(replica, SHARD_MESSAGE_DEFINED, 0, buf_slice(body));
        shard_send_to(replica, caller->address);
    }
    caller->wants_answer = false;
    caller->has_reply = has_reply;
    return is_complete || replica->now_ms >= caller->heard_ms + FORGET_AFTER_MS;
}

void definitions_serve_turn(struct replica *replica)
{
    struct list *callers = &replica->shards->definitions->callers;
    for (struct list *link = callers->next; link != callers;) {
        struct caller *caller = LIST_MEMBER(link, struct caller, link);
        link = link->next;
        if (serve(replica, caller)) {
            forget(caller);
        }
    }
}
