/* s3_source.h -- chooses where the credentials come from, without contacting anything (private to
 * the store). docs/backup.md lists the sources in their order.
 */
#ifndef QUORUM_CLI_STORE_S3_SOURCE_H
#define QUORUM_CLI_STORE_S3_SOURCE_H

#include "cli/store/s3_config.h"
#include "cli/store/s3_keys.h"

enum { S3_STEPS_MAX = 5 };

enum s3_step_kind {
    S3_FROM_KEYS,         /* the environment or a file has the keys */
    S3_FROM_ROLE,         /* AssumeRole, signed with the result of the next step */
    S3_FROM_WEB_IDENTITY, /* AssumeRoleWithWebIdentity */
    S3_FROM_PROCESS,
    S3_FROM_CONTAINER,
    S3_FROM_INSTANCE,
};

enum s3_step_value {
    S3_STEP_TARGET, /* the role's ARN, the command, or the URL of the service */
    S3_STEP_SESSION_NAME,
    S3_STEP_EXTERNAL_ID,
    S3_STEP_DURATION,
    S3_STEP_TOKEN_FILE, /* read at each renewal, because Kubernetes rotates it */
    S3_STEP_TOKEN,
    S3_STEP_ORIGIN, /* describes the step in messages; always set */
    S3_STEP_VALUES,
};

struct s3_step {
    enum s3_step_kind kind;
    char *values[S3_STEP_VALUES]; /* NULL: not set; never empty */
};

/* The first step yields the credentials for S3. All steps but the last are S3_FROM_ROLE. */
struct s3_source {
    struct s3_step steps[S3_STEPS_MAX];
    uint32_t count;
    struct s3_keys keys; /* of S3_FROM_KEYS */
    bool ignores_role;   /* botocore would prefer a role to these keys */
};

/* Whether variables name a source, so that the shared files are not needed. */
bool s3_source_is_in_environment(void);

/* The caller deinitializes the source, also after a failure. */
MUST_CHECK enum store_outcome s3_source_choose(struct store_status *status,
                                               const struct s3_config *config,
                                               struct s3_source *source);
void s3_source_deinit(struct s3_source *source);

/* Where the credentials come from, for messages. */
static inline const char *s3_source_origin(const struct s3_source *source)
{
    return source->steps[0].values[S3_STEP_ORIGIN];
}

#endif
