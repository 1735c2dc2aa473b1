/* info_text.h -- reads the fields of INFO's text, and formats their sizes. */
#ifndef QUORUM_HEALTH_INFO_TEXT_H
#define QUORUM_HEALTH_INFO_TEXT_H

#include "base/buf.h"

/* Copies the value of a "key:value" line, cut at out_bytes. False and "": there is no such line. */
bool info_text_value(const char *info, const char *key, char *out, size_t out_bytes);

/* Returns fallback if the field is missing, or is not an unsigned number. */
uint64_t info_text_number(const char *info, const char *key, uint64_t fallback);

/* Whether the field exists and equals a short word. */
bool info_text_is(const char *info, const char *key, const char *word);

/* Appends a size as "17 bytes" or "1.5 MiB". */
void info_text_put_size(struct buf *out, uint64_t bytes);

#endif
