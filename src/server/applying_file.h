/* applying_file.h -- the file "applying" in the data directory, mapped as the replica's
 * applying_page. The kernel keeps the stores to a shared mapping however the process ends, so
 * recording a command needs no system call. A power failure may lose them, which only delays a
 * quarantine.
 */
#ifndef QUORUM_SERVER_APPLYING_FILE_H
#define QUORUM_SERVER_APPLYING_FILE_H

#include <stdbool.h>

#include "replica/quarantine/applying_page.h"

/* Maps the file for the rest of the process's life, and clears it if the log is new. Returns NULL,
 * with a warning in the log, if that fails: the node then runs without quarantine. */
struct applying_page *applying_file_map(const char *directory, bool is_new_log);

/* Makes SIGTERM and SIGINT end the process at once while the event loop does not handle them. Such
 * a stop comes from an operator, so a command that is being replayed is not blamed for it. */
void applying_file_handle_stops(void);

#endif
