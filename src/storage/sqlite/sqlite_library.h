/* sqlite_library.h -- what is set for all of SQLite in a process. */
#ifndef QUORUM_STORAGE_SQLITE_SQLITE_LIBRARY_H
#define QUORUM_STORAGE_SQLITE_SQLITE_LIBRARY_H

/* Has SQLite count no memory, for which all threads take one lock at each allocation, and reserve
 * no pages in advance. Without effect once a file was opened. */
void sqlite_library_configure(void);

/* Makes each fork wait until no other thread holds one of SQLite's global mutexes. The child has no
 * such thread, and so would wait for that mutex forever. Call it once, after the function above. */
void sqlite_library_guard_forks(void);

#endif
