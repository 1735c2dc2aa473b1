/* module_types.h -- the descriptor of a type that Redis has only with a module.
 *
 * Each descriptor is defined beside the type's commands, and value_rows.c points to it. ACL
 * categories, MODULE LIST, the manual, RDB files, export and import all follow from it.
 */
#ifndef QUORUM_COMMAND_MODULE_TYPES_H
#define QUORUM_COMMAND_MODULE_TYPES_H

#include "command/rdb/module_codec.h"
#include "command/value_types.h"

struct module {
    const char *name; /* as in MODULE LIST */
    uint32_t version;
    uint32_t position; /* in MODULE LIST; the modules count from 0 without a gap */
    bool is_optional;  /* its commands are unknown unless json-and-search is yes */
    bool
        needs_redis_compat_8; /* to be listed, because programs choose their storage by that list */
};

/* A block that may be cold (kv/block/blocks.h), and that a command will read. */
struct block_use {
    struct slice key;
    const struct container *container;
    uint32_t number;
    bool is_changed;
};

struct block_visitor {
    bool (*visit)(void *context, const struct block_use *use); /* False ends the visit. */
    void *context;
    /* A visit neither pays nor pauses, so it ends when this is 0. One command shares it. */
    uint32_t *looks_left;
    bool skips_unchanged;
};

struct command_context;

enum { MODULE_TYPE_FIELDS_MAX = 5 };

struct module_type {
    const struct module *module;
    struct module_codec codec;
    /* Only for a type whose blocks leave memory singly. It visits those that a command needs
     * because of the key at an argument, and uses the context as command_want_values does. */
    void (*visit_blocks)(const struct command_context *context, uint32_t key,
                         const struct container *container, const struct block_visitor *visitor);

    /* ---- Its commands ---- */

    const char *category; /* of ACLs; no other type has the same */
    const char *group;    /* the column .group of the command table */
    const char *heading;  /* of that group in the manual */

    /* ---- quorumctl export ---- */

    const char *name;   /* for --omit */
    const char *family; /* a second name for --omit that several types share; or NULL */
    const char *one;    /* "Bloom filter" */
    const char *many;   /* "Bloom filters" */

    /* ---- quorumctl import, which sends one command to both sides to compare a key ---- */

    const char *summary_command;
    /* The fields of its reply that depend neither on randomness nor on the server's version.
     * Without any, the whole reply is compared. */
    const char *summary_fields[MODULE_TYPE_FIELDS_MAX];
    const char *samples_command; /* takes a key, two times and COUNT; or NULL */
    const char *missing_error;   /* how its error for a missing key begins; or NULL */
};

/* NULL for a type before VALUE_TYPE_FIRST_OF_MODULES. */
static inline const struct module_type *module_type_of(enum value_type type)
{
    return value_operations_of(type)->module_type;
}

#endif
