/* store_key.c -- see store_key.h. */
#include "cli/store/store_key.h"

#include <ctype.h>
#include <limits.h>
#include <openssl/crypto.h>
#include <pthread.h>
#include <stdio.h>
#include <sys/stat.h>

#include "base/base64.h"
#include "cli/store/store_text.h"

#define REMEDY "make a key with: openssl rand -hex 32 > FILE"

/* Text of this size is a short key or a password. Random bytes are all text once in 10^13 keys. */
static bool is_raw_key(struct slice file)
{
    if (file.size < STORE_KEY_BYTES) {
        return false;
    }
    struct slice rest = slice_of(file.bytes + STORE_KEY_BYTES, file.size - STORE_KEY_BYTES);
    bool is_binary = false;
    for (size_t i = 0; i < STORE_KEY_BYTES; i++) {
        is_binary = is_binary || !(isprint(file.bytes[i]) || isspace(file.bytes[i]));
    }
    return is_binary && (rest.size == 0 || slice_equals(rest, SLICE_LITERAL("\n")) ||
                         slice_equals(rest, SLICE_LITERAL("\r\n")));
}

static bool decode_hex(struct buf *out, struct slice text)
{
    for (size_t i = 0; i < text.size; i++) {
        if (!isxdigit(text.bytes[i])) {
            return false;
        }
    }
    for (size_t i = 0; i + 1 < text.size; i += 2) {
        buf_append_byte(out, (uint8_t)(OPENSSL_hexchar2int(text.bytes[i]) * 16 +
                                       OPENSSL_hexchar2int(text.bytes[i + 1])));
    }
    return text.size % 2 == 0;
}

static bool decode(struct buf *out, struct buf *file)
{
    if (is_raw_key(buf_slice(file))) {
        buf_append(out, buf_slice(file).bytes, STORE_KEY_BYTES);
        return true;
    }
    store_text_normalize(file);
    struct slice text = store_text_trim(buf_slice(file));
    return decode_hex(out, text) || base64_decode(out, text);
}

static enum store_outcome read_key(struct store_status *status, const char *path,
                                   struct store_key *key)
{
    struct buf file = {0};
    struct buf bytes = {0};
    enum store_outcome outcome = STORE_OK;
    int error = store_text_read(path, &file);
    if (error != 0) {
        /* Someone may have passed the key in place of its file. */
        bool is_key = strlen(path) > STORE_KEY_BYTES &&
                      (decode_hex(&bytes, slice_of_string(path)) ||
                       (strchr(path, '=') != NULL && base64_decode(&bytes, slice_of_string(path))));
        outcome = store_fail(status, STORE_REFUSED,
                             "cannot read the key file%s%s: %s; --encryption-key takes the path of "
                             "a readable file",
                             is_key ? "" : " ", is_key ? "" : path, strerror(error));
    } else if (!decode(&bytes, &file)) {
        outcome =
            store_fail(status, STORE_REFUSED,
                       "%s holds no key of 32 bytes (raw, hexadecimal or base64); " REMEDY, path);
    } else if (buf_size(&bytes) != STORE_KEY_BYTES) {
        outcome = store_fail(status, STORE_REFUSED, "the key in %s has %zu bytes, not 32; " REMEDY,
                             path, buf_size(&bytes));
    } else {
        memcpy(key->bytes, buf_slice(&bytes).bytes, STORE_KEY_BYTES);
    }
    store_text_wipe(&file);
    store_text_wipe(&bytes);
    return outcome;
}

enum store_outcome store_key_read(struct store_status *status, const char *path,
                                  struct store_key *key)
{
    static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
    static char pipe_path[PATH_MAX];
    static struct store_key pipe_key;
    struct stat file;
    if (stat(path, &file) != 0 || S_ISREG(file.st_mode)) {
        return read_key(status, path, key);
    }
    (void)pthread_mutex_lock(&lock);
    enum store_outcome outcome =
        strcmp(path, pipe_path) == 0 ? STORE_OK : read_key(status, path, &pipe_key);
    if (outcome == STORE_OK) {
        (void)snprintf(pipe_path, sizeof(pipe_path), "%s", path);
        *key = pipe_key;
    }
    (void)pthread_mutex_unlock(&lock);
    return outcome;
}
