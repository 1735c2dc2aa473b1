/* function_store.c -- see function_store.h.
 *
 * Key "l" with a library's name: the names of its functions, a blank behind each, a line break, and
 * the code. Key "f" with a function's name: its flags (u32) and the library's name.
 */
#include "command/scripting/function_store.h"

#include <ctype.h>
#include <string.h>

#include "base/bytes.h"
#include "base/sort.h"
#include "command/command_support.h"
#include "kv/value.h"

/* Functions are called by their names in any case, libraries are not. */
static void key_of(char letter, struct slice name, struct buf *key)
{
    buf_append_byte(key, (uint8_t)letter);
    for (size_t i = 0; i < name.size; i++) {
        buf_append_byte(key, letter == 'f' ? (uint8_t)tolower(name.bytes[i]) : name.bytes[i]);
    }
}

/* What is kept of a name; false: nothing. */
static bool find(struct keyspace *keyspace, char letter, struct slice name, struct slice *kept)
{
    struct buf key = {0};
    key_of(letter, name, &key);
    const struct item *item = keyspace_lookup_write(keyspace, KEYSPACE_LIBRARY, buf_slice(&key));
    buf_deinit(&key);
    if (item == NULL) {
        return false;
    }
    *kept = keyspace_row_value(item).string;
    return true;
}

static void keep(struct keyspace *keyspace, char letter, struct slice name, struct slice kept)
{
    struct buf key = {0};
    key_of(letter, name, &key);
    struct value value = value_of_bytes(kept);
    keyspace_set(keyspace, KEYSPACE_LIBRARY, buf_slice(&key), &value, KEYSPACE_NEVER);
    buf_deinit(&key);
}

static void forget(struct keyspace *keyspace, char letter, struct slice name)
{
    struct buf key = {0};
    key_of(letter, name, &key);
    (void)keyspace_delete(keyspace, KEYSPACE_LIBRARY, buf_slice(&key));
    buf_deinit(&key);
}

/* ---- The first line ---- */

static struct slice without_quotes(struct slice text)
{
    bool has_quotes = text.size >= 2 && (text.bytes[0] == '"' || text.bytes[0] == '\'') &&
                      text.bytes[text.size - 1] == text.bytes[0];
    return has_quotes ? slice_of(text.bytes + 1, text.size - 2) : text;
}

bool function_store_read(struct slice code, struct function_library *library, struct reply *reply)
{
    static const char option[] = "name=";
    const uint8_t *end = code.size == 0 ? NULL : memchr(code.bytes, '\n', code.size);
    if (end == NULL || code.size < 2 || memcmp(code.bytes, "#!", 2) != 0) {
        reply_error(reply, "ERR Missing library metadata");
        return false;
    }
    size_t size = (size_t)(end - code.bytes);
    size -= code.bytes[size - 1] == '\r';
    struct slice line = slice_of(code.bytes + 2, size - 2);
    struct slice engine =
        line.size > 0 && line.bytes[0] == ' ' ? slice_of(line.bytes, 0) : slice_take_word(&line);
    *library = (struct function_library){.code = code};
    for (struct slice word = slice_take_word(&line); word.size > 0; word = slice_take_word(&line)) {
        if (word.size < sizeof(option) - 1 || memcmp(word.bytes, option, sizeof(option) - 1) != 0) {
            command_refuse_argument(reply, "ERR Invalid metadata value given: %.*s", word);
            return false;
        }
        if (library->name.bytes != NULL) {
            reply_error(reply,
                        "ERR Invalid metadata value, name argument was given multiple times");
            return false;
        }
        library->name = without_quotes(
            slice_of(word.bytes + sizeof(option) - 1, word.size - (sizeof(option) - 1)));
    }
    if (library->name.bytes == NULL) {
        reply_error(reply, "ERR Library name was not given");
    } else if (!script_is_name(library->name)) {
        reply_error(reply, "ERR Library names can only contain letters, numbers, or underscores(_) "
                           "and must be at least one character long");
    } else if (!slice_is_word(engine, "lua")) {
        command_refuse_argument(reply, "ERR Engine '%.*s' not found", engine);
    } else {
        return true;
    }
    return false;
}

