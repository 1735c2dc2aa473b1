/* quote.h -- bytes as redis-cli, MONITOR and the server log show them. */
#ifndef QUORUM_BASE_QUOTE_H
#define QUORUM_BASE_QUOTE_H

#include "base/buf.h"
#include "base/slice.h"

/* Appends bytes in double quotes, with \n \r \t \a \b, \" and \\, and \xNN for what is not
 * printable ASCII. At most four times as long as the bytes, and the quotes. */
void quote_append(struct buf *out, struct slice bytes);

/* Makes text safe within one line of a log. Printable UTF-8 stays as it is, and other bytes are
 * escaped as in quote_append. Writes the whole characters and escapes that fit into out, followed
 * by a NUL, and returns how many bytes of text they stand for. Allocates nothing. */
size_t quote_line(struct slice text, char *out, size_t out_size);

/* Appends all of text, escaped as by quote_line. */
void quote_append_line(struct buf *out, struct slice text);

#endif
