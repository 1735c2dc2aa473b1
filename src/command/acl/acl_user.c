/* acl_user.c -- see acl_user.h. */
#include "command/acl/acl_user.h"

/* Unlike SHA256(), the low-level functions work with any OpenSSL configuration. */
#define OPENSSL_SUPPRESS_DEPRECATED
#include <openssl/sha.h>

#include "base/assert.h"
#include "base/mem.h"

void acl_hash_password(struct slice password, char hash[ACL_PASSWORD_BYTES])
{
    static const char digits[] = "0123456789abcdef";
    uint8_t bytes[SHA256_DIGEST_LENGTH];
    SHA256_CTX state;
    (void)SHA256_Init(&state);
    (void)SHA256_Update(&state, password.bytes, password.size);
    (void)SHA256_Final(bytes, &state);
    for (size_t i = 0; i < sizeof(bytes); i++) {
        hash[2 * i] = digits[bytes[i] >> 4];
        hash[2 * i + 1] = digits[bytes[i] & 15];
    }
}

void acl_selector_init(struct acl_selector *selector, bool gives_channels)
{
    *selector = (struct acl_selector){.channels = {.is_all = gives_channels}};
}

void acl_selector_deinit(struct acl_selector *selector)
{
    acl_commands_deinit(&selector->commands);
    acl_patterns_clear(&selector->keys, false);
    acl_patterns_clear(&selector->channels, false);
}

bool acl_selector_is_free(const struct acl_selector *selector)
{
    return selector->keys.is_all && selector->channels.is_all &&
           acl_commands_are_all(&selector->commands);
}

struct acl_user *acl_user_create(struct slice name)
{
    struct acl_user *user = mem_alloc_zeroed(1, sizeof(*user));
    user->name = slice_of(mem_copy_bytes(name.bytes, name.size), name.size);
    user->selectors = mem_grow(NULL, 0, &user->selectors_capacity, sizeof(*user->selectors));
    acl_selector_init(&user->selectors[0], false);
    user->selectors_count = 1;
    return user;
}

struct acl_user *acl_user_create_default(void)
{
    struct acl_user *user = acl_user_create(SLICE_LITERAL("default"));
    struct buf error = {0};
    bool is_done = acl_user_apply_line(user, SLICE_LITERAL("on nopass ~* &* +@all"), &error);
    ASSERT(is_done);
    return user;
}

struct acl_user *acl_user_copy(const struct acl_user *user)
{
    struct acl_user *copy = mem_alloc(sizeof(*copy));
    *copy = (struct acl_user){
        .name = slice_of(mem_copy_bytes(user->name.bytes, user->name.size), user->name.size),
        .dialect = user->dialect,
        .is_on = user->is_on,
        .has_no_password = user->has_no_password,
        .sanitize = user->sanitize,
        .passwords_count = user->passwords_count,
        .passwords_capacity = user->passwords_count,
        .selectors = mem_alloc(user->selectors_count * sizeof(*user->selectors)),
        .selectors_count = user->selectors_count,
        .selectors_capacity = user->selectors_count,
    };
    if (user->passwords_count > 0) {
        copy->passwords = (void *)mem_copy_bytes(user->passwords,
                                                 user->passwords_count * sizeof(*user->passwords));
    }
    for (uint32_t i = 0; i < user->selectors_count; i++) {
        acl_commands_copy(&copy->selectors[i].commands, &user->selectors[i].commands,
                          user->dialect);
        acl_patterns_copy(&copy->selectors[i].keys, &user->selectors[i].keys);
        acl_patterns_copy(&copy->selectors[i].channels, &user->selectors[i].channels);
    }
    copy->is_free = acl_selector_is_free(&copy->selectors[0]);
    return copy;
}

void acl_user_destroy(struct acl_user *user)
{
    if (user == NULL) {
        return;
    }
    for (uint32_t i = 0; i < user->selectors_count; i++) {
        acl_selector_deinit(&user->selectors[i]);
    }
    mem_free(user->selectors);
    mem_free(user->passwords);
    mem_free((void *)(uintptr_t)user->name.bytes);
    mem_free(user);
}

bool acl_is_same_hash(const char a[ACL_PASSWORD_BYTES], const char b[ACL_PASSWORD_BYTES])
{
    uint8_t difference = 0;
    for (size_t i = 0; i < ACL_PASSWORD_BYTES; i++) {
        difference |= (uint8_t)(a[i] ^ b[i]);
    }
    return difference == 0;
}

bool acl_user_accepts(const struct acl_user *user, struct slice password)
{
    char hash[ACL_PASSWORD_BYTES];
    acl_hash_password(password, hash);
    uint32_t matches = 0;
    for (uint32_t i = 0; i < user->passwords_count; i++) {
        matches += acl_is_same_hash(hash, user->passwords[i]);
    }
    return user->is_on && (user->has_no_password || matches > 0);
}
