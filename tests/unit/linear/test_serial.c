/* test_serial.c -- the checker of strict serializability accepts good histories, and names the
 * fault of each bad one. */
#include <stdio.h>

#include "lib/unit.h"
#include "linear/serial.h"

/* fault is a part of the explanation; NULL: the history is good. */
static void expect(const char *history, const char *fault)
{
    struct buf explanation = {0};
    bool is_good = serial_check(slice_of_string(history), &explanation);
    buf_append_byte(&explanation, '\0');
    const char *text = (const char *)buf_slice(&explanation).bytes;
    if (fault == NULL ? !is_good : is_good || strstr(text, fault) == NULL) {
        printf("\n%s=> %s", history, is_good ? "accepted\n" : text);
        CU_FAIL("wrong verdict");
    }
    buf_deinit(&explanation);
}

UNIT_TEST(serial, good_histories_are_accepted)
{
    expect("", NULL);
    expect("# a comment\n\n1 10 20 ok a 0 7 1 a 1 8 0 r 2 -\n2 15 0 unknown a 0 9 0\n"
           "0 90 95 final r 0 7,9 r 1 8 r 2 -\n",
           NULL);
    expect("1 1 2 ok r 0 - a 0 1 1 l 0 1 a 0 2 2 r 0 1,2\n", NULL);
    expect("1 1 2 unknown a 0 1 0 a 1 1 0\n2 1 2 failed a 0 2 0 r 0 5\n0 8 9 final r 0 - r 1 -\n",
           NULL);
    /* Transactions whose times touch may take effect in either order. */
    expect("1 1 2 ok a 0 1 0\n2 2 3 ok r 0 -\n0 8 9 final r 0 1\n", NULL);
    /* An unknown transaction may be overtaken by the next one of its client. */
    expect("1 1 2 unknown a 0 1 0\n1 5 6 ok a 0 2 0\n0 8 9 final r 0 2,1\n", NULL);
    expect("0 1 5 ok a 0 1 0\n0 1 5 ok a 0 2 0\n0 8 9 final r 0 2,1\n", NULL);
}

UNIT_TEST(serial, wrong_lists_are_rejected)
{
    expect("1 1 2 failed a 0 1 0\n0 8 9 final r 0 1\n", "failed transaction");
    expect("1 1 2 unknown a 0 1 0\n0 8 9 final r 0 1,1\n", "twice");
    expect("1 1 2 ok a 0 1 0\n0 8 9 final r 0 -\n", "lacks a committed");
    expect("1 1 2 unknown a 0 1 0 a 1 1 0\n0 8 9 final r 0 1 r 1 -\n", "lacks a committed");
    expect("1 1 2 ok l 0 1\n0 8 9 final r 0 -\n", "lacks a committed");
    expect("1 1 2 unknown a 0 1 0\n2 1 9 ok r 0 1\n0 8 9 final r 0 -\n", "read before");
    expect("0 8 9 final r 0 4\n", "no line appends 4");
    expect("1 1 5 ok a 0 1 0\n2 1 5 ok a 0 2 0\n3 1 5 ok r 0 2\n0 8 9 final r 0 1,2\n", "order");
    expect("1 1 2 ok a 0 1 2\n0 8 9 final r 0 1\n", "wrong length");
    expect("1 1 2 ok a 0 1 0 r 0 -\n0 8 9 final r 0 1\n", "between two steps");
    expect("1 1 2 ok r 0 1 a 1 1 0\n2 1 2 ok a 0 1 0 a 0 1 0\n", "not unique");
    expect("1 1 2 ok a 0 1 0 a 0 2 0\n0 8 9 final r 0 2,1\n", "own later");
}

UNIT_TEST(serial, an_append_to_an_unknown_key_is_found_by_its_value)
{
    expect("1 1 2 unknown a ? 1 0 a ? 2 0\n0 8 9 final r 0 - r 1 2 r 2 1\n", NULL);
    expect("1 1 2 unknown a ? 1 0 a ? 2 0\n0 8 9 final r 0 - r 1 -\n", NULL);
    expect("1 1 2 unknown a ? 1 0 a ? 2 0\n0 8 9 final r 0 - r 1 2\n", "lacks a committed");
    expect("1 1 2 failed a ? 1 0\n0 8 9 final r 0 - r 1 1\n", "failed transaction");
    expect("1 1 2 unknown a ? 1 0\n0 8 9 final r 0 1 r 1 1\n", "no line appends 1");
    expect("1 1 2 ok r ? 1\n", "malformed");
}

UNIT_TEST(serial, cycles_are_rejected)
{
    const char *const histories[] = {
        /* Two keys disagree on the order of two writers. */
        "1 1 5 ok a 0 1 0 a 1 1 0\n2 1 5 ok a 0 2 0 a 1 2 0\n0 8 9 final r 0 1,2 r 1 2,1\n",
        /* A read shows half a transaction. */
        "1 1 0 unknown a 0 1 0 a 1 1 0\n2 1 5 ok r 0 1 l 1 0\n0 8 9 final r 0 1 r 1 1\n",
        /* Write skew. */
        "1 1 5 ok r 0 - a 1 1 0\n2 1 5 ok r 1 - a 0 1 0\n0 8 9 final r 0 1 r 1 1\n",
        /* Two readers see independent writes in different orders. */
        ("1 1 5 ok a 0 1 0\n2 1 5 ok a 1 1 0\n3 1 5 ok r 0 1 r 1 -\n4 1 5 ok r 0 - r 1 1\n"),
        /* A stale read, with another end in between. */
        "1 1 2 ok a 0 1 0\n3 1 3 ok r 1 -\n2 4 5 ok r 0 -\n0 8 9 final r 0 1\n",
        /* A read from the future. */
        "1 1 2 ok r 0 1\n2 3 0 unknown a 0 1 0\n",
        /* A pipeline takes effect out of order, around a command of unknown outcome. */
        ("1 1 5 ok a 0 1 0\n1 1 0 unknown a 2 1 0\n1 1 5 ok a 1 1 0\n2 1 5 ok r 0 - r 1 1\n"
         "0 8 9 final r 0 1 r 1 1 r 2 1\n"),
    };
    for (size_t i = 0; i < sizeof(histories) / sizeof(histories[0]); i++) {
        expect(histories[i], "a cycle: line ");
    }
}

UNIT_TEST(serial, malformed_histories_are_rejected)
{
    const char *const histories[] = {"1 1 2 done\n",       "1 1\n",
                                     "1 3 2 ok\n",         "1 1 2 ok x 0 1\n",
                                     "1 1 2 ok a 0 1\n",   "1 1 2 ok r 1000000 -\n",
                                     "1 1 2 ok r 0 1,x\n", "1 1 2 ok l k 1\n"};
    for (size_t i = 0; i < sizeof(histories) / sizeof(histories[0]); i++) {
        expect(histories[i], "malformed");
    }
}
