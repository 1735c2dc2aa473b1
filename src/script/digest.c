/* digest.c -- see digest.h. */
#include "script/digest.h"

/* Unlike SHA1(), the low-level functions work with any OpenSSL configuration. */
#define OPENSSL_SUPPRESS_DEPRECATED
#include <openssl/sha.h>
#include <stdint.h>
#include <string.h>

void script_digest(struct slice text, char digest[SCRIPT_DIGEST_BYTES])
{
    static const char digits[] = "0123456789abcdef";
    uint8_t hash[SHA_DIGEST_LENGTH];
    SHA_CTX state;
    (void)SHA1_Init(&state);
    (void)SHA1_Update(&state, text.bytes, text.size);
    (void)SHA1_Final(hash, &state);
    for (size_t i = 0; i < sizeof(hash); i++) {
        digest[2 * i] = digits[hash[i] >> 4];
        digest[2 * i + 1] = digits[hash[i] & 15];
    }
}

void script_digest_fold(const void *given, char digest[SCRIPT_DIGEST_BYTES])
{
    /* Eight at once: letters have the bit 0x40, and small ones the next lower one, too. */
    const uint64_t letters = 0x4040404040404040;
    for (size_t i = 0; i < SCRIPT_DIGEST_BYTES; i += sizeof(letters)) {
        uint64_t eight;
        memcpy(&eight, (const uint8_t *)given + i, sizeof(eight));
        eight |= (eight & letters) >> 1;
        memcpy(digest + i, &eight, sizeof(eight));
    }
}
