/* tls_pem.h -- private: finds the blocks of a PEM file, however it was saved.
 *
 * OpenSSL skips a block whose first line it does not recognize, so a damaged or truncated file can
 * look like a shorter good one. This module notices that, and passes on only whole blocks.
 */
#ifndef QUORUM_TLS_TLS_PEM_H
#define QUORUM_TLS_TLS_PEM_H

#include <stdint.h>

#include "base/buf.h"

/* Appends the blocks of text in the form that OpenSSL writes. Drops byte order marks, indentation,
 * blank lines and text between blocks, and accepts any line ending. Returns 0, or the number (from
 * 1) of the first block that lacks a whole BEGIN or END line. */
uint32_t tls_pem_normalize(struct slice text, struct buf *out);

#endif
