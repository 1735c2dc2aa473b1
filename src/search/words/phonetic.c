/* phonetic.c -- see phonetic.h. */
#include "search/words/phonetic.h"

#include <stddef.h>
#include <string.h>

/* The rules for each letter, of which the first that fits applies. Without one, it is silent.
 *
 * In "left(taken)right=CODE ", the taken letters begin at the current one. A position is a letter,
 * [one of these], [!none of these], "." for anything, "^" before the word or "$" after it. A "?"
 * makes the position before it optional. A rule may begin with "*" if the word must not look Slavic
 * or Germanic, or with "letters/" for the beginning of the word.
 */
static const char *const RULES[26] = {
    ['a' - 'a'] = "^(a)=A ",
    ['b' - 'a'] = "(bb?)=P ",
    ['c' - 'a'] =
        ("[!aeiouy^]a(ch)[!ie]=K [bm]a(ch)er=K ^(ca)esar=S (ch)ia=K [!^](ch)ae=K "
         "^(ch)ore=X ^(ch)arac=K ^(ch)aris=K ^(ch)or=K ^(ch)[ye]m=K sch/(ch)=K or(ch)es=K "
         "ar(ch)it=K or(ch)id=K (ch)[ts]=K [aoue^](ch)[lrnmbhfvw$]=K mc/(ch)=K (ch)=X "
         "wi(c)z=K (cz)=S (cci)a=X ^m(c)c[ei]=K ^m(cc)=K (cc)hu=K ^a(cc[ieh])=KS "
         "u(cce)[es]=KS (cc[ieh])=X (c[iey])=S (c[ckgq]?)=K "),
    ['d' - 'a'] = "(dg[iey])=J (dg)=TK (d[td]?)=T ",
    ['e' - 'a'] = "^(e)=A ",
    ['f' - 'a'] = "(ff?)=F ",
    ['g' - 'a'] = ("^(g)n= [!aeiouy^](gh)=K ^(gh)i=J [bhd].(gh)= [bhd]..(gh)= [bh]...(gh)= "
                   "[cglrt].u(gh)=F i(gh)= (gh)=K ^[aeiouy](gn)=KN (gn)ey=KN *(gn)=N (gn)=KN "
                   "*(gl)i=KL ^(gy)=K ^(ge)[spblyir]=K ^(gi)[blne]=K sch/(g[eiyg])=K (ge)t=K "
                   "[drm]anger/(g[eiy])=J [ro](gy)=J [!ei](ge)r=K [!ei](gy)=K (g[eiy])=J "
                   "[ao](gg)i=J (gg?)=K "),
    ['h' - 'a'] = "[aeiouy^](h[aeiouy])=H ",
    ['i' - 'a'] = "^(i)=A ",
    ['j' - 'a'] = "^(j)ose$=H (j)ose=J ^(jj?)=J (j)$=J (j)[ltksnmbz]= [skl](jj?)= (jj?)=J ",
    ['k' - 'a'] = "^(k)n= (kk?)=K ",
    ['l' - 'a'] = "(ll?)=L ",
    ['m' - 'a'] = "u(mb)$=M u(mb)er=M (mm?)=M ",
    ['n' - 'a'] = "(nn?)=N ",
    ['o' - 'a'] = "^(o)=A ",
    ['p' - 'a'] = "^(p)[ns]= (ph)=F (p[pb]?)=P ",
    ['q' - 'a'] = "(qq?)=K ",
    ['r' - 'a'] = "m[ea]ie(r)$=R *ie(r)$= (rr?)=R ",
    ['s' - 'a'] = ("[iy](s)l= ^(s)ugar=X (sh)eim=S (sh)oek=S (sh)ol[mz]=S (sh)=X (si[oa])=S "
                   "(sch)oo=SK (sch)uy=SK (sch)e[dm]=SK (sch)=X (sc[iey])=S (sc.)=SK [ao]i(s)$= "
                   "(s[sz]?)=S "),
    ['t' - 'a'] = "(tio)n=X (tia)=X (tch)=X (th)[oa]m=T sch/(t[th])=T (th)=0 (tt)h=0 (t[td]?)=T ",
    ['u' - 'a'] = "^(u)=A ",
    ['v' - 'a'] = "(vv?)=F ",
    ['w' - 'a'] = "^(w)r= (wr)=R ^(wi[ct]z)=ATS ^(w)[aeiouyh]=A sch/(w)= (wi[ct]z)=TS ",
    ['x' - 'a'] = "^(x)=S [ao]u(x)$= (x[cx]?)=KS ",
    ['y' - 'a'] = "^(y)=A ",
    ['z' - 'a'] = "(zh)=J (zz?)=S ",
};

