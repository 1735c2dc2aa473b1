/* port.h -- the one way to find a TCP port in tests that are written in C. */
#ifndef QUORUM_TESTS_LIB_PORT_H
#define QUORUM_TESTS_LIB_PORT_H

#include <stdint.h>

/*
 * Binds a socket to an unused port on 127.0.0.1, and returns the socket, or -1. While the socket is
 * open, the kernel gives the port to no other process, even if the node that uses it is down. The
 * port refuses connections until the caller listens on the socket, or a node on the port.
 */
int port_reserve(uint16_t *port);

#endif
