"""test_recipes.py -- the code of docs/recipes.md keeps its guarantees while nodes fail.

Each client is a thread with its own copy of the page's code, in which only the ports are replaced.
A real failure seldom loses a reply or delays a write past its retry, so a Link also does both.
"""

import collections
import contextlib
import itertools
import random
import sqlite3
import threading
import time
import types

import pytest
import redis

from lib.cluster import eventually, wait_until
from pages import PART, ROOT

CODE = "\n".join(part["code"] for part in PART.finditer((ROOT / "docs/recipes.md").read_text())
                 if part["language"] == "python")
TTL_MS = 400
HOUR_MS = 3600 * 1000
# This is below the page's socket timeout, so that clients get the errors of a shard without a majority.
REQUEST_TIMEOUT_MS = 600


class Exit(Exception):
    """Ends a loop of the page, as the death of its process would."""


class Link:
    """Wraps one of the page's connections. It counts real errors, and makes some attempts fail."""

    def __init__(self, run, node, delayed):
        self.run, self.node, self.delayed = run, node, delayed

    def send(self, *command):
        try:
            return self.node.execute_command(*command)
        except redis.RedisError as error:
            self.run.errors[self.node.get_connection_kwargs()["port"], type(error)] += 1
            self.run.errors["CLUSTERDOWN"] += (isinstance(error, redis.exceptions.ClusterDownError)
                                               or str(error).startswith("CLUSTERDOWN"))
            raise

    def fail(self, *codes):
        """The node sends the error, so that redis-py chooses the exception."""
        self.send("EVAL_RO", "return redis.error_reply(ARGV[1])", 0, f"{random.choice(codes)} injected")

    def execute_command(self, *command):
        if self.run.is_over:
            raise Exit
        if self.delayed and random.random() < 0.2:
            with contextlib.suppress(redis.RedisError):  # Nobody waits for this reply.
                self.send(*self.delayed.pop(0))
        draw = random.random() if self.run.is_injecting else 1
        if draw < 0.05:
            self.fail("CLUSTERDOWN", "LOADING", "TRYAGAIN", "BUSY")
        elif draw < 0.15:
            self.send(*command)
            self.fail("UNKNOWN")
        elif draw < 0.25 and command[0] != "XREAD":
            self.delayed.append(command)
            self.fail("UNKNOWN")
        return self.send(*command)


class Run:
    """The clients of some recipes on one cluster."""

    def __init__(self, cluster, code, recipes):
        self.cluster, self.code = cluster, code
        self.is_injecting, self.is_ending, self.is_over = True, False, False
        self.errors, self.failures = collections.Counter(), []
        self.writers, self.readers, self.pages = [], [], []
        self.page = self.load()  # for setup and checks; it has no Link
        self.page.call("FLUSHALL")
        self.recipes = [recipe(self) for recipe in recipes]

    def load(self):
        """Runs the page's code with the nodes of the next shard."""
        code, nodes = self.code, self.cluster.shards[len(self.pages) % len(self.cluster.shards)]
        for port, node in zip((6379, 6380, 6381), random.sample(nodes, 3)):
            assert code.count(f'"localhost", {port})') == 1
            code = code.replace(f'"localhost", {port})', f'"localhost", {node.port})')
        page = types.ModuleType("recipes")
        exec(code, vars(page))
        self.pages.append(page)
        return page

    def start(self, group, action, count):
        """Starts clients that repeat an action. Writers end between two actions, and readers later."""
        def repeat(page, client):
            try:
                for turn in itertools.count():
                    if self.is_over or (self.is_ending and group is self.writers):
                        return
                    with contextlib.suppress(Exit):
                        action(page, f"{client}-{turn}")
                    time.sleep(0.02)
            except Exception as error:
                self.failures.append(error)
        for client in range(count):
            page, delayed = self.load(), []
            page.nodes = [Link(self, node, delayed) for node in page.nodes]
            group.append(threading.Thread(target=repeat, args=(page, client), daemon=True))
            group[-1].start()

    def wait(self, what, condition):
        """Waits for a condition, and raises a client's failure at once."""
        wait_until(what, lambda: self.failures or condition())
        if self.failures:
            raise self.failures[0]

    def stall(self, condition):
        """Pauses a client. Returns False if the run ends before the condition holds."""
        while not (self.is_ending or condition()):
            time.sleep(0.02)
        return condition()

    def wait_for_progress(self):
        for recipe, before in [(recipe, recipe.progress()) for recipe in self.recipes]:
            self.wait(f"{type(recipe).__name__} makes progress", lambda: recipe.progress() > before)

    def check(self):
        for recipe in self.recipes:
            self.wait(f"{type(recipe).__name__} has met its hard cases", recipe.is_exercised)
        self.is_injecting, self.is_ending = False, True
        self.wait("the writers end", lambda: not any(thread.is_alive() for thread in self.writers))
        for recipe in self.recipes:
            recipe.check()
        self.wait("no client has failed", lambda: True)

    def close(self):
        self.is_ending = self.is_over = True
        for thread in self.writers + self.readers:
            thread.join()


