/* store_cipher.c -- see store_cipher.h. */
#include "cli/store/store_cipher.h"

#include <openssl/evp.h>
#include <openssl/kdf.h>
#include <openssl/rand.h>

#include "base/assert.h"
#include "base/bytes.h"
#include "base/hash.h"
#include "base/mem.h"
#include "base/min_max.h"

#define MAGIC STORE_ENCRYPTED_MAGIC
#define KEY_INFO "quorum object 1"

enum {
    VERSION = 1,
    MAGIC_BYTES = sizeof(MAGIC) - 1,
    SALT_BYTES = 32,
    CHECK_BYTES = 16,
    NONCE_BYTES = 12,
    VERSION_AT = MAGIC_BYTES,
    SALT_AT = VERSION_AT + 4,
    CHECK_AT = SALT_AT + SALT_BYTES,
    CHECKSUM_AT = CHECK_AT + CHECK_BYTES,
    SEALED_BYTES = STORE_CHUNK_BYTES + STORE_TAG_BYTES,
};
_Static_assert(CHECKSUM_AT + 8 == STORE_HEADER_BYTES, "the header ends with its checksum");

struct store_cipher {
    const struct store_key *key;
    const char *name;
    EVP_CIPHER_CTX *aes;
    uint8_t header[STORE_HEADER_BYTES];
    uint64_t chunk_number;
    /* The header or one chunk. */
    uint8_t piece[SEALED_BYTES];
    size_t piece_size;

    /* Encryption. */
    struct store_upload plain; /* its size is what remains to be read */
    size_t piece_sent;

    /* Decryption. */
    object_sink *sink;
    void *context;
    bool has_begun; /* the start of the object has been checked */
    enum store_damage damage;
};

/* These calls fail only if OpenSSL lacks memory, randomness or the algorithms. */
static void must(int result)
{
    ASSERT(result == 1);
}

static uint64_t header_checksum(const uint8_t *header)
{
    return hash_bytes(0, slice_of(header + VERSION_AT, CHECKSUM_AT - VERSION_AT));
}

/* Sets up AES from the salt in the header, and writes the key check. */
static void derive(struct store_cipher *cipher, bool encrypts, uint8_t *check)
{
    uint8_t derived[STORE_KEY_BYTES + CHECK_BYTES];
    size_t size = sizeof(derived);
    EVP_PKEY_CTX *hkdf = EVP_PKEY_CTX_new_id(EVP_PKEY_HKDF, NULL);
    must(EVP_PKEY_derive_init(hkdf));
    must(EVP_PKEY_CTX_set_hkdf_md(hkdf, EVP_sha256()));
    must(EVP_PKEY_CTX_set1_hkdf_key(hkdf, cipher->key->bytes, STORE_KEY_BYTES));
    must(EVP_PKEY_CTX_set1_hkdf_salt(hkdf, cipher->header + SALT_AT, SALT_BYTES));
    must(EVP_PKEY_CTX_add1_hkdf_info(hkdf, (const uint8_t *)KEY_INFO, sizeof(KEY_INFO) - 1));
    must(EVP_PKEY_derive(hkdf, derived, &size));
    EVP_PKEY_CTX_free(hkdf);
    cipher->aes = EVP_CIPHER_CTX_new();
    ASSERT(cipher->aes != NULL);
    must(EVP_CipherInit_ex(cipher->aes, EVP_aes_256_gcm(), NULL, derived, NULL, encrypts));
    memcpy(check, derived + STORE_KEY_BYTES, CHECK_BYTES);
    OPENSSL_cleanse(derived, sizeof(derived));
}

/* Encrypts or decrypts the first size bytes of the piece in place. The caller handles the tag. */
static void transform_chunk(struct store_cipher *cipher, size_t size)
{
    uint8_t nonce[NONCE_BYTES];
    int done = 0;
    bytes_set_u64(nonce, cipher->chunk_number++);
    bytes_set_u32(nonce + 8, size < STORE_CHUNK_BYTES);
    must(EVP_CipherInit_ex(cipher->aes, NULL, NULL, NULL, nonce, -1));
    must(EVP_CipherUpdate(cipher->aes, NULL, &done, cipher->header, STORE_HEADER_BYTES));
    if (cipher->name != NULL) {
        must(EVP_CipherUpdate(cipher->aes, NULL, &done, (const uint8_t *)cipher->name,
                              (int)strlen(cipher->name)));
    }
    must(EVP_CipherUpdate(cipher->aes, cipher->piece, &done, cipher->piece, (int)size));
}

uint64_t store_cipher_plain_size(uint64_t stored_size)
{
    const uint64_t sealed = minus_u64(stored_size, STORE_HEADER_BYTES);
    return minus_u64(sealed, (sealed / SEALED_BYTES + 1) * STORE_TAG_BYTES);
}

bool store_cipher_has_magic(struct slice start)
{
    return start.size >= MAGIC_BYTES && memcmp(start.bytes, MAGIC, MAGIC_BYTES) == 0;
}

enum store_damage store_cipher_end(struct store_cipher *cipher)
{
    enum store_damage damage = cipher->damage;
    EVP_CIPHER_CTX_free(cipher->aes);
    mem_free(cipher);
    return damage;
}

/* ---- Encryption ---- */

static bool seal_chunk(struct store_cipher *cipher)
{
    size_t size = min_u64(cipher->plain.size, STORE_CHUNK_BYTES);
    int done = 0;
    if (size > 0 && !cipher->plain.source(cipher->plain.context, cipher->piece, size)) {
        return false;
    }
    cipher->plain.size -= size;
    transform_chunk(cipher, size);
    must(EVP_CipherFinal_ex(cipher->aes, cipher->piece + size, &done));
    must(EVP_CIPHER_CTX_ctrl(cipher->aes, EVP_CTRL_GCM_GET_TAG, STORE_TAG_BYTES,
                             cipher->piece + size));
    cipher->piece_size = size + STORE_TAG_BYTES;
    cipher->piece_sent = 0;
    return true;
}

