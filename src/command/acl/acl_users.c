/* acl_users.c -- see acl_users.h. Key "u" with a name in KEYSPACE_LIBRARY: the index of the entry
 * that made this user (u64), and his rules. */
#include "command/acl/acl_users.h"

#include "base/assert.h"
#include "base/bytes.h"
#include "base/hash.h"
#include "base/level.h"
#include "base/mem.h"
#include "base/sort.h"
#include "kv/value.h"

#define DEFAULT SLICE_LITERAL("default")

/* The place of a name, or where it would be; *found: it is there. */
static uint32_t find_place(const struct acl_users *users, struct slice name, bool *found)
{
    uint32_t low = 0;
    uint32_t high = users->count;
    *found = false;
    ASSERT(users->unsorted.count == 0);
    while (low < high) {
        uint32_t middle = low + (high - low) / 2;
        int order = slice_compare(users->rows[middle]->name, name);
        if (order == 0) {
            *found = true;
            return middle;
        }
        if (order < 0) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

static void place(struct acl_users *users, struct acl_user *user)
{
    bool is_there;
    uint32_t at = find_place(users, user->name, &is_there);
    users->generation++;
    users->by_default = slice_equals(user->name, DEFAULT) ? user : users->by_default;
    if (is_there) {
        acl_user_destroy(users->rows[at]);
        users->rows[at] = user;
        return;
    }
    users->rows = mem_grow(users->rows, users->count, &users->capacity, sizeof(struct acl_user *));
    memmove(&users->rows[at + 1], &users->rows[at],
            (users->count - at) * sizeof(struct acl_user *));
    users->rows[at] = user;
    users->count++;
}

/* Inserting many users one by one at their places would take quadratic time. */
static uint32_t find_unsorted(struct acl_users *users, struct slice name)
{
    for (uint32_t row = users->unsorted.count; row < users->count; row++) {
        row_index_add(&users->unsorted, hash_bytes(0, users->rows[row]->name));
    }
    row_index_for_each (row, &users->unsorted, hash_bytes(0, name)) {
        if (slice_equals(users->rows[row]->name, name)) {
            return row;
        }
    }
    return ROW_INDEX_NONE;
}

static void place_unsorted(struct acl_users *users, struct acl_user *user)
{
    uint32_t row = find_unsorted(users, user->name);
    users->generation++;
    users->by_default = slice_equals(user->name, DEFAULT) ? user : users->by_default;
    if (row == ROW_INDEX_NONE) {
        users->rows =
            mem_grow(users->rows, users->count, &users->capacity, sizeof(struct acl_user *));
        row = users->count++;
    } else {
        acl_user_destroy(users->rows[row]);
    }
    users->rows[row] = user;
}

static int compare_names(const void *a, const void *b)
{
    return slice_compare((*(struct acl_user *const *)a)->name,
                         (*(struct acl_user *const *)b)->name);
}

void acl_users_sort(struct acl_users *users)
{
    sort_stable(users->rows, users->count, sizeof(struct acl_user *), compare_names);
    row_index_deinit(&users->unsorted);
}

static void remove_all(struct acl_users *users)
{
    while (users->count > 0) {
        acl_user_destroy(users->rows[--users->count]);
    }
    row_index_deinit(&users->unsorted);
    users->generation++;
}

void acl_users_init(struct acl_users *users)
{
    *users = (struct acl_users){0};
    place(users, acl_user_create_default());
}

void acl_users_deinit(struct acl_users *users)
{
    remove_all(users);
    mem_free(users->rows);
    users->rows = NULL;
    users->capacity = 0;
}

struct loading {
    struct acl_users *users;
    struct acl_dialect dialect;
};

static void load_one(const struct item *item, void *context)
{
    const struct loading *loading = context;
    struct slice key = keyspace_item_key(item);
    if (key.bytes[0] != 'u') {
        return;
    }
    struct acl_user *user = acl_user_create(slice_of(key.bytes + 1, key.size - 1));
    struct slice kept = keyspace_row_value(item).string;
    struct buf error = {0};
    user->since = bytes_read_u64(kept.bytes);
    user->dialect = loading->dialect;
    bool is_good = acl_user_apply_line(
        user, slice_of(kept.bytes + sizeof(uint64_t), kept.size - sizeof(uint64_t)), &error);
    ASSERT(is_good); /* every node of this level wrote what it could read */
    place_unsorted(loading->users, user);
}

void acl_users_load(struct acl_users *users, struct keyspace *keyspace)
{
    remove_all(users);
    place(users, acl_user_create_default());
    struct loading loading = {users, acl_dialect_of(keyspace_level(keyspace))};
    keyspace_for_each(keyspace, KEYSPACE_LIBRARY, load_one, &loading);
    acl_users_sort(users);
}

void acl_users_set_own_password(struct acl_users *users, struct slice password)
{
    users->own_password.is_set = password.size > 0;
    if (password.size > 0) {
        acl_hash_password(password, users->own_password.hash);
    }
}

void acl_users_set_cluster_password(struct acl_users *users, bool is_set, struct slice hash)
{
    users->cluster_password = (struct acl_node_password){.is_set = is_set};
    if (hash.size == ACL_PASSWORD_BYTES) {
        memcpy(users->cluster_password.hash, hash.bytes, hash.size);
    }
}

bool acl_users_inherit_password(const struct acl_users *users)
{
    return users->cluster_password.is_set && !users->own_password.is_set &&
           acl_users_default(users)->has_no_password;
}

const struct acl_user *acl_users_find(const struct acl_users *users, struct slice name)
{
    bool is_there;
    uint32_t at = find_place(users, name, &is_there);
    return is_there ? users->rows[at] : NULL;
}

const struct acl_user *acl_users_default(const struct acl_users *users)
{
    return users->by_default;
}

const struct acl_user *acl_users_nobody(void)
{
    static struct acl_selector selector;
    static const struct acl_user nobody = {.selectors = &selector, .selectors_count = 1};
    return &nobody;
}

bool acl_users_ask_nothing(const struct acl_users *users)
{
    return acl_users_default(users)->has_no_password && !users->own_password.is_set &&
           !users->cluster_password.is_set;
}

bool acl_users_are_open(const struct acl_users *users)
{
    return acl_users_ask_nothing(users) && acl_users_default(users)->is_on && !users->are_awaited;
}

bool acl_users_accept(const struct acl_users *users, struct slice name, struct slice password)
{
    const struct acl_user *user = acl_users_find(users, name);
    const struct acl_node_password *own =
        acl_users_inherit_password(users) ? &users->cluster_password : &users->own_password;
    if (user == NULL || !own->is_set || !slice_equals(name, DEFAULT)) {
        return acl_user_accepts(user == NULL ? acl_users_nobody() : user, password);
    }
    char hash[ACL_PASSWORD_BYTES];
    acl_hash_password(password, hash);
    bool is_own = acl_is_same_hash(hash, own->hash);
    bool is_his = !user->has_no_password && acl_user_accepts(user, password);
    return user->is_on && (is_own || is_his);
}

/* ---- Changes ---- */

static void key_of(struct slice name, struct buf *key)
{
    buf_append_byte(key, 'u');
    buf_append_slice(key, name);
}

struct acl_user *acl_users_make(const struct acl_user *known, const struct slice *arguments,
                                uint32_t count, uint32_t level, struct buf *error)
{
    struct acl_user *user = known == NULL ? acl_user_create(arguments[2]) : acl_user_copy(known);
    /* acl-pubsub-default is an option of the node that took the command, so the command has it. */
    user->gives_channels =
        count > 3 && slice_equals(arguments[3], SLICE_LITERAL(ACL_GIVES_CHANNELS));
    const uint32_t first = user->gives_channels ? 4 : 3;
    user->names_level = level;
    user->dialect = acl_dialect_of(level);
    user->selectors[0].channels.is_all |= user->gives_channels && known == NULL;
    if (!acl_user_apply(user, arguments + first, count - first, error)) {
        acl_user_destroy(user);
        return NULL;
    }
    return user;
}

void acl_users_put(struct acl_users *users, struct keyspace *keyspace, struct acl_user *user)
{
    struct buf key = {0};
    struct buf rules = {0};
    struct buf kept = {0};
    const struct acl_user *former = acl_users_find(users, user->name);
    user->since = former == NULL ? keyspace_applied_index(keyspace) : former->since;
    key_of(user->name, &key);
    acl_user_describe(user, &rules);
    bytes_put_u64(&kept, user->since);
    buf_append_slice(&kept, buf_slice(&rules));
    struct value value = value_of_bytes(buf_slice(&kept));
    keyspace_set(keyspace, KEYSPACE_LIBRARY, buf_slice(&key), &value, KEYSPACE_NEVER);
    buf_deinit(&kept);
    buf_deinit(&rules);
    buf_deinit(&key);
    users->are_awaited = false;
    place(users, user);
}

static int compare_places(const void *a, const void *b)
{
    uint32_t first = *(const uint32_t *)a;
    uint32_t second = *(const uint32_t *)b;
    return (first > second) - (first < second);
}

uint32_t acl_users_remove(struct acl_users *users, struct keyspace *keyspace,
                          const struct slice *names, uint32_t count)
{
    struct buf key = {0};
    uint32_t *places = mem_alloc(count * sizeof(*places));
    uint32_t removed = 0;
    for (uint32_t i = 0; i < count; i++) {
        bool is_there;
        places[removed] = find_place(users, names[i], &is_there);
        buf_clear(&key);
        key_of(names[i], &key);
        /* A name that is given twice has no key the second time. */
        removed += is_there && !slice_equals(names[i], DEFAULT) &&
                   keyspace_delete(keyspace, KEYSPACE_LIBRARY, buf_slice(&key));
    }
    sort_stable(places, removed, sizeof(*places), compare_places);
    for (uint32_t i = 0; i < removed; i++) {
        uint32_t end = i + 1 < removed ? places[i + 1] : users->count;
        acl_user_destroy(users->rows[places[i]]);
        memmove(&users->rows[places[i] - i], &users->rows[places[i] + 1],
                (end - places[i] - 1) * sizeof(struct acl_user *));
    }
    users->count -= removed;
    users->generation += removed;
    mem_free(places);
    buf_deinit(&key);
    return removed;
}

/* ---- All at once ---- */

bool acl_users_read(struct acl_users *users, struct slice line, struct buf *error)
{
    struct slice keyword = slice_take_word(&line);
    struct slice name = slice_take_word(&line);
    if (keyword.size == 0) {
        return true; /* an empty line */
    }
    if (!slice_is_word(keyword, "user") || name.size == 0) {
        buf_append_format(error, "a line of users begins with 'user' and a name");
        if (!users->hides_rules) {
            buf_append_format(error, ", not with '%.*s'", (int)keyword.size,
                              (const char *)keyword.bytes);
        }
        if (slice_is_word(keyword, "role") &&
            (users->names_level == 0 || users->names_level >= LEVEL_VALKEY_SCRIPTS)) {
            buf_append_format(error, " " ACL_NO_ROLES);
        }
        return false;
    }
    uint32_t known = find_unsorted(users, name);
    if (known != ROW_INDEX_NONE &&
        (users->rows[known]->since != 0 || !slice_equals(name, DEFAULT))) {
        buf_append_format(error, "Duplicate user '%.*s' found", (int)name.size,
                          (const char *)name.bytes);
        return false;
    }
    struct acl_user *user = acl_user_create(name);
    user->since = 1; /* until it is known */
    user->names_level = users->names_level;
    user->dialect = acl_dialect_of(users->names_level == 0 ? LEVEL_LATEST : users->names_level);
    user->gives_channels = users->gives_channels;
    user->selectors[0].channels.is_all = users->gives_channels;
    bool is_good = users->hides_rules ? acl_user_apply_secret_line(user, line, error)
                                      : acl_user_apply_line(user, line, error);
    if (!is_good) {
        acl_user_destroy(user);
        return false;
    }
    place_unsorted(users, user);
    return true;
}

bool acl_users_read_all(struct acl_users *users, struct slice text, struct buf *error)
{
    bool is_good = true;
    while (text.size > 0 && is_good) {
        const uint8_t *end = memchr(text.bytes, '\n', text.size);
        size_t size = end == NULL ? text.size : (size_t)(end - text.bytes);
        is_good = acl_users_read(users, slice_of(text.bytes, size), error);
        size += size < text.size;
        text = slice_of(text.bytes + size, text.size - size);
    }
    acl_users_sort(users);
    return is_good;
}

static bool is_known_at(struct slice text, uint32_t level)
{
    struct acl_users users;
    struct buf error = {0};
    acl_users_init(&users);
    users.names_level = level;
    bool is_known = acl_users_read_all(&users, text, &error);
    acl_users_deinit(&users);
    buf_deinit(&error);
    return is_known;
}

uint32_t acl_users_level(struct slice text)
{
    uint32_t level = LEVEL_USERS;
    while (level < LEVEL_LATEST && !is_known_at(text, level)) {
        level++;
    }
    return level;
}

void acl_users_write(const struct acl_users *users, struct buf *out)
{
    for (uint32_t i = 0; i < users->count; i++) {
        buf_append_slice(out, SLICE_LITERAL("user "));
        buf_append_slice(out, users->rows[i]->name);
        acl_user_describe(users->rows[i], out);
        buf_append_byte(out, '\n');
    }
}

void acl_users_replace(struct acl_users *users, struct keyspace *keyspace, struct acl_users *others)
{
    for (uint32_t i = users->count; i > 0; i--) {
        (void)acl_users_remove(users, keyspace, &users->rows[i - 1]->name, 1);
    }
    for (uint32_t i = 0; i < others->count; i++) {
        acl_users_put(users, keyspace, others->rows[i]);
    }
    others->count = 0;
}

static void note_user(const struct item *item, void *context)
{
    *(bool *)context |= keyspace_item_key(item).bytes[0] == 'u';
}

bool acl_users_were_changed(struct keyspace *keyspace)
{
    bool is_changed = false;
    keyspace_for_each(keyspace, KEYSPACE_LIBRARY, note_user, &is_changed);
    return is_changed;
}

void acl_users_describe(const struct acl_users *users, const struct acl_user *user, struct buf *out)
{
    if (!users->own_password.is_set || !slice_equals(user->name, DEFAULT)) {
        acl_user_describe(user, out);
        return;
    }
    /* His passwords behind that of this node. */
    struct acl_user shown = *user;
    shown.passwords_count++;
    shown.passwords = mem_alloc(shown.passwords_count * sizeof(*shown.passwords));
    memcpy(shown.passwords[0], users->own_password.hash, ACL_PASSWORD_BYTES);
    for (uint32_t i = 0; i < user->passwords_count; i++) {
        memcpy(shown.passwords[i + 1], user->passwords[i], ACL_PASSWORD_BYTES);
    }
    shown.has_no_password = false;
    acl_user_describe(&shown, out);
    mem_free(shown.passwords);
}
