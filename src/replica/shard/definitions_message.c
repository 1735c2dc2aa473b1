/* definitions_message.c -- both ends of the DEFINE messages, by which version 0.3.0 takes a command
 * to shard 0. definitions_go_by_call says when this version sends them too.
 *
 * The sender first asks for a ticket, and then repeats its command until an answer has the reply.
 * The log ignores the duplicates (definitions_run.c), so the leader keeps no state.
 */
#include "replica/shard/definitions_internal.h"

#include "replica/call/calls.h"

void definitions_send_message(struct replica *replica, struct definition_request *request)
{
    enum { BYTES_PER_MS = 64 * 1024 };
    struct definition_call call = {
        .request = request->id, .ticket = request->ticket, .node = calls_origin(replica).node};
    if (request->ticket != 0) {
        call.user = buf_slice(&request->user);
        call.words = buf_slice(&request->command);
        request->may_have_run = true;
    }
    struct buf body = {0};
    definition_call_encode(&call, &body);
    shard_send_begin(replica, SHARD_MESSAGE_DEFINE, SHARD_FIRST, buf_slice(&body));
    shard_send_to_leader(replica, SHARD_FIRST, request->attempts++);
    request->due_ms = replica->now_ms + SHARD_RESEND_MS + shard_lag_ms(replica, SHARD_FIRST, NULL) +
                      call.words.size / BYTES_PER_MS;
    buf_deinit(&body);
}

void definitions_receive_answer(struct replica *replica, struct slice body)
{
    struct list *requests = &replica->shards->definitions->requests;
    struct definition_answer answer;
    if (!definition_answer_decode(body, &answer)) {
        return;
    }
    for (struct list *link = requests->next; link != requests; link = link->next) {
        struct definition_request *request = LIST_MEMBER(link, struct definition_request, link);
        if (request->id != answer.request || buf_size(&request->reply) > 0) {
            continue;
        }
        if (request->ticket == 0) {
            request->ticket = answer.ticket;
            request->attempts--; /* to the same node again */
            request->due_ms = 0;
        } else if (answer.reply.size > 0) {
            definitions_note_reply(request, answer.reply, answer.version);
        }
    }
}

void definitions_receive_call(struct replica *replica, const struct shard_message *message)
{
    struct definition_call call;
    if (replica->shards->state.number != SHARD_FIRST ||
        !definition_call_decode(message->body, &call)) {
        return;
    }
    struct definition_answer answer = {
        .request = call.request, .ticket = definitions_next_ticket(replica), .lacking = SHARD_NONE};
    definitions_find_answer(replica, &answer);
    if (answer.reply.size > 0 && answer.reply.bytes[0] == '-') {
        answer.version = 0; /* nothing has changed */
    } else if (answer.reply.size > 0) {
        answer.lacking = definitions_find_lacking(replica, answer.version, SHARD_FIRST);
    } else if (!message->has_password && definitions_need_password(replica, call.user)) {
        answer.reply = SLICE_LITERAL("-" DEFINITIONS_NO_PASSWORD "\r\n");
    } else if (call.words.size > 0 && replica_unanswered_bytes(replica) < LIMIT_UNANSWERED_BYTES) {
        definitions_propose(replica, &call);
    }
    struct buf *body = &replica->shards->body;
    buf_clear(body);
    definition_answer_encode(&answer, body);
    shard_send_begin(replica, SHARD_MESSAGE_DEFINED, 0, buf_slice(body));
    shard_send_to(replica, message->address);
}
