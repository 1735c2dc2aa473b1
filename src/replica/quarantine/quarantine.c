/* quarantine.c -- see quarantine.h. */
#include "replica/quarantine/quarantine.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/assert.h"
#include "base/logger.h"
#include "replica/quarantine/skips.h"
#include "replica/replica_internal.h"
#include "replica/snapshot/snapshot.h"
#include "wire/shard/call_entry.h"

enum { DEATHS_MAX = 2 };

/* ---- The page ---- */

static bool is_at(const struct suspect *suspect, struct command_position position)
{
    return suspect->index == position.index && suspect->offset == position.offset;
}

/* Returns the row of the command that the page shows. A new row replaces the least suspect one. */
static struct suspect *find_row(struct applying_page *page)
{
    struct command_position position = {page->index, page->offset};
    struct suspect *least = &page->suspects[0];
    for (uint32_t i = 0; i < APPLYING_PAGE_SUSPECTS; i++) {
        struct suspect *suspect = &page->suspects[i];
        if (is_at(suspect, position) && suspect->term == page->term) {
            return suspect;
        }
        least = suspect->deaths < least->deaths ? suspect : least;
    }
    *least = (struct suspect){position.index, page->term, position.offset, 0};
    return least;
}

void quarantine_read_page(struct applying_page *page, struct raft_start *start)
{
    if (page == NULL) {
        return;
    }
    if (page->version != APPLYING_PAGE_VERSION) {
        *page = (struct applying_page){.version = APPLYING_PAGE_VERSION};
    }
    if (page->offset != 0) {
        find_row(page)->deaths++;
        page->offset = 0;
        logger_log(LOGGER_WARNING, "this node crashed while it applied a command of entry %" PRIu64,
                   page->index);
    }
    for (uint32_t i = 0; i < APPLYING_PAGE_SUSPECTS; i++) {
        const struct suspect *suspect = &page->suspects[i];
        uint64_t at = suspect->index - start->snapshot_index - 1;
        if (suspect->index > start->commit_index && at < start->entries_count &&
            start->entries[at].term == suspect->term) {
            start->commit_index = suspect->index - 1;
        }
    }
}

void quarantine_init(struct replica *replica, struct applying_page *page)
{
    struct quarantine *quarantine = replica->quarantine;
    quarantine->page = page == NULL ? &quarantine->own_page : page;
    quarantine->marked = quarantine->page;
    quarantine->has_suspects = true;
}

void quarantine_begin_entry(struct replica *replica, const struct raft_entry *entry)
{
    struct quarantine *quarantine = replica->quarantine;
    /* The page is a mapped file, so a store into it would wait for a frozen file system. */
    bool may_hang =
        (replica->health.disk_hangs || replica->health.disk_waited_ms >= HEALTH_DISK_HANGS_MS) &&
        entry->index > replica->status.persisted_index;
    quarantine->marked = may_hang ? &quarantine->own_page : quarantine->page;
    quarantine->payload = blob_slice(entry->payload).bytes;
    quarantine->running.index = entry->index;
    quarantine->marked->index = entry->index;
    quarantine->marked->term = entry->term;
}

void quarantine_begin_command(struct replica *replica, const uint8_t *start)
{
    struct quarantine *quarantine = replica->quarantine;
    quarantine->running.offset = (uint32_t)(start - quarantine->payload);
    quarantine->is_skipping = replica->skips->count > 0 && skips_take(replica, quarantine->running);
    quarantine->marked->offset = quarantine->is_skipping ? 0 : quarantine->running.offset;
}

void quarantine_end_command(struct quarantine *quarantine)
{
    quarantine->running.offset = 0;
    quarantine->marked->offset = 0;
}

void quarantine_note_pause(struct quarantine *quarantine, bool is_paused)
{
    quarantine->marked->offset = is_paused ? 0 : quarantine->running.offset;
}

/* ---- Beginning and ending ---- */

static void copy_name(char out[QUARANTINE_NAME_BYTES], struct slice name)
{
    size_t size = name.size < QUARANTINE_NAME_BYTES ? name.size : QUARANTINE_NAME_BYTES - 1;
    for (size_t i = 0; i < size; i++) {
        out[i] = (char)(name.bytes[i] > ' ' && name.bytes[i] <= '~' ? name.bytes[i] : '?');
    }
    out[size] = '\0';
}

