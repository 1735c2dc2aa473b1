/* script_spans.h -- private: notices the scripts and functions whose keys span hash slots, for
 * QUORUM SPANNING-SCRIPTS.
 *
 * The client's node counts a script when its command completes, so replicas and discarded runs
 * count nothing. It examines the keys of a sample: the first calls of each script, and then a few.
 * For a forwarded script it reads them from the trace (trace.h). The node that writes the trace
 * therefore chooses the sample, and adds the arguments of the script's calls.
 */
#ifndef QUORUM_CLIENT_SCRIPTING_SCRIPT_SPANS_H
#define QUORUM_CLIENT_SCRIPTING_SCRIPT_SPANS_H

#include "client/scripting/key_span.h"

struct executor;
struct spanning_script;
struct trace;

enum { SCRIPT_SPANS_SETS = 128, SCRIPT_SPANS_WAYS = 4, SCRIPT_SPANS_LISTED_MAX = 64 };

/* Of a script as clients name it. EVAL and EVALSHA have separate counters, so that only the sample
 * needs a digest. */
struct script_counter {
    uint64_t hash; /* 0: unused */
    uint64_t calls;
    uint64_t examined;
    uint64_t forwarded_runs;        /* on this node, for the clients of any node */
    struct spanning_script *listed; /* NULL: it is not known to span slots */
};

enum script_watch {
    SCRIPT_WATCH_NONE,
    SCRIPT_WATCH_KEYS,  /* the calls of the script are added to the span */
    SCRIPT_WATCH_TRACE, /* its first call decides whether its trace gets arguments */
};

/* Of an executor. Zeroed memory is valid. */
struct script_spans {
    struct script_counter counters[SCRIPT_SPANS_SETS][SCRIPT_SPANS_WAYS]; /* newest first */
    struct spanning_script *listed[SCRIPT_SPANS_LISTED_MAX];              /* owned */
    uint32_t listed_count;

    /* Of the script that began last. */
    enum script_watch watch;
    enum command_id command_id;
    struct slice code; /* its text, digest or name; borrowed while it runs */
    uint64_t hash;     /* under SCRIPT_WATCH_KEYS */
    struct key_span span;
};

/* Forgets all scripts, and frees their memory. */
void script_spans_clear(struct script_spans *spans);

/* A script is about to run, for any node's client. The run may yet be discarded. */
void script_spans_begin(struct script_spans *spans, const struct command_context *script);

/* That script is about to run a command. */
void script_spans_note_call(struct executor *executor, const struct command_context *call);

/* A script of this node's client has completed with this reply. trace is NULL unless it was
 * forwarded. */
void script_spans_count(struct executor *executor, const struct command_context *script,
                        struct slice reply, const struct trace *trace);

#endif
