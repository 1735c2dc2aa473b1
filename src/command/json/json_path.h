/* json_path.h -- JSONPath and RedisJSON's legacy paths: compiled once, and evaluated on documents.
 *
 * A path is a JSONPath if it is "$" or begins with "$." or "$[". Any other text is a legacy path,
 * which means the same as with "$" or "$." before it. Selectors and filters follow RFC 9535, except
 * for the quirks below. Functions and steps below 1 need LEVEL_FULL_JSON_PATHS, and a replayed path
 * has neither. A comparison may also have operands with several matches, as in RedisJSON.
 * Matches come in RedisJSON's order, and may lie within each other. They may repeat for a read, but
 * a write changes each only once. Nothing here writes a reply.
 */
#ifndef QUORUM_COMMAND_JSON_JSON_PATH_H
#define QUORUM_COMMAND_JSON_JSON_PATH_H

#include "command/command.h"
#include "kv/json/json_node.h"

/* Begins the end of an error that gives a limit. That end is left out below LEVEL_NAMED_LIMITS. */
#define JSON_LIMIT_IS " (the limit is "

struct regex;
struct regex_outcome;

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
    /* Functions that are operands. Their argument is the child. */
    PATH_LENGTH,
    PATH_COUNT,
    PATH_VALUE,
};

/* What a node of PATH_MATCHES was written as. */
enum path_matcher { PATH_BY_OPERATOR, PATH_BY_MATCH, PATH_BY_SEARCH };

/* Patterns from the document that a search keeps compiled. */
enum { PATH_PATTERN_SLOTS = 4 };

/* A comparison is the set of outcomes for which it holds. */
enum { PATH_LESS = 1, PATH_EQUAL = 2, PATH_GREATER = 4, PATH_UNORDERED = 8 };

/* Departures from those rules. Paths have the first three below LEVEL_EXACT_JSON. From that level
 * on, an import appends JSON_PATH_REPLAY and "QUIRKS,DOUBTS" to a path, to have it run as its
 * source ran it. The doubts are quirks that the source may have had: the command fails if its
 * result depends on them. Log entries contain these numbers. */
enum path_quirk {
    /* A filter also tests a scalar itself, and takes several matches of an operand for none. */
    QUIRK_OLD_FILTERS = 1,
    /* Numbers are compared as doubles unless both are int64. false is less than true. Two missing
     * operands differ, and <= and >= never hold for arrays and objects. Even the literal false by
     * itself is true. */
    QUIRK_OLD_COMPARISONS = 2,
    /* A write changes a value as often as it matches. */
    QUIRK_REPEATS = 4,
    /* An index before the start selects the first element. Within an operand that begins with "@",
     * "$" means that "@". Equality of two values of the document is exact. The search fails
     * unless regex_is_exact. */
    QUIRK_REDISJSON = 8,
    /* A match is skipped if its names and indexes, joined by commas, begin with those of another
     * match, as "a,10" begins with "a,1". */
    QUIRK_SKIPS_PREFIXED = 16,
    /* If all children of the root match, so does the root. A deletion then removes the key. */
    QUIRK_TAKES_ROOT = 32,
    /* These make the search fail at a match for which the source's result is not reproduced. */
    QUIRK_NO_REPEATED_ELEMENTS = 64,
    QUIRK_NO_NESTED_ARRAYS = 128, /* an array that a change of an array around it has moved */
    QUIRK_NO_UNSIGNED = 256,
    QUIRK_NO_INTEGERS = 512,
    /* A filter tests an object itself, and also the elements of nested arrays. != needs values of
     * one type. && and || select only the first of equal values. */
    QUIRK_EARLY_FILTERS = 1024,
    /* In a literal, only \\ is an escape. */
    QUIRK_RAW_LITERALS = 2048,
    /* JSON.CLEAR leaves numbers alone. */
    QUIRK_KEEPS_NUMBERS = 4096,
    /* JSON.CLEAR also empties strings, and makes booleans false. */
    QUIRK_CLEARS_SCALARS = 8192,
    /* The search fails if json-auto-create-deep-paths would have added a member to an object. */
    QUIRK_NO_MISSING_NAMES = 16384,
    /* An assignment also adds its last name to the objects that lack it, as in Valkey. */
    QUIRK_ADDS_MEMBERS = 32768,

    QUIRKS_ALL = 65535,
    QUIRKS_OF_LEVEL_5 = QUIRK_OLD_FILTERS | QUIRK_OLD_COMPARISONS | QUIRK_REPEATS,
};

#define JSON_PATH_REPLAY ";replay="
#define JSON_PATH_REPLAY_BYTES sizeof(JSON_PATH_REPLAY "65535,65535")

