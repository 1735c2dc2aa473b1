/* version.h -- the version of Quorum, for every program that states it. */
#ifndef QUORUM_BASE_VERSION_H
#define QUORUM_BASE_VERSION_H

/* Raised by hand with each release; the commit tells apart what is built in between. */
#define QUORUM_VERSION "0.6.0"

/* The commit that the program was built from, "166bee1", with "-dirty" behind it if the sources had
 * been changed; "unknown" if nothing told it (version.sh). */
const char *version_commit(void);

/* Both in one word, "0.2.0+166bee1". */
const char *version_text(void);

#endif