class Lock:
    def __init__(self, run):
        self.run, self.tokens, self.written, self.refused, self.rounds = run, [], [0], 0, 0
        self.mutex, self.db = threading.Lock(), sqlite3.connect(":memory:", check_same_thread=False)
        self.db.executescript("CREATE TABLE report (id, text, token); INSERT INTO report VALUES (1, '', 0)")
        self.kept = run.page.acquire("kept", HOUR_MS)
        run.start(run.writers, self.contend, 3)
        run.start(run.writers, self.hold, 1)

    def save(self, page, token):
        with self.mutex:
            is_saved = page.save_report(self.db, token, "text")
            assert is_saved == (token >= self.written[-1]), "the resource refuses exactly the stale tokens"
            if is_saved:
                self.written.append(token)
            else:
                self.refused += 1

    def contend(self, page, name):
        highest = max(self.tokens, default=0)
        if (token := page.acquire("report", TTL_MS)) is None:
            return
        assert token > highest, "tokens increase"
        self.tokens.append(token)
        self.save(page, token)
        if name.startswith("0-") and self.run.stall(lambda: self.written[-1] > token):
            self.save(page, token)
            assert not page.renew("report", token, TTL_MS), "a stale holder cannot renew"
        page.release("report", token)

    def hold(self, page, name):
        """This lock cannot expire, so every result is certain."""
        token = page.acquire(name, HOUR_MS)
        assert token, "a free lock is granted"
        assert page.acquire(name, HOUR_MS) is None, "a held lock is refused"
        page.release(name, token - 1)
        assert page.renew(name, token, 2 * HOUR_MS), "the holder keeps its lock"
        assert page.call("PTTL", name) > HOUR_MS, "a renewal extends the lock"
        page.release(name, token)
        assert not page.renew(name, token, HOUR_MS), "a released lock is gone"
        self.rounds += 1

    def progress(self):
        return len(self.tokens)

    def is_exercised(self):
        return self.refused and self.rounds

    def check(self):
        assert len(set(self.tokens)) == len(self.tokens), "tokens increase"
        assert self.run.page.renew("kept", self.kept, HOUR_MS), "the holder keeps its lock through all failures"


class Election:
    def __init__(self, run):
        self.run, self.leaders, self.steps, self.deaths, self.stalls = run, {}, 0, 0, 0
        run.start(run.readers, self.campaign, 3)

    def campaign(self, page, name):
        known = 0  # the highest term that had begun before the last renewal

        def step(term):
            nonlocal known
            assert self.leaders.setdefault(term, name) == name, "a term has one leader"
            assert term >= known, "a deposed leader begins no step"
            self.steps += 1
            if self.steps % 6 == 0:
                self.deaths += 1
                raise Exit
            if self.steps % 6 == 3:
                self.stalls += self.run.stall(lambda: max(self.leaders) > term)
            known = max(self.leaders)
        page.campaign("leader", step, TTL_MS)

    def progress(self):
        return self.steps

    def is_exercised(self):
        return self.deaths and self.stalls and len(self.leaders) > 2

    def check(self):
        """Each step has checked the guarantee."""


