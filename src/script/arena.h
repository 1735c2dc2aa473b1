/* arena.h -- the memory of a Lua state, at the same addresses on every node.
 *
 * Lua orders what pairs() walks through by the addresses of tables and functions used as keys, so
 * addresses must not differ between processes. An arena begins at a multiple of 4 GiB, Lua looks at
 * the lower 32 bits alone, and where the next block lies follows from the calls so far.
 *
 * An image is what an arena held at some time. Going back to one undoes all that was done since, so
 * each script begins in the same world, whatever ran on this node before. Nothing in an arena may
 * own memory elsewhere.
 */
#ifndef QUORUM_SCRIPT_ARENA_H
#define QUORUM_SCRIPT_ARENA_H

#include <stddef.h>

struct arena;
struct arena_image;

/* An empty one, in which at most so many bytes can be in use, up to 1 GiB. It reserves 1 GiB of
 * addresses, which take no memory. If a limit on addresses is in the way, it reserves nothing and
 * maps what it uses. NULL: the process cannot map even the first megabyte. */
struct arena *arena_create(size_t bytes_max);
void arena_destroy(struct arena *arena);

/* From now on the arena takes at most this many more bytes from the system, free blocks included.
 * 0 lifts that limit. */
void arena_limit_growth(struct arena *arena, size_t bytes);

size_t arena_used_bytes(const struct arena *arena);
size_t arena_used_blocks(const struct arena *arena);

/* Lua's allocator (lua_Alloc): context is the arena. */
void *arena_reallocate(void *context, void *block, size_t old_size, size_t size);

/* Keeps what the arena holds, and has it hold just that again. Blocks that are free when it is
 * saved are not handed out any more, so that they need not be copied. */
struct arena_image *arena_save(struct arena *arena);
void arena_restore(struct arena *arena, const struct arena_image *image);
size_t arena_image_bytes(const struct arena_image *image);
void arena_image_destroy(struct arena_image *image);

#endif
