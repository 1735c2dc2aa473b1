/* encrypted_backup.h -- backup files that were written with --encryption-key.
 *
 * Such a file is an encrypted object (cli/store/store_cipher.h) with the fixed name "backup-file",
 * so the file may be renamed. It begins with a summary, which lets a series be listed and pruned
 * by decrypting one chunk of each file:
 *
 *       16 bytes  "Quorum backup 1\n"
 *        8        the time of the data in Unix milliseconds, little-endian
 *     1024        struct backup_groups
 *     the rest    an ordinary, full backup
 *
 * Functions that return an exit status report failures on standard error.
 */
#ifndef QUORUM_CLI_DATA_ENCRYPTED_BACKUP_H
#define QUORUM_CLI_DATA_ENCRYPTED_BACKUP_H

#include "cli/ctl.h"
#include "storage/offline/backup_file.h"

struct backup_summary {
    int64_t time_ms;
    struct backup_groups groups;
};

/* Checks that the file holds a key. NULL passes. */
enum ctl_exit encrypted_backup_check_key(const char *key_file);

/* Encrypts the backup at plain to path, which is flushed and read back, or removed after a failure.
 * If path is NULL, it writes to standard output. */
enum ctl_exit encrypted_backup_write(const char *plain, const char *key_file, const char *path);

/* Whether the file begins like such a backup under this key. It may still be damaged. */
bool encrypted_backup_is_at(const char *path, const char *key_file);

/* Returns false, and prints nothing, unless the file has an authentic summary. */
bool encrypted_backup_summarize(const char *path, const char *key_file, struct backup_summary *out);

/* Works like backup_file_read_cluster, but logs nothing. Without a key_file, it reads an ordinary
 * backup. */
bool encrypted_backup_peek_cluster(const char *path, const char *key_file,
                                   uint8_t out[RAFT_CLUSTER_ID_BYTES]);

/* Writes the ordinary backup to out, or only authenticates it if out is NULL. name is what the user
 * calls the file. */
enum ctl_exit encrypted_backup_read(const char *path, const char *name, const char *key_file,
                                    const char *out);

/* Checks that the series' newest recognizable backup has this key, or none if key_file is NULL. */
enum ctl_exit encrypted_backup_check_series(const struct backup_series *series,
                                            const char *key_file);

/* Works like backup_file_select_own, for an encrypted series. */
MUST_CHECK enum result encrypted_backup_select_own(struct backup_series *series,
                                                   const char *own_path, const char *key_file);

/* Whether the file is encrypted with any key. */
bool encrypted_backup_has_magic(const char *path);

#endif
