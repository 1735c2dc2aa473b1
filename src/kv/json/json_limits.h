/* json_limits.h -- the limits of JSON values. */
#ifndef QUORUM_KV_JSON_JSON_LIMITS_H
#define QUORUM_KV_JSON_JSON_LIMITS_H

enum {
    /* A scalar has depth 0, and an array or object one more than its deepest child. */
    JSON_DEPTH_MAX = 128,
    /* A packed value is smaller than this. */
    JSON_PACKED_BYTES_MAX = 512 * 1024 * 1024,
    /* Of the blocks of a document. Up to this size, its text can always be parsed again. */
    JSON_DOCUMENT_BYTES_MAX = 256 * 1024 * 1024,
};

#endif
