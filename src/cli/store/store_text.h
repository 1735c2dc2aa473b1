/* store_text.h -- the small files and texts that configure a store (private to the store). */
#ifndef QUORUM_CLI_STORE_STORE_TEXT_H
#define QUORUM_CLI_STORE_STORE_TEXT_H

#include "base/buf.h"

#define STORE_ALPHANUMERIC "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789"

/* Appends a file or a pipe of up to 1 MiB. Returns 0 or an errno. */
MUST_CHECK int store_text_read(const char *path, struct buf *out);

/* Removes a byte order mark. UTF-16, which PowerShell writes, becomes ASCII, with "?" for other
 * characters. */
void store_text_normalize(struct buf *text);

struct slice store_text_trim(struct slice text);

bool store_text_has_control(const char *text);

/* The buffer's contents as a string, which is valid until the buffer changes. */
const char *store_text_string(struct buf *text);

/* Overwrites and frees a buffer that has held a secret. */
void store_text_wipe(struct buf *text);

#endif
