/* init_env.h -- files of environment variables, as people write them for a shell or for systemd.
 *
 * A line is "[export] NAME=VALUE". A value may have the shell's quotes and backslashes, and a
 * comment may follow it. A line may set several variables. Nothing is expanded.
 */
#ifndef QUORUM_CLI_INIT_INIT_ENV_H
#define QUORUM_CLI_INIT_INIT_ENV_H

#include "base/buf.h"
#include "base/result.h"

/* False ends the reading, and the visitor has printed the cause. */
typedef bool init_env_visitor(const char *variable, const char *value, void *context);

/* Visits each variable of a file. Failures are printed, without any value. */
MUST_CHECK bool init_env_read(const char *directory, const char *name, init_env_visitor *visit,
                              void *context);

/* Appends a line that the shell and systemd read alike. */
void init_env_put(const char *variable, const char *value, struct buf *out);

#endif
