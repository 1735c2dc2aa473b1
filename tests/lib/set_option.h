/* set_option.h -- changes one option of a replica, as CONFIG SET does. */
#ifndef QUORUM_LIB_SET_OPTION_H
#define QUORUM_LIB_SET_OPTION_H

#include "client/executor.h"
#include "replica/settings/replica_options.h"

#define SET_OPTION(replica, field, value)                                                          \
    do {                                                                                           \
        struct replica_options options_ = replica_get_options(replica);                            \
        options_.field = (value);                                                                  \
        executor_set_options(executor_of(replica), &options_);                                     \
    } while (0)

#endif
