"""rolling_load.py -- clients that must see no error while the nodes change their version."""

import threading
import time

from lib.cluster import eventually


def levels(nodes):
    return {node.info("raft")["raft_level"] for node in nodes}


class Load(threading.Thread):
    """Changes documents and sketches in all shards through one node, and searches. It never retries."""

    def __init__(self, cluster, node):
        super().__init__(daemon=True)
        name = f"load-{node.data.name}"
        self.documents = [cluster.key_in(shard, name) for shard in range(3)]
        self.sketch = cluster.key_in(node.shard + 1, f"{name}-sketch")
        self.client, self.count, self.error = node.client(), 0, None
        self.pause = threading.Lock()  # held while its node is down
        self.client.ask("JSON.MSET", *(word for key in self.documents for word in (key, "$", '{"rows":[{"n":0}]}')))
        self.client.ask("CMS.INITBYDIM", self.sketch, 100, 2)
        self.start()

    def run(self):
        try:
            while True:
                with self.pause:
                    self.step()
                time.sleep(0.05)
        except Exception as error:
            self.error = error

    def step(self):
        self.count += 1
        replies = self.client.pipeline([
            ["MULTI"], *(["JSON.NUMINCRBY", key, "$.rows[?(@.n>=0)].n", 1] for key in self.documents),
            ["CMS.INCRBY", self.sketch, "item", 1], ["EXEC"], ["FT.SEARCH", "alias", "*", "LIMIT", 0, 0]])
        assert replies[-2:] == [[b"[%d]" % self.count] * 3 + [[self.count]], [20]], replies

    def await_progress(self):
        goal = self.count + 2
        eventually("the load continues", lambda: self.error or self.count >= goal)
        assert self.error is None, self.error


def change_version(node, build, loads, *options):
    """Restarts a node with another build, and waits until the load on every node has continued."""
    with loads[node].pause:
        assert node.stop() == 0
        node.binary = build / "quorum"
        node.restart(*options)
        eventually("the node is ready", lambda: node.open("/readyz"))
        loads[node].client = node.client()
    for load in loads.values():
        load.await_progress()


def crash_and_compare(cluster):
    """Kills and starts all nodes. None may have found damage, and each shard has one state."""
    for node in cluster.nodes:
        node.kill()
    for node in cluster.nodes:
        node.start()
    for node in cluster.nodes:
        eventually("the node serves", lambda n=node: n.ask("DBSIZE"))
        assert not list(node.data.glob("damaged-*")) and not (node.data / "diverged").exists()
    for shard in cluster.shards:
        eventually("the states are equal", lambda s=shard: len({n.info("raft")["raft_state_hash"] for n in s}) == 1)
