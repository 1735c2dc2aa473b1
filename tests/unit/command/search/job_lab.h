/* job_lab.h -- one node's indexes and queries, with a simulated clock. */
#ifndef QUORUM_TESTS_UNIT_COMMAND_SEARCH_JOB_LAB_H
#define QUORUM_TESTS_UNIT_COMMAND_SEARCH_JOB_LAB_H

#include "command/search/search_node.h"
#include "unit/command/command_lab.h"

enum { DOCUMENTS = 2000, TIMEOUT_MS = 60 * 1000, TURNS_MAX = 100 * 1000, START_MS = 1000 };

/* Reads the indexed field n, and loads m. Writers keep the sums of both at 0. */
#define SUMS                                                                                       \
    "FT.AGGREGATE i @n:[-inf,+inf] LOAD 2 @n @m GROUPBY 0 REDUCE COUNT 0 AS c REDUCE SUM 1 @n AS " \
    "n REDUCE SUM 1 @m AS m"
#define SUMS_OF(count)                                                                             \
    "*2\r\n:1\r\n*6\r\n$1\r\nc\r\n$4\r\n" count "\r\n$1\r\nn\r\n$1\r\n0\r\n$1\r\nm\r\n$1\r\n0\r\n"
#define COUNT_ALL "FT.SEARCH i * LIMIT 0 0"

struct job_lab {
    struct keyspace *keyspace;
    struct search_node *node;
    uint64_t now_us;
    uint64_t tick_us; /* each reading of the clock takes this long */
    uint64_t room;
    bool wants_part;
    struct meter *meter;
    uint32_t pauses; /* of writes */
    struct buf out;
};

extern struct job_lab job_lab;

/* Counts in job_lab.pauses. */
void job_lab_pause(void *context);

/* Without keys or indexes. */
void job_lab_open_empty(uint32_t level);
/* With the documents d:0 and so on. Their index i is defined, but not built. */
void job_lab_open(void);
void job_lab_close(void);

/* Runs turns until no work is left. */
void job_lab_settle(void);

struct command_context job_lab_prepare(const char *line, struct search_job **job,
                                       struct reply *reply);

/* Runs the handler once. The reply is in job_lab.out unless a job is left. */
void job_lab_call(const char *line, struct search_job **job);

/* Both return the reply. They call `between` before each turn, unless it is NULL. */
const char *job_lab_complete(const char *line, struct search_job **job, void (*between)(void));
const char *job_lab_ask(const char *line, void (*between)(void));

struct search_job *job_lab_begin_paused(const char *line);

/* Makes a few writes that keep the sums of n and m. */
void job_lab_transfer(void);

#endif
