"""test_s3.py -- the store against an S3 server that fails, refuses or differs from Amazon's."""

import re
import signal
import subprocess
from pathlib import Path
from urllib.parse import quote_plus

import pytest

from lib import s3 as faults
from lib.cluster import free_port, wait_until
from lib.s3 import ALWAYS, BUCKET, KEY_ID, LISTING, REGION, S3, SECRET, Exchange, Reply, error, rewrite
from store_driver import MIB, NO_CLUSTER, NO_KEYS, PART, Opener, noise

pytestmark = NO_CLUSTER
LARGE = noise(PART + 100)
COMPLETE = r"POST .*\?uploadId"
absent = error(404, "NoSuchKey")


def without(header: str) -> faults.Fault:
    def fault(exchange: Exchange) -> None:
        del exchange.headers[header]
        exchange.answer(exchange.forward())
    return fault


@pytest.mark.parametrize("typed, stored", [
    ("with space/a+b=c", "with space/a+b=c/"), ("/größe//日本///", "größe/日本/"),
    ("a&b<c>%41?d#e~'(*)", "a&b<c>%41?d#e~'(*)/")])
def test_prefixes(open_store: Opener, s3: S3, typed: str, stored: str):
    store = open_store(f"s3://{BUCKET}/{typed}", AWS_ENDPOINT_URL=s3.variables["AWS_ENDPOINT_URL"] + "/\n")
    assert store.put("f/a", b"1") == store.put("f/b", b"2") == "OK"
    assert s3.keys(stored) == [stored + "f/a", stored + "f/b"]
    assert store.get("f/a") == b"1" and store.list("f/", "a") == ["b"]
    assert store.call("abort", "", 0) == store.call("delete", "f/a", "f/b") == "OK"
    assert s3.keys(stored) == [] and not any(request.startswith("DELETE") for request in s3.requests)
    assert s3.connections == 1


def test_the_whole_bucket(open_store: Opener, s3: S3):
    store = open_store(f"S3://{BUCKET}")
    assert store.put("top", b"x") == "OK" and s3.read("top") == b"x" and "top" in store.list()


@pytest.mark.parametrize("fault", faults.TEMPORARY_FAULTS,
                         ids=["503", "500", "reset", "lost-reply", "truncated", "error-in-200"])
def test_every_request_is_retried(open_store: Opener, s3: S3, prefix: str, key: Path, fault: faults.Fault):
    patterns = ["GET .*/small", "PUT .*/small", r"POST .*\?uploads", "partNumber=2", COMPLETE, LISTING,
                "GET .*uploads=", r"DELETE .*uploadId", "delete="]
    injections = [s3.inject(fault, pattern) for pattern in patterns]
    store = open_store(key=key)
    assert store.put("small", b"x") == store.put("large", LARGE) == "OK"
    injections.append(s3.inject(fault, "GET .*/large", times=2))
    assert store.get("large") == LARGE and store.list() == ["large", "small"]
    s3.ask("POST", f"/{BUCKET}/{prefix}abandoned?uploads")
    assert store.call("abort", "", 0) == store.call("delete", "small", "large") == "OK"
    assert s3.keys(prefix) == s3.uploads(prefix) == []
    assert all(injection.hits == injection.times for injection in injections)


