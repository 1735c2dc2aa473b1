/* utf8.h -- UTF-8, and any bytes as the strings of JSON, which are made of it.
 *
 * Pure functions over borrowed bytes, an embedded NUL included.
 */
#ifndef QUORUM_BASE_UTF8_H
#define QUORUM_BASE_UTF8_H

#include <stdbool.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/slice.h"

/* Answers whether text is well-formed UTF-8: no overlong form, no surrogate, nothing over U+10FFFF.
 * Unicode 15, table 3-7. */
bool utf8_is_valid(struct slice text);

/* Writes a character as UTF-8 and returns how many bytes that are. code is below 0x110000. */
size_t utf8_encode(uint32_t code, uint8_t bytes[4]);

/* Takes the first character off a text that is not empty. A malformed byte gives U+FFFD. */
uint32_t utf8_take(struct slice *text);

/* The size of the character that text begins with, if it is safe within a line; otherwise 0. Not
 * safe are malformed bytes, control characters, line separators and bidirectional controls. */
size_t utf8_printable_size(struct slice text);

/* Appends text as a JSON string with its quotes. A byte that is not part of well-formed UTF-8
 * becomes U+FFFD; whoever must not lose it asks utf8_is_valid first. RFC 8259, section 7. */
void utf8_append_json(struct buf *out, struct slice text);

/* As utf8_append_json, for a log: it escapes every character that utf8_printable_size rejects. */
void utf8_append_printable_json(struct buf *out, struct slice text);

/* utf8_append_json without the quotes; and how many bytes that gives for text that is UTF-8. */
void utf8_escape_json(struct buf *out, struct slice text);
uint64_t utf8_json_bytes(struct slice text);

/* How many bytes at the front stand for themselves in a JSON string: ASCII without control
 * characters, quotes and backslashes. */
size_t utf8_plain_json_bytes(struct slice text);

#endif
