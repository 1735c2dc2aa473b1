/* acl_rules.c -- the rules of ACL SETUSER, applied: see acl_user.h.
 * Source: Redis documentation, "Access Control List". */
#include <ctype.h>
#include <string.h>

#include "base/hash.h"
#include "base/level.h"
#include "base/mem.h"
#include "command/acl/acl_names.h"
#include "command/acl/acl_user.h"

#define SYNTAX "Syntax error"
#define BAD_HASH                                                                                   \
    "The password hash must be exactly 64 characters and contain only lowercase hexadecimal "      \
    "characters"
#define NO_SUCH_PASSWORD "The password you are trying to remove from the user does not exist"

static struct slice behind(struct slice word, size_t size)
{
    return slice_of(word.bytes + size, word.size - size);
}

bool acl_is_one_word(struct slice text)
{
    for (size_t i = 0; i < text.size; i++) {
        uint8_t c = text.bytes[i];
        if (c == ' ' || (c >= '\t' && c <= '\r') || c == '\0') {
            return false;
        }
    }
    return true;
}

/* ---- Keys and channels ---- */

static const char *add_pattern(struct acl_patterns *patterns, struct slice text, uint32_t rights)
{
    if (!acl_is_one_word(text)) {
        return SYNTAX;
    }
    acl_patterns_add(patterns, text, rights);
    return NULL;
}

/* "~a", or "%R~a" with what may be done with such keys. */
static const char *apply_keys(struct acl_selector *selector, struct slice word)
{
    uint32_t rights = word.bytes[0] == '~' ? ACL_BOTH : 0;
    size_t size = 1;
    while (word.bytes[0] == '%' && size < word.size && word.bytes[size] != '~') {
        int letter = toupper(word.bytes[size++]);
        if (letter != 'R' && letter != 'W') {
            return SYNTAX;
        }
        rights |= letter == 'R' ? ACL_READS : ACL_WRITES;
    }
    if (rights == 0) {
        return SYNTAX;
    }
    if (selector->keys.is_all) {
        return "Adding a pattern after the * pattern (or the 'allkeys' flag) is not valid and does "
               "not have any effect. Try 'resetkeys' to start with an empty list of patterns";
    }
    size += word.bytes[0] == '%' && size < word.size;
    return add_pattern(&selector->keys, behind(word, size), rights);
}

static const char *apply_channel(struct acl_selector *selector, struct slice channel)
{
    if (selector->channels.is_all) {
        return "Adding a pattern after the * pattern (or the 'allchannels' flag) is not valid and "
               "does not have any effect. Try 'resetchannels' to start with an empty list of "
               "channels";
    }
    return add_pattern(&selector->channels, channel, 0);
}

/* ---- Selectors ---- */

static bool begins_with_word(struct slice text, const char *word)
{
    return text.size >= strlen(word) && slice_is_word(slice_of(text.bytes, strlen(word)), word);
}

/* Every user has all databases. A rule that would restrict one is refused, and never ignored. */
static const char *apply_valkey_word(const struct acl_user *user, struct slice word)
{
    if (user->names_level != 0 && user->names_level < LEVEL_VALKEY_SCRIPTS) {
        return SYNTAX;
    }
    if (slice_is_word(word, "resetdbs") || begins_with_word(word, "db=")) {
        return SYNTAX " (Quorum lacks db= and resetdbs; restrict the user with key patterns)";
    }
    if (begins_with_word(word, "role=")) {
        return SYNTAX " " ACL_NO_ROLES;
    }
    return slice_is_word(word, "alldbs") ? NULL : SYNTAX;
}

/* Returns what is wrong, or NULL. */
static const char *apply_to_selector(const struct acl_user *user, struct acl_selector *selector,
                                     struct slice word)
{
    if (slice_is_word(word, "allkeys") || slice_is_word(word, "~*")) {
        acl_patterns_clear(&selector->keys, true);
    } else if (slice_is_word(word, "resetkeys")) {
        acl_patterns_clear(&selector->keys, false);
    } else if (slice_is_word(word, "allchannels") || slice_is_word(word, "&*")) {
        acl_patterns_clear(&selector->channels, true);
    } else if (slice_is_word(word, "resetchannels")) {
        acl_patterns_clear(&selector->channels, false);
    } else if (slice_is_word(word, "allcommands")) {
        return acl_commands_apply(&selector->commands, SLICE_LITERAL("@all"), true, user->dialect);
    } else if (slice_is_word(word, "nocommands")) {
        return acl_commands_apply(&selector->commands, SLICE_LITERAL("@all"), false, user->dialect);
    } else if (word.size == 0) {
        return NULL;
    } else if (word.bytes[0] == '~' || word.bytes[0] == '%') {
        return apply_keys(selector, word);
    } else if (word.bytes[0] == '&') {
        return apply_channel(selector, behind(word, 1));
    } else if (word.bytes[0] == '+' || word.bytes[0] == '-') {
        if (user->names_level != 0 && acl_names_level(behind(word, 1)) > user->names_level) {
            return ACL_UNKNOWN_NAME;
        }
        return acl_commands_apply(&selector->commands, behind(word, 1), word.bytes[0] == '+',
                                  user->dialect);
    } else {
        return apply_valkey_word(user, word);
    }
    return NULL;
}