static const char *find_name(const struct command_arguments *arguments)
{
    const struct command *command = command_lookup_words(arguments->slices, arguments->count);
    return command == NULL ? NULL : command->name;
}

bool quarantine_read_command(const struct replica *replica, struct command_position position,
                             struct command_arguments *out)
{
    if (position.index < replica->status.first_index ||
        position.index > replica->status.last_index) {
        return false;
    }
    struct slice payload = blob_slice(raft_entry_at(replica->raft, position.index)->payload);
    struct bytes_reader reader = bytes_reader_of(payload);
    (void)bytes_get_bytes(&reader, position.offset);
    return !reader.bad && batch_get_command(&reader, out) == RESULT_OK;
}

/* Reads the names from the log; find may be NULL. False when the page is damaged: there is no such
 * command. */
static bool read_names(const struct replica *replica, quarantine_finder *find,
                       struct quarantined_command *out)
{
    struct command_arguments arguments = {0};
    const char *name = NULL;
    struct call_entry entry;
    if (quarantine_read_command(replica, out->position, &arguments)) {
        if (call_entry_get(&arguments, &entry)) { /* it goes by the first of its commands */
            struct bytes_reader reader =
                bytes_reader_of(find == NULL ? entry.call.commands : find(replica, &entry));
            bool has_command = batch_get_command(&reader, &arguments) == RESULT_OK;
            if (!has_command || (arguments.names_user && arguments.user.size == 0)) {
                arguments.names_user = true; /* its origin has checked the permissions */
                arguments.user = entry.call.user.size > 0 ? entry.call.user : SLICE_LITERAL("?");
            }
            name = has_command ? find_name(&arguments) : call_kind_name(entry.call.kind);
        } else {
            name = find_name(&arguments);
        }
    }
    if (name != NULL) {
        copy_name(out->name, slice_of_string(name));
        copy_name(out->user, arguments.names_user ? arguments.user : SLICE_LITERAL("default"));
    }
    command_arguments_deinit(&arguments);
    return name != NULL;
}

/* Counts from 1, in the order in which quorumctl log lists the commands of the entry. */
static uint32_t find_number(const struct replica *replica, struct command_position position)
{
    struct slice payload = blob_slice(raft_entry_at(replica->raft, position.index)->payload);
    struct bytes_reader reader = bytes_reader_of(payload);
    struct command_arguments arguments = {0};
    struct entry_header header;
    struct batch_header batch;
    struct slice commands;
    uint32_t number = 0;
    bool has_header = entry_payload_get_header(&reader, &header) == RESULT_OK;
    while (has_header && batch_get_header(&reader, &batch, &commands) == RESULT_OK) {
        struct bytes_reader rest = bytes_reader_of(commands);
        size_t end = (size_t)(commands.bytes + commands.size - payload.bytes);
        while (bytes_left(&rest) > 0 && end - bytes_left(&rest) <= position.offset &&
               batch_get_command(&rest, &arguments) == RESULT_OK) {
            number++;
        }
    }
    command_arguments_deinit(&arguments);
    return number;
}

static void announce(const struct replica *replica)
{
    const struct quarantined_command *command = &replica->quarantine->command;
    const uint64_t index = command->position.index;
    logger_log(
        LOGGER_ERROR,
        "quarantined: this node crashed twice in the command '%s' of user '%s' in entry %" PRIu64
        " (number %u of the entry), and serves no data. 'quorumctl skip %" PRIu64
        "' makes the command fail on every node. If the command is harmless, 'QUORUM RETRY %" PRIu64
        "' on this node runs it again",
        command->name, command->user, index, find_number(replica, command->position), index, index);
}

