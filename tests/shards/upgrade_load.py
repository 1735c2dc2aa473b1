"""upgrade_load.py -- a client that keeps writing while nodes restart and slots move."""

import random
import threading
import time

from lib.cluster import PATIENCE_SECONDS, Client, ReplyError, eventually

LISTS = 12
PAUSE_SECONDS = 0.005


class Load:
    """Appends 1, 2, 3 and so on to lists in several slots, and follows MOVED.

    Half of the lists get numbered writes, which are resent until they are answered, and so must take
    effect exactly once. The others get plain writes, which are not resent if their outcome is in doubt.
    """

    def __init__(self, ports: list[int]) -> None:
        self.redirects = 0
        self.acknowledged = 0
        self._seeds = ports
        self._routes: dict[str, int] = {}
        self._connections: dict[tuple[int, bool], Client] = {}
        self._sent = {f"load:{i}:{kind}": 0 for i in range(LISTS // 2) for kind in ("numbered", "plain")}
        self._in_doubt: set[tuple[str, int]] = set()
        self._failure: BaseException | None = None
        self._stops = threading.Event()
        self._thread = threading.Thread(target=self._run, daemon=True)
        self._thread.start()

    def await_progress(self) -> None:
        """Waits until every list has been written once more."""
        goal = self.acknowledged + 2 * LISTS
        eventually("the load goes on", lambda: self._failure or self.acknowledged >= goal)
        if self._failure:
            raise self._failure

    def stop_and_verify(self, port: int) -> None:
        self.await_progress()
        self._stops.set()
        self._thread.join()
        if self._failure:
            raise self._failure
        for key, sent in self._sent.items():
            found = [int(item) for item in Client(port).ask("LRANGE", key, 0, -1)]
            sure = [number for number in range(1, sent + 1) if (key, number) not in self._in_doubt]
            assert len(found) == len(set(found)), f"a write to {key} was applied twice"
            assert [number for number in found if (key, number) not in self._in_doubt] == sure, \
                f"an acknowledged write to {key} was lost or reordered"
        print(f"  {self.acknowledged} writes, {self.redirects} redirects, {len(self._in_doubt)} in doubt")

    def _run(self) -> None:
        try:
            while not self._stops.is_set():
                for key in self._sent:
                    self._sent[key] += 1
                    self._write(key, self._sent[key])
                    time.sleep(PAUSE_SECONDS)
        except BaseException as failure:  # the main thread raises it
            self._failure = failure

    def _write(self, key: str, number: int) -> None:
        is_numbered = key.endswith("numbered")
        end = time.monotonic() + PATIENCE_SECONDS
        while time.monotonic() < end:
            port = self._routes.pop(key, None) or random.choice(self._seeds)
            # A session stays attached to its connection, so plain writes use another one.
            route, is_sent = (port, is_numbered), False
            try:
                connection = self._connections[route] = self._connections.get(route) or Client(port)
                connection.ask(*(("CLIENT", "SESSION", key, number) if is_numbered else ("PING",)))
                is_sent = True
                length = connection.ask("RPUSH", key, number)
                assert length == number or not is_numbered, f"write {number} to {key} returned {length}"
                self._routes[key] = port
                self.acknowledged += 1
                return
            except ConnectionError:
                self._connections.pop(route, None)
                is_in_doubt = is_sent
            except ReplyError as error:
                code = str(error).split()[0]
                if code == "MOVED":
                    self._routes[key] = int(str(error).rsplit(":", 1)[1])
                    self.redirects += 1
                elif code not in ("CLUSTERDOWN", "LOADING", "UNKNOWN"):
                    raise
                is_in_doubt = is_sent and code == "UNKNOWN"
            if is_in_doubt and not is_numbered:
                self._in_doubt.add((key, number))
                return
            time.sleep(PAUSE_SECONDS)
        raise TimeoutError(f"write {number} to {key} was not answered")