/* 0 for a position that no letter is next to. */
static char letter_at(struct slice word, ptrdiff_t at)
{
    if (at < 0 || at >= (ptrdiff_t)word.size) {
        return (char)(at == -1 ? '^' : at < 0 ? 0 : '$');
    }
    return (char)(word.bytes[at] >= 'a' && word.bytes[at] <= 'z' ? word.bytes[at] : '_');
}

/* Takes one position off a rule, and returns whether a letter fits it. */
static bool take_position(const char **rule, char letter)
{
    const char *first = (*rule)++;
    if (*first != '[') {
        return *first == '.' || *first == letter;
    }
    bool is_listed = false;
    for (; **rule != ']'; ++*rule) {
        is_listed |= **rule == letter;
    }
    ++*rule;
    return is_listed != (first[1] == '!');
}

/* Returns the position after the taken letters, or 0 if the rule does not fit. */
static ptrdiff_t try_rule(const char *rule, struct slice word, ptrdiff_t current)
{
    ptrdiff_t at = current;
    for (const char *left = rule; *left != '('; at--) {
        (void)take_position(&left, 0);
        if (*left == '/') {
            for (ptrdiff_t i = 0; rule < left; i++) {
                if (!take_position(&rule, letter_at(word, i))) {
                    return 0;
                }
            }
            return try_rule(left + 1, word, current);
        }
    }
    ptrdiff_t end = 0;
    while (*rule != '=') {
        if (*rule == '(' || *rule == ')') {
            end = at;
            rule++;
        } else if (take_position(&rule, letter_at(word, at))) {
            at++;
        } else if (*rule != '?') {
            return 0;
        }
        rule += *rule == '?';
    }
    return end;
}

static bool looks_slavic_or_germanic(struct slice word)
{
    return memchr(word.bytes, 'w', word.size) != NULL ||
           memchr(word.bytes, 'k', word.size) != NULL ||
           memmem(word.bytes, word.size, "cz", 2) != NULL;
}

/* Advances over the letters of one sound, and returns its code, which ends with a blank. */
static const char *take_sound(struct slice word, ptrdiff_t *at)
{
    const char letter = letter_at(word, *at);
    for (const char *rule = letter == '_' ? "" : RULES[letter - 'a']; *rule != '\0';
         rule = strchr(rule, ' ') + 1) {
        const ptrdiff_t end = try_rule(rule + (*rule == '*'), word, *at);
        if (end > 0 && (*rule != '*' || !looks_slavic_or_germanic(word))) {
            *at = end;
            return strchr(rule, '=') + 1;
        }
    }
    ++*at;
    return " ";
}

struct slice phonetic_code(struct slice word, struct sound *sound)
{
    size_t size = 0;
    sound->bytes[size++] = '<';
    for (ptrdiff_t at = 0; word.size <= SOUNDED_BYTES_MAX && at < (ptrdiff_t)word.size &&
                           size < sizeof(sound->bytes);) {
        for (const char *code = take_sound(word, &at); *code != ' ' && size < sizeof(sound->bytes);
             code++) {
            sound->bytes[size++] = (uint8_t)*code;
        }
    }
    return slice_of(sound->bytes, size > 1 ? size : 0);
}
