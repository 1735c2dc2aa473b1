/* s3_keys.c -- see s3_keys.h. */
#include "cli/store/s3_keys.h"

#include <openssl/crypto.h>

#include "base/mem.h"
#include "cli/store/store_text.h"

void s3_keys_clear(struct s3_keys *keys)
{
    for (enum s3_key_part i = 0; i < S3_KEY_PARTS; i++) {
        if (keys->parts[i] != NULL) {
            OPENSSL_cleanse(keys->parts[i], strlen(keys->parts[i]));
        }
        mem_free(keys->parts[i]);
    }
    *keys = (struct s3_keys){0};
}

bool s3_keys_equal(const struct s3_keys *a, const struct s3_keys *b)
{
    for (enum s3_key_part i = 0; i < S3_KEY_PARTS; i++) {
        if (strcmp(a->parts[i] == NULL ? "" : a->parts[i],
                   b->parts[i] == NULL ? "" : b->parts[i]) != 0) {
            return false;
        }
    }
    return true;
}

bool s3_keys_assign(struct s3_keys *keys, const struct s3_keys *others)
{
    bool differs = !s3_keys_equal(keys, others);
    if (differs) {
        s3_keys_clear(keys);
        for (enum s3_key_part i = 0; i < S3_KEY_PARTS; i++) {
            keys->parts[i] = others->parts[i] == NULL ? NULL : mem_copy_string(others->parts[i]);
        }
    }
    keys->expiry_ms = others->expiry_ms;
    return differs;
}

enum s3_key_part s3_keys_find_flaw(const struct s3_keys *keys)
{
    for (enum s3_key_part i = 0; i < S3_KEY_PARTS; i++) {
        if (keys->parts[i] == NULL ? i != S3_TOKEN : store_text_has_control(keys->parts[i])) {
            return i;
        }
    }
    return S3_KEY_PARTS;
}

const char *s3_keys_censor(const struct s3_keys *keys, const char *text)
{
    for (enum s3_key_part i = 0; i < S3_KEY_PARTS; i++) {
        if (keys->parts[i] != NULL && strstr(text, keys->parts[i]) != NULL) {
            return "";
        }
    }
    return text;
}
