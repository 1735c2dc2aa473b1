/* entry_payload.h -- what a COMMAND entry holds: a stamp, a seed and batches of commands.
 *
 * Payload, little-endian:
 *   offset size
 *        0    1  format version: that of its kind, 1 for batches
 *        1    1  bit 0: keys whose time has come stay in memory (DEBUG SET-ACTIVE-EXPIRE);
 *                bits 3 to 7: the binary logarithm of string_bytes_max
 *        2    2  data_bytes_max: the low 10 bits, shifted left by the high 6. Only batches have
 *                these two limits, from LEVEL_BUDGETS on. 0: no limit
 *        4    4  batches_count
 *        8    8  stamp_ms: the log's clock, Unix milliseconds, set by the leader
 *       16    8  seed for random commands, set by the leader. If its high 30 bits are a hash of the
 *                stamp and the other bits, its low 10 bits are lead_ms. Version 0.4.0 accepts no
 *                other change to the header, and its archiver reads the entries of every level.
 *                For the same reason, values_rule uses bits 10 to 14, spare_mb bits 15 to 24, and
 *                weighs_long bit 25
 *       24       batches_count batches
 * Batch:
 *        0    8  origin: the node whose clients sent the commands
 *        8    8  incarnation of that node
 *       16    8  sequence, from 1 for each incarnation, without gaps
 *       24    4  commands_count
 *       28    4  commands_bytes
 *       32       commands
 * Command: varint database, varint arguments_count, then each argument as varint size and bytes.
 *
 * A batch of origin 0 is the leader's own: each command is the one name of a key to be evicted, if
 * it was not changed behind the index that stands in the place of the sequence.
 *
 * A payload with batches_count 0 only moves the clock, or is a check, of format version 2:
 *        0   24  as above, with version 2 and batches_count 0
 *       24    8  check_index: of the check entry before this one
 *       32    4  rows_count, at most LIMIT_MEMBERS
 *       36    4  zero
 *       40       rows_count times {u64 member, u64 its state hash at check_index}, ascending
 * members
 *
 * or sets what the cluster goes by from this entry on, and is of format version 3:
 *        0   24  as above, with version 3 and batches_count 0
 *       24    2  the cluster's level (base/level.h)
 *       26    2  enum entry_json. Versions up to 0.3.0 take it for part of a level that they lack
 *       28    4  zero
 *       32    8  epoch_ms: what the log's clock shows at Unix time 0 (replica/time/log_clock.h)
 *
 * or lets a long script go on or end (replica/apply/script_permit.h), and is of format version 4:
 *        0   24  as above, with version 4 and batches_count 0
 *       24    8  index of the script's entry
 *       32    4  part
 *       36    1  1: it ends behind that part; 0: it goes on
 *       37    3  zero
 */
#ifndef QUORUM_WIRE_ENTRY_PAYLOAD_H
#define QUORUM_WIRE_ENTRY_PAYLOAD_H

#include <stdbool.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/bytes.h"
#include "base/limits.h"
#include "base/result.h"
#include "base/slice.h"

#define ENTRY_PAYLOAD_HEADER_BYTES 24
#define BATCH_HEADER_BYTES 32
#define ENTRY_LEAD_MS_MAX 1023
#define ENTRY_VALUES_RULE_MAX 31

/* What a payload can be. All but batches have batches_count 0 and a struct of their own behind the
 * header. Nodes that do not know a kind stop before it, so a new one waits for a level
 * (base/level.h). */
enum entry_kind {
    ENTRY_BATCHES,  /* format version 1, and so on */
    ENTRY_CHECK,    /* struct entry_check */
    ENTRY_SETTINGS, /* struct entry_settings */
    ENTRY_SCRIPT,   /* struct entry_script, from LEVEL_SCRIPTS on */
    ENTRY_SKIP,     /* entry_skip.h, once all members know LEVEL_SKIP */
    ENTRY_SHARD,    /* shard/shard_step.h, from LEVEL_SHARDS on */
};

struct entry_header {
    enum entry_kind kind;
    bool keeps_due; /* applying it removes no keys only because their time has come */
    uint32_t batches_count;
    /* The commands may not make keyspace_data_bytes larger; 0: no limit. It is rounded down. */
    uint64_t data_bytes_max;
    /* Nor may they make a longer string; 0: no limit. It is rounded up to a power of two. */
    uint64_t string_bytes_max;
    int64_t stamp_ms;
    /* How much later than its stamp the entry is dated (replica/time/wall_clocks.h). Applying the
     * entry does not depend on it. At most ENTRY_LEAD_MS_MAX. */
    uint16_t lead_ms;
    uint64_t seed;
};

