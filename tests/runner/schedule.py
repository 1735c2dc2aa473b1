"""schedule.py -- the pytest plugin that gives xdist's workers their tests.

Tests with real processes mostly wait, so a few more of them run than there are cores. One more worker
for each core begins with the lane COMPUTE, at a low priority, and joins the others when that is done.
The tests of one file stay together, because they may share a cluster.
"""

import pytest
from xdist.scheduler import LoadScopeScheduling

from .programs import Lane, cores, programs

WAITING_WORKERS = 2


def _lane(scope: str) -> Lane:
    program = programs().get(scope)
    return program.lane if program else Lane.ALONE if scope == Lane.ALONE.name else Lane.PROCESSES


class LaneScheduling(LoadScopeScheduling):
    def _split_scope(self, nodeid: str) -> str:
        if nodeid.startswith("production/"):  # These tests share one subnet, so one worker runs them all.
            return "production"
        return Lane.ALONE.name if _lane(nodeid) is Lane.ALONE else nodeid.partition("::")[0]

    def _lanes_of(self, node) -> list[Lane]:
        """The lanes from which a worker takes tests, in the order of its preference."""
        is_computing = self.numnodes > cores() and int(node.gateway.id.removeprefix("gw")) % self.numnodes >= \
            self.numnodes - cores()
        return [Lane.COMPUTE, Lane.PROCESSES] if is_computing else [Lane.ALONE, Lane.PROCESSES, Lane.COMPUTE]

    def _must_wait(self, node, lane: Lane) -> bool:
        if lane is Lane.COMPUTE and self._lanes_of(node)[0] is lane:
            return False
        return (lane is not Lane.ALONE and Lane.ALONE.name in self.workqueue) or any(
            other is not node and not all(work.get(Lane.ALONE.name, {}).values())
            for other, work in self.assigned_work.items())

    def _reschedule(self, node) -> None:
        """A worker begins a test only when it knows its next one, or that there is none."""
        while not node.shutting_down and self._pending_of(self.assigned_work[node]) < 2:
            scope = next((scope for lane in self._lanes_of(node) for scope in self.workqueue
                          if _lane(scope) is lane), None)
            if scope is None:
                node.shutdown()
            elif self._must_wait(node, _lane(scope)):
                break
            else:
                self.workqueue.move_to_end(scope, last=False)
                self._assign_work_unit(node)

    def schedule(self) -> None:
        if self.collection is None and self._check_nodes_have_same_collection():
            self.collection = next(iter(self.registered_collections.values()))
            for nodeid in self.collection:
                self.workqueue.setdefault(self._split_scope(nodeid), {})[nodeid] = False
        for node in self.nodes:
            self._reschedule(node)

    def mark_test_complete(self, node, item_index: int, duration: float = 0) -> None:
        super().mark_test_complete(node, item_index, duration)
        self.schedule()


def pytest_xdist_auto_num_workers() -> int:
    return 2 * cores() + WAITING_WORKERS


def pytest_xdist_make_scheduler(config: pytest.Config, log) -> LaneScheduling:
    return LaneScheduling(config, log)
