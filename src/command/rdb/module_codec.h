/* module_codec.h -- values as Redis's modules store them in a database file or a DUMP payload.
 *
 * After the type RDB_MODULE comes a 64-bit ID, which holds the name of the type and a version. Each
 * field follows an opcode, and another opcode ends the value. A codec handles only the fields.
 * Import, export, DUMP and RESTORE all use the same codec.
 */
#ifndef QUORUM_COMMAND_RDB_MODULE_CODEC_H
#define QUORUM_COMMAND_RDB_MODULE_CODEC_H

#include "base/bytes.h"
#include "kv/container.h"

struct command_context;

/* After the first failure, every field reads as zero or empty. */
struct module_reader {
    struct bytes_reader *bytes;
    uint32_t version;
    bool is_strict;                      /* below LEVEL_LENIENT_SKETCHES */
    uint64_t room;                       /* bytes that compressed strings may still expand to */
    struct buf scratch;                  /* holds the last string if it was compressed */
    const char *problem;                 /* static text for a user; NULL: nothing has failed */
    const struct command_context *payer; /* pays for long work; NULL: that is free */
};

uint64_t module_get_integer(struct module_reader *reader);
double module_get_double(struct module_reader *reader);
/* The result is borrowed until the next string is read. */
struct slice module_get_string(struct module_reader *reader);

/* Records the problem unless the condition holds. Returns whether nothing has failed so far. */
bool module_require(struct module_reader *reader, bool condition, const char *problem);

void module_put_id(struct buf *out, enum value_type type, uint32_t version);
void module_put_integer(struct buf *out, uint64_t value);
void module_put_double(struct buf *out, double value);
void module_put_string(struct buf *out, struct slice text);
/* Begins a string, whose bytes the caller appends. */
void module_put_string_head(struct buf *out, uint64_t size);

/* The key of a value that is being written. */
struct module_key {
    struct slice name; /* may be empty in a payload, because RESTORE supplies it */
    bool omits_links;  /* to other keys, as DUMP does */
};

/* What writing costs, in addition to the price of the stored bytes. */
struct module_price {
    uint64_t steps;
    uint64_t bytes;
};

struct module_codec {
    uint32_t version; /* that write produces */
    /* Appends the same bytes for the same value on every node. */
    void (*write)(const struct container *container, struct buf *out);
    /* Replaces both, if the fields name keys or the version varies. It begins with the ID. */
    void (*write_key)(const struct container *container, struct module_key key, struct buf *out);
    struct module_price (*price_writing)(const struct container *container); /* may be NULL */
    /* Fills an empty container from untrusted fields of any version, and allocates only what they
     * really contain. It reports a failure with module_require, and the caller frees the rest. */
    void (*read)(struct module_reader *reader, struct container *container);
};

/* The type that an ID names, in any version. VALUE_TYPE_COUNT: Quorum has no such type. */
enum value_type module_find_type(uint64_t id);

/* Fills an empty container of that type from what follows the ID. Returns the problem, or NULL. */
const char *module_read(struct bytes_reader *bytes, uint64_t id, uint64_t room,
                        struct container *container);

/* Appends what follows RDB_MODULE. */
void module_write(struct buf *out, const struct container *container, struct module_key key);

#endif
