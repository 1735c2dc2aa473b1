/* descriptor_passing.h -- hands an open file to another process through a Unix socket. */
#ifndef QUORUM_SERVER_DESCRIPTOR_PASSING_H
#define QUORUM_SERVER_DESCRIPTOR_PASSING_H

/* Returns a socket on which a duplicate of the descriptor waits, or -1 with errno. */
int descriptor_passing_offer(int descriptor);

/* Returns the descriptor that waits on such a socket, or -1 with errno. */
int descriptor_passing_take(int socket);

#endif
