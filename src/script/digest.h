/* digest.h -- the name by which EVALSHA calls a script. */
#ifndef QUORUM_SCRIPT_DIGEST_H
#define QUORUM_SCRIPT_DIGEST_H

#include "base/slice.h"

/* The digits of a script's SHA-1, by which EVALSHA calls it. */
enum { SCRIPT_DIGEST_BYTES = 40 };

/* SHA-1 in lower-case digits. */
void script_digest(struct slice text, char digest[SCRIPT_DIGEST_BYTES]);

/* A digest as a client wrote it, in small letters. What was no digest does not become one. */
void script_digest_fold(const void *given, char digest[SCRIPT_DIGEST_BYTES]);

#endif