def test_lasting_failures_and_stalls_end(open_store: Opener, s3: S3, prefix: str):
    """The cases run at the same time, because each takes seconds."""
    def raw(text: bytes) -> faults.Fault:
        def fault(exchange: Exchange) -> None:
            exchange.wfile.write(text)
            exchange.close_connection = True
        return fault

    cases = [
        ("put", faults.slow_down, r"HTTP 503 SlowDown \(Please reduce.*try again later"),
        ("get", faults.reset, "check AWS_ENDPOINT_URL"),
        ("get", raw(b"HTTP/1.1 200 OK\r\n"), ""),
        ("get", raw(b"HTTP/1.1 200 OK\r\n\r\nhalf"), "no length"),
        ("get", raw(b"HTTP/1.1 206 OK\r\ncontent-range: bytes 1-1/2\r\ncontent-length: 1\r\n\r\nx"), "range"),
        ("put", lambda exchange: exchange.answer(Reply(200, {}, b"<html>Welcome</html>")), "malformed"),
        ("list", faults.truncate, "bytes remaining"),
        ("list", rewrite(b"<Contents>.*", b""), "malformed"),
        ("list", rewrite(b".+", b""), "malformed"),
        ("list", rewrite(b"ListBucketResult", b"ListAllMyBucketsResult"), "malformed"),
        ("list", rewrite(b"<IsTruncated>false</IsTruncated>", b""), "malformed"),
        ("list", rewrite(b">false<", b">true<"), "malformed"),
        ("list", rewrite(b">false</IsTruncated>", b">true</IsTruncated><NextContinuationToken>YQ==</NextContinuationToken>"),
         "malformed"),
        ("list", rewrite(b"<Key>.*</Key>", b""), "malformed"),
        ("list", rewrite(b"<Key>", b"<Key>elsewhere/"), "malformed"),
        ("list", absent, "malformed"),
    ]
    stalled, stall = open_store(), s3.inject(faults.stall, "PUT .*stalled")
    stalled.begin_put("stalled", b"x")
    stores = [open_store() for _ in cases]
    for number, (store, (call, fault, _)) in enumerate(zip(stores, cases)):
        s3.write(f"{prefix}case{number}x/a", b"x")
        s3.inject(fault, f"{'PUT' if call == 'put' else 'GET'} .*case{number}x", ALWAYS)
        store.file.write_bytes(b"x")
        store.send(*((call, f"case{number}x/") if call == "list" else (call, f"case{number}x/b", store.file)))
    nobody = open_store(AWS_ENDPOINT_URL=f"http://127.0.0.1:{free_port()}")
    assert re.match("UNAVAILABLE cannot list s3://.* at 127.0.0.1:.*onnect", nobody.list())
    for number, (store, (_, _, expected)) in enumerate(zip(stores, cases)):
        assert re.match(f"UNAVAILABLE .*{expected}", store.result()), number
    assert sum("PUT" in request and "case0x" in request for request in s3.requests) == 7
    assert stalled.result() == "OK" and stall.hits == 1


def test_an_outage_ends_and_a_signal_stops_the_wait(open_store: Opener, s3: S3):
    store = open_store()
    s3.is_down = True
    store.begin_put("a", b"x")
    wait_until("a request has failed", lambda: s3.requests)
    s3.is_down = False
    assert store.result() == "OK"
    stalled = s3.inject(faults.stall)
    store.send("list", "")
    wait_until("the request has stalled", lambda: stalled.hits)
    store.process.send_signal(signal.SIGUSR1)
    assert store.result().startswith("STOPPED")


def test_a_download_resumes(open_store: Opener, s3: S3, prefix: str):
    store, data, ranges = open_store(), noise(MIB), []

    def cut(exchange: Exchange) -> None:
        ranges.append(exchange.headers["range"])
        exchange.answer(exchange.forward(), 1000)

    def replace(exchange: Exchange) -> None:
        s3.write(prefix + "a", noise(MIB, 1))
        exchange.answer(exchange.forward())

    s3.write(prefix + "a", data)
    s3.inject(cut, times=10)  # more than the retries of a request without progress
    s3.inject(without("range"))
    assert store.get("a") == data
    assert ranges == [None, *(f"bytes={number}000-" for number in range(1, 10))]
    s3.inject(cut)
    s3.inject(replace)
    assert re.match("UNAVAILABLE .*replaced during the download", store.get("a"))
    assert store.file.read_bytes() == data[:1000]


def test_conditional_puts(open_store: Opener, s3: S3, key: Path):
    store = open_store(key=key)
    assert store.put("a", b"x") == "OK"
    for data, outcome in (b"x", "OK"), (b"y", "DIFFERENT"):
        s3.inject(absent, "GET")  # another writer comes between the check and the PUT
        assert store.put("a", data).startswith(outcome)
    conflict = s3.inject(error(409, "ConditionalRequestConflict"), "PUT")
    assert store.put("b", b"x") == "OK" and conflict.hits == 1
    s3.inject(without("if-none-match"), "PUT", ALWAYS)
    assert store.put("a", b"y").startswith("DIFFERENT") and store.get("a") == b"x"


