/* json_path_parser.h -- private: the position in a path's text, and the tokens there. */
#ifndef QUORUM_COMMAND_JSON_JSON_PATH_PARSER_H
#define QUORUM_COMMAND_JSON_JSON_PATH_PARSER_H

#include "command/json/json_path.h"

enum { NODE_STEPS = 8, END = -1 };

struct parser {
    struct json_path *path;
    const uint8_t *at;
    const uint8_t *end;
    uint32_t nesting;
    bool has_descent;
    bool skips_lines;  /* tabs and line breaks count as spaces */
    bool is_full;      /* it accepts functions and all steps */
    uint32_t patterns; /* that come from the document */
};

/* Functions that return a node return 0 after this. */
static inline uint32_t fail(struct parser *parser, const char *problem)
{
    parser->path->problem = problem;
    parser->path->position = (size_t)(parser->at - parser->path->text.bytes);
    return 0;
}

/* Skips spaces, and returns the next byte or END. */
static inline int peek(struct parser *parser)
{
    while (parser->at < parser->end && *parser->at <= ' ' &&
           memchr(" \t\n\r", *parser->at, parser->skips_lines ? 4 : 1) != NULL) {
        parser->at++;
    }
    return parser->at < parser->end ? *parser->at : END;
}

static inline bool take(struct parser *parser, const char *token)
{
    const size_t size = strlen(token);
    if (peek(parser) != token[0] || (size_t)(parser->end - parser->at) < size ||
        memcmp(parser->at, token, size) != 0) {
        return false;
    }
    parser->at += size;
    return true;
}

static inline bool is_digit(int byte)
{
    return byte >= '0' && byte <= '9';
}

/* Reads a quoted string for a node of this kind. */
bool json_path_parse_string(struct parser *parser, enum path_kind kind, struct slice *out);

/* Leaves out untouched if no integer comes next. One beyond the length of any array is cut. */
bool json_path_take_index(struct parser *parser, int64_t *out);

bool json_path_parse_number(struct parser *parser, struct path_scalar *out);

#endif
