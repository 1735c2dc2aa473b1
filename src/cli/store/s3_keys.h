/* s3_keys.h -- the credentials that sign a request (private to the store). */
#ifndef QUORUM_CLI_STORE_S3_KEYS_H
#define QUORUM_CLI_STORE_S3_KEYS_H

#include <stdbool.h>
#include <stdint.h>

enum s3_key_part { S3_KEY_ID, S3_SECRET, S3_TOKEN, S3_KEY_PARTS };

/* Zeroed memory holds no keys. */
struct s3_keys {
    char *parts[S3_KEY_PARTS]; /* NULL: not set; never empty */
    int64_t expiry_ms;         /* Unix time; 0: unknown or never */
};

/* Overwrites and frees the keys. */
void s3_keys_clear(struct s3_keys *keys);

/* Replaces the keys with a copy of others, and returns whether a part has changed. */
bool s3_keys_assign(struct s3_keys *keys, const struct s3_keys *others);

bool s3_keys_equal(const struct s3_keys *a, const struct s3_keys *b);

/* Returns the first part that is missing or cannot go into a header, or S3_KEY_PARTS. */
enum s3_key_part s3_keys_find_flaw(const struct s3_keys *keys);

/* Returns a server's text, or "" if it repeats a part of the keys. */
const char *s3_keys_censor(const struct s3_keys *keys, const char *text);

#endif
