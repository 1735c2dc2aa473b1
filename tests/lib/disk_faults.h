/* disk_faults.h -- disks of running nodes that are slow or fail: the nodes are started with a
 * library before libc (disk_faults_preload.c) that does to fsync and fdatasync what a file says.
 */
#ifndef QUORUM_TESTS_LIB_DISK_FAULTS_H
#define QUORUM_TESTS_LIB_DISK_FAULTS_H

#include <stdint.h>

#include "lib/cluster.h"

/* For the nodes started from here on; the files are in the directory of the cluster or of shard 0.
 */
void disk_faults_prepare(const struct cluster *cluster);

/* Every flush of this process takes so many milliseconds more; 0: as it was. */
void disk_faults_slow(const struct cluster *cluster, uint32_t node, uint32_t ms);

/* No flush of this process returns until disk_faults_end. */
void disk_faults_hang(const struct cluster *cluster, uint32_t node);
void disk_faults_end(const struct cluster *cluster, uint32_t node);

/* The next flush of a database by this process fails with EIO, the others do not. */
void disk_faults_fail_once(const struct cluster *cluster, uint32_t node);

#endif
