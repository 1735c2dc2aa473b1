/* query_internal.h -- the parts of the grammar that contain no further expressions. */
#ifndef QUORUM_SEARCH_QUERY_QUERY_INTERNAL_H
#define QUORUM_SEARCH_QUERY_QUERY_INTERNAL_H

#include "search/query/query_parser.h"

/* query_words.c */

/* Parses a word, a phrase or a pattern. In dialect 1, it parses a run of plain words. */
struct clause *parse_words(struct parser *parser);

/* Parses what follows `@name:{`. */
struct clause *parse_tags(struct parser *parser, const struct lexeme *name);

/* Whether a query leaves a folded word out. */
bool parser_is_stop_word(struct parser *parser, struct slice word);

/* A word or a pattern. It copies the text. */
struct clause *parser_create_word(struct parser *parser, enum query_kind kind, struct slice text);

/* Adds a word or a pattern to a phrase, which may be NULL. Without positions in the index, the
 * phrase only needs all its words. */
struct clause *parser_extend_phrase(struct parser *parser, struct clause *phrase,
                                    enum query_kind kind, struct slice text);

/* query_expand.c */

/* Adds what else the words of a complete tree match. */
void expand_words(struct parser *parser, struct clause *root);

/* query_ranges.c */

/* Parses a numeric range or a circle, after `@name:[`. */
struct clause *parse_range(struct parser *parser, const struct lexeme *name);

/* Parses the operator and the number after `@name`. */
struct clause *parse_comparison(struct parser *parser, const struct lexeme *name);

/* Parses the arguments of FILTER or GEOFILTER. */
struct clause *parse_filter(struct parser *parser, struct text_list words);

/* Takes a number or a parameter, with its signs. With is_excluded, it may begin with `(`. */
bool parse_number(struct parser *parser, double *out, bool *is_excluded);

/* query_vectors.c */

/* Parses what follows `@name:[VECTOR_RANGE`. */
struct clause *parse_vector_range(struct parser *parser, const struct lexeme *name);

/* Parses `[KNN ...]`. The clause has the kind QUERY_NOTHING. */
struct clause *parse_nearest(struct parser *parser);

/* Applies an attribute to a clause of those two functions. False: the name is unknown. */
bool apply_vector_attribute(struct parser *parser, struct clause *clause, struct slice name,
                            struct slice value);

/* Fills query.distance_names after parsing. There may be no nearest clause. */
void name_distances(struct parser *parser, struct clause *nearest);

#endif
