/* stream_trim.h -- the options that XADD and XTRIM have in common. Private to this directory. */
#ifndef QUORUM_COMMAND_STREAM_STREAM_TRIM_H
#define QUORUM_COMMAND_STREAM_STREAM_TRIM_H

#include "command/stream/stream_support.h"

struct trim_options {
    bool has_trim; /* MAXLEN or MINID was given */
    struct stream_trim trim;
    /* Of XADD alone. */
    bool is_no_create; /* NOMKSTREAM */
    bool is_any_id;    /* "*" */
    bool is_any_seq;   /* "ms-*" */
    struct stream_id id;
    uint32_t id_argument;  /* where the ID stands */
    uint32_t producer;     /* the argument after IDMP or IDMPAUTO; 0: neither was given */
    bool has_message_name; /* IDMP */
    bool is_replayed;      /* REPLAYED, which an import adds to the XADD of another server */
};

/* Reads the options behind the key: of XADD as far as the ID, of XTRIM all. False: has replied with
 * the error. */
MUST_CHECK bool command_read_trim_options(struct command_context *context, bool is_add,
                                          struct trim_options *out);

#endif
