/* run_clock.h -- chooses the time of a run with exclusive locks (replica/call/call_time.h). */
#ifndef QUORUM_CLIENT_FORWARD_RUN_CLOCK_H
#define QUORUM_CLIENT_FORWARD_RUN_CLOCK_H

#include "client/forward/forward_internal.h"

/* Whether the home shard needs a LOCK too. It does if another shard checks watches or makes a dry
 * run, because that result is valid only until a key expires. */
bool run_clock_needs_home(const struct run *run);
/* When all locks are granted. True: some have read keys that have expired since, and are renewed.
 */
bool run_clock_renew(struct run *run);
/* When a round is answered. False: a lent key has expired before that round locked further keys. */
bool run_clock_survives_round(struct run *run);
/* Completes the LOCK, RUN or FINISH of a share. */
void run_clock_add(const struct run *run, const struct share *share, struct call *call);

#endif
