/* lab_death.h -- commands that kill a simulated node, for tests of quarantine.
 *
 * A node whose disk has a fatal word dies in every applied command that contains the word. The
 * simulated process cannot really end there: it finishes its turn, answers no client, and then
 * crashes with the applying page as it was during the command.
 */
#ifndef QUORUM_TESTS_SIM_LAB_DEATH_H
#define QUORUM_TESTS_SIM_LAB_DEATH_H

#include <stdbool.h>

#include "replica/quarantine/applying_page.h"

struct lab_node;
struct replica_host;

struct lab_death {
    const char *fatal_word; /* NULL: no command is fatal */
    struct applying_page page;
    struct applying_page at_death;
    bool is_dying;
};

/* Has the host look for a fatal command whenever the replica reads the clock. */
void lab_death_watch(const struct lab_node *node, struct replica_host *host);

/* Around the destruction of a crashed node's replica, which would otherwise tidy up the page. */
void lab_death_begin(struct lab_death *death);
void lab_death_end(struct lab_death *death);

#endif
