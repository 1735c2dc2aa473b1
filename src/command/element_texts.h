/* element_texts.h -- keeps the text of elements for a command that holds many at once.
 *
 * A container stores integers in binary, and formats one into scratch space that the next element
 * overwrites. All other text stays borrowed from the container.
 */
#ifndef QUORUM_COMMAND_ELEMENT_TEXTS_H
#define QUORUM_COMMAND_ELEMENT_TEXTS_H

#include "kv/element.h"

/* Zeroed memory holds none. */
struct element_texts {
    struct element_texts_block *newest;
};

void element_texts_deinit(struct element_texts *texts);

/* Returns text, or a copy of it that lasts until element_texts_deinit if it is in scratch. */
struct slice element_texts_keep(struct element_texts *texts, struct slice text,
                                const struct element_scratch *scratch);

#endif
