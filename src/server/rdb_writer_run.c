/* rdb_writer_run.c -- the process that writes: see rdb_writer.h. */
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <time.h>
#include <unistd.h>

#include "base/logger.h"
#include "command/rdb/rdb_convert.h"
#include "replica/snapshot/replicated_state.h"
#include "server/descriptor_passing.h"
#include "server/memory_limit.h"
#include "server/oom_score.h"
#include "server/rdb_writer.h"
#include "server/rdb_writer_internal.h"
#include "storage/state/state_store.h"

enum { PRIORITY = 10 };

struct writer {
    struct held_file input;
    struct rdb_source source;
    bool only_counts;                /* nothing is written */
    char line[RDB_MARK_DIGITS + 32]; /* comes before everything; "": it was written */
    uint64_t bytes;
};

/* ---- Reading ---- */

/* One pass over the state file. */
struct pass {
    struct writer *writer;
    rdb_on_row *on_row;
    void *context;
};

static enum result on_meta(void *context, const struct state_meta *meta)
{
    struct writer *writer = ((struct pass *)context)->writer;
    struct rdb_source *source = &writer->source;
    struct replicated_state state;
    enum result result = replicated_state_decode(meta->replica_state, &state);
    if (result != RESULT_OK) {
        return result;
    }
    source->meta = (struct keyspace_meta){.clock_ms = meta->clock_ms, .next_slot = meta->next_slot};
    memcpy(source->meta.slots, meta->slots, sizeof(source->meta.slots));
    source->hash_seed = state.hash_seed;
    source->level = state.settings.level;
    source->epoch_ms = state.settings.epoch_ms;
    return RESULT_OK;
}

static enum result pass_row(const struct state_row *row, void *context)
{
    const struct pass *pass = context;
    return pass->on_row(row, pass->context);
}

static enum result read_rows(void *context, rdb_on_row *on_row, void *row_context)
{
    struct pass pass = {context, on_row, row_context};
    const struct state_file_reader reader = {&pass, on_meta, pass_row};
    return state_file_read(pass.writer->input, &reader);
}

static enum result read_library(void *context, uint8_t letter, rdb_on_row *on_row,
                                void *row_context)
{
    struct pass pass = {context, on_row, row_context};
    const struct state_file_reader reader = {&pass, on_meta, pass_row};
    return state_file_read_library(pass.writer->input, letter, &reader);
}

/* ---- Writing ---- */

static enum result write_all(struct slice bytes)
{
    while (bytes.size > 0) {
        ssize_t put = write(STDOUT_FILENO, bytes.bytes, bytes.size);
        if (put < 0 && errno != EINTR) {
            return RESULT_IO; /* nobody reads it any more */
        }
        size_t done = put < 0 ? 0 : (size_t)put;
        bytes = slice_of(bytes.bytes + done, bytes.size - done);
    }
    return RESULT_OK;
}

static enum result write_bytes(void *context, struct slice bytes)
{
    struct writer *writer = context;
    writer->bytes += bytes.size;
    if (writer->only_counts) {
        return RESULT_OK;
    }
    enum result result = write_all(slice_of_string(writer->line));
    writer->line[0] = '\0';
    return result == RESULT_OK ? write_all(bytes) : result;
}

static enum result write_file(struct writer *writer, int64_t unix_s)
{
    struct rdb_output output = {.write = write_bytes, .context = writer};
    writer->source.read = read_rows;
    writer->source.read_library = writer->source.has_keys ? read_library : NULL;
    writer->source.context = writer;
    rdb_file_begin(&output.file, RDB_FILE_PLAIN, unix_s);
    enum result result = rdb_convert_rows(&writer->source, &output);
    result = result == RESULT_OK ? rdb_convert_end(&output) : result;
    if (result == RESULT_CORRUPT || result == RESULT_VERSION) {
        logger_log(LOGGER_WARNING, "cannot write an RDB file from %s: %s", writer->input.path,
                   result_text(result));
    }
    buf_deinit(&output.file.out);
    return result;
}

/* The line before the file, which is written with its first bytes. */
static void make_line(struct writer *writer, const char *mark, uint64_t bytes)
{
    if (mark[0] != '\0') {
        (void)snprintf(writer->line, sizeof(writer->line), "$EOF:%s\r\n", mark);
    } else {
        (void)snprintf(writer->line, sizeof(writer->line), "$%llu\r\n", (unsigned long long)bytes);
    }
}

static void warn(enum logger_level level, const char *line, void *context)
{
    (void)level;
    (void)context;
    (void)fprintf(stderr, "%s\n", line);
}

static uint64_t find_free_bytes(void)
{
    const struct memory_limit_sources sources = memory_limit_own_sources();
    struct memory_measurement memory;
    return memory_limit_measure(&sources, &memory) ? memory.free_bytes : UINT64_MAX;
}

bool rdb_writer_is_meant(int argc, char **argv)
{
    return argc == 5 && strcmp(argv[1], RDB_WRITER_WORD) == 0;
}

int rdb_writer_run(char **argv)
{
    const char *content = argv[3];
    const char *mark = argv[4];
    const bool has_all = strcmp(content, "all") == 0;
    struct writer begun = {.source.has_keys = has_all || strcmp(content, "keys") == 0,
                           .source.has_functions = has_all || strcmp(content, "functions") == 0};
    int64_t unix_s = (int64_t)time(NULL);
    (void)prctl(PR_SET_PDEATHSIG, SIGKILL);
    (void)setpriority(PRIO_PROCESS, 0, PRIORITY);
    (void)oom_score_write(OOM_SCORE_MAX);
    logger_set_sink(warn, NULL);
    logger_set_level(LOGGER_WARNING);
    begun.source.free_bytes = find_free_bytes();
    begun.input = (struct held_file){descriptor_passing_take(STDIN_FILENO), argv[2]};
    if (begun.input.descriptor < 0) {
        logger_log(LOGGER_WARNING, "cannot receive %s from the node: %s", argv[2], strerror(errno));
        return 1;
    }
    struct writer writer = begun;
    enum result result = RESULT_OK;
    if (mark[0] == '\0') { /* the file has to be made to know how long it is */
        writer.only_counts = true;
        result = write_file(&writer, unix_s);
    }
    uint64_t bytes = writer.bytes;
    writer = begun;
    make_line(&writer, mark, bytes);
    if (result == RESULT_OK) {
        result = write_file(&writer, unix_s);
    }
    if (result == RESULT_OK) {
        result = write_all(slice_of_string(mark));
    }
    return result == RESULT_OK ? 0 : 1;
}