def test_a_server_without_conditions_or_batches(open_store: Opener, s3: S3, prefix: str):
    refused = []

    def old_server(exchange: Exchange) -> None:
        if "if-none-match" in exchange.headers or "delete=" in exchange.path:
            refused.append(exchange.command)
            error(501, "NotImplemented")(exchange)
        else:
            exchange.answer(exchange.forward())

    s3.inject(old_server, times=ALWAYS)
    store = open_store()
    assert store.put("a", b"x") == store.put("b", b"x") == "OK"
    assert store.put("a", b"y").startswith("DIFFERENT")
    assert store.call("delete", "a", "b") == "OK" and s3.keys(prefix) == []
    assert refused == ["PUT", "POST"]


def test_an_error_of_one_key_fails_a_delete(open_store: Opener, s3: S3):
    body = b"<DeleteResult><Error><Key>a</Key><Code>AccessDenied</Code></Error></DeleteResult>"
    s3.inject(lambda exchange: exchange.answer(Reply(200, {}, body)), "delete=")
    s3.inject(faults.access_denied, "DELETE")
    assert re.match("REFUSED cannot delete s3://.*/a at .*s3:DeleteObject", open_store().call("delete", "a"))


def test_listings_and_deletes_of_more_than_a_page(open_store: Opener, s3: S3, prefix: str):
    children = [f"{number:04}" + ("/" if number % 3 == 0 else "") for number in range(1010)]
    names = [child + end for child in children for end in (["a"] if "/" in child else [""])] + ["0999/b"]
    for name in names:
        s3.write(prefix + name, b"")
    store = open_store()
    assert store.list() == children and store.list("", "0003/") == children[4:]
    s3.inject(faults.access_denied, "continuation-token")
    assert store.list().startswith("REFUSED")
    s3.inject(rewrite(b"/1001<", b"/0001<"), "continuation-token")
    assert "malformed" in store.list()
    assert store.call("delete", *names) == "OK" and s3.keys(prefix) == []
    assert sum("delete=" in request for request in s3.requests) == 2


def test_a_listing_with_encoded_and_foreign_keys(open_store: Opener, s3: S3):
    keys = "".join(f"<Contents><Key>{quote_plus('ä b+/' + name, '/')}</Key></Contents>" for name in ("", "\1", "a"))
    body = f"<ListBucketResult><EncodingType>url</EncodingType><IsTruncated>false</IsTruncated>{keys}</ListBucketResult>"
    s3.inject(lambda exchange: exchange.answer(Reply(200, {}, body.encode())))
    assert open_store(f"s3://{BUCKET}/ä b+").list() == ["a"]


def test_a_failed_upload_is_aborted(open_store: Opener, s3: S3, prefix: str):
    store = open_store()
    assert store.put("a", LARGE, PART).startswith("STOPPED")
    for pattern, fault, outcome in [("partNumber=2", faults.access_denied, "REFUSED"),
                                    ("partNumber=2", error(404, "NoSuchUpload"), "UNAVAILABLE"),
                                    (COMPLETE, error(404, "NoSuchUpload"), "UNAVAILABLE"),
                                    (COMPLETE, error(200, "AccessDenied"), "REFUSED")]:
        s3.inject(fault, pattern)
        assert store.put("a", LARGE).startswith(outcome)
    assert s3.keys(prefix) == s3.uploads(prefix) == []


def test_only_old_uploads_of_the_folder_are_aborted(open_store: Opener, s3: S3, prefix: str):
    def one_a_page(exchange: Exchange) -> None:
        exchange.path += "&max-uploads=1"
        exchange.answer(exchange.forward())

    for name in "f/a", "f/b/c", "f/d", "f/not ours", "f2/a":
        s3.ask("POST", f"/{BUCKET}/{prefix}{name.replace(' ', '%20')}?uploads")
    store = open_store()
    pages = s3.inject(one_a_page, "GET", ALWAYS)
    assert store.call("abort", "f/", 3600) == "OK" and len(s3.uploads(prefix)) == 5 and pages.hits > 2
    assert store.call("abort", "f/", 0) == "OK"
    assert s3.uploads(prefix) == [prefix + "f/not ours", prefix + "f2/a"]


