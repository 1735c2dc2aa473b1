/* replace_text.h -- describes the plan of a replacement to the operator. */
#ifndef QUORUM_CLI_REPLACE_REPLACE_TEXT_H
#define QUORUM_CLI_REPLACE_REPLACE_TEXT_H

#include "cli/replace/replace_source.h"

/* Appends the slots, the time of their data, and the move and the transactions in doubt. */
void replace_text_put_plan(const struct replace *replace, const struct replace_source *source,
                           struct buf *out);

#endif
