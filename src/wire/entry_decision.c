/* entry_decision.c -- see entry_decision.h. */
#include "wire/entry_decision.h"

#include "wire/entry_skip.h"

uint64_t entry_decided_index(const struct raft_entry *entry)
{
    struct bytes_reader reader = bytes_reader_of(blob_slice(entry->payload));
    struct entry_header header;
    if (entry->type != RAFT_ENTRY_COMMAND ||
        entry_payload_get_header(&reader, &header) != RESULT_OK) {
        return 0;
    }
    /* No default case: the compiler asks for a decision about each new kind. */
    switch (header.kind) {
    case ENTRY_SCRIPT: {
        struct entry_script script;
        return entry_payload_get_script(&reader, &script) == RESULT_OK ? script.index : 0;
    }
    case ENTRY_SKIP: {
        struct command_position position;
        return entry_skip_get(&reader, &position) == RESULT_OK ? position.index : 0;
    }
    case ENTRY_BATCHES:
    case ENTRY_CHECK:
    case ENTRY_SETTINGS:
    case ENTRY_SHARD:
        break;
    }
    return 0;
}
