"""test_transactions.py -- QUORUM SKIP leaves half of a transaction across shards only with FORCE."""

from pathlib import Path
from typing import Any

import pytest

from lib.cluster import Cluster, Node, eventually

pytestmark = pytest.mark.one_topology(3, "the transaction must span shards")
REFUSAL = "APPLIED The command is part of a transaction across shards"


class Bank(Cluster):
    """Two shards with an account each. Shard 0 decides the transfer, which crashes one node."""

    def __init__(self, build: Path, sizes: list[int], fatal_shard: int) -> None:
        super().__init__(build, 2, sizes, first_leads=True)
        self.fatal: Node = self.shards[fatal_shard][-1]
        self.fatal.binary, self.fatal.wrapper = build / "quorum-fatal", ["prlimit", "--core=0"]
        self.accounts: list[str] = []
        self.transfer: list[list[Any]] = []

    def transfer_until_quarantine(self, *prelude: list[Any]) -> str:
        """Returns the index of the quarantined entry."""
        self.accounts = source, target = [self.key_in(0), self.key_in(1)]
        client = self.client(1 - self.fatal.shard)
        self.cleanup.enter_context(client)
        client.ask("MSET", source, 100, target, 100)
        self.transfer = [*prelude, ["MULTI"], ["DECRBY", source, 10], ["INCRBY", target, 10],
                         ["APPEND", f"{{{self.accounts[self.fatal.shard]}}}:note", "abort"]]
        client.pipeline(self.transfer)
        client.send("EXEC")

        def find_index() -> str | None:
            if not self.fatal.is_running():
                self.fatal.start()
            index = self.fatal.info("raft")["raft_quarantined_index"]
            return None if index == "0" else index
        return eventually("the node is quarantined", find_index)

    def skip(self, *words: str) -> str:
        self.leader(self.fatal.shard)
        return self.fatal.text("QUORUM", "SKIP", *words)

    def balances(self) -> Any:
        return eventually("both accounts can be read",
                          lambda: [int(value) for value in self.client().ask("MGET", *self.accounts)])


def test_the_part_of_a_committed_transaction_needs_force(build: Path) -> None:
    with Bank(build, [1, 1], fatal_shard=1) as bank:
        index = bank.transfer_until_quarantine()
        assert bank.skip(index).startswith(REFUSAL)
        done = bank.control("skip", index, "-p", bank.fatal.port)
        assert done.returncode == 1 and "leaves the transaction half applied" in done.stderr
        assert bank.skip(index, "FORCE") == "OK"
        assert bank.balances() == [90, 100]


def test_retry_completes_a_committed_transaction(build: Path) -> None:
    with Bank(build, [1, 1], fatal_shard=1) as bank:
        index = bank.transfer_until_quarantine()
        assert bank.skip(index).startswith(REFUSAL)
        bank.fatal.stop()
        bank.fatal.binary = build / "quorum"
        bank.fatal.start()
        eventually("the node retries", lambda: bank.fatal.ask("QUORUM", "RETRY", index))
        assert bank.balances() == [90, 110]


def test_a_skipped_decision_fails_in_all_shards(build: Path) -> None:
    with Bank(build, [1, 1], fatal_shard=0) as bank:
        assert bank.skip(bank.transfer_until_quarantine()) == "OK"
        assert bank.balances() == [100, 100]


def test_a_skipped_numbered_transaction_does_not_run_when_it_is_resent(build: Path) -> None:
    with Bank(build, [1, 1], fatal_shard=0) as bank:
        index = bank.transfer_until_quarantine(["ACL", "SETUSER", "app", "on", "nopass", "+@all", "~*"],
                                               ["AUTH", "app", "any"], ["CLIENT", "SESSION", "s", 1])
        assert bank.fatal.info("raft")["raft_quarantined_user"] == "app"
        assert bank.skip(index) == "OK"
        assert bank.balances() == [100, 100]
        with bank.client(1) as client:
            assert str(client.pipeline([*bank.transfer, ["EXEC"]])[-1]).startswith("SKIPPED")
        assert bank.balances() == [100, 100]


def test_the_default_user_is_not_blamed_for_a_transaction_whose_user_is_unknown(build: Path) -> None:
    with Bank(build, [1, 1], fatal_shard=1) as bank:
        bank.transfer_until_quarantine()
        assert bank.fatal.info("raft")["raft_quarantined_user"] == "?"


def test_a_decision_that_a_member_may_have_applied_needs_force(build: Path) -> None:
    with Bank(build, [3, 1], fatal_shard=0) as bank:
        index = bank.transfer_until_quarantine()
        assert bank.skip(index).startswith(REFUSAL)
        assert bank.balances() == [90, 110]
