/* sort_options.h -- the arguments of SORT and SORT_RO. Private to this directory. */
#ifndef QUORUM_COMMAND_KEYS_SORT_OPTIONS_H
#define QUORUM_COMMAND_KEYS_SORT_OPTIONS_H

#include "command/command.h"

struct value_request;

struct sort_options {
    struct slice by; /* meaningful if has_by */
    bool has_by;
    bool is_unsorted; /* BY a pattern without a '*' */
    bool is_descending;
    bool is_alphabetical;
    int64_t offset; /* LIMIT */
    int64_t count;  /* negative: all */
    uint32_t store; /* the argument that names the destination; 0: none */
    struct slice *gets;
    uint32_t gets_count;
    struct value_request *request; /* not NULL: cold values are only ordered, and count as absent */
};

/* out->gets needs room for all arguments. Returns false after replying with an error. */
bool sort_read_options(struct command_context *context, struct sort_options *out);

/* The part of a pattern before its first NUL byte, where Redis stops looking for '*' and "->". */
struct slice sort_visible_pattern(struct slice text);

#endif