/* "(~a +get)". */
static const char *add_selector(struct acl_user *user, struct slice text)
{
    if (text.bytes[text.size - 1] != ')') {
        return SYNTAX;
    }
    user->selectors = mem_grow(user->selectors, user->selectors_count, &user->selectors_capacity,
                               sizeof(*user->selectors));
    struct acl_selector *selector = &user->selectors[user->selectors_count++];
    acl_selector_init(selector, user->gives_channels);
    struct slice rest = slice_of(text.bytes + 1, text.size - 2);
    const char *error = NULL;
    for (struct slice word; error == NULL && (word = slice_take_word(&rest)).size > 0;) {
        bool is_end = word.bytes[word.size - 1] == ')'; /* whoever reads it again will think so */
        error = is_end ? SYNTAX : apply_to_selector(user, selector, word);
    }
    return error;
}

static void clear_selectors(struct acl_user *user)
{
    while (user->selectors_count > 1) {
        acl_selector_deinit(&user->selectors[--user->selectors_count]);
    }
}

/* ---- Passwords ---- */

/* While rules are applied, a removed password keeps its row, so that the index stays valid. */
struct password_edits {
    struct row_index index;
    struct buf is_removed; /* one byte for each row in the index */
};

static void password_edits_deinit(struct password_edits *edits)
{
    row_index_deinit(&edits->index);
    buf_deinit(&edits->is_removed);
}

static uint32_t find_password(const struct acl_user *user, struct password_edits *edits,
                              const char *hash)
{
    for (uint32_t row = edits->index.count; row < user->passwords_count; row++) {
        row_index_add(&edits->index,
                      hash_bytes(0, slice_of(user->passwords[row], ACL_PASSWORD_BYTES)));
        buf_append_byte(&edits->is_removed, false);
    }
    row_index_for_each (row, &edits->index, hash_bytes(0, slice_of(hash, ACL_PASSWORD_BYTES))) {
        if (memcmp(user->passwords[row], hash, ACL_PASSWORD_BYTES) == 0) {
            return edits->is_removed.bytes[row] ? ROW_INDEX_NONE : row;
        }
    }
    return ROW_INDEX_NONE;
}

static void add_password(struct acl_user *user, struct password_edits *edits, const char *hash)
{
    user->has_no_password = false;
    if (find_password(user, edits, hash) != ROW_INDEX_NONE) {
        return;
    }
    user->passwords = mem_grow(user->passwords, user->passwords_count, &user->passwords_capacity,
                               sizeof(*user->passwords));
    memcpy(user->passwords[user->passwords_count++], hash, ACL_PASSWORD_BYTES);
}

static const char *remove_password(const struct acl_user *user, struct password_edits *edits,
                                   const char *hash)
{
    uint32_t row = find_password(user, edits, hash);
    if (row == ROW_INDEX_NONE) {
        return NO_SUCH_PASSWORD;
    }
    edits->is_removed.bytes[row] = true;
    return NULL;
}

static void clear_passwords(struct acl_user *user, struct password_edits *edits)
{
    user->passwords_count = 0;
    password_edits_deinit(edits);
}

static void finish_passwords(struct acl_user *user, struct password_edits *edits)
{
    uint32_t kept = 0;
    for (uint32_t row = 0; row < user->passwords_count; row++) {
        if (row >= edits->index.count || !edits->is_removed.bytes[row]) {
            memmove(user->passwords[kept++], user->passwords[row], ACL_PASSWORD_BYTES);
        }
    }
    user->passwords_count = kept;
    password_edits_deinit(edits);
}

static bool is_hash(struct slice text)
{
    bool is_right = text.size == ACL_PASSWORD_BYTES;
    for (size_t i = 0; i < text.size && is_right; i++) {
        is_right = isdigit(text.bytes[i]) || (text.bytes[i] >= 'a' && text.bytes[i] <= 'f');
    }
    return is_right;
}

static const char *apply_password(struct acl_user *user, struct password_edits *edits, char sign,
                                  struct slice text)
{
    char hash[ACL_PASSWORD_BYTES];
    bool is_hashed = sign == '#' || sign == '!';
    if (is_hashed && !is_hash(text)) {
        return BAD_HASH;
    }
    if (is_hashed) {
        memcpy(hash, text.bytes, sizeof(hash));
    } else {
        acl_hash_password(text, hash);
    }
    if (sign == '>' || sign == '#') {
        add_password(user, edits, hash);
        return NULL;
    }
    return remove_password(user, edits, hash);
}