class Queue:
    def __init__(self, run):
        self.run, self.acknowledged, self.done, self.deaths = run, set(), [], 0
        run.page.call("XGROUP", "CREATE", "jobs", "earlier", 0, "MKSTREAM")
        run.start(run.writers, self.enqueue, 2)
        run.start(run.readers, lambda page, _: page.work("jobs", self.handle, TTL_MS), 4)

    def enqueue(self, page, name):
        page.enqueue("jobs", name)
        self.acknowledged.add(name)
        time.sleep(0.1)  # The workers must keep up.

    def handle(self, job):
        if not self.run.is_ending and random.random() < 0.25:
            self.deaths += 1
            raise Exit
        self.done.append(job)

    def progress(self):
        return len(self.done)

    def is_exercised(self):
        return self.deaths > 2

    def check(self):
        self.run.wait("the queue is empty", lambda: self.run.page.call("XLEN", "jobs") == 0)
        assert self.acknowledged <= set(self.done), "every acknowledged job is processed"


class Payment:
    def __init__(self, run):
        self.run, self.payments = run, {}
        self.keys = [run.cluster.key_in(shard, "balance:") for shard in range(3)]
        self.accounts = [key.removeprefix("balance:") for key in self.keys]
        run.page.call("MSET", *(word for key in self.keys for word in (key, 100)))
        run.start(run.writers, self.pay, 3)

    def balances(self, page):
        balances = [int(balance) for balance in page.call("MGET", *self.keys)]
        assert sum(balances) == 300, "the total is preserved"
        assert min(balances) >= 0, "no account is overdrawn"
        return dict(zip(self.accounts, balances))

    def pay(self, page, name):
        payment = (name, *random.sample(self.accounts, 2), random.randint(1, 120))
        self.payments[payment] = page.pay(*payment)
        earlier, outcome = random.choice(list(self.payments.items()))
        assert page.pay(*earlier) == outcome, "each payment has one outcome"
        self.balances(page)

    def progress(self):
        return len(self.payments)

    def is_exercised(self):
        outcomes = list(self.payments.values())
        return min(outcomes.count("paid"), outcomes.count("declined")) > 5

    def check(self):
        expected = dict.fromkeys(self.accounts, 100)
        for (_, payer, payee, cents), outcome in self.payments.items():
            if outcome == "paid":
                expected[payer] -= cents
                expected[payee] += cents
        assert self.balances(self.run.page) == expected, "each payment has one effect"


class Configuration:
    def __init__(self, run):
        self.run, self.written, self.conflicts, self.watchers = run, {}, 0, []
        run.start(run.writers, self.change, 2)
        run.start(run.readers, self.watch, 2)

    def change(self, page, name):
        version = page.get_config("config")[0] + 1
        if page.set_config("config", version, name):
            assert self.written.setdefault(version, name) == name, "a version has one writer"
        else:
            self.conflicts += 1

    def watch(self, page, _):
        self.watchers.append(seen := [])
        for version, value in page.watch_config("config"):
            assert not seen or version > seen[-1][0], "a watcher only moves forward"
            seen.append((version, value))

    def progress(self):
        return min((len(seen) for seen in self.watchers), default=0)

    def is_exercised(self):
        return self.conflicts and self.progress() > 5

    def check(self):
        assert self.run.page.call("XLEN", "config") == len(self.written), "each version was acknowledged"
        written = sorted(self.written.items())
        for seen in self.watchers:
            self.run.wait("a watcher has the newest version", lambda: seen[-1:] == written[-1:])
            assert set(seen) <= set(written), "a watcher sees only acknowledged versions"


class EventLog:
    def __init__(self, run):
        self.run, self.appended, self.read = run, [], {"0": [], "1": []}
        run.start(run.writers, self.append, 2)
        run.start(run.readers, self.follow, 2)

    @staticmethod
    def order(entry):
        return [int(number) for number in entry[0].split("-")]

    def append(self, page, name):
        earlier = max(map(self.order, self.appended), default=[])
        entry = (page.append("events", name, f"event {name}"), f"event {name}")
        assert self.order(entry) > earlier, "an event follows those that were acknowledged before"
        self.appended.append(entry)

    def follow(self, page, name):
        """The reader dies after seven events, and resumes at its saved position."""
        read = self.read[name.partition("-")[0]]
        for entry in itertools.islice(page.replay("events", read[-1][0] if read else "0"), 7):
            read.append(entry)

    def progress(self):
        return min(map(len, self.read.values()))

    def is_exercised(self):
        return self.progress() > 20

    def check(self):
        expected = sorted(self.appended, key=self.order)
        assert self.run.page.call("XLEN", "events") == len(expected), "each event is stored once"
        replayed = list(itertools.takewhile(expected[-1].__ne__, self.run.page.replay("events")))
        assert replayed == expected[:-1], "a replay has each event once and in order"
        for read in self.read.values():
            self.run.wait("a reader reaches the end", lambda: expected[-1] in read)
            assert read == expected, "a reader gets each event once and in order"


