/* function_store.h -- the libraries of functions: part of the replicated state, beside the scripts
 * (script_store.h). */
#ifndef QUORUM_COMMAND_SCRIPTING_FUNCTION_STORE_H
#define QUORUM_COMMAND_SCRIPTING_FUNCTION_STORE_H

#include "command/command.h"
#include "script/script.h"

/* What the first line of a library says; the slices are parts of the code. */
struct function_library {
    struct slice name;
    struct slice code; /* all of it */
};

/* Reads the first line; false after having replied with the error. */
MUST_CHECK bool function_store_read(struct slice code, struct function_library *library,
                                    struct reply *reply);

/* Runs the library's code and keeps it with its functions; false after having replied with the
 * error, and nothing is changed. replaces: one of the same name may be there, and goes. */
MUST_CHECK bool function_store_add(struct command_context *context,
                                   const struct function_library *library, bool replaces);

/* Whether a library with this name and code is there. */
bool function_store_has(struct keyspace *keyspace, const struct function_library *library);

/* False: there is none of the name. */
bool function_store_delete(struct keyspace *keyspace, struct slice library);
void function_store_flush(struct keyspace *keyspace);

/* A function and the code of its library, borrowed until the keyspace changes; false: none. */
MUST_CHECK bool function_store_find(struct keyspace *keyspace, struct slice function,
                                    uint32_t *flags, struct slice *code);

/* Makes one function, if there is such a one, callable in another keyspace. */
void function_store_copy(struct keyspace *from, struct keyspace *to, struct slice function);

/* Of a key of KEYSPACE_LIBRARY and what it holds: the library that they are; false: they are
 * something else. value is only read when is_there. */
MUST_CHECK bool function_store_read_row(struct slice key, struct slice value, bool is_there,
                                        struct function_library *out);

/* Visits all libraries by name, in an order that is the same on all nodes. */
typedef void function_library_visitor(void *context, const struct function_library *library);
void function_store_visit(struct keyspace *keyspace, function_library_visitor *visit,
                          void *context);

#endif
