/* query_parser.h -- the state of query_parse, and what all parts of the grammar share.
 *
 * After an error, parser_is_at is false for every kind, so every loop of the grammar stops. A
 * function that returns a clause returns NULL after an error, and also for mere stop words.
 */
#ifndef QUORUM_SEARCH_QUERY_QUERY_PARSER_H
#define QUORUM_SEARCH_QUERY_QUERY_PARSER_H

#include "search/query/lexer.h"
#include "search/query/query.h"

enum phonetic_choice { PHONETIC_UNSPECIFIED, PHONETIC_OFF, PHONETIC_ON };

/* A node under construction. */
struct clause {
    struct query_node node;
    struct clause *last_child;
    uint32_t height;
    enum phonetic_choice phonetic; /* $phonetic */
    bool is_closed; /* it has attributes or a field, which must not reach later operands */
};

struct distance {
    struct clause *clause;
    struct slice name;
};

struct parser {
    const struct schema *schema;
    const struct query_options *options;
    struct query_host host; /* it always has a work */
    struct search_error *error;
    struct query *query; /* it owns the memory */
    struct lexer lexer;
    text_mask fields;    /* those in which words are searched here */
    bool is_in_modifier; /* within @field: */
    bool is_in_tags;
    uint32_t depth;
    uint32_t nodes_count;
    size_t bytes;                 /* towards QUERY_BYTES_MAX */
    const struct slice **by_name; /* the names of the parameters, sorted */
    struct distance distances[QUERY_DISTANCES_MAX];
    uint32_t distances_count;
    struct slice *stop_words; /* the schema's own, folded and sorted; NULL until that pays */
    struct buf unescaped;
    struct buf folded;
};

/* Prepares a parser whose first five members are set. Call parser_deinit afterwards. */
void parser_init(struct parser *parser);
void parser_deinit(struct parser *parser);

static inline bool parser_has_failed(const struct parser *parser)
{
    return parser->error->text[0] != '\0';
}

static inline bool parser_is_at(const struct parser *parser, int kind)
{
    return !parser_has_failed(parser) && parser->lexer.current.kind == kind;
}

/* Returns the current lexeme, and advances. */
struct lexeme parser_take(struct parser *parser);

/* Takes the current lexeme if it has this kind. */
bool parser_accept(struct parser *parser, int kind);

/* As parser_accept, but another kind is a syntax error. */
bool parser_expect(struct parser *parser, int kind);

/* Fails with "PROBLEM at offset N near X", and returns false. */
bool parser_fail_at(struct parser *parser, const char *problem, const struct lexeme *lexeme);

/* Fails with a syntax error at the current lexeme, and returns false. */
bool parser_fail(struct parser *parser);

/* Memory that lasts as long as the query. */
void *parser_alloc(struct parser *parser, size_t size);
struct slice parser_copy(struct parser *parser, struct slice text);

/* Counts a node or a stop word, and may pause. False: there are too many. */
bool parser_count_node(struct parser *parser);

/* Counts the bytes of a further text. False: there are too many. */
bool parser_count_bytes(struct parser *parser, size_t size);

/* Never NULL, but it may make the parser fail. */
struct clause *parser_create(struct parser *parser, enum query_kind kind);
void parser_add_child(struct parser *parser, struct clause *parent, struct clause *child);

/* A new clause with one child. NULL if the child is NULL. */
struct clause *parser_wrap(struct parser *parser, enum query_kind kind, struct clause *child);

/* Joins two clauses, which may be NULL, with QUERY_AND or QUERY_OR. */
struct clause *parser_join(struct parser *parser, enum query_kind kind, struct clause *left,
                           struct clause *right);

/* The lexeme's text, or the value of its parameter. Empty after an error. */
struct slice parser_resolve(struct parser *parser, const struct lexeme *lexeme);

/* Whether the current lexeme is a word, a number, a quoted text or a parameter. */
bool parser_is_at_value(const struct parser *parser);

/* Takes and resolves such a lexeme. */
bool parser_take_value(struct parser *parser, struct slice *out);

/* Takes a parameter that holds a vector. */
bool parser_take_vector(struct parser *parser, struct slice *out);

/* The result is valid until the next call. */
struct slice parser_unescape(struct parser *parser, struct slice text);

/* Finds the field that a lexeme names. NULL: there is no such field of this type. That is an error
 * from dialect 2 on. In dialect 1, the clause matches nothing. */
const struct schema_field *parser_find_field(struct parser *parser, const struct lexeme *name,
                                             enum field_type type);

/* A clause about one field. It is QUERY_NOTHING if the field is NULL or has NOINDEX. */
struct clause *parser_create_for_field(struct parser *parser, enum query_kind kind,
                                       const struct schema_field *field);

#endif
