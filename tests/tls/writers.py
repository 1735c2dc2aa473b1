"""writers.py -- a client on each node counts up, and reads what it has written, until SIGTERM.

    writers.py PORT...      ends in "N errors, N lost, N written"
"""
import signal
import sys
import threading

import redis

is_over = threading.Event()
signal.signal(signal.SIGTERM, lambda *_: is_over.set())
errors = []
written = [0] * len(sys.argv[1:])


def write(number, port):
    client = redis.Redis(port=port, socket_timeout=20)
    key = f"counter {number}"
    while not is_over.wait(0.003):
        try:
            client.incr(key)
            written[number] += 1
            if int(client.get(key)) != written[number]:
                errors.append(f"{key} is not {written[number]}")
        except redis.RedisError as error:
            errors.append(repr(error))


threads = [threading.Thread(target=write, args=one) for one in enumerate(map(int, sys.argv[1:]))]
for thread in threads:
    thread.start()
print("begun", flush=True)
is_over.wait()
for thread in threads:
    thread.join()
client = redis.Redis(port=int(sys.argv[1]))
lost = sum(count - int(client.get(f"counter {number}")) for number, count in enumerate(written))
print(*errors[:10], sep="\n")
print(f"{len(errors)} errors, {lost} lost, {sum(written)} written")
