"""test_s3_buckets.py -- the store against buckets that are protected, elsewhere or overloaded."""

import base64
import hashlib
import re
import signal
import time
from pathlib import Path
from urllib.parse import urlsplit

import pytest

from lib import s3 as faults
from lib.cluster import free_port, wait_until
from lib.s3 import ALWAYS, BUCKET, S3, Exchange, Reply, error
from store_driver import NO_CLUSTER, PART, Opener, noise

pytestmark = NO_CLUSTER
LARGE = noise(PART + 100)
LIKE_A_RESTORE = {"LIKE_A_RESTORE": "1"}
ENCRYPTION = "x-amz-server-side-encryption"


def test_object_lock_and_sse_kms(open_store: Opener, s3: S3):
    """Data needs a checksum. Only the start of an upload may ask for encryption. ETags are no MD5s."""
    def protected(exchange: Exchange) -> None:
        is_start = exchange.path.endswith("?uploads=") or (exchange.command == "PUT" and "?" not in exchange.path)
        asked = exchange.headers[ENCRYPTION], exchange.headers[ENCRYPTION + "-aws-kms-key-id"]
        checksum = base64.b64encode(hashlib.md5(exchange.body).digest()).decode()
        if asked != (("aws:kms", "alias/backup") if is_start else (None, None)):
            return faults.access_denied(exchange)
        if exchange.command == "PUT" and exchange.headers["content-md5"] != checksum:
            return error(400, "InvalidRequest")(exchange)
        if exchange.command == "POST":
            exchange.body = exchange.body.replace(b"kms-", b"")
            del exchange.headers["content-length"]
        reply = exchange.forward()
        if "etag" in reply.headers:
            reply.headers["etag"] = "kms-" + reply.headers["etag"]
        return exchange.answer(reply)

    s3.inject(protected, times=ALWAYS)
    for variables in {}, {"AWS_SERVER_SIDE_ENCRYPTION": "AES256"}:
        assert re.match("REFUSED .*set AWS_SERVER_SIDE_ENCRYPTION", open_store(**variables).put("small", b"x"))
    store = open_store(AWS_SSE_KMS_KEY_ID="alias/backup")
    for name, data in ("empty", b""), ("small", b"x"), ("large", LARGE), ("small", b"x"):
        assert store.put(name, data) == "OK" and store.get(name) == data
    assert store.call("delete", "empty", "small", "large") == "OK"


def test_refusals_of_protected_buckets(open_store: Opener, s3: S3):
    store = open_store()
    for fault, expected in [
            (error(403, "AccessDenied", Message="Access Denied because object protected by object lock."), "locks the"),
            (error(400, "InvalidRequest", Message="Object is WORM protected and cannot be overwritten"), "locks the"),
            (error(409, "FileImmutable"), "stays until its retention period"),
            (error(403, "AccessDenied", Message="not authorized to perform: kms:Decrypt"), "allow kms:GenerateDataKey"),
            (error(400, "KMS.DisabledException"), "KMS key is not usable"),
            (error(403, "SecondLevelDomainForbidden"), "set AWS_S3_ADDRESSING_STYLE=virtual")]:
        s3.inject(fault, times=2)
        assert re.match(f"REFUSED cannot delete s3://.*/a at .*{expected}", store.call("delete", "a"))


def test_a_page_of_delete_markers_does_not_end_a_listing(open_store: Opener, s3: S3, prefix: str):
    s3.write(prefix + "a", b"x")
    token = base64.urlsafe_b64encode(prefix.encode()).decode()
    page = f"<IsTruncated>true</IsTruncated><NextContinuationToken>{token}</NextContinuationToken>"
    s3.inject(lambda exchange: exchange.answer(Reply(200, {}, f"<ListBucketResult>{page}</ListBucketResult>".encode())))
    assert open_store().list() == ["a"]


