/* memory_limit.c -- see memory_limit.h. */
#include "server/memory_limit.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>

enum {
    LINE_BYTES = 1024,
    KB = 1024,
    MB = 1024 * 1024,
    /* The resource limits count thread stacks and reserved pages that are never touched. */
    UNTOUCHED_BYTES = 56 * MB,
    /* Rounding keeps small changes of the reserved address ranges from changing the limit. */
    RESERVED_STEP_BYTES = 16 * MB,
};

struct search {
    const char *root;
    struct memory_measurement found;
    uint64_t ram_bytes;
    bool lacks_descriptors;
};

/* The files of one version of cgroups. */
struct cgroup_kind {
    const char *file_system;
    const char *controller; /* in /proc/self/cgroup and the mount options; "" in version 2 */
    const char *limit_files[2];
    const char *used_field; /* of memory.stat: memory that the kernel cannot reclaim */
    /* Of memory.stat: the lowest limit of the group and all its parents, also hidden ones. */
    const char *inherited_field;
};

static const struct cgroup_kind cgroup_kinds[] = {
    {"cgroup2", "", {"memory.max", "memory.high"}, "anon ", NULL},
    {"cgroup",
     "memory",
     {"memory.limit_in_bytes", NULL},
     "total_rss ",
     "hierarchical_memory_limit "},
};

/* ---- Files ---- */

static FILE *open_file(struct search *search, const char *directory, const char *name)
{
    char path[PATH_MAX];
    (void)snprintf(path, sizeof(path), "%s%s/%s", search->root, directory, name);
    FILE *file = fopen(path, "re");
    search->lacks_descriptors |= file == NULL && (errno == EMFILE || errno == ENFILE);
    return file;
}

/* The number after field on the first line that begins with it; UINT64_MAX if there is none. */
static uint64_t read_number(struct search *search, const char *directory, const char *name,
                            const char *field)
{
    FILE *file = open_file(search, directory, name);
    if (file == NULL) {
        return UINT64_MAX;
    }
    char line[LINE_BYTES];
    uint64_t number = UINT64_MAX;
    while (fgets(line, sizeof(line), file) != NULL) {
        if (strncmp(line, field, strlen(field)) == 0) {
            const char *digits = line + strlen(field);
            char *end = NULL;
            number = strtoull(digits, &end, 10);
            number = end == digits ? UINT64_MAX : number;
            break;
        }
    }
    (void)fclose(file);
    return number;
}

/* A field of /proc in bytes; 0 if it is missing. */
static uint64_t read_kilobytes(struct search *search, const char *name, const char *field)
{
    uint64_t number = read_number(search, "/proc", name, field);
    return number == UINT64_MAX ? 0 : number * KB;
}

/* ---- Limits ---- */

/* overhead_bytes is the part of the limit, and of used_bytes, that can never hold data. */
static void add_limit(struct search *search, enum peer_memory_source source, uint64_t limit_bytes,
                      uint64_t overhead_bytes, uint64_t used_bytes)
{
    struct memory_measurement *found = &search->found;
    uint64_t usable_bytes = limit_bytes > overhead_bytes ? limit_bytes - overhead_bytes : 0;
    usable_bytes = usable_bytes > limit_bytes / 16 ? usable_bytes : limit_bytes / 16;
    uint64_t free_bytes = limit_bytes > used_bytes ? limit_bytes - used_bytes : 0;
    if (usable_bytes < found->usable_bytes) {
        found->source = source;
        found->limit_bytes = limit_bytes;
        found->usable_bytes = usable_bytes;
    }
    found->free_bytes = free_bytes < found->free_bytes ? free_bytes : found->free_bytes;
}

static void add_ram(struct search *search)
{
    uint64_t total = read_kilobytes(search, "meminfo", "MemTotal:");
    uint64_t available = read_kilobytes(search, "meminfo", "MemAvailable:");
    search->ram_bytes = total == 0 ? UINT64_MAX : total;
    if (total != 0) {
        add_limit(search, PEER_MEMORY_RAM, total, 0,
                  available == 0 || available > total ? 0 : total - available);
    }
}

static void add_resource_limits(struct search *search, const struct memory_limit_sources *sources)
{
    if (sources->data_bytes_max == UINT64_MAX && sources->space_bytes_max == UINT64_MAX) {
        return;
    }
    uint64_t data = read_kilobytes(search, "self/status", "VmData:");
    if (sources->data_bytes_max != UINT64_MAX) {
        add_limit(search, PEER_MEMORY_RLIMIT_DATA, sources->data_bytes_max, UNTOUCHED_BYTES, data);
    }
    if (sources->space_bytes_max != UINT64_MAX) {
        uint64_t space = read_kilobytes(search, "self/status", "VmSize:");
        uint64_t steps = (space > data ? space - data : 0) / RESERVED_STEP_BYTES + 1;
        add_limit(search, PEER_MEMORY_RLIMIT_AS, sources->space_bytes_max,
                  UNTOUCHED_BYTES + steps * RESERVED_STEP_BYTES, space);
    }
}

/* ---- Control groups ---- */

