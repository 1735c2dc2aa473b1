/* search_access.h -- a user needs access to all keys that an index may cover. */
#ifndef QUORUM_COMMAND_SEARCH_SEARCH_ACCESS_H
#define QUORUM_COMMAND_SEARCH_SEARCH_ACCESS_H

#include "command/command.h"
#include "search/schema.h"

/* Whether context->user may read, or also write, every key with one of the prefixes. If not, this
 * replies with NOPERM and sets context->denial. */
MUST_CHECK bool search_access_allows(struct command_context *context, const struct schema *schema,
                                     bool writes);

/* The verdict of search_access_allows, without a reply or a denial. */
bool search_user_has_access(const struct command_context *context, const struct schema *schema,
                            bool writes);

#endif
