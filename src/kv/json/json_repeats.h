/* json_repeats.h -- private: finds and removes repeated member names in what the parser packs. */
#ifndef QUORUM_KV_JSON_JSON_REPEATS_H
#define QUORUM_KV_JSON_JSON_REPEATS_H

#include "base/buf.h"

/* False if the names of count members certainly differ. It takes linear time. */
bool json_names_may_repeat(struct slice members, uint32_t count);

/* Appends a copy of a value. A name that repeats keeps its first position and its last value. */
void json_remove_repeats(struct slice value, struct buf *out);

#endif
