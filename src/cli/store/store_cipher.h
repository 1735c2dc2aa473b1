/* store_cipher.h -- encrypts and decrypts objects as streams (private to the store).
 *
 * Format 1 of an encrypted object, with little-endian numbers:
 *
 *     16 bytes  "Quorum encrypted"
 *      4        the version, 1
 *     32        a random salt
 *     16        the key check, which distinguishes a wrong key from damage
 *      8        XXH3 of the version, the salt and the key check; later versions keep it here
 *     chunks    each is the AES-256-GCM ciphertext of 65,536 bytes, followed by a tag of 16 bytes.
 *               The last chunk is shorter, and may be empty.
 *
 * HKDF-SHA256 of the key, with the salt and the info "quorum object 1", gives the object's key (32
 * bytes) and then the key check. A chunk's nonce is its number (8 bytes, from 0) and 4 bytes that
 * are 1 for the last chunk, else 0. Its associated data is the header and the object's name. The
 * name excludes the location, so an archive can be moved.
 */
#ifndef QUORUM_CLI_STORE_STORE_CIPHER_H
#define QUORUM_CLI_STORE_STORE_CIPHER_H

#include "cli/store/store_key.h"

enum { STORE_CHUNK_BYTES = 64 * 1024, STORE_HEADER_BYTES = 76, STORE_TAG_BYTES = 16 };

enum store_damage {
    STORE_INTACT,
    STORE_NEEDS_KEY,
    STORE_NOT_ENCRYPTED,
    STORE_WRONG_KEY,
    STORE_NEWER_FORMAT,
    STORE_ALTERED, /* also truncated or renamed */
};

struct store_cipher;

/* Whether a reader would take an object that begins with these bytes for an encrypted one. */
bool store_cipher_has_magic(struct slice start);

/* The size of the contents of an encrypted object. Any truncation changes the result. */
uint64_t store_cipher_plain_size(uint64_t stored_size);

/* Fills in the upload of the encrypted object, which reads from plain. The caller ends the result.
 */
struct store_cipher *store_cipher_encrypt(const struct store_key *key,
                                          const struct store_upload *plain,
                                          struct store_upload *encrypted);

/* The sink gets only authenticated bytes. If key is NULL, it gets an unencrypted object as it is.
 * If name is NULL, nothing is authenticated. The caller ends the result. */
struct store_cipher *store_cipher_decrypt(const struct store_key *key, const char *name,
                                          object_sink *sink, void *context);

/* Takes the stored bytes; context is the result of store_cipher_decrypt. It is an object_sink.
 * False means damage, or that the sink has returned false. */
bool store_cipher_feed(void *context, struct slice bytes);

/* Follows the last stored byte. False means the same as for store_cipher_feed. */
MUST_CHECK bool store_cipher_finish(struct store_cipher *cipher);

/* Frees the cipher, and returns the damage that it has found. */
enum store_damage store_cipher_end(struct store_cipher *cipher);

#endif