static void begin(struct replica *replica, struct suspect *suspect)
{
    struct quarantined_command command = {.position = {suspect->index, suspect->offset}};
    if (!read_names(replica, NULL, &command)) {
        *suspect = (struct suspect){0};
        return;
    }
    (void)snprintf(
        command.refusal, sizeof(command.refusal),
        "CLUSTERDOWN This node is quarantined: it crashed twice in a command of log entry %" PRIu64
        ". Nothing was done: an operator can run QUORUM SKIP %" PRIu64,
        suspect->index, suspect->index);
    replica->quarantine->command = command;
    replica->quarantine->is_name_final = false;
    announce(replica);
}

void quarantine_review_name(struct replica *replica, quarantine_finder *find)
{
    struct quarantine *quarantine = replica->quarantine;
    const uint64_t index = quarantine->command.position.index;
    if (index == 0 || quarantine->is_name_final || replica->applied_index + 1 < index) {
        return;
    }
    struct quarantined_command command = quarantine->command;
    quarantine->is_name_final = true;
    if (read_names(replica, find, &command) &&
        strcmp(command.name, quarantine->command.name) != 0) {
        quarantine->command = command;
        announce(replica);
    }
}

/* An entry can be applied before it is on this node's disk, so the log may lack it at a start. */
static bool is_in_log(const struct replica *replica, const struct suspect *suspect)
{
    return suspect->index >= replica->status.first_index &&
           suspect->index <= replica->status.last_index &&
           raft_entry_at(replica->raft, suspect->index)->term == suspect->term;
}

static bool is_guilty(const struct replica *replica, const struct suspect *suspect)
{
    return suspect->deaths >= DEATHS_MAX && is_in_log(replica, suspect);
}

/* Forgets the suspects that are applied or skipped, and returns the first of the guilty ones, or
 * NULL. A skipped one must not stay in the page: after a restart, the node does not know at once
 * that the SKIP is committed. */
static struct suspect *review_suspects(struct replica *replica)
{
    struct quarantine *quarantine = replica->quarantine;
    struct suspect *first = NULL;
    quarantine->has_suspects = false;
    for (uint32_t i = 0; i < APPLYING_PAGE_SUSPECTS; i++) {
        struct suspect *suspect = &quarantine->page->suspects[i];
        struct command_position position = {suspect->index, suspect->offset};
        if (suspect->index <= replica->applied_index || skips_is_committed(replica, position)) {
            *suspect = (struct suspect){0};
        }
        quarantine->has_suspects = quarantine->has_suspects || suspect->deaths > 0;
        if (is_guilty(replica, suspect) && (first == NULL || suspect->index < first->index)) {
            first = suspect;
        }
    }
    return first;
}

void quarantine_review(struct replica *replica)
{
    struct quarantine *quarantine = replica->quarantine;
    if (!quarantine->has_suspects) {
        return;
    }
    struct suspect *guilty = review_suspects(replica);
    struct command_position position = quarantine->command.position;
    if (guilty != NULL && is_at(guilty, position)) {
        return;
    }
    if (position.index != 0) {
        logger_log(LOGGER_NOTICE, "the quarantine at entry %" PRIu64 " has ended", position.index);
        quarantine->command = (struct quarantined_command){.position = {0, 0}};
        skips_note_quarantine_end(replica, position);
    }
    if (guilty != NULL) {
        begin(replica, guilty);
    }
}

/* ---- Operators ---- */

const struct quarantined_command *replica_quarantined(const struct replica *replica)
{
    const struct quarantined_command *command = &replica->quarantine->command;
    return command->position.index == 0 ? NULL : command;
}

void replica_retry_quarantined(struct replica *replica)
{
    struct quarantine *quarantine = replica->quarantine;
    ASSERT(replica_quarantined(replica) != NULL);
    for (uint32_t i = 0; i < APPLYING_PAGE_SUSPECTS; i++) {
        struct suspect *suspect = &quarantine->page->suspects[i];
        if (is_at(suspect, quarantine->command.position)) {
            suspect->deaths = DEATHS_MAX - 1;
        }
    }
    quarantine_review(replica);
    replica->has_new_requests = true;
}

void replica_fetch_quarantined(struct replica *replica)
{
    ASSERT(replica_quarantined(replica) != NULL);
    snapshot_receive_want(replica, replica->quarantine->command.position.index);
    replica->has_new_requests = true;
}
