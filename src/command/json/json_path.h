/* json_path.h -- JSONPath and RedisJSON's legacy paths: compiled once, and evaluated on documents.
 *
 * A path is a JSONPath if it is "$" or begins with "$." or "$[". Any other text is a legacy path,
 * which means the same as with "$" or "$." before it. Matches come in RedisJSON's order. They may
 * repeat, and lie within each other. Nothing here writes a reply.
 */
#ifndef QUORUM_COMMAND_JSON_JSON_PATH_H
#define QUORUM_COMMAND_JSON_JSON_PATH_H

#include "command/command.h"
#include "kv/json/json_node.h"

struct regex;

enum path_kind {
    /* Selectors. Those from PATH_ALL on go through all children. */
    PATH_NAME,
    PATH_INDEX,
    PATH_SLICE,
    PATH_ALL,
    PATH_DESCEND,
    PATH_FILTER,
    /* Conditions. */
    PATH_OR,
    PATH_AND,
    PATH_NOT,
    PATH_EXISTS,
    PATH_COMPARE,
    PATH_MATCHES,
    /* Operands. */
    PATH_ROOT,
    PATH_CURRENT,
    PATH_LITERAL,
    PATH_PATTERN,
};

/* A comparison is the set of outcomes for which it holds. */
enum { PATH_LESS = 1, PATH_EQUAL = 2, PATH_GREATER = 4, PATH_UNORDERED = 8 };

/* A value as filters compare it. */
struct path_scalar {
    enum json_kind kind;
    union {
        int64_t integer; /* also of a boolean */
        double real;
        struct slice text;
    };
};

/* Nodes refer to each other by their positions. Node 0 is the path's root, so 0 means none. */
struct path_node {
    enum path_kind kind;
    uint32_t next;    /* the following segment */
    uint32_t child;   /* the first condition or operand */
    uint32_t sibling; /* the next selector in the same brackets, or the parent's next child */
    union {
        struct slice name;
        int64_t index;
        struct {
            int64_t start, end, step;
        } slice;
        uint32_t outcomes;
        struct path_scalar literal;
        struct regex *pattern;
    };
};

enum { JSON_PATH_INLINE_NODES = 8 };

/* It borrows its text, and must not be copied. A short path without escapes allocates nothing. */
struct json_path {
    struct slice text;
    bool is_legacy;
    bool is_static; /* it has only single names and indexes, so at most one match */
    uint64_t steps; /* that compiling took beyond reading the text: at most a few million */
    /* If compiling failed: a static text, a detail or NULL, and the offset in the text. */
    const char *problem;
    const char *detail;
    size_t position;

    struct path_node *nodes;
    uint32_t count;
    uint32_t capacity;
    uint8_t *unescaped; /* the quoted strings that have escapes */
    struct path_node inline_nodes[JSON_PATH_INLINE_NODES];
};

static inline bool json_path_is_legacy(struct slice text)
{
    return text.size == 0 || text.bytes[0] != '$' ||
           (text.size > 1 && text.bytes[1] != '.' && text.bytes[1] != '[');
}

static inline bool json_path_is_root(struct slice text)
{
    return text.size == 1 && (text.bytes[0] == '$' || text.bytes[0] == '.');
}

/* Call json_path_deinit afterwards, also if this fails. */
MUST_CHECK bool json_path_compile(struct json_path *path, struct slice text);
void json_path_deinit(struct json_path *path);

/* The last selector of a static path that is not the root. */
static inline const struct path_node *json_path_last(const struct json_path *path)
{
    return &path->nodes[path->count - 1];
}

/* A match, and the way to it. */
struct json_trail {
    const struct json_trail *parent; /* NULL at the root, whose child has only a value */
    struct json_child child;
};

/* The trail is valid during the call only, its nodes as long as the document's. False ends the
 * search. */
typedef bool json_visitor(void *argument, const struct json_trail *match);

struct json_search {
    const struct json_path *path;
    bool finds_parent;                     /* of a static path: its last selector is left out */
    const struct command_context *context; /* only its meter is used, which may be NULL */
    json_visitor *visit;
    void *argument;
};

/* Visits the matches, and pays the meter as it goes. Returns NULL, or an error message if the path
 * is too expensive for this document. The caller also has to check command_is_stopped. */
MUST_CHECK const char *json_path_search(const struct json_search *search, struct json_node root);

#endif
