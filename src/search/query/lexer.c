/* lexer.c -- see lexer.h.
 *
 * A function named ..._end returns the offset after what begins at its offset. It returns that same
 * offset if nothing of its kind begins there.
 */
#include "search/query/lexer.h"

#include "base/ascii.h"

enum { LEXEME_STEPS = 10, BYTE_STEPS = 2 }; /* these include what the parser does with it */

/* 0 after the end. */
static uint8_t byte_at(const struct lexer *lexer, size_t at)
{
    return at < lexer->text.size ? lexer->text.bytes[at] : 0;
}

static bool is_letter(uint8_t byte)
{
    return byte >= 0x80 || ascii_is_digit(byte) || ((byte | 0x20) >= 'a' && (byte | 0x20) <= 'z');
}

static bool can_be_escaped(uint8_t byte)
{
    return ascii_is_space(byte) || (byte > ' ' && byte < 0x7f && !is_letter(byte));
}

static bool is_one_of(uint8_t byte, const char *characters)
{
    return byte != 0 && strchr(characters, byte) != NULL;
}

void lexer_unescape(struct slice text, const char *kept, struct buf *out)
{
    uint8_t *bytes = buf_reserve(out, 2 * text.size + 1);
    size_t size = 0;
    for (size_t i = 0; i < text.size; i++) {
        if (text.bytes[i] == '\\') {
            i += i + 1 < text.size && can_be_escaped(text.bytes[i + 1]);
            if (is_one_of(text.bytes[i], kept)) {
                bytes[size++] = '\\';
            }
        }
        bytes[size++] = text.bytes[i];
    }
    buf_commit(out, size);
}

static size_t word_end(const struct lexer *lexer, size_t at)
{
    for (;;) {
        const uint8_t byte = byte_at(lexer, at);
        if (is_letter(byte) || byte == '_') {
            at++;
        } else if (byte == '\\' && can_be_escaped(byte_at(lexer, at + 1))) {
            at += 2;
        } else {
            return at;
        }
    }
}

static size_t digits_end(const struct lexer *lexer, size_t at)
{
    while (ascii_is_digit(byte_at(lexer, at))) {
        at++;
    }
    return at;
}

static size_t spaces_end(const struct lexer *lexer, size_t at)
{
    while (ascii_is_space(byte_at(lexer, at))) {
        at++;
    }
    return at;
}

static struct slice text_between(const struct lexer *lexer, size_t begin, size_t end)
{
    return begin == end ? SLICE_LITERAL("") : slice_of(lexer->text.bytes + begin, end - begin);
}

/* Among words, dialect 1 knows no plus signs, and needs digits on both sides of a point. */
static size_t number_end(const struct lexer *lexer, size_t at)
{
    const bool is_strict = lexer->is_first_dialect && !lexer->is_in_brackets;
    const char *signs = is_strict ? "-" : "+-";
    const size_t begin = at + is_one_of(byte_at(lexer, at), signs);
    if ((byte_at(lexer, begin) | 0x20) == 'i') {
        const struct slice word = text_between(lexer, begin, word_end(lexer, begin));
        const bool is_infinite =
            slice_is_word(word, "inf") || (!is_strict && slice_is_word(word, "infinity"));
        return is_infinite && (lexer->is_in_brackets || lexer->current.kind >= LEXEME_EQUAL)
                   ? begin + word.size
                   : at;
    }
    size_t end = digits_end(lexer, begin);
    if (byte_at(lexer, end) == '.') {
        const bool has_whole = end > begin;
        const bool has_fraction = ascii_is_digit(byte_at(lexer, end + 1));
        if (is_strict ? has_whole && has_fraction : has_whole || has_fraction) {
            end = digits_end(lexer, end + 1);
        }
    }
    if (end == begin) {
        return at;
    }
    if ((byte_at(lexer, end) | 0x20) == 'e') {
        const size_t exponent = end + 1 + is_one_of(byte_at(lexer, end + 1), signs);
        end = ascii_is_digit(byte_at(lexer, exponent)) ? digits_end(lexer, exponent) : end;
    }
    return end;
}

static size_t quoted_end(const struct lexer *lexer, size_t at)
{
    const uint8_t quote = byte_at(lexer, at);
    if (quote != '"' && (quote != '\'' || lexer->is_first_dialect)) {
        return at;
    }
    for (size_t i = at + 1; i < lexer->text.size; i += lexer->text.bytes[i] == '\\' ? 2 : 1) {
        if (lexer->text.bytes[i] == quote) {
            return i + 1;
        }
    }
    return at;
}

/* Of a name after its @ or $. */
static size_t name_end(const struct lexer *lexer, size_t at, uint8_t sigil)
{
    const size_t end = byte_at(lexer, at) == sigil ? word_end(lexer, at + 1) : at;
    return end > at + 1 ? end : at;
}

