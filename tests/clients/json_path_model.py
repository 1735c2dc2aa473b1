"""json_path_model.py -- random documents and paths, and an evaluator written from RFC 9535.

A path is generated as its text together with the function that evaluates it, so nothing is parsed.
A node is (route, value). As in RedisJSON, an operand may have several nodes: a comparison then holds
if it does for any pair of them, and != is the negation of ==.
"""

import json
import re
from random import Random

NAMES = ["a", "b", "1", "10"]
NUMBERS = [0, -0.0, 1, 1.0, -1, 1.5, 2**53, 2**53 + 1, float(2**53), 2**63 - 1, 2**63, 2**63 + 1,
           float(2**63), -2**63, -2**63 + 1, -float(2**63), 2**64 - 2, 2**64 - 1, float(2**64), 1e300]
OTHERS = [None, True, False, "", "a", "ab", "b", "1", "\uffff", "\U00010000", "a" * 3000]
NOTHING = object()


def is_number(value):
    return type(value) in (int, float)


def equal(a, b):
    """Section 2.3.5.2.2. Python compares integers with floats exactly."""
    if is_number(a) and is_number(b):
        return a == b
    if type(a) is not type(b):
        return False
    if isinstance(a, list):
        return len(a) == len(b) and all(map(equal, a, b))
    if isinstance(a, dict):
        return a.keys() == b.keys() and all(equal(a[name], b[name]) for name in a)
    return a == b


def less(a, b):
    return (is_number(a) and is_number(b) or type(a) is type(b) is str) and a < b


COMPARISONS = {"==": equal, "!=": equal, "<": less, ">": lambda a, b: less(b, a),
               "<=": lambda a, b: less(a, b) or equal(a, b), ">=": lambda a, b: less(b, a) or equal(a, b)}


def children(node):
    route, value = node
    pairs = value.items() if isinstance(value, dict) else enumerate(value) if isinstance(value, list) else ()
    return [((*route, key), child) for key, child in pairs]


def descendants(node):
    return [node, *(inner for child in children(node) for inner in descendants(child))]


