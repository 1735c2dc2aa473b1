/* listen_socket.c -- from an address of the bind option to a listening socket. */
#include "net/listen_socket.h"

#include <errno.h>
#include <netdb.h>
#include <netinet/in.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include "base/logger.h"

enum { PORT_TEXT_BYTES = 8 };

static int depth_of(uint32_t backlog)
{
    return backlog == 0 || backlog > SOMAXCONN ? SOMAXCONN : (int)backlog;
}

/* Opens, binds and listens on one address; on failure closes again and leaves errno as it was. */
static int open_socket(const struct addrinfo *address, const struct listen_socket_options *options,
                       const char **doing)
{
    *doing = "open a socket for";
    int descriptor = socket(address->ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (descriptor < 0) {
        return -1;
    }
    int on = 1;
    *doing = "set up the socket for";
    bool failed = setsockopt(descriptor, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on)) < 0;
    if (!failed && address->ai_family == AF_INET6) {
        failed = setsockopt(descriptor, IPPROTO_IPV6, IPV6_V6ONLY, &on, sizeof(on)) < 0;
    }
    if (options->is_shared) {
        listen_socket_share(descriptor, true);
    }
    if (!failed) {
        *doing = "bind to";
        failed = bind(descriptor, address->ai_addr, address->ai_addrlen) < 0;
    }
    if (!failed) {
        *doing = "listen on";
        failed = listen(descriptor, depth_of(options->backlog)) < 0;
    }
    if (failed) {
        int error = errno;
        (void)close(descriptor);
        errno = error;
        return -1;
    }
    return descriptor;
}

/* Resolves the address in one family; NULL and the resolver's code when it has none there. */
static struct addrinfo *resolve(const char *address, const struct listen_socket_options *options,
                                int family, int *code)
{
    const char *host = address;
    if (options->is_running && strcmp(host, "localhost") == 0) {
        host = family == AF_INET ? "127.0.0.1" : "::1";
    } else if (strcmp(host, "*") == 0) {
        host = family == AF_INET ? "0.0.0.0" : "";
    } else if (strcmp(host, "::*") == 0) {
        host = "::";
    }
    char port_text[PORT_TEXT_BYTES];
    (void)snprintf(port_text, sizeof(port_text), "%u", (unsigned)options->port);
    struct addrinfo hints = {.ai_family = family, .ai_socktype = SOCK_STREAM};
    hints.ai_flags = AI_NUMERICSERV | AI_PASSIVE | (options->is_running ? AI_NUMERICHOST : 0);
    struct addrinfo *found = NULL;
    *code = getaddrinfo(host, port_text, &hints, &found);
    return *code == 0 ? found : NULL;
}

static const char *remedy_of(int error)
{
    return error == EADDRINUSE ? " Stop the process that has it (ss -ltnp shows which), or choose "
                                 "other ports with the options port, redis and http."
           : error == EADDRNOTAVAIL ? " Set bind to an address of this machine, or to * for all."
           : error == EACCES        ? " Choose a port above 1023."
                                    : "";
}

static uint16_t bound_port(int descriptor)
{
    union {
        struct sockaddr any;
        struct sockaddr_in v4;
        struct sockaddr_in6 v6;
    } address = {.v6 = {0}};
    socklen_t size = sizeof(address);
    if (getsockname(descriptor, &address.any, &size) < 0) {
        return 0;
    }
    return ntohs(address.any.sa_family == AF_INET6 ? address.v6.sin6_port : address.v4.sin_port);
}

void listen_socket_share(int descriptor, bool is_shared)
{
    int on = is_shared;
    /* Were it to fail, binding would say so. */
    (void)setsockopt(descriptor, SOL_SOCKET, SO_REUSEPORT, &on, sizeof(on));
}

enum result listen_socket_open(const char *address, const struct listen_socket_options *options,
                               struct listen_socket *out)
{
    bool is_optional = address[0] == '-';
    address += is_optional;
    int code = 0;
    struct addrinfo *found = resolve(address, options, AF_INET, &code);
    if (found == NULL && strcmp(address, "*") != 0) {
        found = resolve(address, options, AF_INET6, &code);
    }
    if (found == NULL) {
        logger_log(LOGGER_ERROR, "Cannot listen on %s port %u: %s.", address,
                   (unsigned)options->port,
                   options->is_running ? "a running node accepts only numeric addresses"
                                       : gai_strerror(code));
        return RESULT_IO;
    }
    const char *doing = "";
    int descriptor = open_socket(found, options, &doing);
    int error = errno;
    freeaddrinfo(found);
    if (descriptor < 0) {
        bool is_missing =
            error == EADDRNOTAVAIL || error == EAFNOSUPPORT || error == EPROTONOSUPPORT;
        bool is_harmless = is_missing && is_optional;
        logger_log(is_harmless ? LOGGER_VERBOSE : LOGGER_ERROR, "Cannot %s %s port %u: %s.%s",
                   doing, address, (unsigned)options->port, strerror(error),
                   is_harmless ? "" : remedy_of(error));
        return is_harmless ? RESULT_NOT_FOUND : RESULT_IO;
    }
    *out = (struct listen_socket){descriptor, bound_port(descriptor)};
    return RESULT_OK;
}

/* Returns NULL if the path is free now, or else why it is not. */
static const char *clear_path(const struct sockaddr_un *address)
{
    struct stat status;
    if (lstat(address->sun_path, &status) != 0) {
        return NULL;
    }
    if (!S_ISSOCK(status.st_mode)) {
        return "it is not a socket; remove it, or set unixsocket to another path";
    }
    const int probe = socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    const bool is_stale = connect(probe, (const struct sockaddr *)address, sizeof(*address)) != 0 &&
                          errno == ECONNREFUSED;
    (void)close(probe);
    return is_stale && unlink(address->sun_path) == 0
               ? NULL
               : "another process or user has it; give each node a unixsocket of its own";
}

enum result listen_socket_open_unix(const char *path, uint32_t mode, uint32_t backlog,
                                    struct listen_socket *out)
{
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    (void)snprintf(address.sun_path, sizeof(address.sun_path), "%s", path);
    const char *obstacle = clear_path(&address);
    if (obstacle != NULL) {
        logger_log(LOGGER_ERROR, "Cannot listen on the Unix socket %s: %s.", path, obstacle);
        return RESULT_IO;
    }
    /* Nobody can connect before listen, so the mode holds for the first client too. */
    const int descriptor = socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (descriptor < 0 || bind(descriptor, (struct sockaddr *)&address, sizeof(address)) != 0 ||
        (mode != 0 && chmod(path, mode) != 0) || listen(descriptor, depth_of(backlog)) != 0) {
        logger_log(LOGGER_ERROR,
                   "Cannot listen on the Unix socket %s: %s. Its directory must exist, and this "
                   "user must be able to write to it.",
                   path, strerror(errno));
        (void)close(descriptor);
        return RESULT_IO;
    }
    *out = (struct listen_socket){descriptor, 0};
    return RESULT_OK;
}