/* Whether a comma-separated list has the word; the empty list has the empty word. */
static bool list_has(const char *list, const char *word)
{
    for (const char *at = list;; at++) {
        size_t size = strcspn(at, ",");
        if (size == strlen(word) && strncmp(at, word, size) == 0) {
            return true;
        }
        at += size;
        if (*at == '\0') {
            return false;
        }
    }
}

/* The lines of /proc/self/cgroup are NUMBER:CONTROLLERS:PATH. */
static bool find_group(struct search *search, const struct cgroup_kind *kind, char out[LINE_BYTES])
{
    FILE *file = open_file(search, "/proc", "self/cgroup");
    if (file == NULL) {
        return false;
    }
    char line[LINE_BYTES];
    bool is_found = false;
    while (!is_found && fgets(line, sizeof(line), file) != NULL) {
        char *rest = line;
        (void)strsep(&rest, ":");
        const char *controllers = strsep(&rest, ":");
        is_found = rest != NULL && list_has(controllers, kind->controller);
        if (is_found) {
            (void)snprintf(out, LINE_BYTES, "%s", strsep(&rest, "\n"));
        }
    }
    (void)fclose(file);
    return is_found;
}

static void add_group_limit(struct search *search, const struct cgroup_kind *kind,
                            const char *directory, uint64_t limit)
{
    if (limit != 0 && limit < search->ram_bytes) {
        uint64_t used = read_number(search, directory, "memory.stat", kind->used_field);
        add_limit(search, PEER_MEMORY_CGROUP, limit, 0, used == UINT64_MAX ? 0 : used);
    }
}

/* A group and each of its parents up to the mount point, which is the first mount_size bytes. */
static void add_groups(struct search *search, const struct cgroup_kind *kind, char *directory,
                       size_t mount_size)
{
    for (;;) {
        for (size_t i = 0; i < 2 && kind->limit_files[i] != NULL; i++) {
            add_group_limit(search, kind, directory,
                            read_number(search, directory, kind->limit_files[i], ""));
        }
        if (kind->inherited_field != NULL) {
            add_group_limit(search, kind, directory,
                            read_number(search, directory, "memory.stat", kind->inherited_field));
        }
        char *slash = strrchr(directory + mount_size, '/');
        if (slash == NULL) {
            return;
        }
        *slash = '\0';
    }
}

/* A line of mountinfo is: ID PARENT DEVICE ROOT MOUNT_POINT ... - TYPE SOURCE OPTIONS. In a
 * container, ROOT is often the container's own group. Returns whether the mount shows the group. */
static bool add_mount(struct search *search, const struct cgroup_kind *kind, const char *line,
                      const char *group)
{
    char root[LINE_BYTES];
    char mount[LINE_BYTES];
    char type[LINE_BYTES];
    char options[LINE_BYTES];
    const char *tail = strstr(line, " - cgroup");
    if (tail == NULL || sscanf(line, "%*s %*s %*s %1023s %1023s", root, mount) != 2 ||
        sscanf(tail, " - %1023s %*s %1023s", type, options) != 2 ||
        strcmp(type, kind->file_system) != 0 ||
        (kind->controller[0] != '\0' && !list_has(options, kind->controller))) {
        return false;
    }
    size_t root_size = strcmp(root, "/") == 0 ? 0 : strlen(root);
    if (strncmp(group, root, root_size) != 0 ||
        (group[root_size] != '/' && group[root_size] != '\0')) {
        return false;
    }
    char directory[2 * LINE_BYTES];
    const char *below = strcmp(group + root_size, "/") == 0 ? "" : group + root_size;
    (void)snprintf(directory, sizeof(directory), "%s%s", mount, below);
    add_groups(search, kind, directory, strlen(mount));
    return true;
}

static void add_cgroup(struct search *search, const struct cgroup_kind *kind)
{
    char group[LINE_BYTES];
    FILE *file =
        find_group(search, kind, group) ? open_file(search, "/proc", "self/mountinfo") : NULL;
    if (file == NULL) {
        return;
    }
    char line[LINE_BYTES];
    bool is_found = false;
    while (!is_found && fgets(line, sizeof(line), file) != NULL) {
        is_found = add_mount(search, kind, line, group);
    }
    (void)fclose(file);
}

/* ---- All of them ---- */

static uint64_t resource_limit(unsigned resource)
{
    struct rlimit limit;
    return getrlimit(resource, &limit) != 0 || limit.rlim_cur == RLIM_INFINITY ? UINT64_MAX
                                                                               : limit.rlim_cur;
}

struct memory_limit_sources memory_limit_own_sources(void)
{
    return (struct memory_limit_sources){"", resource_limit(RLIMIT_DATA),
                                         resource_limit(RLIMIT_AS)};
}

bool memory_limit_measure(const struct memory_limit_sources *sources,
                          struct memory_measurement *out)
{
    struct search search = {.root = sources->root,
                            .found = {.usable_bytes = UINT64_MAX, .free_bytes = UINT64_MAX}};
    add_ram(&search);
    for (size_t i = 0; i < sizeof(cgroup_kinds) / sizeof(cgroup_kinds[0]); i++) {
        add_cgroup(&search, &cgroup_kinds[i]);
    }
    add_resource_limits(&search, sources);
    if (search.lacks_descriptors || search.found.limit_bytes == 0) {
        return false;
    }
    *out = search.found;
    return true;
}
