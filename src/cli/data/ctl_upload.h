/* ctl_upload.h -- quorumctl backup --to s3://... without --follow: an ordinary backup, uploaded
 * into an archive. The nodes learn nothing of that archive, so they keep no log for it. */
#ifndef QUORUM_CLI_DATA_CTL_UPLOAD_H
#define QUORUM_CLI_DATA_CTL_UPLOAD_H

#include "cli/ctl_options.h"

enum ctl_exit ctl_upload_once(const struct ctl_options *options);

#endif
