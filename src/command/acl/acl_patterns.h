/* acl_patterns.h -- the key patterns or the channel patterns of one ACL selector.
 *
 * Patterns keep the order in which they were added. They are indexed by the literal text at their
 * start and end, so a name is matched only against the patterns that begin and end as it does.
 */
#ifndef QUORUM_COMMAND_ACL_ACL_PATTERNS_H
#define QUORUM_COMMAND_ACL_ACL_PATTERNS_H

#include "base/buf.h"
#include "base/row_index.h"

enum acl_rights { ACL_READS = 1, ACL_WRITES = 2, ACL_BOTH = ACL_READS | ACL_WRITES };

struct acl_pattern {
    size_t offset; /* in texts */
    uint32_t size;
    uint32_t rights; /* to matching keys; 0 for channels */
};

/* Zeroed memory allows nothing. */
struct acl_patterns {
    struct acl_pattern *rows;
    uint32_t count;
    uint32_t capacity;
    bool is_all; /* "*", and there are no rows */
    /* Private. */
    struct buf texts;
    struct row_index by_text;
    struct row_index by_ends;
    struct acl_ends *ends; /* each pair of lengths that the literal ends of a pattern have */
    uint32_t ends_capacity;
    struct row_index ends_index;
};

/* Frees all patterns. Afterwards the set allows everything or nothing. */
void acl_patterns_clear(struct acl_patterns *patterns, bool is_all);

void acl_patterns_copy(struct acl_patterns *out, const struct acl_patterns *patterns);

/* Adds a pattern, or adds the rights to an equal pattern. */
void acl_patterns_add(struct acl_patterns *patterns, struct slice text, uint32_t rights);

/* Borrowed until the next change. */
struct slice acl_patterns_text(const struct acl_patterns *patterns, uint32_t row);

/* Whether is_all is set, or a pattern with all these rights is exactly this text. */
bool acl_patterns_contain(const struct acl_patterns *patterns, struct slice text, uint32_t rights);

/* Whether is_all is set, or a pattern with all these rights matches the name. */
bool acl_patterns_match(const struct acl_patterns *patterns, struct slice name, uint32_t rights);

/* Whether is_all is set, or one pattern with all these rights certainly matches every name that
 * begins with the prefix. A pattern with a character class never counts. */
bool acl_patterns_cover(const struct acl_patterns *patterns, struct slice prefix, uint32_t rights);

#endif
