/* search_error.h -- the text of an error reply about a definition or a query. */
#ifndef QUORUM_SEARCH_SEARCH_ERROR_H
#define QUORUM_SEARCH_SEARCH_ERROR_H

#include <stdbool.h>

#include "base/result.h"
#include "base/slice.h"

/* Where RediSearch has the same error, the text begins as there, often without a code word. Other
 * texts begin with ERR or another code word. An empty text means no error. */
struct search_error {
    char text[384];
};

/* Sets the text unless there is one already, and returns false. */
bool search_fail(struct search_error *error, const char *format, ...) PRINTF_LIKE(2, 3);

/* The two arguments of "%.*s" for a text of the client, of which an error shows the beginning. */
#define SEARCH_SHOWN(text)                                                                         \
    (int)((text).size < 128 ? (text).size : 128), (text).size == 0 ? "" : (const char *)(text).bytes

/* Refuses a feature of RediSearch by its name, and returns false. */
bool search_refuse(struct search_error *error, const char *feature);

/* As search_refuse, and names the alternative. */
bool search_refuse_with(struct search_error *error, const char *feature, const char *remedy);

#define GEOSHAPE_REMEDY "use a GEO field, which finds the points within a distance"
#define RERANK_REMEDY "leave it out, because only the disk-based indexes of Redis need it"

/* Fails because another node's part of a result is malformed. */
bool search_refuse_part(struct search_error *error);

#endif