/* The values_rule of an entry with batches (replica/apply/metering.h). Set it after the seed, whose
 * bits it shares. Below LEVEL_WHOLE_TRANSACTIONS, those bits have no meaning. */
void entry_header_set_values_rule(struct entry_header *header, uint64_t rule);
uint64_t entry_header_values_rule(const struct entry_header *header);
/* The spare memory, which only entries with a values_rule above 1 have. It also shares the seed's
 * bits, and is rounded down. */
void entry_header_set_spare_mb(struct entry_header *header, uint64_t megabytes);
uint64_t entry_header_spare_mb(const struct entry_header *header);
/* Whether the rules count long collections, in entries with a values_rule above 0. */
void entry_header_set_weighs_long(struct entry_header *header, bool weighs);
bool entry_header_weighs_long(const struct entry_header *header);

/* The hashes of the members' states that the leader has heard of: each node compares its own. */
struct entry_check {
    uint64_t index; /* of the check entry the hashes were taken at; 0: there was none */
    uint32_t rows_count;
    struct {
        uint64_t member;
        uint64_t hash;
    } rows[LIMIT_MEMBERS];
};

/* The value of json-and-search in the entry that gives a new cluster its level. */
enum entry_json { ENTRY_JSON_NONE, ENTRY_JSON_YES, ENTRY_JSON_NO };

enum { ENTRY_REDIS_COMPAT_MAX = 2 };

/* What every node goes by from the entry on that says so. */
struct entry_settings {
    uint32_t level;
    int64_t epoch_ms;
    enum entry_json json;
    uint8_t redis_compat; /* of a new cluster, from LEVEL_REDIS_COMPAT on; 0: the default */
};

/* What becomes of the script that runs in an entry, behind the first parts of its steps. */
struct entry_script {
    uint64_t index;
    uint32_t part; /* from 0 */
    bool ends;
};

struct batch_header {
    uint64_t origin;
    uint64_t incarnation;
    uint64_t sequence;
    uint32_t commands_count;
    uint32_t commands_bytes;
};

/* Added to the database of a script: the node that took it from its client had no memory left for
 * writes (maxmemory), and every node refuses what the script would write. From LEVEL_SCRIPTS on. */
#define BATCH_IS_FULL LIMIT_DATABASES
/* The same where fewer nodes were up than min-replicas-to-write asks for. */
#define BATCH_LACKS_REPLICAS (2 * LIMIT_DATABASES)
/* The same where its disk, or the leader's, had too little room. */
#define BATCH_DISK_IS_LOW (4 * LIMIT_DATABASES)
/* Added to the database of any command: behind its arguments comes the name of the user who gave
 * it, and whose rights every node judges it by. An empty name: a node itself. Without it the user
 * is "default". From LEVEL_USERS on. */
#define BATCH_NAMES_USER (8 * LIMIT_DATABASES)
/* Added to the database of a write that has a number (struct command_number): it stands behind the
 * arguments, before the user. From LEVEL_RETRIES on. */
#define BATCH_IS_NUMBERED (16 * LIMIT_DATABASES)
/* Added to the database of any command: redis-version is below 7.2 on the node that took it, so
 * every node runs it as Redis 7.0 does. From LEVEL_REDIS_7_4 on. */
#define BATCH_IS_REDIS_7_0 (32 * LIMIT_DATABASES)
/* Added to the database of a command whose client blocks if the command finds nothing, such as
 * BLPOP or XREAD BLOCK. From LEVEL_FOLLOWING_WRITES on. */
#define BATCH_MAY_BLOCK (64 * LIMIT_DATABASES)
/* Added to the database of a command that comes from the same connection as the command before it
 * in the batch. No node runs it if that command blocks, or was passed over for this reason. From
 * LEVEL_FOLLOWING_WRITES on. */
#define BATCH_FOLLOWS (128 * LIMIT_DATABASES)
/* Added to the database of a command whose client knows that it sees one shard. Without it, a shard
 * that lacks slots refuses FLUSHALL and the other commands for all keys. Only in sharded clusters.
 */
#define BATCH_IS_FOR_SHARD (256 * LIMIT_DATABASES)

/* What the client's node knows of a session, for the case that its record was dropped. Always
 * NUMBER_BEGINS before LEVEL_RETRY_BUDGET. */
enum number_history {
    NUMBER_BEGINS,    /* no earlier write can have been done */
    NUMBER_CONTINUES, /* earlier writes may have been done, but not this one */
    NUMBER_RESUMES,   /* this write may have been done, too */
};

/* By what a write is known when it is sent again: u8 protocol + 16 * history, u64 number, then the
 * id. */
