"""browser.py -- a page in headless Chromium, and what a person does with it.

Speaks the DevTools protocol. Elements are found by what is read on them, clicked with the mouse and
written into by key, so what is hidden, covered or disabled cannot be used here, either.
"""

import base64
import json
import os
import re
import signal
import subprocess
import tempfile
import time
import traceback
from pathlib import Path
from typing import Any, Callable, Sequence

import websocket

# Not the script of that name in /usr/bin: it would die in place of the browser.
PROGRAM = "/usr/lib/chromium/chromium-headless-shell"
PATIENCE_SECONDS = 60  # the machine may be busy with other tests

# The elements that are read as NAME, those that are shown only; a dialog that is open hides the rest.
FIND = """(name, kinds) => {
  const root = [...document.querySelectorAll('dialog[open]')].at(-1) ?? document;
  const read = (element) => (element.getAttribute('aria-label') ??
    (element.labels?.length ? element.labels[0].firstChild.textContent : element.textContent)).trim();
  return [...root.querySelectorAll(kinds)].filter((element) =>
    read(element) === name && element.checkVisibility() && !element.disabled);
}"""


# How Chromium refuses to evaluate an expression while it replaces the document.
NAVIGATING = re.compile("navigated or closed|context was destroyed|Cannot find (default execution )?context")


def run_steps(subject: Any, steps: Sequence[Callable[[Any], None]]) -> int:
    """Stops at the first failure, because each step continues from the last. Returns the exit status."""
    passed = 0
    for step in steps:
        name = step.__name__.replace("_", " ")
        begin = time.monotonic()
        try:
            step(subject)
        except (AssertionError, RuntimeError, OSError):
            print(f"FAILED {name}\n{traceback.format_exc()}")
            break
        passed += 1
        print(f"ok     {name} ({time.monotonic() - begin:.1f} s)", flush=True)
    print(f"{passed} passed, {len(steps) - passed} failed")
    return 0 if passed == len(steps) else 1


