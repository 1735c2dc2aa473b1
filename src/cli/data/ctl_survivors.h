/* ctl_survivors.h -- a backup of some of the shards, while the others are lost (--exclude). */
#ifndef QUORUM_CLI_DATA_CTL_SURVIVORS_H
#define QUORUM_CLI_DATA_CTL_SURVIVORS_H

#include "cli/ctl_options.h"
#include "cli/data/ctl_copy.h"

/* Writes the backup to a path that may be replaced, or to standard output if path is NULL. It has
 * the shares of all transactions that the included shards know to have committed. Temporary files
 * lie beside the path, or else in $TMPDIR. With --encryption-key they are always in $TMPDIR,
 * and the encrypted file is first written to part, which is NULL if path is. */
enum ctl_exit ctl_survivors_back_up(const struct ctl_options *options, const char *path,
                                    const char *part);

/* Completes the half-done transactions of a begun copy of all shards, of which one was too full to
 * do so. The result becomes copy->merged. */
enum ctl_exit ctl_survivors_settle(struct ctl_copy *copy);

#endif
