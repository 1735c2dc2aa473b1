/* options.h -- puts the options of replica_options.h into effect. */
#ifndef QUORUM_REPLICA_SETTINGS_OPTIONS_H
#define QUORUM_REPLICA_SETTINGS_OPTIONS_H

#include "replica/settings/replica_options.h"

struct replica;

/* Takes options over, with defaults filled in. */
void options_keep(struct replica *replica, const struct replica_options *options);
/* Has the parts react that do more than read them; the other nodes are not told yet. */
void options_changed(struct replica *replica);

/* Has the keyspace, which may be another one, note its changes or not. */
void options_follow_changes(struct replica *replica);

#endif
