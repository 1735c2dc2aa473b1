/* regex_compile.c -- parses a regular expression, and writes its program as it goes. */
#include "base/mem.h"
#include "base/min_max.h"
#include "base/utf8.h"
#include "command/json/regex_internal.h"
#include "search/words/unicode.h"

enum {
    PATTERN_BYTES_MAX = 16 * 1024,
    INSTRUCTIONS_MAX = 16 * 1024,
    /* Instructions that are written or moved. The program can shrink again, as in (a{999}){0}. */
    WORK_MAX = 16 * INSTRUCTIONS_MAX,
    GROUP_DEPTH_MAX = 64,
    FIXED_STEPS = 100,
    BYTE_STEPS = 4,
    UNBOUNDED = INT32_MAX,
};

/* In the order of FLAG_LETTERS. U only changes which match is preferred. */
enum { FLAG_CASE = 1, FLAG_LINES = 2, FLAG_DOT = 4, FLAG_SPACES = 8, FLAG_UNICODE = 16 };
static const char FLAG_LETTERS[] = "imsxuU";

struct compiler {
    struct regex *regex;
    struct slice rest;
    uint32_t flags;
    uint32_t depth;
    uint32_t work;
    struct regex_outcome *outcome;
    bool is_interoperable;
    bool is_whole;
};

static bool fail(struct compiler *compiler, const char *error)
{
    compiler->outcome->error = error;
    return false;
}

static bool fail_unsupported(struct compiler *compiler, const char *error)
{
    compiler->outcome->is_unsupported = true;
    return fail(compiler, error);
}

static bool sees(const struct compiler *compiler, const char *text)
{
    const size_t size = strlen(text);
    return compiler->rest.size >= size && memcmp(compiler->rest.bytes, text, size) == 0;
}

static void skip(struct compiler *compiler, size_t size)
{
    compiler->rest = slice_of(compiler->rest.bytes + size, compiler->rest.size - size);
}

static bool take(struct compiler *compiler, const char *text)
{
    const bool is_there = sees(compiler, text);
    if (is_there) {
        skip(compiler, strlen(text));
    }
    return is_there;
}

/* If the next character is one of the letters, takes it and returns its position; otherwise -1. */
static int take_one_of(struct compiler *compiler, const char *letters)
{
    const char *found =
        compiler->rest.size == 0 ? NULL : memchr(letters, compiler->rest.bytes[0], strlen(letters));
    if (found == NULL) {
        return -1;
    }
    skip(compiler, 1);
    return (int)(found - letters);
}

/* With the flag x, spaces and comments mean nothing. */
static void skip_spaces(struct compiler *compiler)
{
    while ((compiler->flags & FLAG_SPACES) != 0) {
        if (take(compiler, "#")) {
            while (compiler->rest.size > 0 && utf8_take(&compiler->rest) != '\n') {
            }
        } else if (take_one_of(compiler, " \t\n\r\f\v") < 0) {
            return;
        }
    }
}

/* ---- Writing the program ---- */

static bool insert(struct compiler *compiler, uint32_t at, struct regex_instruction instruction)
{
    struct regex *regex = compiler->regex;
    compiler->work += 1 + regex->count - at;
    if (regex->count == INSTRUCTIONS_MAX || compiler->work > WORK_MAX) {
        return fail_unsupported(compiler, "it is too large: use smaller repetition counts");
    }
    regex->program = mem_grow(regex->program, regex->count, &regex->capacity, sizeof(instruction));
    memmove(regex->program + at + 1, regex->program + at,
            (regex->count++ - at) * sizeof(instruction));
    regex->program[at] = instruction;
    return true;
}

static bool append(struct compiler *compiler, enum regex_operation operation, int32_t jump)
{
    return insert(compiler, compiler->regex->count,
                  (struct regex_instruction){.operation = operation, .jump = jump});
}

static bool insert_fork(struct compiler *compiler, uint32_t at, uint32_t jump)
{
    return insert(compiler, at,
                  (struct regex_instruction){.operation = REGEX_FORK, .jump = (int32_t)jump});
}

static void add_range(struct regex *regex, uint32_t first, uint32_t last)
{
    regex->ranges = mem_grow(regex->ranges, regex->ranges_count, &regex->ranges_capacity,
                             sizeof(*regex->ranges));
    regex->ranges[regex->ranges_count++] = (struct regex_range){first, last};
}