/* ---- Libraries ---- */

/* What is kept of a library: the line of its functions, and its code. */
static void split(struct slice kept, struct slice *functions, struct slice *code)
{
    const uint8_t *end = memchr(kept.bytes, '\n', kept.size);
    size_t size = (size_t)(end - kept.bytes);
    *functions = slice_of(kept.bytes, size);
    *code = slice_of(end + 1, kept.size - size - 1);
}

/* False: there is no such library. */
static bool find_library(struct keyspace *keyspace, struct slice name, struct slice *functions,
                         struct slice *code)
{
    struct slice kept;
    if (!find(keyspace, 'l', name, &kept)) {
        return false;
    }
    split(kept, functions, code);
    return true;
}

bool function_store_has(struct keyspace *keyspace, const struct function_library *library)
{
    struct slice functions;
    struct slice code;
    return find_library(keyspace, library->name, &functions, &code) &&
           slice_equals(code, library->code);
}

bool function_store_read_row(struct slice key, struct slice value, bool is_there,
                             struct function_library *out)
{
    struct slice functions;
    if (key.size == 0 || key.bytes[0] != 'l') {
        return false;
    }
    *out = (struct function_library){.name = slice_of(key.bytes + 1, key.size - 1)};
    if (is_there) {
        split(value, &functions, &out->code);
    }
    return true;
}

bool function_store_delete(struct keyspace *keyspace, struct slice library)
{
    struct slice functions;
    struct slice code;
    if (!find_library(keyspace, library, &functions, &code)) {
        return false;
    }
    struct buf names = {0}; /* for they go with the key */
    buf_append_slice(&names, functions);
    struct slice left = buf_slice(&names);
    for (struct slice name = slice_take_word(&left); name.size > 0; name = slice_take_word(&left)) {
        forget(keyspace, 'f', name);
    }
    buf_deinit(&names);
    forget(keyspace, 'l', library);
    return true;
}

bool function_store_find(struct keyspace *keyspace, struct slice function, uint32_t *flags,
                         struct slice *code)
{
    struct slice kept;
    struct slice functions;
    if (function.size == 0 || !find(keyspace, 'f', function, &kept)) {
        return false;
    }
    *flags = bytes_read_u32(kept.bytes);
    return find_library(keyspace,
                        slice_of(kept.bytes + sizeof(uint32_t), kept.size - sizeof(uint32_t)),
                        &functions, code);
}

static bool copy_row(struct keyspace *from, struct keyspace *to, char letter, struct slice name,
                     struct slice *kept)
{
    if (!find(from, letter, name, kept)) {
        return false;
    }
    keep(to, letter, name, *kept);
    return true;
}

void function_store_copy(struct keyspace *from, struct keyspace *to, struct slice function)
{
    struct slice kept;
    if (function.size > 0 && copy_row(from, to, 'f', function, &kept)) {
        struct slice name = slice_of(kept.bytes + sizeof(uint32_t), kept.size - sizeof(uint32_t));
        (void)copy_row(from, to, 'l', name, &kept);
    }
}

/* ---- Adding ---- */

struct adding {
    struct keyspace *keyspace;
    struct slice library;
    struct buf names;    /* of its functions, a blank behind each */
    struct buf flags;    /* a u32 each */
    struct buf conflict; /* the name of one that another library has, too */
};

static void note_function(void *context, const struct script_function *function)
{
    struct adding *adding = context;
    struct slice kept;
    buf_append_slice(&adding->names, function->name);
    buf_append_byte(&adding->names, ' ');
    bytes_put_u32(&adding->flags, function->flags);
    if (buf_size(&adding->conflict) == 0 && find(adding->keyspace, 'f', function->name, &kept) &&
        !slice_equals(adding->library,
                      slice_of(kept.bytes + sizeof(uint32_t), kept.size - sizeof(uint32_t)))) {
        buf_append_slice(&adding->conflict, function->name);
    }
}

