/* import_files.h -- the files that one import names: RDB files, append-only files, and manifests or
 * directories that stand for several files.
 */
#ifndef QUORUM_CLI_IMPORT_IMPORT_FILES_H
#define QUORUM_CLI_IMPORT_IMPORT_FILES_H

#include "cli/import/import_file.h"

/* Zeroed, it is empty. */
struct import_files {
    struct import_file *all;
    uint32_t count;
    uint32_t capacity;
    uint64_t bytes;    /* together */
    bool has_commands; /* which build on what was there before them */
    /* Why the files may be less than the user wants, with the remedy; NUL-terminated, or empty.
     * Such files may be imported, but may not replace the cluster's data. */
    struct buf doubt;
};

/* Finds the files that the arguments stand for, and reads all of each, so that nothing is imported
 * if one is damaged. Any result but CTL_OK has been printed. */
enum ctl_exit import_files_open(struct import_files *files, const char *const *arguments,
                                uint32_t count);

/* Sends all that they hold, and looks for random keys of it if no command has changed them since.
 * With replaces, it first removes the cluster's keys and libraries, but only if import_check finds
 * nothing. It sends nothing if the data will not fit. Prints the report if it has begun to send. */
enum ctl_exit import_files_load(const struct import_files *files, struct import_target *target,
                                bool replaces);

void import_files_close(struct import_files *files);

#endif