def test_memory_does_not_grow_with_the_object(open_store: Opener, s3: S3, prefix: str, key: Path):
    def peak() -> int:
        return int(re.search(r"VmHWM:\s*(\d+)", Path(f"/proc/{store.process.pid}/status").read_text())[1]) * 1024

    store, data = open_store(key=key), LARGE * 5
    assert store.put("small", b"x") == "OK"
    before = peak()
    assert store.put("a", data) == "OK" and store.get("a") == data
    assert peak() - before < 2 * PART
    s3.delete(prefix + "a")


def test_refusals_name_cause_and_remedy(open_store: Opener, s3: S3):
    def redirect(exchange: Exchange) -> None:
        exchange.answer(Reply(301, {"x-amz-bucket-region": REGION}))

    def check(expected: str, *location: str, **variables: str) -> None:
        store, before = open_store(*location, **variables), len(s3.requests)
        for result in store.put("a", b"x"), store.get("a"), store.list(), store.call("delete", "a"):
            assert re.match(f"REFUSED cannot .*{expected}", result)
        assert len(s3.requests) - before == 5  # no retries; a delete tries both kinds of request

    check("does not know the access key; .*AWS_ACCESS_KEY_ID in the environment", AWS_ACCESS_KEY_ID="other")
    check("secret key is wrong; correct AWS_SECRET_ACCESS_KEY", AWS_SECRET_ACCESS_KEY=SECRET + "x")
    check("token is expired or invalid; renew", AWS_SESSION_TOKEN="old")
    check("bucket does not exist; create it", "s3://absent/x")
    for fault, expected in [
            (redirect, f"the region or the endpoint is wrong; set AWS_REGION to {REGION}$"),
            (error(403, "RequestTimeTooSkewed"), "clock differs.*NTP"),
            (faults.access_denied, "permission is denied; allow s3:ListBucket"),
            (error(400, "Odd", Message="two\nlines"), r"HTTP 400 Odd \(two\\nlines\)"),
            (error(400, "Odd", Message=f"bad {SECRET}"), "HTTP 400 Odd; check"),
            (lambda exchange: exchange.answer(Reply(404, {}, b"<html/>")), "no reply of S3; check AWS_ENDPOINT_URL")]:
        s3.inject(fault, times=5)
        check(expected)


def test_bad_settings_are_refused_without_a_request(open_store: Opener, s3: S3, tmp_path: Path):
    for location in ("s3://", "s3:///a", "s3:/archive", "s3://archive/../a", "s3://archive/a\r", "s3://a b",
                     f"s3://{KEY_ID}:{SECRET}@archive", f"https://{KEY_ID}:{SECRET}@127.0.0.1/archive"):
        assert re.match("REFUSED .*s3://BUCKET/PREFIX", open_store(location).opened), location
    for variables, expected in [
            ({"AWS_ENDPOINT_URL": "127.0.0.1:1"}, "set AWS_ENDPOINT_URL to https://HOST"),
            ({"AWS_ENDPOINT_URL": "ftp://127.0.0.1"}, "set AWS_ENDPOINT_URL to https://HOST"),
            ({"AWS_ENDPOINT_URL": f"http://a:{SECRET}@127.0.0.1"}, "without credentials"),
            ({"AWS_REGION": "EU (Ireland)"}, "set AWS_REGION"),
            ({"AWS_SECRET_ACCESS_KEY": ""}, "the environment lacks AWS_SECRET_ACCESS_KEY"),
            ({"AWS_SESSION_TOKEN": "a\nb"}, "AWS_SESSION_TOKEN in the environment has a line break"),
            ({"AWS_S3_ADDRESSING_STYLE": "host"}, "auto, path or virtual"),
            ({"AWS_SERVER_SIDE_ENCRYPTION": "yes"}, "set it to AES256, aws:kms"),
            ({"AWS_SERVER_SIDE_ENCRYPTION": "AES256", "AWS_SSE_KMS_KEY_ID": "k"}, "AWS_SSE_KMS_KEY_ID is invalid"),
            ({"AWS_SSE_KMS_KEY_ID": "a\nb"}, "AWS_SSE_KMS_KEY_ID is invalid"),
            ({"AWS_PROFILE": "absent"}, "correct AWS_PROFILE"),
            ({"AWS_CONFIG_FILE": tmp_path}, "Is a directory"),
            (NO_KEYS, "no credentials for S3; set AWS_ACCESS_KEY_ID")]:
        assert re.match(f"REFUSED .*{expected}", open_store(**variables).opened), variables
    assert s3.requests == []


