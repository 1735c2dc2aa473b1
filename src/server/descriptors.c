/* descriptors.c -- see descriptors.h. Reading the directory /proc/self/fd itself takes over a
 * microsecond for each descriptor, 15 ms with 10,000 clients.
 */
#include "server/descriptors.h"

#include <limits.h>
#include <poll.h>
#include <stdbool.h>
#include <stdio.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/logger.h"
#include "base/min_max.h"
#include "net/descriptor_ranges.h"
#include "net/peer/peer_net.h"
#include "server/config/config.h"

enum {
    POLLED_AT_ONCE = 1024,
    /* The log has at most 24 open (RAFT_DB_FULL_OPEN_MAX), the state 20 (two merges), snapshot
     * transfers 20, and the readers of cold values 20. The rest is for listeners, event
     * descriptors, the process's own log and briefly opened files. */
    RESERVED_FOR_FILES = 112,
    RESERVED_FOR_PEERS = 48, /* three connections for each of LIMIT_MEMBERS */
    RESERVED = RESERVED_FOR_FILES + RESERVED_FOR_PEERS,
    CLIENTS_MIN = 32,
};

/* Above it none is open: the size of the kernel's table, which grows as needed. */
static unsigned long find_end(void)
{
    char line[128];
    unsigned long end = 0;
    FILE *file = fopen("/proc/self/status", "re");
    while (file != NULL && fgets(line, sizeof(line), file) != NULL) {
        if (sscanf(line, "FDSize: %lu", &end) == 1) {
            break;
        }
    }
    if (file != NULL) {
        (void)fclose(file);
    }
    return end;
}

uint64_t descriptors_count_each(void)
{
    struct pollfd polled[POLLED_AT_ONCE];
    uint64_t open = 0;
    unsigned long end = find_end();
    for (unsigned long first = 0; first < end; first += POLLED_AT_ONCE) {
        unsigned long count = end - first < POLLED_AT_ONCE ? end - first : POLLED_AT_ONCE;
        for (unsigned long i = 0; i < count; i++) {
            polled[i] = (struct pollfd){.fd = (int)(first + i)};
        }
        if (poll(polled, count, 0) < 0) {
            return 0;
        }
        for (unsigned long i = 0; i < count; i++) {
            open += (polled[i].revents & POLLNVAL) == 0;
        }
    }
    return open;
}

uint64_t descriptors_count_open(void)
{
    struct stat status;
    bool is_told = stat("/proc/self/fd", &status) == 0 && status.st_size > 0;
    return is_told ? (uint64_t)status.st_size : descriptors_count_each();
}

static void close_from(unsigned int first, unsigned int last)
{
    if (first <= last && close_range(first, last, 0) != 0) { /* Linux before 5.9 */
        unsigned long end = find_end();
        for (unsigned int i = first; i <= last && i < end; i++) {
            (void)close((int)i);
        }
    }
}

void descriptors_keep(int descriptor)
{
    close_from(STDERR_FILENO + 1, (unsigned int)descriptor - 1);
    close_from((unsigned int)descriptor + 1, UINT_MAX);
}

uint64_t descriptors_max(void)
{
    struct rlimit limit;
    return getrlimit(RLIMIT_NOFILE, &limit) == 0 ? limit.rlim_cur : 0;
}

/* How many of a process's descriptors clients cannot use. */
static uint64_t descriptors_reserved(uint64_t limit)
{
    uint64_t clients_min = limit / 2 < CLIENTS_MIN ? limit / 2 : CLIENTS_MIN;
    return limit - clients_min < RESERVED ? limit - clients_min : RESERVED;
}

/* How many are left for clients. Shard links share the clients' range, so a node that knows from
 * its options that it will have some leaves room for them. */
static uint64_t descriptors_for_clients(const struct config *config, uint64_t limit)
{
    enum { SHARDS_PART = 4, SHARDS_MAX = 2 * PEER_SHARD_LINKS_MAX };
    uint64_t left = limit - descriptors_reserved(limit);
    uint64_t shards = left / SHARDS_PART < SHARDS_MAX ? left / SHARDS_PART : SHARDS_MAX;
    return config->shard_of[0] == '\0' ? left : left - shards;
}

uint64_t descriptors_count_spare(const struct config *config)
{
    return minus_u64(descriptors_for_clients(config, descriptors_max()),
                     (uint64_t)config->maxclients + config->http_max_connections);
}

void descriptors_fit_clients(struct config *config, uint64_t files)
{
    enum { HTTP_PART = 16 };
    uint64_t left = descriptors_for_clients(config, files);
    uint64_t http = left > HTTP_PART ? left / HTTP_PART : 1;
    if (config->maxclients < left - http) {
        http = left - config->maxclients;
    }
    if (config->http_max_connections > http) {
        config->http_max_connections = (uint32_t)http;
    }
    left -= config->http_max_connections;
    if (config->maxclients > left) {
        config->maxclients = (uint32_t)left;
    }
}

/* Up to the hard limit, because maxclients can be raised later, and does not count MIGRATE and
 * exports. */
static void raise_limit(void)
{
    struct rlimit limit;
    if (getrlimit(RLIMIT_NOFILE, &limit) == 0) {
        limit.rlim_cur = limit.rlim_max;
        (void)setrlimit(RLIMIT_NOFILE, &limit);
    }
}

void descriptors_divide(struct config *config)
{
    raise_limit();
    uint64_t limit = descriptors_max();
    uint64_t reserved = descriptors_reserved(limit);
    uint32_t clients = config->maxclients;
    uint32_t http = config->http_max_connections;
    descriptor_ranges_set((int)(reserved * RESERVED_FOR_FILES / RESERVED), (int)reserved);
    if (reserved < RESERVED) {
        logger_log(LOGGER_WARNING,
                   "this process may open only %llu files, and may stop when it needs more: raise "
                   "ulimit -n to at least %d",
                   (unsigned long long)limit, RESERVED + CLIENTS_MIN);
    }
    if (descriptors_for_clients(config, limit) < (uint64_t)clients + http) {
        descriptors_fit_clients(config, limit);
        logger_log(LOGGER_WARNING,
                   "maxclients is %u instead of %u, and http-max-connections %u instead of %u, "
                   "because this process may open only %llu files (ulimit -n)",
                   config->maxclients, clients, config->http_max_connections, http,
                   (unsigned long long)limit);
    }
}