def leader_among(nodes, after_term=0):
    """Returns the leader and its term. Cluster.leader would wait for a paused node."""
    return eventually("there is a new leader", lambda: next(
        ((node, int(info["raft_term"])) for node in nodes
         if (info := node.info("raft"))["raft_role"] == "leader" and int(info["raft_term"]) > after_term), None))


def fail_leaders(run, shards, fault):
    """Each shard must elect another leader, and each recipe must continue without the old ones."""
    leaders = [leader_among(nodes) for nodes in shards]
    error = redis.ConnectionError if fault == "kill" else redis.TimeoutError
    run.errors.clear()
    for node, _ in leaders:
        getattr(node, fault)()
    try:
        for nodes, (old, term) in zip(shards, leaders):
            leader_among([node for node in nodes if node is not old], term)
        run.wait("a client loses its own node", lambda: any(run.errors[node.port, error] for node, _ in leaders))
        run.is_injecting = False  # Injected errors would keep sending clients back to a paused node.
        run.wait_for_progress()
    finally:
        run.is_injecting = True
        for node, _ in leaders:
            node.start() if fault == "kill" else node.resume()


def fail_majority(run, shards):
    """The leader keeps accepting writes for a moment, and cannot commit them."""
    leaders = [leader_among(nodes)[0] for nodes in shards]
    followers = [node for nodes in shards for node in nodes if node not in leaders]
    run.errors.clear()
    for node in followers:
        node.kill()
    run.wait("a client gets CLUSTERDOWN", lambda: run.errors["CLUSTERDOWN"])
    for node in followers:
        node.start()


def check_permanent_errors(page):
    """These errors are not retried, and a refused payment moves no money."""
    with pytest.raises(redis.AuthenticationError):
        page.call("EVAL_RO", "return redis.error_reply('NOAUTH injected')", 0)
    balances = {"balance:whole": "10", "balance:fraction": "10.5", "balance:full": str(2**63 - 2),
                "balance:large": str(2**53)}
    page.call("MSET", *itertools.chain(*balances.items()))
    for number, payment in enumerate((("whole", "fraction", 1), ("fraction", "whole", 1), ("whole", "new", 1.5),
                                      ("new", "whole", -1), ("whole", "full", 5), ("large", "whole", 2**53 + 1))):
        with pytest.raises((redis.ResponseError, ValueError)):
            page.pay(f"invalid-{number}", *payment)
        assert page.call("MGET", *balances) == list(balances.values())
    for command in ("get", "set", "incrby"):
        page.call("ACL", "SETUSER", "default", f"-{command}")
        with pytest.raises(redis.ResponseError):
            page.pay(f"without-{command}", "whole", "full", 1)
        page.call("ACL", "SETUSER", "default", "+@all")
        assert page.call("MGET", *balances) == list(balances.values())


def check_equal_changes_conflict(page):
    assert [page.set_config("counter", 1, 5) for _ in range(2)] == [True, False]


def check_a_full_queue_is_drained(cluster, page):
    def handle(job):
        if job == "last":
            raise Exit
    page.call("XGROUP", "CREATE", "full", "workers", 0, "MKSTREAM")
    page.enqueue("full", "first")
    page.enqueue("full", "last")
    for node in cluster.nodes:
        node.ask("CONFIG", "SET", "maxmemory", 1)
    with cluster.client() as client:
        eventually("memory is full", lambda: str(client("SET", "{full}probe", 1)).startswith("OOM"))
    with pytest.raises(Exit):
        page.work("full", handle)
    assert page.call("XLEN", "full") == 1


