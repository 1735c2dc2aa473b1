"""jobs.py -- the jobs that Python's queues are given, and how client and worker tell of them.

Both write a number and a time in each line: a client's output has the jobs that were acknowledged and
when each may begin, the file $DONE those that were done and when. sidekiq_jobs.rb does the same.
"""
import os
import sys
import time
from typing import Callable

# Every fifth job is for later: it waits in the store while the leader changes.
LATER_EVERY = 5
DELAY_S = 3
# All are given in as many seconds: before, while and after the leader changes.
GIVING_S = float(os.environ["GIVING_S"])


def tell(number: int, begin: float) -> None:
    """Writes the line in one call, because several threads may report at once."""
    os.write(sys.stdout.fileno(), f"{number} {begin}\n".encode())


def give(give_now: Callable[[int], object], give_later: Callable[[int, int], object]) -> None:
    """Gives as many jobs as the program's argument says; the second function gets a delay, too."""
    count = int(sys.argv[1])
    for number in range(count):
        begin = time.time()
        if number % LATER_EVERY == 0:
            begin += DELAY_S
            give_later(number, DELAY_S)
        else:
            give_now(number)
        tell(number, begin)
        time.sleep(GIVING_S / count)


def do(number: int) -> None:
    with open(os.environ["DONE"], "a") as done:
        done.write(f"{number} {time.time()}\n")
