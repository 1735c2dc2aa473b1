/* libc.c -- see libc.h. */
#include "script/libc.h"

#include <math.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "base/elementary.h"
#include "script/budget.h"
#include "script/lua_number.h"

/* Before each block of cjson's, for the arena wants to know what it gets back. */
struct block {
    size_t size;
    size_t unused; /* so that what follows is aligned for all */
    uint8_t bytes[];
};

enum { COMPARED_BYTES_A_STEP = 64, METERED_BYTES_A_STEP = 8, STEPS_A_POWER = 64 };

/* From LEVEL_CALIBRATED_STEPS on. */
enum { CALIBRATED_POWER_STEPS = 9, PIECE_BYTES = 512, STEPS_A_PIECE = 4 };

double script_libc_pow(double base, double exponent)
{
    if (budget_current->is_calibrated && exponent == 2 && !isnan(base)) {
        return base * base;
    }
    budget_meter(budget_current->is_calibrated ? CALIBRATED_POWER_STEPS : STEPS_A_POWER);
    return elementary_pow(base, exponent);
}

int script_libc_sprintf(char *out, int flag, size_t size, const char *format, ...)
{
    (void)flag;
    va_list arguments;
    va_start(arguments, format);
    int written;
    if (strcmp(format, "%.14g") == 0) {
        ASSERT(size >= LUA_NUMBER_TEXT_BYTES);
        written = (int)lua_number_format(va_arg(arguments, double), 14, out);
    } else {
        written = vsnprintf(out, size, format, arguments);
    }
    va_end(arguments);
    return written;
}

double script_libc_strtod(const char *text, char **end)
{
    return lua_number_parse(text, end);
}

int script_libc_strcoll(const char *a, const char *b)
{
    while (*a == *b && budget_current->is_calibrated && strncmp(a, b, PIECE_BYTES) == 0 &&
           strnlen(a, PIECE_BYTES) == PIECE_BYTES) {
        budget_meter(STEPS_A_PIECE);
        a += PIECE_BYTES;
        b += PIECE_BYTES;
    }
    size_t i = 0;
    while (a[i] == b[i] && a[i] != '\0') {
        i++;
    }
    struct budget *budget = budget_current;
    if (budget->is_metered) {
        budget_touch_if_large(a);
        budget_touch_if_large(b);
        budget_meter(1 + i / METERED_BYTES_A_STEP);
    } else {
        uint64_t steps = i / COMPARED_BYTES_A_STEP;
        budget->left -= steps < budget->left ? steps : budget->left;
    }
    return (int)(uint8_t)a[i] - (int)(uint8_t)b[i];
}

void *script_libc_malloc(size_t size)
{
    struct block *block = budget_reallocate(budget_current, NULL, 0, sizeof(*block) + size);
    if (block == NULL) {
        return NULL;
    }
    block->size = size;
    return block->bytes;
}

static struct block *block_of(void *memory)
{
    return (struct block *)(void *)((uint8_t *)memory - offsetof(struct block, bytes));
}

void *script_libc_realloc(void *memory, size_t size)
{
    if (memory == NULL) {
        return script_libc_malloc(size);
    }
    struct block *block = block_of(memory);
    size_t old = block->size;
    block = budget_reallocate(budget_current, block, sizeof(*block) + old, sizeof(*block) + size);
    if (block == NULL) {
        return NULL;
    }
    block->size = size;
    return block->bytes;
}

void script_libc_free(void *memory)
{
    if (memory != NULL) {
        struct block *block = block_of(memory);
        (void)budget_reallocate(budget_current, block, sizeof(*block) + block->size, 0);
    }
}

_Noreturn void script_libc_exit(int status)
{
    (void)status;
    ASSERT(budget_current->spent != NULL);
    budget_end(budget_current);
}

_Noreturn void script_libc_abort(void)
{
    script_libc_exit(0);
}

int script_libc_fprintf(FILE *file, int flag, const char *format, ...)
{
    (void)file;
    (void)flag;
    (void)format;
    return 0;
}

int script_libc_vfprintf(FILE *file, int flag, const char *format, va_list arguments)
{
    (void)file;
    (void)flag;
    (void)format;
    (void)arguments;
    return 0;
}

size_t script_libc_fwrite(const void *bytes, size_t size, size_t count, FILE *file)
{
    (void)bytes;
    (void)size;
    (void)file;
    return count;
}

int script_libc_fputc(int character, FILE *file)
{
    (void)file;
    return character;
}
