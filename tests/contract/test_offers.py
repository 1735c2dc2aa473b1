"""test_offers.py -- that nothing released can go away unnoticed, and nothing new is blamed."""

import unittest
from pathlib import Path

from offers import Correction, Offers, Subject, compare, missing_items, parse_line, read

RELEASED = sorted(Path(__file__).resolve().parent.glob("released-*.txt"))


def offers(*lines: str) -> Offers:
    """A list of these lines."""
    listed = Offers()
    for line in lines:
        subject, is_text, items = parse_line(line)
        listed.setdefault(subject, Subject(is_text)).items.extend(items)
    return listed


class Lists(unittest.TestCase):
    def test_a_list_reads_back_as_it_was_written(self) -> None:
        listed = offers("a b: one 'two words' \"it's\"", "a c = ", "a c = x = y: z", "a d= = 1")
        self.assertEqual(offers(*listed.lines()), listed)

    def test_every_single_item_that_is_taken_away_is_missed(self) -> None:
        self.assertGreater(len(RELEASED), 1)
        for released in map(read, RELEASED):
            self.assertGreater(len(released), 1000)
            for name, subject in released.items():
                for place, item in enumerate(subject.items):
                    rest = subject.items[:place] + subject.items[place + 1 :]
                    present = Subject(subject.is_text, rest)
                    self.assertTrue(missing_items(subject, present), f"{name}: {item}")

    def test_what_is_renamed_or_moved_is_missed(self) -> None:
        released = offers("columns = NODE  ROLE  TERM", "fields: id:text term:number")
        for present in (
            offers("columns = NODE  TERM  ROLE", "fields: id:text term:number"),
            offers("columns = NODE  ROLE  EPOCH", "fields: id:text term:number"),
            offers("columns = NODE  ROLE  TERM", "fields: id:text term:text"),
            offers("columns = NODE  ROLE  TERM", "fields: term:number id:text"),
            offers("columns = NODE  ROLE  TERM"),
        ):
            self.assertTrue(compare(released, present, []), list(present.lines()))

    def test_a_longer_number_is_another_one(self) -> None:
        for present in ("size = 100", "size = 10.5", "size = 1"):
            self.assertTrue(compare(offers("size = 10"), offers(present), []), present)

    def test_what_is_new_is_no_difference(self) -> None:
        released = offers("columns = NODE  ROLE", "error = not found", "flags: a c")
        present = offers(
            "columns = NODE  ROLE  TERM", "error = not found: key", "flags: a b c d", "other = 1"
        )
        self.assertEqual(compare(released, present, []), [])

    def test_corrections_are_held_to_what_they_say(self) -> None:
        released, present = offers("role: slave here"), offers("role: master here")
        gone = Correction(False, "role", "slave")
        self.assertEqual(compare(released, present, [gone, Correction(True, "role", "master")]), [])
        self.assertTrue(compare(released, present, [gone, Correction(True, "role", "king")]))
        self.assertTrue(compare(released, released, [gone]), "one that is none any more")
        self.assertTrue(compare(released, present, [gone, Correction(False, "rule", "x")]))
