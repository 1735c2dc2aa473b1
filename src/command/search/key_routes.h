/* key_routes.h -- finds the indexes whose prefixes cover a key, without visiting the others. */
#ifndef QUORUM_COMMAND_SEARCH_KEY_ROUTES_H
#define QUORUM_COMMAND_SEARCH_KEY_ROUTES_H

#include "search/search_arguments.h"
#include "search/terms/term_tree.h"

struct live_index;

/* Zeroed memory is empty. It must not move afterwards. */
struct key_routes {
    struct search_memory memory;
    struct term_tree tree; /* from a prefix and a route's number to its index */
    uint32_t last_number;
};

/* It has to be empty. */
void key_routes_deinit(struct key_routes *routes);

/* Returns the number of the new route. */
uint32_t key_routes_add(struct key_routes *routes, struct text_list prefixes,
                        struct live_index *index);
void key_routes_remove(struct key_routes *routes, struct text_list prefixes, uint32_t number);

/* Visits each index that covers the key once. The visitor must not change the routes. */
typedef void route_visitor(void *context, struct live_index *index);
void key_routes_visit(const struct key_routes *routes, struct slice key, route_visitor *visit,
                      void *context);

#endif
