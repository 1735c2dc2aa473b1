/* lua_format.c -- see lua_format.h.
 *
 * snprintf does the work, with a copy of the item that was checked before. Lua's own function
 * converts numbers to integers in ways that C leaves to the processor.
 */
#include "script/lua_format.h"

#include <ctype.h>
#include <inttypes.h>
#include <lua5.1/lauxlib.h>
#include <stdio.h>
#include <string.h>

#include "base/number.h"
#include "script/budget.h"
#include "script/lua_number.h"
#include "script/lua_original.h"

enum {
    FLAGS_MAX = 5,
    DIGITS_MAX = 2, /* of a width, and of a precision */
    ITEM_MAX = 1 + FLAGS_MAX + DIGITS_MAX + 1 + DIGITS_MAX + sizeof(PRId64),
    /* The largest double has 309 digits before the point, and there are 99 behind it at most. */
    OUTPUT_MAX = 512,
    /* A text as long as that is longer than any width, and is taken as it is. */
    LONG_TEXT_BYTES = 100,
    STEPS_AN_ITEM = 16,
    QUOTED_BYTES_A_STEP = 4,
    STEPS_A_DIGIT = 4, /* of a number with decimals */
};

static const char *skip_digits(const char *at)
{
    for (int i = 0; i < DIGITS_MAX && isdigit((unsigned char)*at); i++) {
        at++;
    }
    return at;
}

/* Behind flags, width and precision: where the letter of the item is. */
static const char *letter_of(lua_State *lua, const char *item)
{
    if (*item == 's' || *item == 'd') {
        return item;
    }
    const char *at = item + strspn(item, "-+ #0");
    if (at - item > FLAGS_MAX) {
        luaL_error(lua, "invalid format (repeated flags)");
    }
    at = skip_digits(at);
    if (*at == '.') {
        at = skip_digits(at + 1);
    }
    if (isdigit((unsigned char)*at)) {
        luaL_error(lua, "invalid format (width or precision too long)");
    }
    return at;
}

/* %q: a text as Lua reads it. */
static void add_quoted(lua_State *lua, luaL_Buffer *result, int argument)
{
    size_t size;
    const char *text = luaL_checklstring(lua, argument, &size);
    budget_charge(lua, size / LUA_BYTES_READ_A_STEP);
    budget_meter(size / QUOTED_BYTES_A_STEP);
    luaL_addchar(result, '"');
    for (size_t i = 0; i < size; i++) {
        switch (text[i]) {
        case '"':
        case '\\':
        case '\n':
            luaL_addchar(result, '\\');
            luaL_addchar(result, text[i]);
            break;
        case '\r':
            luaL_addstring(result, "\\r");
            break;
        case '\0':
            luaL_addstring(result, "\\000");
            break;
        default:
            luaL_addchar(result, text[i]);
        }
    }
    luaL_addchar(result, '"');
}

/* %s: up to the first zero, as C has it, but for long texts. */
static void add_text(lua_State *lua, luaL_Buffer *result, int argument, const char *item)
{
    size_t size;
    const char *text = luaL_checklstring(lua, argument, &size);
    if (strchr(item, '.') == NULL && size >= LONG_TEXT_BYTES) {
        lua_pushvalue(lua, argument);
        luaL_addvalue(result);
        return;
    }
    if (item[1] == 's') {
        luaL_addstring(result, text);
        return;
    }
    char output[OUTPUT_MAX];
    (void)snprintf(output, sizeof(output), item, text);
    luaL_addstring(result, output);
}

/* An item that is a number; letter is its last character. */
static void add_number(lua_State *lua, luaL_Buffer *result, int argument, char *letter)
{
    char output[OUTPUT_MAX];
    char *item = letter;
    while (*item != '%') {
        item--;
    }
    lua_Number number = luaL_checknumber(lua, argument);
    char kind = *letter;
    if (kind == 'd' && letter == item + 1) {
        output[number_format_int64(lua_number_to_int64(number), output)] = '\0';
    } else if (kind == 'c') {
        int c = number > -0x1p31 - 1 && number < 0x1p31 ? (int)number : INT32_MIN;
        (void)snprintf(output, sizeof(output), item, c);
    } else if (strchr("eEfgG", kind) != NULL) {
        number = budget_current->is_portable ? lua_number_normalize(number) : number;
        budget_meter(lua_number_format_steps(number));
        (void)snprintf(output, sizeof(output), item, number);
        budget_charge(lua, strlen(output) * STEPS_A_DIGIT);
    } else {
        const char *size = PRId64; /* for instance ld: the d gives way to the letter */
        size_t size_bytes = strlen(size) - 1;
        memcpy(letter, size, size_bytes);
        letter[size_bytes] = kind;
        letter[size_bytes + 1] = '\0';
        if (kind == 'd' || kind == 'i') {
            (void)snprintf(output, sizeof(output), item, lua_number_to_int64(number));
        } else {
            (void)snprintf(output, sizeof(output), item, lua_number_to_uint64(number));
        }
    }
    luaL_addstring(result, output);
}

/* What begins behind a %; returns where it ends. */
static const char *add_item(lua_State *lua, luaL_Buffer *result, int argument, const char *at)
{
    char item[ITEM_MAX + 1] = "%";
    const char *letter = letter_of(lua, at);
    size_t size = (size_t)(letter - at) + 1;
    memcpy(item + 1, at, size);
    item[1 + size] = '\0';
    budget_charge(lua, STEPS_AN_ITEM);
    if (*letter == 'q') {
        add_quoted(lua, result, argument);
    } else if (*letter == 's') {
        add_text(lua, result, argument, item);
    } else if (*letter != '\0' && strchr("cdiouxXeEfgG", *letter) != NULL) {
        add_number(lua, result, argument, item + size);
    } else {
        luaL_error(lua, "invalid option '%%%c' to 'format'", *letter);
    }
    return letter + 1;
}

int lua_format(lua_State *lua)
{
    int arguments = lua_gettop(lua);
    int argument = 1;
    size_t size;
    const char *at = luaL_checklstring(lua, 1, &size);
    const char *end = at + size;
    budget_charge(lua, size / LUA_BYTES_READ_A_STEP);
    luaL_Buffer result;
    luaL_buffinit(lua, &result);
    while (at < end) {
        if (*at != '%') {
            luaL_addchar(&result, *at++);
        } else if (*++at == '%') {
            luaL_addchar(&result, *at++);
        } else {
            argument++;
            luaL_argcheck(lua, argument <= arguments, argument, "no value");
            at = add_item(lua, &result, argument, at);
        }
    }
    luaL_pushresult(&result);
    return 1;
}
