/* registry.h -- the places in Lua's registry that each run of a script looks at: a number is found
 * in a third of the time that a name takes. */
#ifndef QUORUM_SCRIPT_REGISTRY_H
#define QUORUM_SCRIPT_REGISTRY_H

enum registry_place {
    REGISTRY_SCRIPT = 1, /* the one that is compiled */
    REGISTRY_GLOBALS,    /* the table behind the global variables' veil */
    REGISTRY_RUNNER,     /* the function that runs the script, given a struct run */
    REGISTRY_GENERATOR,  /* of random numbers */
};

#endif
