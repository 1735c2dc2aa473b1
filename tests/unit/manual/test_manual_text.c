/* test_manual_text.c -- plain text becomes mdoc. */
#include "lib/unit_text.h"
#include "manual/manual.h"

#define LIST ".Bl -tag -width 16n -compact\n"

struct conversion {
    const char *text;
    const char *mdoc;
};

static void check(void (*convert)(struct slice, struct buf *), const struct conversion *conversion)
{
    struct buf out = {0};
    convert(slice_of_string(conversion->text), &out);
    EXPECT_TEXT(unit_text_take(&out), conversion->mdoc);
}

UNIT_TEST(manual_text, escapes_what_looks_like_markup)
{
    static const struct conversion cases[] = {
        {"", ""},
        {"a.b\nc", "a.b\nc"},
        {".a\n.b", "\\&.a\n\\&.b"},
        {"'a'\n'", "\\&\\(aqa\\(aq\n\\&\\(aq"},
        {"\\-\"~", "\\e\\-\\(dq\\(ti"},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        check(manual_text_escape, &cases[i]);
    }
}

UNIT_TEST(manual_text, makes_sentences_paragraphs_and_lists)
{
    static const struct conversion cases[] = {
        {"", ""},
        {"One. Two. A", "One.\nTwo.\nA\n"},
        {"e.g. this, Or a.bC\n", "e.g. this, Or a.bC\n"},
        {"\na\nb\n\n\nc\n\n", "a\nb\n.Pp\nc\n"},
        {"a\n  \nb", "a\n.Pp\nb\n"},
        {"a\n  t u  One. Two\n     more\n  v\n",
         "a\n" LIST ".It \"\\&t u\"\nOne.\nTwo\nmore\n.It \"\\&v\"\n.El\n"},
        {"a\n\n  t  x\nb\n", "a\n.Pp\n" LIST ".It \"\\&t\"\nx\n.El\n.Pp\nb\n"},
        {"  t  x\n\nb\n", LIST ".It \"\\&t\"\nx\n.El\n.Pp\nb\n"},
        {"   t\n  u ", LIST ".It \"\\&t\"\n.El\n.Pp\n" LIST ".It \"\\&u \"\n.El\n"},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        check(manual_text_prose, &cases[i]);
    }
}
