"""application.py -- appends numbers to a list with redis-py, and prints each one that is acknowledged.

    python3 application.py KIND ADDRESS...       KIND is url, sentinel or cluster; the addresses are those that init prints

It reads the files app/password and app/ca.crt whenever it connects, which it does after each error and each 20 writes.
"""

import itertools
import sys
import time
from pathlib import Path

import redis

kind, *addresses = sys.argv[1:]


def connect():
    password = Path("app/password").read_text().strip()
    options = {"ssl_ca_certs": "app/ca.crt", "ssl_check_hostname": True}
    if kind == "url":  # It has no timeout for commands, so only the load balancer frees it from a frozen machine.
        return redis.Redis.from_url(addresses[0].replace("PASSWORD", password), **options)
    options |= {"ssl": True, "socket_timeout": 2}
    seeds = [(host, int(port)) for host, port in (address.split(":") for address in addresses)]
    if kind == "sentinel":
        return redis.Sentinel(seeds, sentinel_kwargs=options).master_for("mymaster", username="app", password=password, **options)
    return redis.RedisCluster(startup_nodes=[redis.cluster.ClusterNode(*seed) for seed in seeds], cluster_error_retry_attempts=1,
                              username="app", password=password, **options)


client = None
for number in itertools.count():
    try:
        client = client if client and number % 20 else connect()
        client.rpush(f"{kind}:{number % 8}", number)
        print(number, flush=True)
    except (redis.RedisError, redis.exceptions.RedisClusterException, OSError, AttributeError, IndexError) as error:
        # The cluster client of redis-py 4.3 raises AttributeError after it has lost a node. It raises IndexError
        # if all leaders change at once, because it keeps the former roles of the nodes.
        print(repr(error), flush=True)
        client = None
    time.sleep(0.05)
