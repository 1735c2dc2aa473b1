/* scene.c -- see scene.h. */
#include "unit/server/scene.h"

#include <dirent.h>
#include <ftw.h>
#include <netinet/in.h>
#include <pthread.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/mem.h"
#include "lib/port.h"
#include "lib/unit_log.h"

enum { SOCKETS_MAX = 64, TEXT_BYTES = 8192 };

static pthread_mutex_t log_lock = PTHREAD_MUTEX_INITIALIZER; /* storage threads log, too */

static struct scene {
    char directory[32];
    char **strings;
    uint32_t strings_count, strings_capacity;
    int sockets[SOCKETS_MAX];
    uint32_t sockets_count;
    struct buf log;
    enum logger_level level_before;
    sighandler_t on_pipe_before;
} scene;

static void keep_line(enum logger_level level, const char *line, void *context)
{
    static const char *const names[] = {"debug", "verbose", "notice", "warning", "error"};
    (void)context;
    (void)pthread_mutex_lock(&log_lock);
    buf_append_format(&scene.log, "<%s> %s\n", names[level], line);
    (void)pthread_mutex_unlock(&log_lock);
}

void scene_begin(void)
{
    scene = (struct scene){.directory = "/tmp/quorum-scene-XXXXXX",
                           .level_before = logger_level(),
                           .on_pipe_before = signal(SIGPIPE, SIG_IGN)};
    CU_ASSERT_PTR_NOT_NULL_FATAL(mkdtemp(scene.directory));
    logger_set_sink(keep_line, NULL);
    logger_set_level(LOGGER_NOTICE);
}

static int remove_entry(const char *path, const struct stat *status, int type, struct FTW *place)
{
    (void)status;
    (void)type;
    (void)place;
    return remove(path);
}

void scene_end(void)
{
    unit_log_print();
    logger_set_level(scene.level_before);
    (void)signal(SIGPIPE, scene.on_pipe_before);
    CU_ASSERT_EQUAL(nftw(scene.directory, remove_entry, 8, FTW_DEPTH | FTW_PHYS), 0);
    for (uint32_t i = 0; i < scene.sockets_count; i++) {
        (void)close(scene.sockets[i]);
    }
    for (uint32_t i = 0; i < scene.strings_count; i++) {
        mem_free(scene.strings[i]);
    }
    mem_free(scene.strings);
    buf_deinit(&scene.log);
}

static const char *keep(const char *text)
{
    scene.strings = mem_grow(scene.strings, scene.strings_count, &scene.strings_capacity,
                             sizeof(*scene.strings));
    scene.strings[scene.strings_count] = mem_copy_string(text);
    return scene.strings[scene.strings_count++];
}

const char *format(const char *pattern, ...)
{
    char text[TEXT_BYTES];
    va_list arguments;
    va_start(arguments, pattern);
    CU_ASSERT(vsnprintf(text, sizeof(text), pattern, arguments) < TEXT_BYTES);
    va_end(arguments);
    return keep(text);
}

/* ---- Files ---- */

const char *scene_path(const char *name)
{
    return format("%s/%s", scene.directory, name);
}

const char *scene_file(const char *name, const char *content)
{
    const char *path = scene_path(name);
    FILE *file = fopen(path, "we");
    CU_ASSERT_PTR_NOT_NULL_FATAL(file);
    (void)fputs(content, file);
    (void)fclose(file);
    return path;
}

const char *scene_read(const char *path)
{
    char text[TEXT_BYTES];
    FILE *file = fopen(path, "re");
    if (file == NULL) {
        return "";
    }
    text[fread(text, 1, sizeof(text) - 1, file)] = '\0';
    (void)fclose(file);
    return keep(text);
}

/* ---- Forks ---- */

static bool is_asleep(const char *thread)
{
    char path[sizeof("/proc/self/task//stat") + NAME_MAX];
    char state = 'S'; /* a thread that has ended holds no lock either */
    (void)snprintf(path, sizeof(path), "/proc/self/task/%s/stat", thread);
    FILE *file = fopen(path, "re");
    if (file != NULL) {
        (void)!fscanf(file, "%*d (%*[^)]) %c", &state);
        (void)fclose(file);
    }
    return state == 'S';
}

static bool are_other_threads_asleep(void)
{
    DIR *threads = opendir("/proc/self/task");
    bool are_asleep = true;
    for (const struct dirent *thread; threads != NULL && (thread = readdir(threads)) != NULL;) {
        long id = strtol(thread->d_name, NULL, 10);
        are_asleep = are_asleep && (id == 0 || id == gettid() || is_asleep(thread->d_name));
    }
    if (threads != NULL) {
        (void)closedir(threads);
    }
    return are_asleep;
}

/* AddressSanitizer does not lock its allocator during fork. A child would wait forever for a lock
 * that another thread held just then, such as the detached thread of an export that is ending. */
static void wait_for_other_threads(void)
{
    while (!are_other_threads_asleep()) {
        (void)usleep(1000);
    }
}

__attribute__((constructor)) static void make_forks_safe(void)
{
    (void)pthread_atfork(wait_for_other_threads, NULL, NULL);
}

/* ---- Ports ---- */

static struct sockaddr_in loopback(uint16_t port)
{
    return (struct sockaddr_in){
        .sin_family = AF_INET, .sin_port = htons(port), .sin_addr = {htonl(INADDR_LOOPBACK)}};
}

uint16_t scene_free_port(void)
{
    uint16_t port;
    int descriptor = port_reserve(&port);
    CU_ASSERT_FATAL(descriptor >= 0 && scene.sockets_count < SOCKETS_MAX);
    scene.sockets[scene.sockets_count++] = descriptor;
    return port;
}

uint16_t scene_busy_port(void)
{
    uint16_t port = scene_free_port();
    CU_ASSERT_EQUAL(listen(scene.sockets[scene.sockets_count - 1], SOMAXCONN), 0);
    return port;
}

int scene_connect(uint16_t port)
{
    const struct sockaddr_in address = loopback(port);
    int descriptor = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (connect(descriptor, (const struct sockaddr *)&address, sizeof(address)) != 0) {
        (void)close(descriptor);
        return -1;
    }
    return descriptor;
}

bool scene_is_listening(uint16_t port)
{
    int descriptor = scene_connect(port);
    return descriptor >= 0 && close(descriptor) == 0;
}

/* ---- The log ---- */

const char *scene_log(void)
{
    (void)pthread_mutex_lock(&log_lock);
    const char *text = keep(unit_text_take(&scene.log));
    (void)pthread_mutex_unlock(&log_lock);
    return text;
}

bool scene_has_logged(const char *text)
{
    (void)pthread_mutex_lock(&log_lock);
    struct slice log = buf_slice(&scene.log);
    bool has_text = log.size > 0 && memmem(log.bytes, log.size, text, strlen(text)) != NULL;
    (void)pthread_mutex_unlock(&log_lock);
    return has_text;
}