/* ---- Users ---- */

static void reset(struct acl_user *user, struct password_edits *edits)
{
    clear_selectors(user);
    acl_selector_deinit(&user->selectors[0]);
    acl_selector_init(&user->selectors[0], user->gives_channels);
    clear_passwords(user, edits);
    user->has_no_password = false;
    user->is_on = false;
    user->sanitize = ACL_SANITIZE;
}

/* Returns what is wrong, or NULL. */
static const char *apply(struct acl_user *user, struct password_edits *edits, struct slice word)
{
    if (slice_is_word(word, "on") || slice_is_word(word, "off")) {
        user->is_on = slice_is_word(word, "on");
    } else if (slice_is_word(word, "nopass") || slice_is_word(word, "resetpass")) {
        user->has_no_password = slice_is_word(word, "nopass");
        clear_passwords(user, edits);
    } else if (slice_is_word(word, "sanitize-payload")) {
        user->sanitize = ACL_SANITIZE;
    } else if (slice_is_word(word, "skip-sanitize-payload")) {
        user->sanitize = ACL_SANITIZE_NOT;
    } else if (slice_is_word(word, "reset")) {
        reset(user, edits);
    } else if (slice_is_word(word, "clearselectors")) {
        clear_selectors(user);
    } else if (word.size > 0 && memchr("><#!", word.bytes[0], 4) != NULL) {
        return apply_password(user, edits, (char)word.bytes[0], behind(word, 1));
    } else if (word.size > 0 && word.bytes[0] == '(') {
        return add_selector(user, word);
    } else {
        return apply_to_selector(user, &user->selectors[0], word);
    }
    return NULL;
}

/* Joins the words of one selector, from *at on, which moves to the last of them. False: it has no
 * end. */
static bool join_selector(const struct slice *words, uint32_t count, uint32_t *at, struct buf *out)
{
    buf_clear(out);
    for (uint32_t i = *at; i < count; i++) {
        if (i > *at) {
            buf_append_byte(out, ' ');
        }
        buf_append_slice(out, words[i]);
        if (words[i].size > 0 && words[i].bytes[words[i].size - 1] == ')') {
            *at = i;
            return true;
        }
    }
    return false;
}

static void describe_position(struct buf *error, uint32_t at, const char *reason)
{
    buf_append_format(error, "word %u after the user's name is wrong: %s", at + 1, reason);
}

static bool apply_words(struct acl_user *user, const struct slice *words, uint32_t count,
                        bool hides_rules, struct buf *error)
{
    struct buf selector = {0};
    struct password_edits edits = {0};
    bool is_good = true;
    for (uint32_t i = 0; i < count && is_good; i++) {
        struct slice word = words[i];
        uint32_t first = i;
        if (word.size > 0 && word.bytes[0] == '(') {
            if (!join_selector(words, count, &i, &selector)) {
                if (hides_rules) {
                    describe_position(error, first, "Unmatched parenthesis in acl selector");
                } else {
                    buf_append_format(error,
                                      "Unmatched parenthesis in acl selector starting at '%.*s'.",
                                      (int)word.size, (const char *)word.bytes);
                }
                is_good = false;
                break;
            }
            word = buf_slice(&selector);
        }
        const char *reason = apply(user, &edits, word);
        is_good = reason == NULL;
        if (!is_good && hides_rules) {
            describe_position(error, first, reason);
        } else if (!is_good) {
            buf_append_format(error, "Error in ACL SETUSER modifier '%.*s': %s", (int)word.size,
                              (const char *)word.bytes, reason);
        }
    }
    buf_deinit(&selector);
    finish_passwords(user, &edits);
    user->is_free = acl_selector_is_free(&user->selectors[0]);
    return is_good;
}

bool acl_user_apply(struct acl_user *user, const struct slice *words, uint32_t count,
                    struct buf *error)
{
    return apply_words(user, words, count, false, error);
}

static bool apply_line(struct acl_user *user, struct slice line, bool hides_rules,
                       struct buf *error)
{
    struct slice *words = NULL;
    uint32_t count = 0;
    uint32_t capacity = 0;
    for (struct slice word; (word = slice_take_word(&line)).size > 0;) {
        words = mem_grow(words, count, &capacity, sizeof(*words));
        words[count++] = word;
    }
    bool is_good = apply_words(user, words, count, hides_rules, error);
    mem_free(words);
    return is_good;
}

bool acl_user_apply_line(struct acl_user *user, struct slice line, struct buf *error)
{
    return apply_line(user, line, false, error);
}

bool acl_user_apply_secret_line(struct acl_user *user, struct slice line, struct buf *error)
{
    return apply_line(user, line, true, error);
}
