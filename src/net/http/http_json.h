/* http_json.h -- reads a JSON object as it comes in, in pieces of any size, and keeps its members;
 * or an array of words.
 *
 * A body may be as large as a value: read in one go it would hold up everybody else for as long as
 * that takes. So each piece is looked at when it comes, once, and its text is kept decoded.
 *
 * Strict (RFC 8259, and where it leaves a choice the one that other parsers do not read in another
 * way): names are unique, strings are whole UTF-8 without lone surrogates, numbers fit. A byte-
 * order mark in front is passed over. What lies deeper than the object's own members is checked and
 * not kept.
 *
 * Pure: no I/O, no clock.
 */
#ifndef QUORUM_NET_HTTP_HTTP_JSON_H
#define QUORUM_NET_HTTP_HTTP_JSON_H

#include <stdbool.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/slice.h"

/* Nesting, the object itself included: more is an error. */
#define HTTP_JSON_DEPTH_MAX 64
/* Members of the object: more are an error. */
#define HTTP_JSON_MEMBERS_MAX 64
/* Words of an array: more are an error. */
#define HTTP_JSON_WORDS_MAX 65536
/* Room for the text that says what is wrong, with NUL. */
#define HTTP_JSON_ERROR_BYTES 200

enum http_json_kind {
    HTTP_JSON_NULL, /* or no such member */
    HTTP_JSON_FALSE,
    HTTP_JSON_TRUE,
    HTTP_JSON_NUMBER,
    HTTP_JSON_STRING,
    HTTP_JSON_OTHER, /* an object or an array */
};

/* Places in text: it moves while it grows. */
struct http_json_member {
    size_t name_at;
    size_t name_bytes;
    size_t value_at;
    size_t value_bytes;
    enum http_json_kind kind;
};

enum http_json_state {
    HTTP_JSON_IN_MARK, /* nothing yet, or a part of the byte-order mark */
    HTTP_JSON_BEFORE_VALUE,
    HTTP_JSON_BEFORE_NAME,
    HTTP_JSON_BEHIND_NAME, /* a ':' is to come */
    HTTP_JSON_BEHIND_VALUE,
    HTTP_JSON_IN_STRING,
    HTTP_JSON_IN_ESCAPE,
    HTTP_JSON_IN_HEX,
    HTTP_JSON_IN_CHARACTER, /* of more than one byte */
    HTTP_JSON_IN_NUMBER,
    HTTP_JSON_IN_WORD,
    HTTP_JSON_BEHIND_ALL,
};

struct http_json {
    enum http_json_state state;
    bool is_name;       /* the string that is being read */
    bool may_end;       /* the container was just opened: it may be closed at once */
    uint32_t depth;     /* containers that are open */
    uint64_t objects;   /* a bit each, the innermost lowest: whether it is an object */
    uint32_t read;      /* bytes of a mark, digits of an escape, letters of a word */
    uint32_t code;      /* of an escape so far */
    uint32_t surrogate; /* the first half, whose second is to come; 0: none */
    const char *word;   /* true, false, null */
    uint8_t character[4];
    uint32_t character_bytes;
    uint8_t number[400];
    uint32_t number_bytes;
    struct http_json_member members[HTTP_JSON_MEMBERS_MAX];
    uint32_t members_count;
    bool wants_words;     /* an array, in place of an object */
    struct buf word_ends; /* of its words in text: a size_t each */
    struct buf text;      /* of names and values, decoded */
    uint64_t bytes_count; /* read so far, */
    uint64_t line_begin;  /* the last line's begin among them, */
    uint32_t line;        /* and its number, from 1 */
    char error[HTTP_JSON_ERROR_BYTES];
};

/* Begins to read an object. Its memory grows as the text arrives. */
void http_json_init(struct http_json *json);
/* The same for an array of strings and numbers, which are kept as words. */
void http_json_init_words(struct http_json *json);
void http_json_deinit(struct http_json *json);

/* Reads on. Behind an error nothing is looked at any more. */
void http_json_read(struct http_json *json, struct slice bytes);

/* There is no more: returns NULL, or what is wrong and where, for people. */
const char *http_json_end(struct http_json *json);

/* The words, in order, as soon as all is read. Borrowed. */
uint32_t http_json_words_count(const struct http_json *json);
struct slice http_json_word(const struct http_json *json, uint32_t number);

/* The kind of a member, and its text as soon as all is read: decoded for a string, as written for a
 * number, else empty. Borrowed. */
enum http_json_kind http_json_find(const struct http_json *json, const char *name,
                                   struct slice *text);

/* Whether there is such a member, be it null. */
bool http_json_has(const struct http_json *json, const char *name);

/* The name of a member, counted from 0 in the order of the body; false: there are fewer. */
bool http_json_member_name(const struct http_json *json, uint32_t number, struct slice *name);

#endif
