/* lab_search.h -- the property test of search: random writes and queries on a random index, whose
 * replies are compared with a plain scan of the keys.
 *
 * It works in rounds. A round is one pipeline of writes, or of queries and a scan, or of both, and
 * may go to any node. No other client may change its keys. The scan follows the queries, so it
 * cannot help a node to catch up. If keys expire, a query counts only between two equal scans.
 */
#ifndef QUORUM_TESTS_SIM_LAB_SEARCH_H
#define QUORUM_TESTS_SIM_LAB_SEARCH_H

#include <stdbool.h>

#include "base/slice.h"

enum { LAB_SEARCH_KEYS_MAX = 32, LAB_SEARCH_COMMANDS_MAX = 96, LAB_SEARCH_TAGS = 4 };

struct lab_search_setup {
    uint64_t seed;
    uint32_t keys_count;
    const char *tags[LAB_SEARCH_TAGS]; /* appended to the keys in turn; NULL: nothing */
    bool is_slow;                      /* queries have many further clauses, which match nothing */
    /* Some aggregations open a cursor. Their answer has to be one reply with all pages' rows. */
    bool has_cursors;
    void (*send)(void *context, const struct slice *arguments, uint32_t count);
    void *context;
};

struct lab_search;

struct lab_search *lab_search_create(const struct lab_search_setup *setup);
void lab_search_destroy(struct lab_search *search);

/* Sends the commands of a round. */
void lab_search_ask(struct lab_search *search);
/* Sets the feature level of the node that gets the next round. False: that round needs a higher. */
bool lab_search_suits_level(struct lab_search *search, uint32_t level);
/* Sends a round of queries without writes, or nothing if the index may not exist yet. */
void lab_search_ask_queries(struct lab_search *search);
bool lab_search_has_index(const struct lab_search *search);

/* Whether an error is a regular reply to one of its commands, such as WRONGTYPE. */
bool lab_search_expects(struct slice error);

struct lab_search_answer {
    struct slice reply; /* in RESP2; empty: the command was refused, or its reply was lost */
    bool may_come_late; /* the command has no reply, but may take effect at any time */
};

/* Takes an answer for each command of the round. Returns NULL, or what is wrong. */
const char *lab_search_judge(struct lab_search *search, const struct lab_search_answer *answers);

struct lab_search_figures {
    uint64_t queries; /* that were compared with a scan */
    uint64_t matches; /* of those queries */
};
struct lab_search_figures lab_search_figures(const struct lab_search *search);

#endif