struct command_number {
    uint8_t protocol; /* that its client speaks: enum reply_protocol */
    uint8_t history;  /* enum number_history */
    uint64_t number;  /* from 1 */
    struct slice id;  /* of those who count; borrowed */
};
void command_number_put(struct buf *out, const struct command_number *number);
/* False: the bytes are none. */
MUST_CHECK bool command_number_read(struct slice bytes, struct command_number *out);

/* What may stand behind a command's arguments; without bytes: it does not. */
struct command_tail {
    struct slice number; /* as command_number_put writes it */
    struct slice user;
};

/* Appends a command to a batch's commands. */
void batch_put_command(struct buf *commands, uint32_t database, const struct slice *arguments,
                       uint32_t arguments_count);
/* The same with the name of its user (BATCH_NAMES_USER). */
void batch_put_command_of(struct buf *commands, uint32_t database, const struct slice *arguments,
                          uint32_t arguments_count, struct slice user);
/* The same with all that there may be. */
void batch_put_command_with(struct buf *commands, uint32_t database, const struct slice *arguments,
                            uint32_t arguments_count, const struct command_tail *tail);

/* Appends a command that is encoded already, with other flags. They replace BATCH_FOLLOWS and those
 * that report the state of its node. */
void batch_put_command_again(struct buf *commands, struct slice command, uint32_t flags);

/* Appends a batch header; the commands follow. */
void batch_put_header(struct buf *out, const struct batch_header *header);

/* Appends a whole payload that is a check. */
void entry_payload_put_check(struct buf *out, const struct entry_header *header,
                             const struct entry_check *check);

/* Appends a whole payload that sets settings. */
void entry_payload_put_settings(struct buf *out, const struct entry_header *header,
                                const struct entry_settings *settings);

/* Appends a whole payload that is about a script. */
void entry_payload_put_script(struct buf *out, const struct entry_header *header,
                              const struct entry_script *script);

/* Writes an entry header into exactly ENTRY_PAYLOAD_HEADER_BYTES at a place. */
void entry_payload_set_header(uint8_t *at, const struct entry_header *header);

/* Judges a whole payload, but for the commands in its batches, without a word: RESULT_OK,
 * RESULT_VERSION when applying it asks for what only a later version of this program knows, or
 * RESULT_CORRUPT. */
MUST_CHECK enum result entry_payload_judge(struct slice payload);

/* Reading. Each returns RESULT_OK and advances the reader, or RESULT_CORRUPT / RESULT_VERSION and
 * leaves the outputs untouched. */
MUST_CHECK enum result entry_payload_get_header(struct bytes_reader *reader,
                                                struct entry_header *out);

/* Reads the check behind the header of an ENTRY_CHECK: exactly what is left. */
MUST_CHECK enum result entry_payload_get_check(struct bytes_reader *reader,
                                               struct entry_check *out);

/* Reads the settings behind the header of an ENTRY_SETTINGS: exactly what is left. */
MUST_CHECK enum result entry_payload_get_settings(struct bytes_reader *reader,
                                                  struct entry_settings *out);

/* Reads what is behind the header of an ENTRY_SCRIPT: exactly what is left. */
MUST_CHECK enum result entry_payload_get_script(struct bytes_reader *reader,
                                                struct entry_script *out);

/* commands borrows the batch's commands_bytes. */
MUST_CHECK enum result batch_get_header(struct bytes_reader *reader, struct batch_header *out,
                                        struct slice *commands);

/* Decoded arguments of one command: grows once and is used again. Zeroed memory is valid. */
struct command_arguments {
    uint32_t database;
    bool is_full;        /* BATCH_IS_FULL was added to it */
    bool lacks_replicas; /* BATCH_LACKS_REPLICAS was */
    bool is_disk_low;    /* BATCH_DISK_IS_LOW was */
    bool is_redis_7_0;   /* BATCH_IS_REDIS_7_0 was */
    bool may_block;      /* BATCH_MAY_BLOCK was */
    bool follows;        /* BATCH_FOLLOWS was */
    bool is_for_shard;   /* BATCH_IS_FOR_SHARD was */
    bool names_user;     /* BATCH_NAMES_USER was */
    struct slice user;   /* then; no argument */
    bool is_numbered;    /* BATCH_IS_NUMBERED was */
    struct slice number; /* then; no argument */
    uint32_t count;
    uint32_t capacity;
    struct slice *slices; /* borrow from the reader's bytes */
};
void command_arguments_deinit(struct command_arguments *arguments);

/* Reads one command of a batch. */
MUST_CHECK enum result batch_get_command(struct bytes_reader *commands,
                                         struct command_arguments *arguments);

/* Checks a forwarded batch as a whole before it is proposed: every command decodes, the count is
 * right, no byte is left over. Tells how many arguments the commands have together. */
MUST_CHECK enum result batch_validate(const struct batch_header *header, struct slice commands,
                                      uint64_t *arguments_count);

#endif
