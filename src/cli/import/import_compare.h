/* import_compare.h -- checks that the cluster holds the same data as the source.
 *
 * Nobody may write to either side meanwhile. Keys are found with SCAN and read in pages. KEYS, DUMP
 * and commands that read a whole value would block the source, and RANDOMKEY loops forever in a
 * paused Redis 7.0 if all keys of a database have expired. Only a JSON document is read whole.
 */
#ifndef QUORUM_CLI_IMPORT_IMPORT_COMPARE_H
#define QUORUM_CLI_IMPORT_IMPORT_COMPARE_H

#include "cli/import/import_live.h"

/* Compares a sample of about a thousand keys, and the number of keys in each database. With
 * live->verifies_all, it compares every key, looks for keys that only the cluster has, and checks
 * the function libraries and the names of the search indexes. It also does so if the numbers
 * differ, or if replies of the cluster were lost. The libraries of a Redis Cluster's masters are
 * always checked. Prints the differences. Returns true if the comparison finished and found none.
 */
bool import_compare(struct import_live *live);

#endif
