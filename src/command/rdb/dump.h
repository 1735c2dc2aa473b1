/* dump.h -- the payload of DUMP and RESTORE: a value as a Redis database file holds it, a version
 * (2 bytes) and a CRC-64 of all before it (8 bytes), both little-endian. Private to this directory.
 *
 * Written as version 10 (Redis 7.0) in the plain form of each type, which a Redis of any version
 * packs again as it likes; but a hash whose fields expire as version 12 (Redis 7.4). Read up to
 * version 11 at first, up to 12 from LEVEL_LATER_COMMANDS on, and up to 17 from LEVEL_NEWER_DUMPS
 * on, which also brings Valkey's versions 80 and 81 (dump_convert.h).
 * Source: the formats as found in dumps of redis-server 7.0.15 and 8.0.2.
 */
#ifndef QUORUM_COMMAND_RDB_DUMP_H
#define QUORUM_COMMAND_RDB_DUMP_H

#include "base/buf.h"
#include "base/rdb.h"
#include "base/result.h"
#include "kv/keyspace/keyspace_change.h"
#include "kv/value.h"

struct command_context;

/* Appends the payload of a value: the same bytes for the same value on every node. epoch_ms: what
 * the log's clock shows at Unix time 0. As in Redis, it omits the links of a time series. */
void dump_write(const struct value *value, int64_t epoch_ms, struct buf *out);

/* The same as Redis 7.0 reads it, whatever the value: a hash without the times of its fields.
 * It keeps the links of a time series. */
void dump_write_plain(const struct value *value, struct buf *out);

/* Its two parts between which a database file has the key: the type, and what follows it. */
enum rdb_type dump_plain_type(const struct value *value);
void dump_put_plain(const struct value *value, struct buf *out);

/* The payload of a stream at feature levels 1 to 3, where a script may store it. It counts nodes
 * that have no entries left but does not contain them, so RESTORE refuses it if there is one.
 * Its listpack lengths are never padded (base/dump_block.h). */
void dump_write_former_stream(const struct value *value, struct buf *out);

/* Whether a payload has a version that is known at a feature level, and a correct CRC. */
bool dump_is_intact(struct slice payload, uint32_t level);

/* Whether the version of an intact payload is one that came with the level. */
bool dump_is_later(struct slice payload);

/* Finds the type of a module's value in an intact payload, and the bytes of its fields once they
 * are decompressed, without allocating. VALUE_TYPE_COUNT: dump_read would call no codec. */
enum value_type dump_measure_module(const struct keyspace *keyspace, struct slice payload,
                                    uint64_t *bytes);

/* What was read. Zeroed, or as dump_read left it, it can be released. */
struct dump_value {
    enum value_type type;
    struct buf text;                     /* of a string */
    struct container *container;         /* of the other types; NULL it when it was taken over */
    bool is_over;                        /* a hash of whose fields none is there any more */
    const char *problem;                 /* why the value was refused; static, and may be NULL */
    const struct command_context *payer; /* of dump_read_for */
};

/* Reads an intact payload. Untrusted: RESULT_CORRUPT for anything malformed, for members twice and
 * for containers without any. Release *out in either case. */
MUST_CHECK enum result dump_read(const struct keyspace *keyspace, struct slice payload,
                                 struct dump_value *out);
/* The same for a command, which pays for the work that dump_measure_module does not show. */
MUST_CHECK enum result dump_read_for(const struct command_context *payer,
                                     const struct keyspace *keyspace, struct slice payload,
                                     struct dump_value *out);
void dump_release(struct dump_value *value);

#endif
