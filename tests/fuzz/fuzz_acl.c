/* fuzz_acl.c -- ACL SETUSER with any rules: users that were made so are made again by the lines of
 * ACL LIST, which files and snapshots keep, and by the state itself; and they may do the same.
 *
 * An input is a list of calls, each a name and rules with commas between and a semicolon behind;
 * what follows the last one is a command that the users might give.
 */
#include "base/level.h"
#include "command/acl/acl_users.h"
#include "command/acl/acl_words.h"
#include "fuzz/fuzz.h"
#include "wire/reply_reader.h"

enum { HASH_SEED = 1, WORDS_MAX = 64, COMMAND_WORDS = 2 };

struct call {
    struct slice words[WORDS_MAX]; /* ACL SETUSER, and what the input has */
    uint32_t count;
    bool is_ended; /* by a semicolon */
};

static struct call take_call(struct slice *input)
{
    struct call call = {.words = {SLICE_LITERAL("ACL"), SLICE_LITERAL("SETUSER")},
                        .count = COMMAND_WORDS};
    size_t begin = 0;
    size_t end = 0;
    for (; end < input->size && !call.is_ended && call.count < WORDS_MAX; end++) {
        call.is_ended = input->bytes[end] == ';';
        if (call.is_ended || input->bytes[end] == ',') {
            call.words[call.count++] = slice_of(input->bytes + begin, end - begin);
            begin = end + 1;
        }
    }
    if (end == input->size && end > begin && call.count < WORDS_MAX) {
        call.words[call.count++] = slice_of(input->bytes + begin, end - begin);
    }
    (void)fuzz_take(input, end);
    return call;
}

static void set_user(struct keyspace *keyspace, struct acl_users *users, const struct call *call,
                     bool gives_channels)
{
    struct buf out = {0};
    struct acl_words words = {.slices = NULL};
    struct reply reply = {.out = &out, .protocol = REPLY_RESP2};
    const struct command *command = command_resolve(call->words, call->count, &reply);
    if (command != NULL) {
        struct command_context context = {.keyspace = keyspace,
                                          .users = users,
                                          .command = command,
                                          .arguments_count = call->count,
                                          .reply = &reply};
        context.arguments =
            acl_words_make(&words, call->words, &context.arguments_count, gives_channels);
        command->handler(&context);
    }
    size_t consumed = 0;
    FUZZ_CHECK(reply_skip(buf_slice(&out), &consumed) == PARSE_DONE);
    FUZZ_CHECK(consumed == buf_size(&out));
    acl_words_deinit(&words);
    buf_deinit(&out);
}

/* ---- The same again ---- */

static void check_judgement(const struct acl_user *user, const struct acl_user *again,
                            const struct command *command, const struct slice *arguments,
                            uint32_t arguments_count)
{
    struct acl_denial denial;
    struct acl_denial second;
    bool is_allowed = acl_allows(user, command, arguments, arguments_count, &denial);
    FUZZ_CHECK(acl_allows(again, command, arguments, arguments_count, &second) == is_allowed);
    FUZZ_CHECK(is_allowed ||
               (denial.reason == second.reason && slice_equals(denial.object, second.object)));
}

static void check_user(const struct acl_user *user, const struct acl_user *again,
                       const struct call *given)
{
    const struct slice *words = given->words + COMMAND_WORDS;
    const uint32_t words_count = given->count - COMMAND_WORDS;
    struct buf rules = {0};
    struct buf rules_again = {0};
    struct buf error = {0};
    struct reply reply = {.out = &error, .protocol = REPLY_RESP2};
    acl_user_describe(user, &rules);
    acl_user_describe(again, &rules_again);
    FUZZ_CHECK(slice_equals(user->name, again->name));
    FUZZ_CHECK(slice_equals(buf_slice(&rules), buf_slice(&rules_again)));
    for (enum command_id id = 0; id < COMMAND_ID_COUNT; id++) {
        const struct command *command = command_by_id(id);
        struct slice name = slice_of_string(command->name);
        check_judgement(user, again, command, &name, 1);
    }
    const struct command *command =
        words_count == 0 ? NULL : command_resolve(words, words_count, &reply);
    if (command != NULL) {
        check_judgement(user, again, command, words, words_count);
    }
    for (uint32_t i = 0; i < words_count; i++) {
        struct slice word = words[i];
        FUZZ_CHECK(acl_user_accepts(user, word) == acl_user_accepts(again, word));
        FUZZ_CHECK(acl_allows_channel(user, word, false) == acl_allows_channel(again, word, false));
        FUZZ_CHECK(acl_allows_channel(user, word, true) == acl_allows_channel(again, word, true));
    }
    buf_deinit(&rules);
    buf_deinit(&rules_again);
    buf_deinit(&error);
}

static void check_users(const struct acl_users *users, const struct acl_users *again,
                        const struct call *given)
{
    FUZZ_CHECK(users->count == again->count);
    for (uint32_t i = 0; i < users->count; i++) {
        check_user(users->rows[i], again->rows[i], given);
    }
}

static void read_lines(struct acl_users *users, struct slice text)
{
    struct buf error = {0};
    while (text.size > 0) {
        const uint8_t *end = memchr(text.bytes, '\n', text.size);
        FUZZ_CHECK(end != NULL);
        FUZZ_CHECK(acl_users_read(users, fuzz_take(&text, (size_t)(end - text.bytes)), &error));
        (void)fuzz_take_byte(&text);
    }
    acl_users_sort(users);
    buf_deinit(&error);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    fuzz_quiet();
    struct slice all = slice_of(data, size);
    struct slice input = fuzz_copy(all);
    struct slice left = input;
    struct keyspace *keyspace = keyspace_create(HASH_SEED);
    struct acl_users users;
    struct acl_users again;
    struct buf lines = {0};
    /* Rules cover the commands of JSON and the sketches only at the later level. */
    keyspace_set_settings(keyspace, size % 2 == 0 ? LEVEL_SHARDS : LEVEL_LATEST, 0);
    acl_users_init(&users);
    uint64_t index = 0;
    struct call call;
    while ((call = take_call(&left)).is_ended) {
        keyspace_set_applied_index(keyspace, ++index);
        set_user(keyspace, &users, &call, index % 2 == 0);
    }
    acl_users_write(&users, &lines);
    acl_users_init(&again);
    again.names_level = keyspace_level(keyspace);
    read_lines(&again, buf_slice(&lines));
    check_users(&users, &again, &call);
    acl_users_load(&again, keyspace);
    check_users(&users, &again, &call);
    acl_users_deinit(&again);
    acl_users_deinit(&users);
    keyspace_destroy(keyspace);
    buf_deinit(&lines);
    fuzz_free(input);
    return 0;
}