/* Of a word, a number, a quoted text or a parameter. */
static size_t value_end(const struct lexer *lexer, size_t at, struct lexeme *out)
{
    size_t end = quoted_end(lexer, at);
    if (end > at) {
        out->kind = LEXEME_QUOTED;
        out->text = text_between(lexer, at + 1, end - 1);
        return end;
    }
    end = name_end(lexer, at, '$');
    if (end > at) {
        out->kind = LEXEME_PARAMETER;
        out->is_parameter = true;
        out->text = text_between(lexer, at + 1, end);
        return end;
    }
    const size_t after_word = word_end(lexer, at);
    const size_t after_number = number_end(lexer, at);
    out->kind = after_word > after_number ? LEXEME_WORD : LEXEME_NUMBER;
    end = after_word > after_number ? after_word : after_number;
    out->text = text_between(lexer, at, end);
    return end;
}

static size_t starred_value_end(const struct lexer *lexer, size_t at, struct lexeme *out)
{
    const size_t begin = at + (byte_at(lexer, at) == '*');
    const size_t end = value_end(lexer, begin, out);
    if (end == begin) {
        return at;
    }
    out->has_star_before = begin > at;
    out->has_star_after = byte_at(lexer, end) == '*';
    if (out->has_star_before || out->has_star_after) {
        out->kind = LEXEME_AFFIX;
    }
    return end + out->has_star_after;
}

static size_t wildcard_end(const struct lexer *lexer, size_t at, struct lexeme *out)
{
    if (byte_at(lexer, at) != 'w' || lexer->is_first_dialect) {
        return at;
    }
    const size_t end = quoted_end(lexer, at + 1);
    if (end <= at + 3) {
        return at;
    }
    out->kind = LEXEME_WILDCARD;
    out->is_parameter = byte_at(lexer, at + 2) == '$';
    out->text = text_between(lexer, at + 2 + out->is_parameter, end - 1);
    return end;
}

static size_t comparison_end(const struct lexer *lexer, size_t at, struct lexeme *out)
{
    static const char *const operators[] = {"==", "!=", ">=", "<=", ">", "<"};
    if (lexer->current.kind != LEXEME_FIELD || lexer->is_first_dialect) {
        return at;
    }
    for (int i = 0; i <= LEXEME_LESS - LEXEME_EQUAL; i++) {
        const char *symbol = operators[i];
        if (byte_at(lexer, at) == (uint8_t)symbol[0] &&
            (symbol[1] == '\0' || byte_at(lexer, at + 1) == (uint8_t)symbol[1])) {
            out->kind = LEXEME_EQUAL + i;
            out->text = slice_of_string(symbol);
            return at + out->text.size;
        }
    }
    return at;
}

static size_t lexeme_end(const struct lexer *lexer, size_t at, struct lexeme *out)
{
    size_t end = wildcard_end(lexer, at, out);
    end = end > at ? end : starred_value_end(lexer, at, out);
    end = end > at ? end : comparison_end(lexer, at, out);
    if (end > at) {
        return end;
    }
    end = name_end(lexer, at, '@');
    if (end > at) {
        out->kind = LEXEME_FIELD;
        out->text = text_between(lexer, at + 1, end);
        return end;
    }
    const uint8_t byte = byte_at(lexer, at);
    if (byte == '=' && byte_at(lexer, at + 1) == '>') {
        end = at + 2;
        out->kind = byte_at(lexer, spaces_end(lexer, end)) == '[' ? LEXEME_KNN_ARROW : LEXEME_ARROW;
    } else if (is_one_of(byte, "|(){}[]:;-~*%\"")) {
        end = at + 1;
        out->kind = byte;
    }
    out->text = text_between(lexer, at, end);
    return end;
}

void lexer_advance(struct lexer *lexer)
{
    for (size_t at = spaces_end(lexer, lexer->offset); at < lexer->text.size;
         at = spaces_end(lexer, at + 1)) {
        struct lexeme lexeme = {.offset = at, .follows_field = lexer->current.kind == LEXEME_FIELD};
        lexer->offset = lexeme_end(lexer, at, &lexeme);
        search_charge(lexer->work, LEXEME_STEPS + BYTE_STEPS * (lexer->offset - at));
        if (lexer->offset > at) {
            lexer->current = lexeme;
            lexer->is_in_brackets =
                lexeme.kind == '[' || (lexer->is_in_brackets && lexeme.kind != ']');
            return;
        }
    }
    /* An error at the end names the last lexeme. */
    lexer->offset = lexer->text.size;
    lexer->current.kind = LEXEME_END;
}
