/* blocked_return.c -- puts back what was popped for a client that gets no reply.
 *
 * Only the client's node knows that the client is gone, so it cannot change what the entry does. It
 * proposes another entry instead. Between the two, others see the key without the element, and a
 * key that ran empty comes back without its expiry. If this node dies between the two, the element
 * is lost, as in Redis when the server dies.
 *
 * The result must be that of some prefix of the connection's commands. So a pop is kept here while
 * a batch holds further writes of its connection, and it stays done if one of them takes effect.
 * The others are undone newest first, which restores the order of a list.
 */
#include "base/assert.h"
#include "base/mem.h"
#include "client/blocking/blocked.h"
#include "client/executor_internal.h"
#include "client/forward/forward.h"
#include "command/command_wait.h"
#include "wire/reply_reader.h"

/* A pop that may be undone. */
struct lost_pop {
    struct list link;
    uint64_t sender;
    struct session *forwarded; /* whose queue puts it back; NULL: this shard's log does */
    uint32_t database;
    enum command_undo undo;
    struct buf reply;
};

/* The bulk strings of a reply: the key, then what was popped. */
struct popped {
    struct slice *slices;
    uint32_t count;
    uint32_t capacity;
};

static void read_popped(struct slice reply, struct popped *popped)
{
    struct reply_element element;
    size_t consumed = 0;
    while (reply_read(reply, &element, &consumed) == PARSE_DONE) {
        reply = slice_of(reply.bytes + consumed, reply.size - consumed);
        if (element.kind != REPLY_KIND_BULK) {
            continue;
        }
        if (popped->count == popped->capacity) {
            popped->capacity = popped->capacity == 0 ? 16 : popped->capacity * 2;
            popped->slices =
                mem_realloc(popped->slices, popped->capacity * sizeof(*popped->slices));
        }
        popped->slices[popped->count++] = element.text;
    }
}

static void send_back(struct executor *executor, const struct lost_pop *pop,
                      const struct slice *arguments, uint32_t count)
{
    if (pop->forwarded != NULL) {
        forward_push_owed(pop->forwarded, pop->database, arguments, count);
    } else {
        replica_write_owed(executor->replica, pop->database, arguments, count);
    }
}

/* Pushed back one by one, the last that was popped goes first. */
static void return_elements(struct executor *executor, const struct lost_pop *pop,
                            const struct popped *popped)
{
    uint32_t left = popped->count - 1;
    struct slice *arguments = mem_alloc((left + (size_t)2) * sizeof(*arguments));
    arguments[0] = slice_of_string(pop->undo == COMMAND_UNDO_HEAD ? "LPUSH" : "RPUSH");
    arguments[1] = popped->slices[0];
    while (left > 0) {
        uint32_t count = 2;
        for (size_t bytes = 0; left > 0 && bytes < LIMIT_ENTRY_BYTES_SOFT; left--) {
            arguments[count++] = popped->slices[left];
            bytes += popped->slices[left].size;
        }
        send_back(executor, pop, arguments, count);
    }
    mem_free(arguments);
}

/* Members with their scores; one that was added anew meanwhile keeps its new score. */
static void return_members(struct executor *executor, const struct lost_pop *pop,
                           const struct popped *popped)
{
    for (uint32_t i = 1; i + 1 < popped->count; i += 2) {
        struct slice arguments[] = {SLICE_LITERAL("ZADD"), popped->slices[0], SLICE_LITERAL("NX"),
                                    popped->slices[i + 1], popped->slices[i]};
        send_back(executor, pop, arguments, sizeof(arguments) / sizeof(arguments[0]));
    }
}

static void forget(struct lost_pop *pop)
{
    list_remove(&pop->link);
    buf_deinit(&pop->reply);
    mem_free(pop);
}

static enum command_undo find_undo(const struct command *command, const struct slice *arguments,
                                   uint32_t arguments_count, struct slice reply)
{
    struct popped popped = {.count = 0};
    read_popped(reply, &popped);
    mem_free(popped.slices);
    return popped.count < 2 /* an error, or what BLMOVE moved */
               ? COMMAND_UNDO_NOTHING
               : command_wait_undo(command, arguments, arguments_count);
}

/* Returns false if the command has popped nothing that can be put back. */
static bool keep(struct blocked *blocked, uint64_t sender, const struct command_context *run)
{
    enum command_undo undo =
        find_undo(run->command, run->arguments, run->arguments_count, buf_slice(run->reply->out));
    if (undo == COMMAND_UNDO_NOTHING) {
        return false;
    }
    struct lost_pop *pop = mem_alloc(sizeof(*pop));
    *pop = (struct lost_pop){.sender = sender, .database = run->database, .undo = undo};
    list_init(&pop->link);
    buf_append_slice(&pop->reply, buf_slice(run->reply->out));
    list_push_back(&blocked->lost_pops, &pop->link);
    return true;
}

void blocked_note_applied(struct blocked *blocked, const struct applied_command *command)
{
    const struct command_context *run = &command->run;
    if (command->waiter == NULL || run->command->class != COMMAND_CLASS_WRITE) {
        return;
    }
    const struct session *session = command->waiter->client;
    uint64_t sender = command->waiter->sender;
    /* XREADGROUP creates its consumer even if it finds nothing. */
    if ((run->command->flags & COMMAND_FLAG_BLOCKING) != 0 &&
        run->command->id != COMMAND_XREADGROUP) {
        bool is_heard = session != NULL && session->is_open;
        if (run->miss != COMMAND_MISS_NONE || (!is_heard && keep(blocked, sender, run))) {
            return;
        }
    }
    for (struct list *link = blocked->lost_pops.next; link != &blocked->lost_pops;) {
        struct lost_pop *pop = LIST_MEMBER(link, struct lost_pop, link);
        link = link->next;
        if (pop->sender == sender) {
            forget(pop);
        }
    }
}

static void put_back(struct executor *executor, const struct lost_pop *pop)
{
    struct popped popped = {.count = 0};
    read_popped(buf_slice(&pop->reply), &popped);
    ASSERT(popped.count >= 2);
    if (pop->undo == COMMAND_UNDO_MEMBERS) {
        return_members(executor, pop, &popped);
    } else {
        return_elements(executor, pop, &popped);
    }
    mem_free(popped.slices);
}

void blocked_give_back(struct executor *executor)
{
    struct list *pops = &executor->blocked->lost_pops;
    uint64_t sender = 0;
    bool has_writes = false;
    for (struct list *link = pops->previous; link != pops;) {
        struct lost_pop *pop = LIST_MEMBER(link, struct lost_pop, link);
        link = link->previous;
        if (pop->sender != sender) {
            sender = pop->sender;
            has_writes = replica_holds_write_of(executor->replica, sender);
        }
        if (!has_writes) {
            put_back(executor, pop);
            forget(pop);
        }
    }
}

void blocked_give_back_forwarded(struct session *session, const struct command *command,
                                 const struct command_arguments *arguments, struct slice reply)
{
    struct lost_pop pop = {.forwarded = session,
                           .database = arguments->database,
                           .undo = find_undo(command, arguments->slices, arguments->count, reply)};
    if (pop.undo != COMMAND_UNDO_NOTHING) {
        buf_append_slice(&pop.reply, reply);
        put_back(session->executor, &pop);
        buf_deinit(&pop.reply);
    }
}

void blocked_forget_pops(struct blocked *blocked)
{
    struct list *link;
    while ((link = list_pop_front(&blocked->lost_pops)) != NULL) {
        forget(LIST_MEMBER(link, struct lost_pop, link));
    }
}
