/* build_wait.c -- see build_wait.h. */
#include "client/request/build_wait.h"

#include "client/executor_internal.h"
#include "client/transaction.h"
#include "command/command_search.h"
#include "command/search/catalog.h"
#include "command/search/search_node.h"
#include "wire/entry_payload.h"

/* FT.INFO reports on a build, and does not wait for it. */
static bool may_wait(const struct replica *replica, const struct command_arguments *part)
{
    const struct command *command = command_lookup_words(part->slices, part->count);
    struct catalog_entry entry;
    return command_is_query(command) && command->id != COMMAND_FT_INFO &&
           catalog_find(replica_keyspace(replica), part->slices[1], &entry) &&
           search_node_may_wait(replica_search(replica), entry.name,
                                (struct text_list){part->slices + 2, part->count - 2});
}

static bool awaits_build(const struct session *session)
{
    struct bytes_reader parts = bytes_reader_of(buf_slice(&session->transaction->commands));
    struct command_arguments part = {0};
    bool waits = false;
    while (!waits && bytes_left(&parts) > 0 && batch_get_command(&parts, &part) == RESULT_OK) {
        waits = may_wait(session->executor->replica, &part);
    }
    command_arguments_deinit(&part);
    return waits;
}

bool build_wait_holds(struct session *session, const struct command *command)
{
    if (!transaction_searches(session->transaction, command)) {
        return false;
    }
    const struct replica *replica = session->executor->replica;
    const uint64_t now_ms = executor_now_ms(session->executor);
    if (!awaits_build(session)) {
        return false;
    }
    (void)session_wait_begin(session, WAIT_BUILD,
                             now_ms + replica_options(replica)->request_timeout_ms);
    return now_ms < session->wait.until_ms;
}