static void add_class(struct regex *regex, struct regex_class class, bool is_negated)
{
    uint32_t next = 0;
    for (uint32_t i = 0; i < class.count; i++) {
        if (!is_negated) {
            add_range(regex, class.ranges[i].first, class.ranges[i].last);
        } else if (class.ranges[i].first > next) {
            add_range(regex, next, class.ranges[i].first - 1);
        }
        next = class.ranges[i].last + 1;
    }
    if (is_negated) {
        add_range(regex, next, REGEX_CHARACTER_MAX);
    }
}

/* Adds a character or a range that the pattern spells out. */
static void add_characters(struct compiler *compiler, uint32_t first, uint32_t last)
{
    struct regex *regex = compiler->regex;
    add_range(regex, first, last);
    if ((compiler->flags & FLAG_CASE) != 0) {
        regex->ignores_case = true;
        regex->has_rare_cases |= !regex_is_common((struct regex_range){first, last});
    }
}

/* Appends an instruction for the ranges that were added from first_range on. */
static bool append_class(struct compiler *compiler, uint32_t first_range, bool is_negated)
{
    const struct regex_instruction instruction = {
        .operation = REGEX_CLASS,
        .first_range = first_range,
        .ranges_count = compiler->regex->ranges_count - first_range,
        .is_negated = is_negated,
        .ignores_case = (compiler->flags & FLAG_CASE) != 0};
    /* A class counts by its size, so that one position of a text takes bounded time. */
    compiler->work += instruction.ranges_count;
    return insert(compiler, compiler->regex->count, instruction);
}

static bool append_copy(struct compiler *compiler, uint32_t first, uint32_t size)
{
    for (uint32_t i = first; i < first + size; i++) {
        compiler->work += compiler->regex->program[i].ranges_count / 4;
        if (!insert(compiler, compiler->regex->count, compiler->regex->program[i])) {
            return false;
        }
    }
    return true;
}

/* Repeats the instructions from first on. */
static bool repeat(struct compiler *compiler, uint32_t first, uint32_t least, uint32_t most)
{
    const uint32_t size = compiler->regex->count - first;
    if (most == 0 || size == 0) {
        compiler->regex->count = first;
        return true;
    }
    const uint32_t copies = most == UNBOUNDED ? max_u32(least, 1) : most;
    for (uint32_t i = 1; i < copies; i++) {
        if (!append_copy(compiler, first, size)) {
            return false;
        }
    }
    if (most == UNBOUNDED) {
        return append(compiler, REGEX_FORK, -(int32_t)size) &&
               (least > 0 || insert_fork(compiler, first, size + 2));
    }
    if (least == most) {
        return true;
    }
    /* A fork before each optional copy skips the rest. They are spread out from the end. */
    const uint32_t optional = most - least;
    for (uint32_t i = 0; i < optional; i++) {
        if (!append(compiler, REGEX_FORK, 0)) {
            return false;
        }
    }
    struct regex_instruction *part = compiler->regex->program + first + least * size;
    for (uint32_t i = optional; i-- > 0;) {
        memmove(part + i * (size + 1) + 1, part + i * size, size * sizeof(*part));
        part[i * (size + 1)] = (struct regex_instruction){
            .operation = REGEX_FORK, .jump = (int32_t)((optional - i) * (size + 1))};
    }
    return true;
}

/* ---- Characters and classes ---- */

static bool parse_hexadecimal(struct compiler *compiler, uint32_t digits, uint32_t *out)
{
    const bool has_braces = take(compiler, "{");
    uint32_t count = 0;
    int digit;
    for (*out = 0; count < (has_braces ? 8 : digits) &&
                   (digit = take_one_of(compiler, "0123456789abcdefABCDEF")) >= 0;
         count++) {
        *out = *out << 4 | (uint32_t)(digit < 16 ? digit : digit - 6);
    }
    return ((has_braces ? count > 0 && take(compiler, "}") : count == digits) &&
            *out <= REGEX_CHARACTER_MAX && (*out < 0xd800 || *out > 0xdfff)) ||
           fail(compiler, "a hexadecimal escape is not a character");
}

