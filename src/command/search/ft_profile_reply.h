/* ft_profile_reply.h -- private: the profile in the reply of FT.PROFILE, as RediSearch 2.10 has it.
 */
#ifndef QUORUM_COMMAND_SEARCH_FT_PROFILE_REPLY_H
#define QUORUM_COMMAND_SEARCH_FT_PROFILE_REPLY_H

#include "command/search/search_run.h"

/* Sums the records, which may be malformed. A limited profile only counts the terms of a pattern.
 * False: an error, or the work was stopped. */
MUST_CHECK bool ft_profile_reply(const struct search_parts *parts, struct slice records,
                                 bool is_limited);

#endif
