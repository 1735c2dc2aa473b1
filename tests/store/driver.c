/* driver.c -- calls src/cli/store/object_store.h for the tests in this directory.
 *
 *     store-driver LOCATION [KEY-FILE]
 *
 * It reads one command a line, with tabs between the words:
 *
 *     put NAME FILE [LIMIT]     the source fails after LIMIT bytes
 *     get NAME FILE [LIMIT]     the sink fails after LIMIT bytes
 *     get-bytes NAME MAX
 *     list FOLDER [AFTER]       prints "- CHILD" for each child
 *     purge FOLDER              deletes each child while it lists them
 *     delete NAME...
 *     abort FOLDER SECONDS
 *     crowd FOLDER              lists it from eight threads, each with a clone of the store
 *     skip SECONDS              advances the time by which credentials expire
 *
 * It prints the outcome and the error of opening the store, and then of each command. After
 * SIGUSR1, is_stopping is true. The store fails fast, like the archiver's. With the variable
 * LIKE_A_RESTORE, it has long retries and no is_stopping, and the driver catches SIGINT.
 */
#include <limits.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/logger.h"
#include "base/mem.h"
#include "cli/ctl_interrupt.h"
#include "cli/store/object_store.h"
#include "storage/file/file_copy.h"

enum { CROWD_THREADS = 8 };

static struct object_store *store;
static volatile sig_atomic_t is_signalled;
static time_t skipped_seconds;

/* Replaces the C library's function. Signatures use time(), and stay right. */
/* NOLINTNEXTLINE(readability-inconsistent-declaration-parameter-name): libc's are reserved */
int clock_gettime(clockid_t clock, struct timespec *now)
{
    int result = (int)syscall(SYS_clock_gettime, clock, now);
    now->tv_sec += clock == CLOCK_REALTIME ? skipped_seconds : 0;
    return result;
}

static void on_signal(int number)
{
    is_signalled = number;
}

static bool is_stopping(void)
{
    return is_signalled != 0;
}

struct transfer {
    FILE *file;
    uint64_t bytes_left;
};

static bool is_within_limit(struct transfer *transfer, size_t size)
{
    bool is_within = size <= transfer->bytes_left;
    transfer->bytes_left -= size;
    return is_within;
}

static bool read_file(void *context, uint8_t *out, size_t size)
{
    struct transfer *transfer = context;
    return is_within_limit(transfer, size) && fread(out, 1, size, transfer->file) == size;
}

static bool write_file(void *context, struct slice bytes)
{
    struct transfer *transfer = context;
    return is_within_limit(transfer, bytes.size) &&
           fwrite(bytes.bytes, 1, bytes.size, transfer->file) == bytes.size;
}

static bool print_child(void *context, const char *child, uint64_t bytes)
{
    (void)bytes;
    (void)context;
    return printf("- %s\n", child) > 0;
}

static bool delete_child(void *context, const char *child, uint64_t bytes)
{
    (void)bytes;
    const struct object_listing *listing = context;
    char name[PATH_MAX];
    const char *names[] = {name};
    (void)snprintf(name, sizeof(name), "%s%s", listing->folder, child);
    return object_store_delete(store, names, 1) == STORE_OK;
}

static void *list_alone(void *listing)
{
    struct object_store *own;
    if (object_store_clone(store, is_stopping, &own) != STORE_OK ||
        object_store_list(own, listing) != STORE_OK) {
        (void)printf("- %s\n", object_store_error(own));
    }
    object_store_close(own);
    return NULL;
}

static void list_in_threads(const char *folder)
{
    struct object_listing listing = {.folder = folder, .visit = print_child};
    pthread_t threads[CROWD_THREADS];
    for (size_t i = 0; i < CROWD_THREADS; i++) {
        int error = pthread_create(&threads[i], NULL, list_alone, &listing);
        ASSERT(error == 0);
    }
    for (size_t i = 0; i < CROWD_THREADS; i++) {
        (void)pthread_join(threads[i], NULL);
    }
}

static enum store_outcome transfer_file(const char *const *words, uint32_t count)
{
    bool is_put = strcmp(words[0], "put") == 0;
    struct transfer transfer = {fopen(words[2], is_put ? "re" : "we"),
                                count > 3 ? strtoull(words[3], NULL, 10) : UINT64_MAX};
    ASSERT(transfer.file != NULL);
    enum store_outcome outcome =
        is_put ? object_store_put(store, words[1], file_bytes(words[2]), read_file, &transfer)
               : object_store_get(store, words[1], write_file, &transfer);
    (void)fclose(transfer.file);
    return outcome;
}

static enum store_outcome run(const char *const *words, uint32_t count)
{
    if (strcmp(words[0], "delete") == 0) {
        return object_store_delete(store, words + 1, count - 1);
    }
    ASSERT(count >= 2);
    if (strcmp(words[0], "crowd") == 0) {
        list_in_threads(words[1]);
        return STORE_OK;
    }
    if (strcmp(words[0], "skip") == 0) {
        skipped_seconds += strtol(words[1], NULL, 10);
        return STORE_OK;
    }
    if (strcmp(words[0], "list") == 0 || strcmp(words[0], "purge") == 0) {
        struct object_listing listing = {words[1], count > 2 ? words[2] : NULL,
                                         words[0][0] == 'l' ? print_child : delete_child, &listing};
        return object_store_list(store, &listing);
    }
    ASSERT(count >= 3);
    if (strcmp(words[0], "abort") == 0) {
        return object_store_abort_uploads(store, words[1], strtoull(words[2], NULL, 10));
    }
    if (strcmp(words[0], "get-bytes") == 0) {
        struct buf bytes = {0};
        enum store_outcome outcome =
            object_store_get_bytes(store, words[1], strtoull(words[2], NULL, 10), &bytes);
        (void)printf("- %zu\n", buf_size(&bytes));
        buf_deinit(&bytes);
        return outcome;
    }
    return transfer_file(words, count);
}

static bool report(enum store_outcome outcome)
{
    static const char *const NAMES[] = {"OK",          "MISSING", "DIFFERENT", "DAMAGED",
                                        "UNAVAILABLE", "REFUSED", "STOPPED"};
    (void)printf("%s %s\n", NAMES[outcome], outcome == STORE_OK ? "" : object_store_error(store));
    (void)fflush(stdout);
    return outcome == STORE_OK;
}

static void print_warning(enum logger_level level, const char *line, void *context)
{
    (void)level;
    (void)fprintf(context, "%s\n", line);
}

int main(int argc, char **argv)
{
    logger_set_sink(print_warning, stderr);
    ASSERT(argc >= 2);
    (void)signal(SIGUSR1, on_signal);
    struct object_store_options options = {argv[1], argv[2], is_stopping, .fails_fast = true};
    if (getenv("LIKE_A_RESTORE") != NULL) {
        options.is_stopping = NULL;
        options.fails_fast = false;
        ctl_interrupt_catch();
    }
    bool is_open = report(object_store_open(&options, &store));
    char *line = NULL;
    size_t line_capacity = 0;
    while (is_open && getline(&line, &line_capacity, stdin) > 0) {
        const char **words = NULL;
        uint32_t count = 0;
        uint32_t capacity = 0;
        line[strcspn(line, "\n")] = '\0';
        for (char *rest = line; rest != NULL;) {
            words = mem_grow(words, count, &capacity, sizeof(*words));
            words[count++] = strsep(&rest, "\t");
        }
        (void)report(run(words, count));
        mem_free(words);
    }
    free(line);
    object_store_close(store);
    return 0;
}