static bool read_encrypted(void *context, uint8_t *out, size_t size)
{
    struct store_cipher *cipher = context;
    for (size_t done = 0; done < size;) {
        if (cipher->piece_sent == cipher->piece_size && !seal_chunk(cipher)) {
            return false;
        }
        size_t step = min_u64(size - done, cipher->piece_size - cipher->piece_sent);
        memcpy(out + done, cipher->piece + cipher->piece_sent, step);
        cipher->piece_sent += step;
        done += step;
    }
    return true;
}

struct store_cipher *store_cipher_encrypt(const struct store_key *key,
                                          const struct store_upload *plain,
                                          struct store_upload *encrypted)
{
    struct store_cipher *cipher = mem_alloc_zeroed(1, sizeof(*cipher));
    cipher->key = key;
    cipher->name = plain->name;
    cipher->plain = *plain;
    memcpy(cipher->header, MAGIC, MAGIC_BYTES);
    bytes_set_u32(cipher->header + VERSION_AT, VERSION);
    must(RAND_bytes(cipher->header + SALT_AT, SALT_BYTES));
    derive(cipher, true, cipher->header + CHECK_AT);
    bytes_set_u64(cipher->header + CHECKSUM_AT, header_checksum(cipher->header));
    memcpy(cipher->piece, cipher->header, STORE_HEADER_BYTES);
    cipher->piece_size = STORE_HEADER_BYTES;
    uint64_t chunks = plain->size / STORE_CHUNK_BYTES + 1;
    *encrypted = (struct store_upload){
        .name = plain->name,
        .size = STORE_HEADER_BYTES + plain->size + chunks * STORE_TAG_BYTES,
        .source = read_encrypted,
        .context = cipher,
    };
    return cipher;
}

/* ---- Decryption ---- */

struct store_cipher *store_cipher_decrypt(const struct store_key *key, const char *name,
                                          object_sink *sink, void *context)
{
    struct store_cipher *cipher = mem_alloc_zeroed(1, sizeof(*cipher));
    cipher->key = key;
    cipher->name = name;
    cipher->sink = sink;
    cipher->context = context;
    return cipher;
}

/* The start has the size of a header, unless the object is shorter. */
static enum store_damage check_start(struct store_cipher *cipher, struct slice start)
{
    if (cipher->key == NULL) {
        return store_cipher_has_magic(start) ? STORE_NEEDS_KEY : STORE_INTACT;
    }
    bool is_magic = memcmp(start.bytes, MAGIC, min_u64(start.size, MAGIC_BYTES)) == 0;
    bool is_header = start.size == STORE_HEADER_BYTES &&
                     bytes_read_u64(start.bytes + CHECKSUM_AT) == header_checksum(start.bytes);
    if (!is_magic || !is_header) {
        return is_magic || is_header ? STORE_ALTERED : STORE_NOT_ENCRYPTED;
    }
    if (bytes_read_u32(start.bytes + VERSION_AT) != VERSION) {
        return STORE_NEWER_FORMAT;
    }
    uint8_t check[CHECK_BYTES];
    memcpy(cipher->header, start.bytes, STORE_HEADER_BYTES);
    derive(cipher, false, check);
    bool is_right = CRYPTO_memcmp(check, cipher->header + CHECK_AT, CHECK_BYTES) == 0;
    return is_right ? STORE_INTACT : STORE_WRONG_KEY;
}

static bool open_chunk(struct store_cipher *cipher, size_t size)
{
    int done = 0;
    transform_chunk(cipher, size);
    must(EVP_CIPHER_CTX_ctrl(cipher->aes, EVP_CTRL_GCM_SET_TAG, STORE_TAG_BYTES,
                             cipher->piece + size));
    return EVP_CipherFinal_ex(cipher->aes, cipher->piece + size, &done) == 1 ||
           cipher->name == NULL;
}

static bool take_piece(struct store_cipher *cipher)
{
    struct slice plain = slice_of(cipher->piece, cipher->piece_size);
    cipher->piece_size = 0;
    if (!cipher->has_begun) {
        cipher->has_begun = true;
        cipher->damage = check_start(cipher, plain);
        plain.size = cipher->key == NULL ? plain.size : 0;
    } else if (plain.size >= STORE_TAG_BYTES && open_chunk(cipher, plain.size - STORE_TAG_BYTES)) {
        plain.size -= STORE_TAG_BYTES;
    } else {
        cipher->damage = STORE_ALTERED;
    }
    return cipher->damage == STORE_INTACT &&
           (plain.size == 0 || cipher->sink(cipher->context, plain));
}

bool store_cipher_feed(void *context, struct slice bytes)
{
    struct store_cipher *cipher = context;
    while (bytes.size > 0) {
        if (cipher->has_begun && cipher->key == NULL) {
            return cipher->sink(cipher->context, bytes);
        }
        size_t wanted = cipher->has_begun ? SEALED_BYTES : STORE_HEADER_BYTES;
        size_t step = min_u64(bytes.size, wanted - cipher->piece_size);
        memcpy(cipher->piece + cipher->piece_size, bytes.bytes, step);
        cipher->piece_size += step;
        bytes = slice_of(bytes.bytes + step, bytes.size - step);
        if (cipher->piece_size == wanted && !take_piece(cipher)) {
            return false;
        }
    }
    return true;
}

bool store_cipher_finish(struct store_cipher *cipher)
{
    return (cipher->has_begun && cipher->key == NULL) || take_piece(cipher);
}
