/* serial.h -- checks that transactions which append to lists and read them are strictly
 * serializable. `linear --serial FILE` does the same for a file.
 *
 * Each value is appended to its key only once, so the reads reveal the order of all writes. That
 * gives a graph of which transaction must precede which, and the graph must have no cycle. See
 * Kingsbury and Alvaro, "Elle: inferring isolation anomalies from experimental observations".
 *
 * A history has one transaction a line. Empty lines and lines that begin with # are skipped.
 *
 *     CLIENT BEGIN END OUTCOME STEP...
 *
 * CLIENT    A client's transactions take effect in the order of their lines, as in a pipeline. One
 *           with an unknown outcome may be overtaken. Client 0 has no such order.
 * BEGIN END Times of one clock, in any unit. A transaction that ended before another one began
 *           must precede it.
 * OUTCOME   ok       it committed
 *           failed   it did not commit, and never will
 *           unknown  it commits at some time after BEGIN, or never; END does not count
 *           final    as ok, and no transaction commits later
 * STEP      a KEY VALUE LENGTH   appended VALUE, and the list then had this length; 0: not known
 *           r KEY VALUE,VALUE    read the whole list; - stands for an empty one
 *           l KEY LENGTH         read only the length
 *
 * Keys and values are decimal numbers, and keys are below SERIAL_KEYS_MAX. Lists begin empty. Only
 * the appends of a failed or unknown transaction count. End a history with a final read of every
 * key, or lost appends can go unnoticed.
 *
 * A script may choose its keys, so without its reply they are not known. The KEY of such an append
 * is ?, which stands for the list that shows VALUE. No other list may get the same value.
 *
 *     1 10 20 ok a 0 7 1 a 1 8 0 r 2 -
 *     2 15 0 unknown a 0 9 0
 *     0 90 95 final r 0 7,9 r 1 8 r 2 -
 */
#ifndef QUORUM_TESTS_LINEAR_SERIAL_H
#define QUORUM_TESTS_LINEAR_SERIAL_H

#include <stdbool.h>

#include "base/buf.h"

enum { SERIAL_KEYS_MAX = 1000000 };

/* False: the history is malformed or not strictly serializable, and a line that says why has been
 * appended to explanation. */
bool serial_check(struct slice history, struct buf *explanation);

#endif