@pytest.mark.parametrize("encoding, newline", [("utf-8", "\n"), ("utf-8-sig", "\r\n"), ("utf-16", "\r\n")])
def test_shared_files(open_store: Opener, s3: S3, tmp_path: Path, encoding: str, newline: str):
    s3.credentials["TEMPORARY"] = ("other#secret", "token=" * 300)
    (tmp_path / ".aws").mkdir()
    (tmp_path / ".aws/credentials").write_text(f"""[default]
aws_access_key_id={KEY_ID}
# aws_access_key_id = old
aws_session_token =
aws_secret_access_key = {SECRET}

[ my backup ] ; since May
\tAWS_ACCESS_KEY_ID = "TEMPORARY"
\taws_secret_access_key = other#secret  # rotated
\taws_session_token = {"token=" * 300}""", encoding, newline=newline)
    (tmp_path / "config").write_text(f"""[default]
region = {REGION}
s3 =
  region = wrong
[profile "my backup"]
s3 =
  multipart_threshold = 64MB
region = {REGION}
[profile only-config]
aws_access_key_id = {KEY_ID}
aws_secret_access_key = {SECRET}
region = wrong
""", encoding, newline=newline)
    files = {**NO_KEYS, "AWS_CONFIG_FILE": "~/config", "AWS_REGION": ""}
    assert open_store(**files, AWS_SESSION_TOKEN="stray").list() == []
    assert open_store(**files, AWS_PROFILE="my backup").list() == []
    assert open_store(**files, AWS_PROFILE="only-config", AWS_DEFAULT_REGION=REGION).list() == []
    s3.credentials.pop("TEMPORARY")
    assert 'the profile "my backup" of' in open_store(**files, AWS_PROFILE="my backup").list()
    assert open_store(AWS_PROFILE="my backup", AWS_SECRET_ACCESS_KEY=SECRET + "\n").list() == []


def test_renewed_credentials_are_read_again(open_store: Opener, s3: S3, tmp_path: Path):
    def renew(key_id: str, token: str) -> None:
        s3.credentials = {key_id: (SECRET, token)}
        (tmp_path / "keys").write_text(f"[default]\naws_access_key_id={key_id}\n"
                                       f"aws_secret_access_key={SECRET}\naws_session_token={token}\n")

    renew("FIRST", "token-1")
    store = open_store(**NO_KEYS, AWS_SHARED_CREDENTIALS_FILE="keys")
    for name, key_id, token in ("a", "FIRST", "token-1"), ("b", "FIRST", "token-2"), ("c", "SECOND", "token-3"):
        renew(key_id, token)
        assert store.put(name, b"x") == "OK"


def test_tls_verifies_the_server(open_store: Opener, build: Path, tmp_path: Path):
    subprocess.run("openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=s3 "
                   "-addext subjectAltName=IP:127.0.0.1 -keyout k -out ca.pem && cat k ca.pem > both",
                   shell=True, cwd=tmp_path, check=True, capture_output=True)
    with S3(build, certificate=tmp_path / "both") as secure:
        endpoint = {"AWS_ENDPOINT_URL_S3": secure.variables["AWS_ENDPOINT_URL"]}
        for bundle in "", "absent.pem":
            assert re.match("REFUSED .*set AWS_CA_BUNDLE", open_store(**endpoint, AWS_CA_BUNDLE=bundle).list())
        assert secure.requests == []
        store = open_store(**endpoint, AWS_CA_BUNDLE="ca.pem")
        secure.inject(faults.reset, "PUT")
        assert store.put("a", noise(2 * MIB)) == "OK" and len(secure.keys()) == 1


def test_without_the_proxy(open_store: Opener, build: Path):
    with S3(build, proxy=False) as direct:
        store = open_store(direct.url, **direct.variables)
        assert store.put("a", b"x") == "OK" and direct.keys() == ["quorum/a"]
