/* batch_requeue.c -- see batch_requeue.h. */
#include "replica/write/batch_requeue.h"

#include <string.h>

#include "base/assert.h"
#include "wire/entry_payload.h"

/* Returns the bytes of the next command. */
static struct slice next_command(struct bytes_reader *reader, struct command_arguments *arguments)
{
    const uint8_t *begin = reader->at;
    enum result result = batch_get_command(reader, arguments);
    ASSERT(result == RESULT_OK);
    return slice_of(begin, (size_t)(reader->at - begin));
}

void batches_drop_done(struct batches *batches, struct batch *batch, uint32_t done_count)
{
    if (done_count == batch->commands_count) {
        batches_note_applied(batches, batch);
        batches_remove(batches, batch);
        return;
    }
    struct command_arguments arguments = {0};
    struct bytes_reader reader = bytes_reader_of(buf_slice(&batch->commands));
    size_t bytes = 0;
    for (uint32_t i = 0; i < done_count; i++) {
        bytes += next_command(&reader, &arguments).size;
        batch->arguments_count -= arguments.count;
    }
    command_arguments_deinit(&arguments);
    buf_consume(&batch->commands, bytes);
    batches->bytes -= bytes;
    batch->commands_count -= done_count;
    memmove(batch->waiters, batch->waiters + done_count,
            batch->commands_count * sizeof(*batch->waiters));
    /* The watched command may be done, so the batch must never be reported as dropped. */
    batch->is_owed = batch->is_owed || batch->is_watched;
}

void batches_take_back(struct batches *batches, uint64_t next_sequence)
{
    while (!list_is_empty(&batches->sent)) {
        struct batch *batch = LIST_MEMBER(batches->sent.previous, struct batch, link);
        if (batch->is_given_up && !batch->is_owed) {
            batches_remove(batches, batch);
            continue;
        }
        list_remove(&batch->link);
        list_push_back(batches->queued.next, &batch->link); /* before the first one */
        batch->sequence = 0;
        batches->sent_count--;
    }
    batches->next_sequence = next_sequence;
    batches->window = 1;
}

static uint32_t count_commands_of(const struct batch *batch, const void *client)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < batch->commands_count; i++) {
        count += batch->waiters[i].client == client;
    }
    return count;
}

/* Moves the selected commands from a queued batch to the open one. */
static void move_commands(struct batches *batches, struct batch *batch, batch_selector *selects,
                          void *context)
{
    struct command_arguments arguments = {0};
    struct buf commands = batch->commands;
    struct bytes_reader reader = bytes_reader_of(buf_slice(&commands));
    uint32_t count = batch->commands_count;
    batch->commands = (struct buf){0};
    batch->commands_count = 0;
    for (uint32_t i = 0; i < count; i++) {
        struct slice command = next_command(&reader, &arguments);
        if (selects(context, &batch->waiters[i], command)) {
            batch->arguments_count -= arguments.count;
            batches->bytes -= command.size;
            (void)batches_add_encoded(batches, &batch->waiters[i], command, arguments.count);
        } else {
            buf_append_slice(&batch->commands, command);
            batch->waiters[batch->commands_count++] = batch->waiters[i];
        }
    }
    buf_deinit(&commands);
    command_arguments_deinit(&arguments);
    if (batch->commands_count == 0) {
        batch->is_applied = true; /* a watched command can only have been among the done ones */
        batches_remove(batches, batch);
    }
}

static void mark_postponed(struct batches *batches, struct batch *batch, uint64_t opened_ms)
{
    batch->opened_ms = opened_ms < batches->now_ms ? opened_ms : batches->now_ms;
    batches->postponed_count += !batch->is_postponed;
    batch->is_postponed = true;
    /* Other clients' writes pass this batch, so it must not keep them out of the window. */
    batches->clients.bytes -= batch->client_bytes;
    batch->client_bytes = 0;
}

static void postpone_from(struct batches *batches, struct batch *batch, uint64_t opened_ms,
                          batch_selector *selects, void *context)
{
    const uint64_t generations = batches->generations;
    move_commands(batches, batch, selects, context);
    if (batches->generations != generations) {
        batches_close_open(batches); /* The last moved command may have closed it already. */
        mark_postponed(batches, LIST_MEMBER(batches->queued.previous, struct batch, link),
                       opened_ms);
    }
}

void batches_postpone_selected(struct batches *batches, batch_selector *selects, void *context)
{
    batches_close_open(batches);
    const uint64_t last_generation = batches->generations;
    struct batch *batch = batches_first_unsent(batches);
    while (batch != NULL && batch->generation <= last_generation) {
        struct batch *next = batches_next_unsent(batches, batch);
        postpone_from(batches, batch, batch->opened_ms, selects, context);
        batch = next;
    }
}

static bool is_of_client(void *context, const struct waiter *waiter, struct slice command)
{
    (void)command;
    return waiter->client == *(const void **)context;
}

void batches_postpone(struct batches *batches, const void *client, uint64_t own_ms)
{
    batches_close_open(batches);
    if (client == NULL || list_is_empty(&batches->queued)) {
        return;
    }
    uint32_t batches_count = 0;
    bool is_alone = true;
    for (struct batch *batch = batches_first_unsent(batches); batch != NULL;
         batch = batches_next_unsent(batches, batch)) {
        is_alone = is_alone && count_commands_of(batch, client) == batch->commands_count;
        batches_count++;
    }
    struct batch *batch = batches_first_unsent(batches);
    for (uint32_t i = 0; i < batches_count; i++) {
        struct batch *next = batches_next_unsent(batches, batch);
        uint64_t opened_ms = batch->opened_ms + own_ms;
        if (is_alone) {
            mark_postponed(batches, batch, opened_ms);
        } else if (count_commands_of(batch, client) > 0) {
            postpone_from(batches, batch, opened_ms, is_of_client, &client);
        }
        batch = next;
    }
}

void batches_backdate(struct batches *batches, uint64_t generation, uint64_t opened_ms)
{
    batches_close_open(batches);
    for (struct batch *batch = batches_first_unsent(batches); batch != NULL;
         batch = batches_next_unsent(batches, batch)) {
        if (batch->generation > generation) {
            mark_postponed(batches, batch, opened_ms);
        }
    }
}
