#!/usr/bin/python3
"""rounds_python.py -- redis-py's RedisCluster for clients.py: rounds_python.py NAME PORT [CA_FILE]"""
import logging
import sys

import redis

logging.disable()  # version 4.3.4 logs each MOVED that it follows as an exception
KEYS = 20
name, port, *authority = sys.argv[1:]
tls = {"ssl": True, "ssl_ca_certs": authority[0]} if authority else {}
cluster = redis.RedisCluster("127.0.0.1", int(port), socket_timeout=60, **tls)
digest = cluster.script_load("return redis.call('INCR', KEYS[1])")
subscriber = cluster.pubsub(node=cluster.get_primaries()[0])
subscriber.subscribe(name)
assert subscriber.get_message(timeout=60)["type"] == "subscribe"
print("ready", flush=True)

for line in sys.stdin:
    number = int(line)
    pipeline = cluster.pipeline()
    for i in range(KEYS):
        assert cluster.incr(f"{name}:plain:{i}") == number
        assert cluster.evalsha(digest, 1, f"{name}:script:{i}") == number
        pipeline.incr(f"{name}:piped:{i}")
    assert pipeline.execute() == [number] * KEYS
    assert cluster.mget_nonatomic([f"{name}:piped:{i}" for i in range(KEYS)]) == [b"%d" % number] * KEYS
    assert cluster.mset({f"{{{name}}}a": number, f"{{{name}}}b": number})
    cluster.execute_command("PUBLISH", name, number, target_nodes=cluster.get_primaries()[-1])
    assert subscriber.get_message(timeout=60)["data"] == b"%d" % number
    print(number, flush=True)
