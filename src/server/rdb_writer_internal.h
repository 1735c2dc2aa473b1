/* rdb_writer_internal.h -- how the two processes of rdb_writer.h understand each other. */
#ifndef QUORUM_SERVER_RDB_WRITER_INTERNAL_H
#define QUORUM_SERVER_RDB_WRITER_INTERNAL_H

/* First argument of the second process. After it: the name of the state file, for messages; all,
 * keys, functions or nothing; the mark of struct rdb_request. The process receives the open state
 * file on standard input (descriptor_passing.h), and writes to standard output. */
#define RDB_WRITER_WORD "--write-rdb"

#endif
