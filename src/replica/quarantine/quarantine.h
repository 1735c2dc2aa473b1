/* quarantine.h -- a node that has died twice in the same command does not apply it a third time.
 *
 * The replica records each command in a page that outlives the process (applying_page.h). A start
 * that finds a command there counts a death for it. After two deaths the node stops applying before
 * the command's entry. It takes part in Raft as usual, but serves no data.
 *
 * A quarantine ends when a committed entry skips the command (skips.h), when a snapshot covers the
 * entry, or when an operator lets the node try again. All of this is local to the node.
 */
#ifndef QUORUM_REPLICA_QUARANTINE_QUARANTINE_H
#define QUORUM_REPLICA_QUARANTINE_QUARANTINE_H

#include <stdbool.h>
#include <stdint.h>

#include "replica/quarantine/applying_page.h"
#include "wire/entry_skip.h"

struct call_entry;
struct command_arguments;
struct raft_entry;
struct raft_start;
struct replica;

enum { QUARANTINE_NAME_BYTES = 64, QUARANTINE_REFUSAL_BYTES = 256 };

/* The names are printable ASCII without spaces, and are cut to fit. */
struct quarantined_command {
    struct command_position position; /* index 0: the node is not quarantined */
    char name[QUARANTINE_NAME_BYTES];
    char user[QUARANTINE_NAME_BYTES];
    char refusal[QUARANTINE_REFUSAL_BYTES]; /* the error that clients get */
};

struct quarantine {
    struct applying_page *page;
    struct applying_page *marked;  /* page, or own_page while the disk hangs */
    struct applying_page own_page; /* used when the program has none to give */
    bool has_suspects;
    const uint8_t *payload;          /* of the entry that is being applied */
    struct command_position running; /* offset 0: between commands */
    bool is_skipping;                /* the running command is to fail instead */
    struct quarantined_command command;
    bool is_name_final; /* it was read with all earlier entries applied */
};

/* ---- For clients and operators ---- */

/* The command that this node does not apply, borrowed until the next turn; NULL: there is none. */
const struct quarantined_command *replica_quarantined(const struct replica *replica);

/* Has a quarantined node run the command again. One more death quarantines it again. */
void replica_retry_quarantined(struct replica *replica);

/* Has a quarantined node ask the leader for a snapshot that covers the entry. */
void replica_fetch_quarantined(struct replica *replica);

/* ---- Private to src/replica ---- */

/* Counts the death that page shows, if any; page may be NULL. The entries before a suspect are
 * committed, so this also raises start->commit_index: a quarantined node then knows its users and
 * options even without a leader. */
void quarantine_read_page(struct applying_page *page, struct raft_start *start);

/* page is borrowed for the replica's life, or NULL. */
void quarantine_init(struct replica *replica, struct applying_page *page);

/* Begins or ends the quarantine, according to the log and the state. Call it before applying. */
void quarantine_review(struct replica *replica);

/* Corrects the name of a quarantined call once the earlier entries are replayed, because one of
 * them may add the lock that has its commands. find returns the commands that a call runs. */
typedef struct slice quarantine_finder(const struct replica *replica,
                                       const struct call_entry *entry);
void quarantine_review_name(struct replica *replica, quarantine_finder *find);

/* Reads a command from this node's log. False: the log has none at that position. */
bool quarantine_read_command(const struct replica *replica, struct command_position position,
                             struct command_arguments *out);

/* Around what is applied; start is the first byte of the command in the entry's payload. */
void quarantine_begin_entry(struct replica *replica, const struct raft_entry *entry);
void quarantine_begin_command(struct replica *replica, const uint8_t *start);
void quarantine_end_command(struct quarantine *quarantine);

/* A script pauses or resumes. A death during the pause is not counted against it. */
void quarantine_note_pause(struct quarantine *quarantine, bool is_paused);

#endif