static bool parse_character(struct compiler *compiler, uint32_t *out)
{
    const bool is_escaped = take(compiler, "\\");
    if (compiler->rest.size == 0) {
        return fail(compiler, is_escaped ? "it ends with a backslash" : "a class lacks its ']'");
    }
    int letter = is_escaped ? take_one_of(compiler, "xuUafnrtvpP") : -1;
    if (letter >= 9) {
        return fail_unsupported(compiler,
                                compiler->is_interoperable
                                    ? "\\p takes only a general category, as in \\p{Lu}"
                                    : "\\p is not supported: list the characters in a class");
    }
    if (letter >= 3) {
        *out = (uint32_t) "\a\f\n\r\t\v"[letter - 3];
        return true;
    }
    if (letter >= 0) {
        return parse_hexadecimal(compiler, 2u << letter, out);
    }
    *out = utf8_take(&compiler->rest);
    return !is_escaped || *out == '_' || (*out < 0x80 && !regex_is_word(*out)) ||
           fail(compiler, "it has an unknown escape");
}

static bool take_category(struct compiler *compiler)
{
    const struct slice rest = compiler->rest;
    if (rest.size < 5 || !(sees(compiler, "\\p{") || sees(compiler, "\\P{"))) {
        return false;
    }
    const size_t size = rest.size > 5 && rest.bytes[4] != '}' ? 2 : 1;
    const uint32_t bits =
        rest.bytes[3 + size] == '}' ? category_find(slice_of(rest.bytes + 3, size)) : 0;
    if (bits != 0) {
        add_range(compiler->regex, REGEX_CATEGORIES, rest.bytes[1] == 'p' ? bits : ~bits);
        compiler->regex->has_categories = true;
        skip(compiler, 4 + size);
    }
    return bits != 0;
}

/* Adds the ranges of \d, \s, \w, \p{..} or their opposites, if one comes next. */
static bool take_perl_class(struct compiler *compiler)
{
    static const char *const NAMES[][3] = {{":digit:", ":space:", ":word:"}, {"d", "s", "w"}};
    if (compiler->is_interoperable && take_category(compiler)) {
        return true;
    }
    const struct slice before = compiler->rest;
    const int letter = take(compiler, "\\") ? take_one_of(compiler, "dswDSW") : -1;
    if (letter < 0) {
        compiler->rest = before;
        return false;
    }
    const char *name = NAMES[(compiler->flags & FLAG_UNICODE) != 0][letter % 3];
    compiler->regex->uses_tables |= letter % 3 != 1;
    add_class(compiler->regex, regex_find_class(slice_of_string(name)), letter >= 3);
    return true;
}

/* Adds the ranges of [:alpha:] or [:^alpha:], if such a class comes next. */
static bool take_posix_class(struct compiler *compiler)
{
    enum { NAME_BYTES_MAX = 8 };
    const bool is_negated = sees(compiler, "[:^");
    const size_t begin = is_negated ? 3 : 2;
    if (!sees(compiler, "[:")) {
        return false;
    }
    const uint8_t *letters = compiler->rest.bytes + begin;
    const uint8_t *end = memchr(letters, ']', min_u64(compiler->rest.size - begin, NAME_BYTES_MAX));
    if (end == NULL) {
        return false;
    }
    char name[1 + NAME_BYTES_MAX] = ":";
    const size_t size = (size_t)(end - letters);
    memcpy(name + 1, letters, size);
    const struct regex_class class = regex_find_class(slice_of(name, 1 + size));
    if (class.ranges != NULL) {
        compiler->regex->ignores_case |= (compiler->flags & FLAG_CASE) != 0;
        add_class(compiler->regex, class, is_negated);
        skip(compiler, begin + size + 1);
    }
    return class.ranges != NULL;
}

static bool parse_class_item(struct compiler *compiler, bool is_first)
{
    if (take_perl_class(compiler) || take_posix_class(compiler)) {
        return true;
    }
    if (sees(compiler, "[") || (!is_first && sees(compiler, "--")) ||
        (!compiler->is_interoperable && (sees(compiler, "&&") || sees(compiler, "~~")))) {
        return fail_unsupported(compiler, "nested classes and set operations are not supported: "
                                          "escape the character, or list the ranges");
    }
    uint32_t first;
    if (!parse_character(compiler, &first)) {
        return false;
    }
    uint32_t last = first;
    if (!sees(compiler, "-]") && !sees(compiler, "--") && take(compiler, "-") &&
        !parse_character(compiler, &last)) {
        return false;
    }
    add_characters(compiler, first, last);
    return first <= last || fail(compiler, "a range ends before it starts");
}

