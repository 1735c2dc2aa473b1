"""locks.py -- clients that count under a lock of redis-py: they read a number and write the next.

    locks.py COUNT

Two holders at a time would do the same number twice.
"""
import os
import sys
import time
from concurrent.futures import ThreadPoolExecutor

import jobs
import redis

HOLDERS = 4
# The lock's own end, for holders that died; none does here, however slow the machine is.
LOCK_S = 60


def count(turns: int) -> None:
    client = redis.Redis.from_url(os.environ["REDIS_URL"])
    for _ in range(turns):
        with client.lock("lock", timeout=LOCK_S, sleep=0.005):
            number = int(client.get("number") or 0)
            begin = time.time()
            jobs.do(number)
            client.set("number", number + 1)
        jobs.tell(number, begin)
        time.sleep(jobs.GIVING_S / turns)


with ThreadPoolExecutor(HOLDERS) as pool:
    list(pool.map(count, [int(sys.argv[1]) // HOLDERS] * HOLDERS))
