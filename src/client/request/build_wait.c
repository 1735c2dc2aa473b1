/* build_wait.c -- see build_wait.h. */
#include "client/request/build_wait.h"

#include "client/executor_internal.h"
#include "client/transaction.h"
#include "command/command_search.h"
#include "command/search/catalog.h"
#include "command/search/search_node.h"
#include "wire/entry_payload.h"

struct finding {
    const struct session *session;
    bool is_searched; /* one of the indexes that are being built */
};

/* FT.INFO reports on a build, and does not wait for it. */
static bool searches(struct keyspace *keyspace, const struct command_arguments *part,
                     struct slice index)
{
    const struct command *command = command_lookup_words(part->slices, part->count);
    struct catalog_entry entry;
    return command_is_query(command) && command->id != COMMAND_FT_INFO &&
           catalog_find(keyspace, part->slices[1], &entry) && slice_equals(entry.name, index);
}

static void note_index(void *context, struct slice name, const struct index_state *state)
{
    struct finding *finding = context;
    if (!state->is_building || state->lacks_memory) {
        return;
    }
    struct keyspace *keyspace = replica_keyspace(finding->session->executor->replica);
    struct bytes_reader parts =
        bytes_reader_of(buf_slice(&finding->session->transaction->commands));
    struct command_arguments part = {0};
    while (!finding->is_searched && bytes_left(&parts) > 0 &&
           batch_get_command(&parts, &part) == RESULT_OK) {
        finding->is_searched = searches(keyspace, &part, name);
    }
    command_arguments_deinit(&part);
}

bool build_wait_holds(struct session *session, const struct command *command)
{
    if (command->id != COMMAND_EXEC || !session->transaction->has_searches) {
        return false;
    }
    const struct replica *replica = session->executor->replica;
    const uint64_t now_ms = executor_now_ms(session->executor);
    struct finding finding = {.session = session};
    search_node_visit(replica_search(replica), note_index, &finding);
    if (!finding.is_searched) {
        return false;
    }
    (void)session_wait_begin(session, WAIT_BUILD,
                             now_ms + replica_options(replica)->request_timeout_ms);
    return now_ms < session->wait.until_ms;
}
