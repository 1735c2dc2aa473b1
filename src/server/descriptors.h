/* descriptors.h -- the files and sockets that this process has open. */
#ifndef QUORUM_SERVER_DESCRIPTORS_H
#define QUORUM_SERVER_DESCRIPTORS_H

#include <stdint.h>

struct config;

/* Takes microseconds where the kernel tells the number (Linux 6.2 and later), else a tenth of one
 * for each of them. 0: /proc is not there. */
uint64_t descriptors_count_open(void);

/* The same by looking at each. */
uint64_t descriptors_count_each(void);

/* So many may be open. */
uint64_t descriptors_max(void);

/* How many of the clients' descriptors remain at maxclients and http-max-connections. */
uint64_t descriptors_count_spare(const struct config *config);

/* Lowers maxclients and http-max-connections to what fits into this many open files. */
void descriptors_fit_clients(struct config *config, uint64_t files);

/* Raises the limit of open files to the hard limit, reserves descriptors for files and other nodes
 * (net/descriptor_ranges.h), and lowers the configured numbers of clients to what is left. */
void descriptors_divide(struct config *config);

/* Closes all but standard input, output, error and one. */
void descriptors_keep(int descriptor);

#endif
