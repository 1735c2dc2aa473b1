/* init_aws.h -- the AWS settings of a deployment's archivers, which secrets/aws.env keeps.
 *
 * A relative path in that file names a file in secrets, of which each machine gets a copy. An
 * absolute path names a file that the machines have. Each failure is printed.
 */
#ifndef QUORUM_CLI_INIT_INIT_AWS_H
#define QUORUM_CLI_INIT_INIT_AWS_H

#include "base/buf.h"
#include "base/result.h"

enum { INIT_AWS_FILES = 3 };

/* Zeroed, it is empty. */
struct init_aws {
    struct buf lines; /* NAME="VALUE", which the shell and systemd read alike */
    struct buf files[INIT_AWS_FILES];
    bool has_file[INIT_AWS_FILES];
    bool has_credentials; /* a setting names keys or a role */
};

/* Reads aws.env. If it is missing, the settings of the environment are saved in it first. */
MUST_CHECK bool init_aws_load(const char *directory, struct init_aws *out);

/* Writes the files that the lines name into a machine's folder. */
MUST_CHECK bool init_aws_write_files(const struct init_aws *aws, const char *folder);

/* Writes aws.env and its files from the folder that a machine has installed. */
MUST_CHECK bool init_aws_rebuild(const char *directory, const char *folder);

void init_aws_deinit(struct init_aws *aws);

#endif
