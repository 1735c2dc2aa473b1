/* sketch_module.h -- the module that all filters and sketches belong to. */
#ifndef QUORUM_COMMAND_SKETCH_SKETCH_MODULE_H
#define QUORUM_COMMAND_SKETCH_SKETCH_MODULE_H

#include "command/module_types.h"

extern const struct module sketch_module;

#endif
