"""own_network.py -- a network namespace for a test, in which only its own servers can be reached.

A browser needs one too: Chromium aborts its requests, even those to localhost, whenever an address
of the machine changes (ERR_NETWORK_CHANGED), as it does when another test starts a container.
"""

import os
import subprocess
import sys


def enter_own_network() -> None:
    """Starts this program again in a network namespace, where the kernel permits one."""
    if os.environ.get("HAS_OWN_NETWORK"):
        return
    unshare = ["unshare", *([] if os.geteuid() == 0 else ["--map-root-user"]), "--net",
               "sh", "-c", 'ip link set lo up && exec "$@"', "sh"]
    if subprocess.run([*unshare, "true"], capture_output=True, check=False).returncode != 0:
        print("this test cannot have its own network, so it shares the machine's")
        return
    sys.stdout.flush()
    os.execvpe("unshare", [*unshare, sys.executable, *sys.argv], os.environ | {"HAS_OWN_NETWORK": "1"})
