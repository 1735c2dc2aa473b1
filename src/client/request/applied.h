/* applied.h -- private: the executor hears of what its replica does. */
#ifndef QUORUM_CLIENT_REQUEST_APPLIED_H
#define QUORUM_CLIENT_REQUEST_APPLIED_H

#include "replica/audience.h"

struct executor;

struct audience executor_audience(struct executor *executor);

#endif