class Generator:
    """Each method for a part of a path returns its text, and a function of a node and the root."""

    def __init__(self, seed, numbers=NUMBERS):
        self.random = Random(seed)
        self.numbers = numbers
        self.scalars = []

    def document(self):
        """A document and its paths draw on a few scalars, so that comparisons often hold."""
        at = self.random.randrange(len(self.numbers))
        self.scalars = self.numbers[max(at - 2, 0):at + 2] + self.random.sample(OTHERS, 3)
        return self.value(3, 0.97)

    def value(self, depth, nesting=0.6):
        if depth == 0 or self.random.random() > nesting:
            return self.random.choice(self.scalars)
        if self.random.random() < 0.5:
            return {name: self.value(depth - 1) for name in self.random.sample(NAMES, self.random.randrange(5))}
        values = [self.value(depth - 1) for _ in range(self.random.randrange(5))]
        return values + [self.variant(value) for value in values[:1]]

    def variant(self, value):
        """A similar value, with members in another order and numbers of another type."""
        if isinstance(value, dict):
            return {name: self.variant(value[name]) for name in reversed(value)}
        if isinstance(value, list):
            return [self.variant(element) for element in value]
        return float(value) if type(value) is int else value

    def selector(self, depth):
        kind = self.random.choice("nnii*:" + "???" * (depth > 0))
        if kind == "n":
            name = self.random.choice(NAMES)
            return f'"{name}"', lambda node, root: [c for c in children(node) if c[0][-1] == name]
        if kind == "*":
            return "*", lambda node, root: children(node)
        if kind == "?":
            text, holds = self.condition(depth - 1)
            return f"?{text}", lambda node, root: [c for c in children(node) if holds(c, root)]
        if kind == "i":
            index = self.random.randrange(-4, 3)
            text, part = str(index), slice(index, index + 1 or None)
        else:
            bounds = [self.random.choice([None, *range(-4, 5)]) for _ in range(2)]
            part = slice(*bounds, self.random.choice([None, 1, 2, -1, -2]))
            text = ":".join("" if n is None else str(n) for n in (*bounds, part.step))
        return text, lambda node, root: children(node)[part] if isinstance(node[1], list) else []

    def query(self, start, count, depth):
        text, segments = start, []
        for _ in range(count):
            selectors = [self.selector(depth) for _ in range(self.random.choice([1, 1, 1, 2, 3]))]
            descends = self.random.random() < 0.25
            text += ".." * descends + "[" + ",".join(part for part, _ in selectors) + "]"
            segments.append((descendants if descends else lambda node: [node], selectors))

        def evaluate(node, root):
            nodes = [root if start == "$" else node]
            for visit, selectors in segments:
                nodes = [found for each in nodes for visited in visit(each)
                         for _, select in selectors for found in select(visited, root)]
            return nodes
        return text, evaluate

    def operand(self, depth):
        return self.query(self.random.choice("@@@$"), self.random.choice([0, 1, 1, 2]), depth)

    def space(self):
        return self.random.choice(["", "", " ", "\t", "\r\n"])

    def function(self, depth):
        """Returns the text of a call, and a function for its one value."""
        name, (text, find) = self.random.choice(["count", "value", "length"]), self.operand(depth)
        text = f"({self.space()}{text}{self.space()})"
        if name == "count":
            return name + text, lambda node, root: len(find(node, root))

        def value(node, root):
            nodes = find(node, root)
            found = nodes[0][1] if len(nodes) == 1 else NOTHING
            return found if name == "value" else len(found) if isinstance(found, (str, list, dict)) else NOTHING
        return "value" + text if name == "value" else f"length(value{text})", value

    def comparable(self, depth, literals):
        if self.random.random() < 0.2:
            text, call = self.function(depth)
            return text, lambda node, root: [call(node, root)]
        if self.random.random() < literals:
            value = self.random.choice(self.scalars)
            return json.dumps(value), lambda node, root: [value]
        text, find = self.operand(depth)
        return text, lambda node, root: [value for _, value in find(node, root)] or [NOTHING]

    def test(self, depth):
        choice = self.random.random()
        if choice < 0.1:
            text, holds = self.condition(depth)
            return f"!({text})", lambda node, root: not holds(node, root)
        if choice < 0.3:
            negates, (text, find) = choice < 0.2, self.operand(depth)
            return "!" * negates + text, lambda node, root: bool(find(node, root)) != negates
        if choice > 0.95:
            (text, call), name = self.function(depth), self.random.choice(["match", "search"])
            find = re.fullmatch if name == "match" else re.search
            return f"{name}({text},{self.space()}'b|a')", lambda node, root: (
                isinstance(call(node, root), str) and bool(find("b|a", call(node, root))))
        left_text, left = self.comparable(depth, 0.1)
        if choice < 0.35:
            return f'{left_text} =~ "^a"', lambda node, root: any(
                isinstance(value, str) and re.search("^a", value) for value in left(node, root))
        name, (right_text, right) = self.random.choice(list(COMPARISONS)), self.comparable(depth, 0.5)
        return f"{left_text} {name} {right_text}", lambda node, root: (name == "!=") != any(
            COMPARISONS[name](a, b) for a in left(node, root) for b in right(node, root))

    def condition(self, depth):
        """No parentheses show that && binds more tightly than ||."""
        counts = [1, 1, 1, 2]
        groups = [[self.test(depth) for _ in range(self.random.choice(counts))]
                  for _ in range(self.random.choice(counts))]
        return (" || ".join(" && ".join(text for text, _ in group) for group in groups),
                lambda node, root: any(all(holds(node, root) for _, holds in group) for group in groups))

    def path(self, document):
        """Returns the text of a path, and its nodes in a document."""
        text, evaluate = self.query("$", self.random.choice([1, 1, 2, 2, 3]), 2)
        return text, evaluate(None, ((), document))
