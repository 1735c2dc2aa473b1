/* redis_version.h -- versions of Redis as numbers, 0x00MMmmpp, which compare in release order. */
#ifndef QUORUM_BASE_REDIS_VERSION_H
#define QUORUM_BASE_REDIS_VERSION_H

#include <stdbool.h>
#include <stdint.h>

#include "base/result.h"
#include "base/slice.h"

enum {
    REDIS_VERSION_7_0 = 0x07000f, /* 7.0.15, which Quorum reported until 0.2.0 */
    REDIS_VERSION_7_2 = 0x070200,
    REDIS_VERSION_7_4 = 0x070400, /* the default of the option redis-version */
};

struct redis_version_text {
    char text[sizeof("255.255.255")];
};

/* Parses "7.2.4", or "7.2" as 7.2.0. Each part is at most 255, and the first is at least 1. */
MUST_CHECK bool version_parse_redis(struct slice text, uint32_t *out);

/* The text always has three parts. */
struct redis_version_text version_format_redis(uint32_t version);

#endif
