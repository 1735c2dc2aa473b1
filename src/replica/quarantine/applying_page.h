/* applying_page.h -- memory that outlives the process, in which a replica records the command that
 * it is applying (quarantine.h). The server maps it from a file; the simulator keeps it with a
 * node's disk. Zeroed memory is an empty page. Numbers are in the machine's byte order.
 */
#ifndef QUORUM_REPLICA_QUARANTINE_APPLYING_PAGE_H
#define QUORUM_REPLICA_QUARANTINE_APPLYING_PAGE_H

#include <stdint.h>

enum { APPLYING_PAGE_VERSION = 1, APPLYING_PAGE_SUSPECTS = 8 };

/* A command in which the node has died, and which it has not applied since. */
struct suspect {
    uint64_t index;
    uint64_t term;
    uint32_t offset; /* as in struct command_position */
    uint32_t deaths; /* 0: the row is free */
};

struct applying_page {
    uint32_t version; /* a page of another version is cleared */
    /* Volatile, because only the next process reads these stores. */
    volatile uint32_t offset; /* 0: no command is running */
    volatile uint64_t index;
    volatile uint64_t term;
    struct suspect suspects[APPLYING_PAGE_SUSPECTS];
};

#endif