def test_virtual_hosts(open_store: Opener, s3: S3, prefix: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch):
    """The server is the HTTP proxy too, so no name is looked up."""
    def serve(exchange: Exchange) -> None:
        assert urlsplit(exchange.path).netloc == exchange.headers["host"] == f"{BUCKET}.localhost:{port}"
        exchange.path = "/" + exchange.path.split("/", 3)[3]
        S3.serve(s3, exchange)

    def to_path_style(exchange: Exchange) -> None:
        exchange.path = f"/{BUCKET}{exchange.path}"
        exchange.answer(exchange.forward())

    port = urlsplit(s3.variables["AWS_ENDPOINT_URL"]).port
    monkeypatch.setattr(s3, "serve", serve)
    s3.inject(to_path_style, times=ALWAYS)
    (tmp_path / "config").write_text("[default]\ns3 =\n  addressing_style = virtual\n")
    for setting in {"AWS_CONFIG_FILE": "config"}, {"AWS_S3_ADDRESSING_STYLE": "virtual"}:
        store = open_store(**setting, AWS_ENDPOINT_URL=f"http://localhost:{port}", no_proxy="",
                           http_proxy=s3.variables["AWS_ENDPOINT_URL"])
        assert store.put("a", b"x") == "OK" and store.list() == ["a"] and s3.keys(prefix) == [prefix + "a"]
        assert store.call("delete", "a") == "OK" and s3.keys(prefix) == []


def test_a_wrong_region_is_corrected_once(open_store: Opener, s3: S3):
    store = open_store(AWS_REGION="")
    assert store.list() == store.list() == [] and len(s3.requests) == 3
    s3.inject(lambda exchange: exchange.answer(Reply(301, {"x-amz-bucket-region": "ap-south-1"})))
    assert re.match("REFUSED .*the region or the endpoint is wrong", store.list()) and len(s3.requests) == 5


def test_a_conflict_ends_an_upload_in_parts(open_store: Opener, s3: S3, prefix: str, key: Path):
    complete = r"POST .*\?uploadId"
    s3.inject(error(409, "ConditionalRequestConflict"), complete)
    store = open_store(key=key, **LIKE_A_RESTORE)
    assert re.match("UNAVAILABLE .*409.*try again", store.put("a", LARGE))
    assert store.put("a", LARGE) == "OK" and store.get("a") == LARGE
    completions = [request for request in s3.requests if re.match(complete, request)]
    assert len(set(completions)) == len(completions) == 2 and s3.uploads(prefix) == []


def test_only_overloads_and_outages_get_long_retries(open_store: Opener, s3: S3):
    """Brief retries end after seven attempts. The cases run at the same time, because each takes seconds."""
    throttled, cut_off, uploading, gateway = (open_store(**LIKE_A_RESTORE), open_store(**LIKE_A_RESTORE), open_store(),
                                              open_store(**LIKE_A_RESTORE))
    nobody = open_store(**LIKE_A_RESTORE, AWS_ENDPOINT_URL=f"http://127.0.0.1:{free_port()}")
    assert cut_off.list() == []
    lasting = [s3.inject(faults.slow_down, "throttled", 8 * 7), s3.inject(faults.reset, "cut-off", 8),
               s3.inject(faults.slow_down, "partNumber=2", 7)]
    wrong = s3.inject(lambda exchange: exchange.answer(Reply(502, {}, b"Bad Gateway")), "gateway", ALWAYS)
    outage = s3.inject(faults.slow_down, "archived", ALWAYS)
    archiver = open_store()
    archiver.send("crowd", "archived/")
    throttled.send("crowd", "throttled/")
    for store, folder in (cut_off, "cut-off/"), (gateway, "gateway/"), (nobody, ""):
        store.send("list", folder)
    assert uploading.put("a", LARGE) == throttled.result() == cut_off.result() == archiver.result() == "OK"
    assert outage.hits <= 8 * 7 and sum("SlowDown" in line for line in archiver.lines) == 8
    assert throttled.lines == [] and all(injection.hits == injection.times for injection in lasting)
    assert gateway.result().startswith("UNAVAILABLE") and wrong.hits <= 7
    assert nobody.result().startswith("UNAVAILABLE")


def test_sigint_ends_long_retries(open_store: Opener, s3: S3):
    store, throttling = open_store(**LIKE_A_RESTORE), s3.inject(faults.slow_down, times=ALWAYS)
    store.send("list", "")
    wait_until("a request has failed", lambda: throttling.hits)
    store.process.send_signal(signal.SIGINT)
    assert store.result().startswith("STOPPED")


@pytest.mark.long
def test_retries_outlast_a_minute_of_slow_down_and_then_end(open_store: Opener, s3: S3):
    lucky, unlucky = open_store(**LIKE_A_RESTORE), open_store(**LIKE_A_RESTORE)
    passing = s3.inject(faults.slow_down, "passing", ALWAYS)
    s3.inject(faults.slow_down, "lasting", ALWAYS)
    lucky.send("list", "passing/")
    unlucky.send("list", "lasting/")
    time.sleep(70)
    passing.times = 0
    assert lucky.result() == "OK" and re.match("UNAVAILABLE .*SlowDown", unlucky.result())
