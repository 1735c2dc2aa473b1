/* sqlite_library.c -- see sqlite_library.h. */
#include "storage/sqlite/sqlite_library.h"

#include <sqlite3.h>
#include <stddef.h>

void sqlite_library_configure(void)
{
    (void)sqlite3_config(SQLITE_CONFIG_MEMSTATUS, 0);
    /* By default each connection reserves 20 pages, which is 1.3 MB for each open state file. */
    (void)sqlite3_config(SQLITE_CONFIG_PAGECACHE, NULL, 0, 0);
}
