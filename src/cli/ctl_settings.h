/* ctl_settings.h -- reads small files of quorumctl whose lines have the syntax of quorum.conf. */
#ifndef QUORUM_CLI_CTL_SETTINGS_H
#define QUORUM_CLI_CTL_SETTINGS_H

#include "base/config_text.h"
#include "base/result.h"

/* Appends a file of up to 1 MB. False: errno has the cause. */
MUST_CHECK bool ctl_settings_load(const char *path, struct buf *out);

/* Takes a line of at least one word. Returns NULL, or what is wrong with it. */
typedef const char *ctl_settings_visitor(const struct config_words *words, void *context);

/* Visits each line that is neither empty nor a comment. False: a line is wrong, and the cause is
 * printed with the name of the source and the line's number. */
MUST_CHECK bool ctl_settings_parse(struct slice text, const char *source,
                                   ctl_settings_visitor *visit, void *context);

/* Returns a word as a string, which the caller frees with mem_free. */
char *ctl_settings_copy(struct slice word);

#endif