static bool parse_class(struct compiler *compiler)
{
    const uint32_t first_range = compiler->regex->ranges_count;
    const bool is_negated = take(compiler, "^");
    skip_spaces(compiler);
    for (bool is_first = true; is_first || !take(compiler, "]"); is_first = false) {
        if (!parse_class_item(compiler, is_first)) {
            return false;
        }
        skip_spaces(compiler);
    }
    return append_class(compiler, first_range, is_negated);
}

/* ---- Expressions ---- */

static bool parse_alternatives(struct compiler *compiler);

static bool parse_flags(struct compiler *compiler)
{
    bool is_off = false;
    while (!sees(compiler, ":") && !sees(compiler, ")")) {
        is_off = is_off || take(compiler, "-");
        const int letter = take_one_of(compiler, FLAG_LETTERS);
        if (letter < 0) {
            return sees(compiler, "R")
                       ? fail_unsupported(compiler, "the flag R is not supported: match \\r itself")
                       : fail(compiler, "it has an unknown flag, or a look-around");
        }
        compiler->flags = (compiler->flags & ~(1u << letter)) | (is_off ? 0 : 1u << letter);
    }
    return true;
}

static bool skip_group_name(struct compiler *compiler)
{
    const uint8_t *end = memchr(compiler->rest.bytes, '>', compiler->rest.size);
    if (end == NULL || !regex_is_word(compiler->rest.bytes[0])) {
        return fail(compiler, "a group's name is malformed, or it has a look-behind");
    }
    skip(compiler, (size_t)(end + 1 - compiler->rest.bytes));
    return true;
}

static bool parse_group(struct compiler *compiler)
{
    const uint32_t flags = compiler->flags;
    if (take(compiler, "?P<") || take(compiler, "?<")) {
        if (!skip_group_name(compiler)) {
            return false;
        }
    } else if (take(compiler, "?")) {
        if (!parse_flags(compiler)) {
            return false;
        }
        if (!take(compiler, ":")) { /* the flags apply to the rest of the enclosing group */
            return take(compiler, ")");
        }
    }
    if (++compiler->depth > GROUP_DEPTH_MAX) {
        return fail_unsupported(compiler, "it nests more than 64 groups");
    }
    const bool is_valid = parse_alternatives(compiler) &&
                          (take(compiler, ")") || fail(compiler, "a group lacks its ')'"));
    compiler->depth--;
    compiler->flags = flags;
    return is_valid;
}

static bool parse_atom(struct compiler *compiler)
{
    const bool has_lines = (compiler->flags & FLAG_LINES) != 0;
    const struct {
        const char *text;
        enum regex_operation operation;
    } anchors[] = {{"^", has_lines ? REGEX_LINE_START : REGEX_TEXT_START},
                   {"$", has_lines ? REGEX_LINE_END : REGEX_TEXT_END},
                   {"\\A", REGEX_TEXT_START},
                   {"\\z", REGEX_TEXT_END},
                   {"\\<", REGEX_WORD_START},
                   {"\\>", REGEX_WORD_END},
                   {"\\b{start}", REGEX_WORD_START},
                   {"\\b{end}", REGEX_WORD_END},
                   {"\\b", REGEX_BOUNDARY},
                   {"\\B", REGEX_NO_BOUNDARY}};
    for (size_t i = 0; i < sizeof(anchors) / sizeof(anchors[0]); i++) {
        if (take(compiler, anchors[i].text)) {
            compiler->regex->uses_tables |= anchors[i].operation >= REGEX_BOUNDARY;
            return append(compiler, anchors[i].operation, 0);
        }
    }
    const uint32_t first_range = compiler->regex->ranges_count;
    uint32_t character;
    switch (take_one_of(compiler, "([.*+?{")) {
    case 0:
        return parse_group(compiler);
    case 1:
        return parse_class(compiler);
    case 2:
        if ((compiler->flags & FLAG_DOT) == 0) {
            add_range(compiler->regex, '\n', '\n');
            if (compiler->is_interoperable) {
                add_range(compiler->regex, '\r', '\r');
            }
        }
        return append_class(compiler, first_range, true);
    case -1:
        if (!take_perl_class(compiler)) {
            if (!parse_character(compiler, &character)) {
                return false;
            }
            add_characters(compiler, character, character);
        }
        return append_class(compiler, first_range, false);
    default:
        return fail(compiler, "a repetition has nothing before it");
    }
}