@pytest.mark.parametrize("rounds", [1, pytest.param(12, marks=pytest.mark.long)])
def test_the_recipes_keep_their_guarantees_while_leaders_fail(new_cluster, rounds):
    cluster = new_cluster(3)
    for node in cluster.nodes:
        node.ask("CONFIG", "SET", "request-timeout", REQUEST_TIMEOUT_MS)
    cluster.options.append(f"--request-timeout={REQUEST_TIMEOUT_MS}")
    with contextlib.closing(Run(cluster, CODE, [Lock, Election, Queue, Payment, Configuration, EventLog])) as run:
        run.wait_for_progress()
        for number in range(rounds):
            shards = [random.choice(cluster.shards)] if number % 3 else cluster.shards
            fail_leaders(run, shards, "kill")
            fail_leaders(run, shards, "pause")
            fail_majority(run, shards)
            run.wait_for_progress()
        run.check()
        check_permanent_errors(run.page)
        check_equal_changes_conflict(run.page)
        check_a_full_queue_is_drained(cluster, run.page)


# Each row has a recipe, a piece of its code, a wrong replacement, and the check that must notice it.
MISTAKES = {
    "constant-token": (Lock, "redis.call('HINCRBY', KEYS[2], 'token', 1)", "1", "tokens increase|is gone"),
    "lock-is-overwritten": (Lock, "redis.call('EXISTS', KEYS[1]) == 0 then", "true then", "a held lock is refused"),
    "retry-misses-own-lock": (Lock, "if redis.call('EXISTS', KEYS[1]) == 0 then",
                              "if redis.call('EXISTS', KEYS[1]) == 1 then return else", "a free lock is granted"),
    "anyone-releases": (Lock, '"DELEX", lock, "IFEQ", token', '"DEL", lock', "the holder keeps its lock"),
    "anyone-renews": (Lock, '"IFEQ", token, "PX"', '"XX", "PX"', "cannot renew|is gone"),
    "no-fencing": (Lock, "token <= ?", "0 <= ?", "the resource refuses"),
    "shared-owner": (Election, "uuid.uuid4().hex, ttl_ms", "'owner', ttl_ms", "a term has one leader"),
    "no-renewal": (Election, "term and renew(lock, term, ttl_ms)", "term", "a deposed leader"),
    "early-acknowledgement": (Queue, 'handle(fields["job"])',
                              'call("XACKDEL", queue, "workers", "IDS", 1, entry_id); handle(fields["job"])',
                              "every acknowledged job"),
    "payment-is-repeated": (Payment, "if outcome then return outcome end", "", "each payment has one"),
    "decline-is-forgotten": (Payment, "redis.call('SET', KEYS[1], outcome)",
                             "redis.call(outcome == 'paid' and 'SET' or 'DEL', KEYS[1], outcome)",
                             "each payment has one"),
    "no-credit": (Payment, "redis.call('INCRBY', KEYS[3], ARGV[1])", "", "the total is preserved"),
    "conflict-is-ignored": (Configuration, "return writer == call", "return call", "a version has one writer"),
    "retry-misses-own-version": (Configuration, "'value', ARGV[3])", "'value', ARGV[3]) else return",
                                 "each version was acknowledged"),
    "watcher-goes-back": (Configuration, "yield version, value", "yield version, value; yield 1, value",
                          "only moves forward"),
    "event-is-repeated": (EventLog, "if position then return position end", "", "stored once"),
    "reader-skips": (EventLog, "for position, fields in entries:", "for position, fields in entries[-1:]:",
                     "once and in order"),
}


@pytest.mark.long
@pytest.mark.one_topology(1, "it tests the checks")
@pytest.mark.parametrize("mistake", MISTAKES)
def test_the_checks_notice_a_mistake(new_cluster, mistake):
    recipe, right, wrong, check = MISTAKES[mistake]
    assert CODE.count(right) == 1
    cluster = new_cluster(3)
    with pytest.raises(AssertionError, match=check):
        for _ in range(100):  # A short run can miss a mistake.
            with contextlib.closing(Run(cluster, CODE.replace(right, wrong), [recipe])) as run:
                run.check()