/* A value as filters compare it. */
struct path_scalar {
    enum json_kind kind;
    union {
        int64_t integer; /* also of a boolean */
        uint64_t large;  /* of JSON_KIND_UNSIGNED */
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
    bool is_relative; /* a condition or operand that depends on "@" */
    union {
        struct slice name;
        int64_t index;
        struct {
            int64_t start, end, step;
        } slice;
        struct {
            uint32_t outcomes;
            enum path_matcher matcher;
            uint32_t pattern_slot;
        };
        struct path_scalar literal;
        struct regex *pattern; /* NULL: it matches nothing */
    };
};

enum { JSON_PATH_INLINE_NODES = 8 };

/* Escapes that RedisJSON reads in other ways. */
enum path_escape {
    PATH_ESCAPE_JSON = 1,  /* other than of the quote around the string, or of a backslash */
    PATH_ESCAPE_QUOTE = 2, /* of that quote, or of a backslash in a name outside filters */
};

/* It borrows its text, and must not be copied. A short path without escapes allocates nothing. */
struct json_path {
    struct slice text;
    bool is_legacy;
    bool is_static; /* it has only single names and indexes, so at most one match */
    bool may_repeat;
    bool is_replayed;        /* it ends in JSON_PATH_REPLAY */
    uint8_t literal_escapes; /* enum path_escape */
    uint8_t other_escapes;   /* in names and patterns */
    uint16_t quirks;
    uint16_t doubts;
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

/* White space may follow the "$" of a JSONPath, unless it has only spaces: "$ .a" has always been a
 * legacy path into the member "$". */
bool json_path_is_legacy(struct slice text, uint32_t level);

static inline bool json_path_is_root(struct slice text)
{
    return text.size == 1 && (text.bytes[0] == '$' || text.bytes[0] == '.');
}

/* level: the cluster's feature level. Call json_path_deinit afterwards, also if this fails. */
MUST_CHECK bool json_path_compile(struct json_path *path, struct slice text, uint32_t level);
void json_path_deinit(struct json_path *path);

/* As regex_compile, in the syntax of a matcher. */
struct regex *json_path_compile_pattern(struct slice pattern, enum path_matcher matcher,
                                        struct regex_outcome *out);

/* The last selector of a path that is not the root. */
static inline const struct path_node *json_path_last(const struct json_path *path)
{
    return &path->nodes[path->count - 1];
}

/* The number of single names at the end of a path. They are its last nodes. */
static inline uint32_t json_path_count_last_names(const struct json_path *path)
{
    uint32_t count = 0;
    for (uint32_t i = path->nodes[0].next; i != 0; i = path->nodes[i].next) {
        count = path->nodes[i].kind == PATH_NAME && path->nodes[i].sibling == 0 ? count + 1 : 0;
    }
    return count;
}

/* Whether the path ends in one name that does not follow "..". */
static inline bool json_path_ends_in_member(const struct json_path *path)
{
    return json_path_count_last_names(path) > 0 && json_path_last(path)[-1].kind != PATH_DESCEND;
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
    uint32_t left_out;                     /* single names or indexes at the end of the path */
    const struct command_context *context; /* only its meter and command, which may be NULL */
    json_visitor *visit;
    void *argument;
};

/* Visits the matches, and pays the meter as it goes. Returns NULL, or an error message if the path
 * is too expensive for this document. The caller also has to check command_is_stopped. */
MUST_CHECK const char *json_path_search(const struct json_search *search, struct json_node root);

/* Returns NULL if the path has the same matches with every subset of its doubts, or else an error.
 * The search needs no visitor. */
MUST_CHECK const char *json_path_compare_matches(const struct json_search *search,
                                                 struct json_node root);

/* Whether the command leaves the same document at its first key with every subset of the doubts of
 * its only path. It runs the command and takes it back, so the document's nodes become invalid. */
MUST_CHECK bool json_path_compare_results(const struct command_context *context,
                                          const struct json_path *path);

/* As json_path_search, but it visits every repeat, and applies only these quirks of selectors and
 * filters. */
MUST_CHECK const char *json_path_walk(const struct json_search *search, struct json_node root,
                                      uint32_t quirks);

/* A hash of the names and indexes that lead to some matches. Their order does not matter. */
struct json_match_sum {
    const struct command_context *context; /* pays */
    uint64_t hash;
};

/* A json_visitor whose argument is such a sum. */
bool json_match_sum_add(void *argument, const struct json_trail *match);

/* Ends the errors of replayed commands. */
#define JSON_REPLAY_REMEDY "import an RDB file that was saved after this command"
#define JSON_REPLAY_CREATION                                                                       \
    "the source may have created this path with json-auto-create-deep-paths: " JSON_REPLAY_REMEDY

#endif
