/* key_queue.c -- see key_queue.h. */
#include "command/search/key_queue.h"

#include "base/mem.h"

void key_queue_deinit(struct key_queue *queue)
{
    queue->bytes -= name_table_bytes(&queue->names);
    name_table_deinit(&queue->names);
}

struct queued_key *key_queue_find(const struct key_queue *queue, struct slice name)
{
    const struct name_table *names = &queue->names;
    return names->count == 0 ? NULL
                             : NAME_OWNER(name_table_find(names, name_table_key(names, 0, name)),
                                          struct queued_key);
}

struct queued_key *key_queue_push(struct key_queue *queue, struct slice name)
{
    const struct name_key hashed = name_table_key(&queue->names, 0, name);
    struct queued_key *key = mem_alloc(sizeof(*key) + name.size);
    *key = (struct queued_key){
        .older = NAME_OWNER(name_table_find(&queue->names, hashed), struct queued_key)};
    queue->bytes -= name_table_bytes(&queue->names);
    if (key->older != NULL) {
        key->older->newer = key;
        name_table_remove(&queue->names, &key->older->entry);
    }
    name_table_add(&queue->names, &key->entry, hashed);
    queue->bytes += name_table_bytes(&queue->names) + mem_heap_bytes(sizeof(*key) + name.size);
    *(queue->last == NULL ? &queue->first : &queue->last->later) = key;
    queue->last = key;
    queue->count++;
    return key;
}

struct queued_key *key_queue_pop(struct key_queue *queue)
{
    struct queued_key *key = queue->first;
    queue->bytes -=
        name_table_bytes(&queue->names) + mem_heap_bytes(sizeof(*key) + key->entry.name_bytes);
    if (key->newer != NULL) {
        key->newer->older = NULL;
    } else {
        name_table_remove(&queue->names, &key->entry);
    }
    queue->bytes += name_table_bytes(&queue->names);
    queue->first = key->later;
    if (--queue->count == 0) {
        queue->last = NULL;
    }
    return key;
}
