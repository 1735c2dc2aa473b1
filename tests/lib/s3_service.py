#!/usr/bin/python3
"""s3_service.py -- runs the S3 server of s3.py for a shell test, until its standard input ends.

    tests/lib/s3_service.py BUILD ADDRESS DIRECTORY

ADDRESS is one of this machine's. DIRECTORY gets a file for each AWS_ variable, like a Secret of
Kubernetes. The script then prints a URL in the bucket.
"""

import sys
import threading
from http.server import ThreadingHTTPServer
from pathlib import Path

from s3 import S3, Exchange

build, address, directory = sys.argv[1:]
with S3(build) as s3, ThreadingHTTPServer((address, 0), type("Handler", (Exchange,), {"s3": s3}), False) as server:
    server.socket.bind(server.server_address)  # server_bind would look up the host's name
    server.socket.listen()
    threading.Thread(target=server.serve_forever, daemon=True).start()
    variables = s3.variables | {"AWS_ENDPOINT_URL": f"http://{address}:{server.socket.getsockname()[1]}"}
    Path(directory).mkdir(parents=True)
    for name, value in variables.items():
        if name.startswith("AWS_") and value:
            Path(directory, name).write_text(value)
    print(s3.url, flush=True)
    sys.stdin.read()
