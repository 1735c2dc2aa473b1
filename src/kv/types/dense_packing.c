/* dense_packing.c -- see dense_packing.h. */
#include "kv/types/dense_packing.h"

#include "kv/pack/sorted_pack.h"

enum { COMPACT_COUNT_MAX = 768, COMPACT_SORTED_COUNT_MAX = 192 };

_Static_assert((int)DENSE_PACK_SORTED_COUNT_MAX <= PACK_SORTED_COUNT_MAX, "a position is a byte");

static bool allows_packs = true;

void dense_container_allow_packs(bool allows)
{
    allows_packs = allows;
}

static uint64_t count_max(const struct full_container *container)
{
    const struct container *head = &container->head;
    if (container->is_frugal) {
        return dense_pack_count_max(head->type);
    }
    if (head->encoding != VALUE_ENCODING_LISTPACK && head->encoding != VALUE_ENCODING_INTSET) {
        return DENSE_PACK_OTHER_COUNT_MAX;
    }
    return value_type_is_sorted(head->type) ? COMPACT_SORTED_COUNT_MAX : COMPACT_COUNT_MAX;
}

static bool fits(const struct container_pack *pack, uint64_t text_size)
{
    return text_size <= PACK_TEXT_BYTES_MAX &&
           pack->size <= CONTAINER_PACK_BYTES_MAX - PACK_RECORD_BYTES_MAX;
}

/* A container with parts is being restored, and they follow the positions of its table. */
static bool may_be_packed(const struct full_container *container, uint64_t count,
                          uint64_t text_bytes)
{
    return count <= count_max(container) && text_bytes <= CONTAINER_PACK_BYTES_MAX &&
           container->parts == NULL && allows_packs;
}

bool dense_container_has_room(const struct dense_container *dense, uint64_t count,
                              uint64_t text_size)
{
    return dense->pack != NULL && fits(dense->pack, text_size) &&
           may_be_packed(&dense->container, count, dense->container.text_bytes + text_size);
}

void dense_container_unpack(struct dense_container *dense)
{
    if (dense->pack == NULL) {
        return;
    }
    bool has_scores = value_type_is_sorted(dense->container.head.type);
    struct element_walk walk;
    element_walk_begin(&walk, &dense->pack->head, 0);
    dense->container.text_bytes = 0; /* the table counts them again */
    for (const struct element *element; (element = element_walk_next(&walk)) != NULL;) {
        (void)dense_table_add(&dense->table, element->member,
                              has_scores ? slice_of(&element->score, sizeof(element->score))
                                         : element->value);
    }
    uint64_t limit = count_max(&dense->container);
    /* One with parts leaves its pack before its first element, although it is going to be large. */
    uint64_t count = dense->container.parts != NULL ? limit : pack_count(dense->pack);
    dense->container.repack_count = (uint16_t)((count < limit ? count : limit) / 2);
    pack_free(dense->pack);
    dense->pack = NULL;
}

static struct container_pack *append(struct container_pack *pack, const struct element *element)
{
    if (value_type_is_sorted(pack->head.type)) {
        return sorted_pack_add(pack, element->member, element->score);
    }
    if (pack->head.type == VALUE_TYPE_SET) {
        return pack_insert(pack, pack_end(pack), element->member, NULL);
    }
    struct element_token token;
    element_token_of_text(&token, element->value);
    return pack_insert(pack, pack_end(pack), element->member, &token);
}

bool dense_container_repack(struct dense_container *dense)
{
    struct full_container *container = &dense->container;
    uint64_t text_bytes = container->text_bytes;
    container->repack_count = (uint16_t)(container->count / 2);
    if (!may_be_packed(container, container->count, text_bytes)) {
        return false;
    }
    struct container_pack *pack = pack_create(container->head.type);
    struct element_walk walk;
    element_walk_begin(&walk, &container->head, 0);
    for (const struct element *element; (element = element_walk_next(&walk)) != NULL;) {
        if (!fits(pack, element->member.size + element->value.size)) {
            pack_free(pack);
            return false;
        }
        pack = append(pack, element);
    }
    bool is_empty = dense_table_free_some(&dense->table, UINT32_MAX);
    ASSERT(is_empty);
    container->text_bytes = text_bytes;
    dense->pack = pack;
    return true;
}