class Browser:
    """For a 'with' block."""

    def __init__(self) -> None:
        self._directory = tempfile.TemporaryDirectory(
            prefix="quorum-console-", ignore_cleanup_errors=True)
        self.complaints: list[str] = []
        self._last_id = 0
        self._loader = ""  # of the document that is shown

    def __enter__(self) -> "Browser":
        log = Path(self._directory.name) / "log"
        with log.open("wb") as out:
            self._process = subprocess.Popen(
                # It dies with this process, however that ends.
                ["setpriv", "--pdeathsig=KILL", PROGRAM, "--remote-debugging-port=0",
                 "--remote-allow-origins=*", "--no-sandbox", "--disable-gpu", "--hide-scrollbars",
                 "--disable-dev-shm-usage",  # a container has only 64 MB there
                 "--host-resolver-rules=MAP *.test 127.0.0.1",  # names for a proxy, without DNS
                 f"--user-data-dir={self._directory.name}/user"],
                stdin=subprocess.DEVNULL, stdout=out, stderr=out, start_new_session=True,
            )
        try:
            self._connect(log)
        except BaseException:
            self.__exit__()
            raise
        return self

    def _connect(self, log: Path) -> None:
        end = time.monotonic() + PATIENCE_SECONDS
        while not (found := re.search(r"listening on (ws://\S+)", log.read_text(errors="replace"))):
            if self._process.poll() is not None or time.monotonic() > end:
                raise RuntimeError(f"{PROGRAM} does not start:\n{log.read_text(errors='replace')}")
            time.sleep(0.05)
        self._socket = websocket.create_connection(found[1], timeout=PATIENCE_SECONDS)
        self._session = ""
        target = self._ask("Target.createTarget", url="about:blank")["targetId"]
        self._session = self._ask("Target.attachToTarget", targetId=target, flatten=True)["sessionId"]
        for domain in ("Page", "Runtime", "Log"):
            self._ask(f"{domain}.enable")
        self.look()

    def __exit__(self, *_: object) -> None:
        os.killpg(self._process.pid, signal.SIGKILL)  # its helpers, too
        self._process.wait()
        self._directory.cleanup()

    def _ask(self, method: str, **parameters: Any) -> dict[str, Any]:
        self._last_id += 1
        message = {"id": self._last_id, "method": method, "params": parameters}
        if self._session:
            message["sessionId"] = self._session
        self._socket.send(json.dumps(message))
        while (answer := json.loads(self._socket.recv())).get("id") != self._last_id:
            self._hear(answer)
        if "error" in answer:
            raise RuntimeError(f"{method}: {answer['error']}")
        return answer["result"]

    def _hear(self, event: dict[str, Any]) -> None:
        """Keeps what the page does wrong. That a request was refused is no fault of it."""
        if event.get("method") == "Page.frameNavigated":
            self._loader = event["params"]["frame"]["loaderId"]
        elif event.get("method") == "Runtime.exceptionThrown":
            details = event["params"]["exceptionDetails"]
            self.complaints.append(details.get("exception", details).get("description", str(details)))
        elif event.get("method") == "Log.entryAdded":
            entry = event["params"]["entry"]
            if entry["source"] != "network" and entry["level"] == "error":
                self.complaints.append(entry["text"])

    # ---- What a person sees ----

    def evaluate(self, expression: str) -> Any:
        end = time.monotonic() + PATIENCE_SECONDS
        while True:
            try:
                result = self._ask("Runtime.evaluate", expression=expression, returnByValue=True,
                                   awaitPromise=True)
                break
            except RuntimeError as error:  # the page may reload itself
                if not NAVIGATING.search(str(error)) or time.monotonic() > end:
                    raise
                time.sleep(0.05)
        if "exceptionDetails" in result:
            raise RuntimeError(f"{expression}: {result['exceptionDetails']}")
        return result["result"].get("value")

    def look(self, width: int = 1280, height: int = 900, dark: bool = False) -> None:
        """From a screen of this size."""
        self._ask("Emulation.setDeviceMetricsOverride", width=width, height=height,
                  deviceScaleFactor=1, mobile=width < 600)
        scheme = "dark" if dark else "light"
        self._ask("Emulation.setEmulatedMedia",
                  features=[{"name": "prefers-color-scheme", "value": scheme}])

    def picture(self, file: Path) -> None:
        shot = self._ask("Page.captureScreenshot", format="png")
        file.write_bytes(base64.b64decode(shot["data"]))

    def download_to(self, directory: Path) -> None:
        self._ask("Page.setDownloadBehavior", behavior="allow", downloadPath=str(directory))

    def open(self, address: str) -> None:
        """Returns once the new document has replaced the old one."""
        result = self._ask("Page.navigate", url=address)
        if "errorText" in result:
            raise RuntimeError(f"{address}: {result['errorText']}")
        while self._loader != result.get("loaderId", self._loader):  # a change of the fragment has none
            self._hear(json.loads(self._socket.recv()))

    def text(self) -> str:
        """All that can be read, what is written in fields as well."""
        return self.evaluate("(document.body?.innerText ?? '') + '\\n' + [...document.querySelectorAll("
                             "'input, textarea')].map((field) => field.value).join('\\n')")

    def reads(self, text: str, seconds: float = PATIENCE_SECONDS) -> float:
        """Waits until a text can be read, and returns how long that took."""
        begin = time.monotonic()
        while text not in self.text():
            if time.monotonic() - begin > seconds:
                raise TimeoutError(f"{seconds} s without {text!r} in:\n{self.text()}")
            time.sleep(0.05)
        return time.monotonic() - begin

    def shows(self, selector: str, text: str) -> None:
        """Waits until an element that begins with the text is in the window, and its start is not covered."""
        self.comes_true(f"""[...document.querySelectorAll({json.dumps(selector)})].some((element) => {{
          const {{x, y}} = element.getBoundingClientRect();
          return element.textContent.startsWith({json.dumps(text)}) &&
            element.contains(document.elementFromPoint(x + 8, y + 8));
        }})""")

    def comes_true(self, condition: str) -> None:
        """Waits until it does: a page is laid out anew a while after it was told to."""
        end = time.monotonic() + PATIENCE_SECONDS
        while not self.evaluate(condition):
            if time.monotonic() > end:
                raise TimeoutError(f"it stays untrue that {condition}:\n{self.text()}")
            time.sleep(0.05)

    # ---- What a person does ----

    def _find(self, name: str, kinds: str) -> None:
        """Waits for the element, scrolls to it and clicks it; again, if the click has missed it. One that
        the page has put in its place just then counts as well."""
        end = time.monotonic() + PATIENCE_SECONDS
        place = f"""(() => {{
          const find = () => ({FIND})({json.dumps(name)}, {json.dumps(kinds)})[0];
          const element = find();
          element?.scrollIntoView({{block: 'center'}});
          const box = element?.getBoundingClientRect();
          const [x, y] = box ? [box.x + box.width / 2, box.y + box.height / 2] : [0, 0];
          window.isClicked = false;
          window.removeEventListener('click', window.onClick, true);
          window.onClick = (event) => {{ window.isClicked ||= !!find()?.contains(event.target); }};
          window.addEventListener('click', window.onClick, true);
          return box && element.contains(document.elementFromPoint(x, y)) ? [x, y] : null;
        }})()"""
        while not ((found := self.evaluate(place)) and self._click_at(*found)):
            if time.monotonic() > end:
                raise TimeoutError(f"no {kinds} {name!r} to click in:\n{self.text()}")
            time.sleep(0.05)

    def _click_at(self, x: float, y: float) -> bool:
        for kind in ("mousePressed", "mouseReleased"):
            self._ask("Input.dispatchMouseEvent", type=kind, x=x, y=y, button="left", clickCount=1)
        return self.evaluate("window.isClicked") is not False  # a new page has none

    def click(self, name: str) -> None:
        """Also fails if the page prints a JavaScript value that was never meant as text."""
        self._find(name, "button, a, summary")
        assert not re.search(r"undefined|NaN|\[object ", text := self.text()), text

    def finish(self, name: str) -> None:
        """Clicks the button of a dialog, which closes when what it is for is done."""
        self.click(name)
        self.comes_true("document.querySelector('dialog[open]') === null")

    def write(self, label: str, text: str) -> None:
        """In place of what the field held."""
        self._find(label, "input, textarea")
        self.evaluate("document.activeElement.select()")
        if text:
            self._ask("Input.insertText", text=text)
        else:
            self.press("Delete", 46)

    def choose(self, label: str, option: str) -> None:
        """By the keys that begin it, as the list of a select is drawn by the system."""
        self.comes_true(f"({FIND})({json.dumps(label)}, 'select').some((select) => (select.focus(), true))")
        for letter in option:
            self._ask("Input.dispatchKeyEvent", type="char", text=letter)

    def press(self, key: str, code: int, text: str = "") -> None:
        for kind in ("keyDown", "keyUp"):
            self._ask("Input.dispatchKeyEvent", type=kind, key=key, code=key,
                      windowsVirtualKeyCode=code, text=text if kind == "keyDown" else "")

    def enter(self) -> None:
        self.press("Enter", 13, "\r")