static void keep_library(struct adding *adding, struct slice code)
{
    struct buf kept = {0};
    buf_append_slice(&kept, buf_slice(&adding->names));
    buf_append_byte(&kept, '\n');
    buf_append_slice(&kept, code);
    keep(adding->keyspace, 'l', adding->library, buf_slice(&kept));
    struct slice names = buf_slice(&adding->names);
    const uint8_t *flags = buf_slice(&adding->flags).bytes;
    for (struct slice name = slice_take_word(&names); name.size > 0;
         name = slice_take_word(&names)) {
        buf_clear(&kept);
        buf_append(&kept, flags, sizeof(uint32_t));
        buf_append_slice(&kept, adding->library);
        keep(adding->keyspace, 'f', name, buf_slice(&kept));
        flags += sizeof(uint32_t);
    }
    buf_deinit(&kept);
}

bool function_store_add(struct command_context *context, const struct function_library *library,
                        bool replaces)
{
    struct slice kept;
    if (!replaces && find(context->keyspace, 'l', library->name, &kept)) {
        command_refuse_argument(context->reply,
                                context->command->id == COMMAND_FUNCTION_RESTORE
                                    ? "ERR Library %.*s already exists"
                                    : "ERR Library '%.*s' already exists",
                                library->name);
        return false;
    }
    struct adding adding = {.keyspace = context->keyspace, .library = library->name};
    bool is_good = script_load_library(context->scripts, library->code, note_function, &adding,
                                       context->reply);
    if (is_good && buf_size(&adding.conflict) > 0) {
        command_refuse_argument(context->reply, "ERR Function %.*s already exists",
                                buf_slice(&adding.conflict));
        is_good = false;
    }
    if (is_good) {
        (void)function_store_delete(context->keyspace, library->name);
        keep_library(&adding, library->code);
    }
    buf_deinit(&adding.names);
    buf_deinit(&adding.flags);
    buf_deinit(&adding.conflict);
    return is_good;
}

/* ---- All of them ---- */

static void gather(const struct item *item, void *context)
{
    struct slice key = keyspace_item_key(item);
    if (key.bytes[0] == 'l') {
        buf_append(context, &item, sizeof(const struct item *));
    }
}

static int compare_items(const void *a, const void *b)
{
    return slice_compare(keyspace_item_key(*(const struct item *const *)a),
                         keyspace_item_key(*(const struct item *const *)b));
}

void function_store_visit(struct keyspace *keyspace, function_library_visitor *visit, void *context)
{
    struct buf items = {0};
    keyspace_for_each(keyspace, KEYSPACE_LIBRARY, gather, &items);
    size_t count = buf_size(&items) / sizeof(const struct item *);
    const struct item **sorted = (const struct item **)(void *)items.bytes;
    if (count > 0) {
        sort_stable(sorted, count, sizeof(const struct item *), compare_items);
    }
    for (size_t i = 0; i < count; i++) {
        struct slice key = keyspace_item_key(sorted[i]);
        struct slice functions;
        struct function_library library = {.name = slice_of(key.bytes + 1, key.size - 1)};
        if (find_library(keyspace, library.name, &functions, &library.code)) {
            visit(context, &library);
        }
    }
    buf_deinit(&items);
}

static void note_name(void *context, const struct function_library *library)
{
    buf_append_slice(context, library->name);
    buf_append_byte(context, ' ');
}

void function_store_flush(struct keyspace *keyspace)
{
    struct buf names = {0};
    function_store_visit(keyspace, note_name, &names);
    struct slice left = buf_slice(&names);
    for (struct slice name = slice_take_word(&left); name.size > 0; name = slice_take_word(&left)) {
        (void)function_store_delete(keyspace, name);
    }
    buf_deinit(&names);
}
