/* import_splitter.h -- takes the commands that build one large value in parts. */
#ifndef QUORUM_CLI_IMPORT_IMPORT_SPLITTER_H
#define QUORUM_CLI_IMPORT_IMPORT_SPLITTER_H

#include "base/slice.h"

struct import_splitter {
    struct slice key;  /* to build; it does not exist yet */
    size_t part_bytes; /* the aim for one command */
    /* Takes a command, whose words are borrowed. False: stop. */
    bool (*send)(void *context, const struct slice *words, uint32_t count);
    void *context;
};

#endif
