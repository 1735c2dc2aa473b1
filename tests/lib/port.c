/* port.c -- see port.h. */
#include "lib/port.h"

#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

/* With SO_REUSEADDR on both sockets, a node can bind the port unless this socket listens. */
int port_reserve(uint16_t *port)
{
    const int on = 1;
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr = {htonl(INADDR_LOOPBACK)}};
    socklen_t size = sizeof(address);
    int descriptor = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (descriptor >= 0 &&
        (bind(descriptor, (struct sockaddr *)&address, size) != 0 ||
         setsockopt(descriptor, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on)) != 0 ||
         getsockname(descriptor, (struct sockaddr *)&address, &size) != 0)) {
        (void)close(descriptor);
        descriptor = -1;
    }
    *port = ntohs(address.sin_port);
    return descriptor;
}