/* A larger count is cut to one that no program can hold either. */
static bool take_count(struct compiler *compiler, uint32_t *out)
{
    bool has_digits = false;
    while (take(compiler, " ")) {
    }
    for (int digit; (digit = take_one_of(compiler, "0123456789")) >= 0; has_digits = true) {
        *out = min_u32((has_digits ? *out * 10 : 0) + (uint32_t)digit, INSTRUCTIONS_MAX + 1);
    }
    while (take(compiler, " ")) {
    }
    return has_digits;
}

static bool parse_repetitions(struct compiler *compiler, uint32_t first)
{
    for (;;) {
        skip_spaces(compiler);
        const int kind = take_one_of(compiler, "*+?{");
        if (kind < 0) {
            return true;
        }
        uint32_t least = kind == 1;
        uint32_t most = kind == 2 ? 1 : UNBOUNDED;
        if (kind == 3) {
            const bool has_least = take_count(compiler, &least);
            if (take(compiler, ",")) {
                (void)take_count(compiler, &most);
            } else {
                most = least;
            }
            if (!has_least || !take(compiler, "}") || least > most) {
                return fail(compiler, "a repetition is not like {2}, {2,} or {2,5}");
            }
        }
        (void)take(compiler, "?"); /* laziness does not change whether there is a match */
        if (!repeat(compiler, first, least, most)) {
            return false;
        }
    }
}

static bool parse_sequence(struct compiler *compiler)
{
    skip_spaces(compiler);
    while (compiler->rest.size > 0 && !sees(compiler, "|") && !sees(compiler, ")")) {
        const uint32_t first = compiler->regex->count;
        if (!parse_atom(compiler) || !parse_repetitions(compiler, first)) {
            return false;
        }
    }
    return true;
}

/* Each alternative but the last ends with a jump to the end. Until that is known, the jump holds
 * the position of the previous one. */
static bool parse_alternatives(struct compiler *compiler)
{
    struct regex *regex = compiler->regex;
    int32_t pending = -1;
    for (;;) {
        const uint32_t first = regex->count;
        if (!parse_sequence(compiler)) {
            return false;
        }
        if (!take(compiler, "|")) {
            break;
        }
        if (!insert_fork(compiler, first, regex->count - first + 2) ||
            !append(compiler, REGEX_JUMP, pending)) {
            return false;
        }
        pending = (int32_t)regex->count - 1;
    }
    while (pending >= 0) {
        const int32_t previous = regex->program[pending].jump;
        regex->program[pending].jump = (int32_t)regex->count - pending;
        pending = previous;
    }
    return true;
}

static bool parse_pattern(struct compiler *compiler)
{
    if (compiler->rest.size > PATTERN_BYTES_MAX) {
        return fail_unsupported(compiler, "it is longer than 16384 bytes");
    }
    return (!compiler->is_whole || append(compiler, REGEX_TEXT_START, 0)) &&
           parse_alternatives(compiler) &&
           (compiler->rest.size == 0 || fail(compiler, "a ')' lacks its '('")) &&
           (!compiler->is_whole || append(compiler, REGEX_TEXT_END, 0)) &&
           append(compiler, REGEX_MATCH, 0);
}

static struct regex *compile(struct slice pattern, bool is_interoperable, bool is_whole,
                             struct regex_outcome *out)
{
    struct regex *regex = mem_alloc_zeroed(1, sizeof(*regex));
    struct compiler compiler = {regex, pattern, FLAG_UNICODE,     0,
                                0,     out,     is_interoperable, is_whole};
    *out = (struct regex_outcome){0};
    const bool is_valid = parse_pattern(&compiler);
    out->steps = FIXED_STEPS + (pattern.size - compiler.rest.size) * BYTE_STEPS + compiler.work +
                 regex->ranges_count;
    if (!is_valid) {
        regex_free(regex);
        return NULL;
    }
    regex->reached = mem_alloc_zeroed(regex->count, sizeof(*regex->reached));
    regex->lists = mem_alloc(2 * sizeof(*regex->lists) * regex->count);
    enum { HEADER_BYTES = 56 }; /* part of a replicated price, so it must not follow the struct */
    out->bytes = HEADER_BYTES + regex->ranges_capacity * sizeof(*regex->ranges) +
                 regex->capacity * (sizeof(*regex->program) + 2 * sizeof(*regex->reached));
    return regex;
}

struct regex *regex_compile(struct slice pattern, struct regex_outcome *out)
{
    return compile(pattern, false, false, out);
}

struct regex *regex_compile_interoperable(struct slice pattern, bool is_whole,
                                          struct regex_outcome *out)
{
    return compile(pattern, true, is_whole, out);
}
