/* source_download.h -- unpacks a backup that another tool has downloaded from a bucket.
 *
 * Such a file is compressed (cli/archive/archive.h), encrypted (cli/store/store_cipher.h), or both.
 * The files of encrypted_backup.h look the same from outside, and are accepted too.
 */
#ifndef QUORUM_CLI_DATA_SOURCE_DOWNLOAD_H
#define QUORUM_CLI_DATA_SOURCE_DOWNLOAD_H

#include "cli/ctl.h"

/* Writes the ordinary backup in the file at path to the file out. name is what the user calls the
 * download, and key_file may be NULL. Failures are reported on standard error. */
enum ctl_exit source_download_unpack(const char *path, const char *name, const char *key_file,
                                     const char *out);

#endif
