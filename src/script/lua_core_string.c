/* lua_core_string.c -- interning strings in linear time: see lua_core.h.
 *
 * Lua hashes at most 32 evenly spaced bytes of a string, so records of equal length that differ in
 * a counter all collide. That hash also decides the order of pairs(), which programs can see. A
 * string therefore keeps Lua's hash unless SIMILAR_MAX strings have that hash already. Only then is
 * it hashed as a whole, and from then on a long string is searched under both hashes.
 */
#include <string.h>

#include "base/hash.h"
#include "script/budget.h"
#include "script/lua_core.h"

enum {
    SAMPLED_BYTES = 32,
    SIMILAR_MAX = 16,
    COMPARED_AT_ONCE = 512,
    SAMPLES_A_STEP = 4,
    /* A string is copied into a buffer and then into its block, or compared with an equal one. */
    BYTES_A_STEP = 128,
    UNCACHED_BYTES_A_STEP = 32,
    CACHED_BYTES_MAX = 1024 * 1024,
    DIGITS_A_STEP = 4,
    STEPS_A_MOVED_STRING = 4, /* when the table of strings grows */
};

struct search {
    const char *text;
    size_t size;
    uint32_t hash;
    uint32_t similar; /* other strings of that size and hash */
};

static uint64_t steps_of_bytes(size_t size)
{
    return size / (size < CACHED_BYTES_MAX ? BYTES_A_STEP : UNCACHED_BYTES_A_STEP);
}

static inline uint32_t mix(uint32_t hash, char byte)
{
    return hash ^ (hash * 32 + hash / 4 + (uint8_t)byte);
}

static uint32_t sampled_hash(const char *text, size_t size)
{
    const size_t stride = size / SAMPLED_BYTES + 1;
    uint32_t hash = (uint32_t)size;
    size_t end = size;
    for (; stride == 1 && end >= 4; end -= 4) {
        hash = mix(mix(mix(mix(hash, text[end - 1]), text[end - 2]), text[end - 3]), text[end - 4]);
    }
    for (; end >= stride; end -= stride) {
        hash = mix(hash, text[end - 1]);
    }
    return hash;
}

/* Compares piece by piece, to charge only for the bytes up to the first difference. */
static bool has_text(const struct core_string *string, const char *text)
{
    const char *bytes = (const char *)(string + 1);
    size_t at = 0;
    for (; string->size - at > COMPARED_AT_ONCE; at += COMPARED_AT_ONCE) {
        if (memcmp(bytes + at, text + at, COMPARED_AT_ONCE) != 0) {
            break;
        }
    }
    const size_t rest = string->size - at;
    if (rest <= COMPARED_AT_ONCE && memcmp(bytes + at, text + at, rest) == 0) {
        return true;
    }
    budget_meter_later(4 + 2 * steps_of_bytes(at));
    return false;
}

static struct core_string **bucket_of(const struct core_shared *shared, uint32_t hash)
{
    return &shared->strings[hash & (uint32_t)(shared->buckets_count - 1)];
}

static inline struct core_string *find(const struct core_shared *shared, struct search *search)
{
    struct core_string *const *bucket = bucket_of(shared, search->hash);
    if (budget_current->is_large) {
        budget_touch(bucket);
        for (const struct core_string *string = *bucket; string != NULL; string = string->next) {
            budget_touch(string);
        }
    }
    for (struct core_string *string = *bucket; string != NULL; string = string->next) {
        if (string->hash == search->hash && string->size == search->size) {
            if (has_text(string, search->text)) {
                return string;
            }
            search->similar++;
        }
        budget_meter_later(1);
    }
    return NULL;
}

/* Searches under the hash of all bytes. If Lua's hash is too frequent, the search adopts it. */
static struct core_string *find_by_all_bytes(struct core_shared *shared, struct search *search)
{
    budget_meter(2 + steps_of_bytes(search->size));
    const uint32_t hash = (uint32_t)hash_bytes(0, slice_of(search->text, search->size));
    if (search->similar >= SIMILAR_MAX) {
        shared->has_similar_strings = true;
        search->hash = hash;
    }
    return find(shared, &(struct search){search->text, search->size, hash, 0});
}

static struct core_string *add(lua_State *lua, const struct search *search)
{
    struct core_shared *shared = core_thread_of(lua)->shared;
    struct core_string *string = luaM_realloc_(lua, NULL, 0, sizeof(*string) + search->size + 1);
    struct core_string **bucket = bucket_of(shared, search->hash);
    *string = (struct core_string){.next = *bucket,
                                   .type = LUA_TSTRING,
                                   .colour = shared->white & CORE_WHITES,
                                   .hash = search->hash,
                                   .size = search->size};
    char *bytes = (char *)(string + 1);
    memcpy(bytes, search->text, search->size);
    bytes[search->size] = '\0';
    *bucket = string;
    if (++shared->strings_count > (uint32_t)shared->buckets_count) {
        budget_meter_later((uint64_t)shared->strings_count * STEPS_A_MOVED_STRING);
        luaS_resize(lua, shared->buckets_count * 2);
    }
    return string;
}

struct core_string *lua_core_intern(lua_State *lua, const char *text, size_t size)
{
    if (!budget_current->is_metered) {
        return luaS_newlstr(lua, text, size);
    }
    budget_meter(1 + (size < SAMPLED_BYTES
                          ? size / SAMPLES_A_STEP
                          : SAMPLED_BYTES / SAMPLES_A_STEP + steps_of_bytes(size)));
    struct core_shared *shared = core_thread_of(lua)->shared;
    struct search search = {size == 0 ? "" : text, size, sampled_hash(text, size), 0};
    struct core_string *string = find(shared, &search);
    if (string == NULL && size >= SAMPLED_BYTES &&
        (shared->has_similar_strings || search.similar >= SIMILAR_MAX)) {
        string = find_by_all_bytes(shared, &search);
    }
    if (string == NULL) {
        return add(lua, &search);
    }
    if ((string->colour & ~shared->white & CORE_WHITES) != 0) {
        string->colour ^= CORE_WHITES; /* the collector was about to free it */
    }
    return string;
}

/* Lua skips any amount of white space around a number. */
int lua_core_parse_number(const char *text, lua_Number *out)
{
    budget_meter(2 + strlen(text) / DIGITS_A_STEP);
    return luaO_str2d(text, out);
}

/* The name of a chunk can be its whole text, which Lua searches for a line break. */
void lua_core_name_chunk(char *out, const char *source, size_t size)
{
    budget_meter_later(2 + strlen(source) / UNCACHED_BYTES_A_STEP);
    luaO_chunkid(out, source, size);
}
