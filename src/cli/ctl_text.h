/* ctl_text.h -- bytes and numbers as a person reads them. */
#ifndef QUORUM_CLI_CTL_TEXT_H
#define QUORUM_CLI_CTL_TEXT_H

#include <stdint.h>

#include "base/buf.h"
#include "base/limits.h"
#include "base/slice.h"
#include "base/slot_set.h"

/* Appends bytes in quotes, as quote_append. Those beyond the first shown_max are left out, and
 * "... (N bytes)" follows; shown_max 0: no limit. */
void ctl_text_quote(struct buf *out, struct slice bytes, size_t shown_max);

/* Appends bytes in hexadecimal. */
void ctl_text_hex(struct buf *out, struct slice bytes);

/* Appends Unix milliseconds as "2026-11-25 22:30:01.123Z"; the bare number when it is no year that
 * has four digits. */
void ctl_text_time(struct buf *out, int64_t unix_ms);

/* Appends a size as "17 bytes", "1.5 MiB". */
void ctl_text_bytes(struct buf *out, uint64_t bytes);

/* Writes the same into a text of its own. */
enum { CTL_SIZE_BYTES = 32 };
void ctl_text_size(char out[CTL_SIZE_BYTES], uint64_t bytes);

/* Writes slots as "0-99,105", or "-" if there are none. A long list is cut after a range, and ends
 * in ",...". Returns out. */
enum { CTL_SLOTS_BYTES = 48 };
const char *ctl_text_slots(char out[CTL_SLOTS_BYTES], const struct slot_set *slots);

/* Appends text as one word of a shell's command line: as it is, or in single quotes. */
void ctl_text_shell(struct buf *out, const char *text);

/* Appends words and a line end. Lines are broken to fit a terminal, and further ones are indented
 * by column, at which the caller's line stands. */
enum { CTL_TERMINAL_COLUMNS = 80 };
void ctl_text_wrap(struct buf *out, size_t column, struct slice words);

/* Writes what is in out to standard output, and empties it. */
void ctl_text_flush(struct buf *out);

enum { CTL_HTTP_TEXT_BYTES = LIMIT_ADDRESS_BYTES + sizeof("https://") };

/* A member's cell in the column HTTP: its plain address, else its HTTPS address with the scheme,
 * else "-". The result may point to out. */
const char *ctl_text_http(const char *http, const char *https, char out[CTL_HTTP_TEXT_BYTES]);

#endif
