"""test_s3_roles.py -- credentials of roles: their sources, their renewal and their errors."""

import functools
import re
import signal
from collections.abc import Iterator
from pathlib import Path

import botocore.session
import pytest
from botocore.credentials import ContainerProvider

from lib.cluster import free_port, wait_until
from lib.s3 import ALWAYS, KEY_ID, REGION, S3, SECRET, Reply, access_denied
from role_server import HOUR, Roles
from store_driver import NO_CLUSTER, NO_KEYS, Opener, Store

pytestmark = NO_CLUSTER
ARN = "arn:aws:iam::123456789012:role/backup"
ROLE = f"role_arn = {ARN}\nrole_session_name = mine\n"
POD = {"AWS_CONTAINER_CREDENTIALS_FULL_URI": "{url}/pod", "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE": "{token}"}
# The variables, and the default profile.
SOURCES = {
    "web identity": ({"AWS_WEB_IDENTITY_TOKEN_FILE": "{token}", "AWS_ROLE_ARN": ARN, "AWS_ROLE_SESSION_NAME": "a@b"}, ""),
    "web identity in a profile": ({}, ROLE + "web_identity_token_file = {token}"),
    "task": ({"AWS_CONTAINER_CREDENTIALS_FULL_URI": "{url}/task", "AWS_CONTAINER_AUTHORIZATION_TOKEN": "Basic a"}, ""),
    "pod identity": ({**POD, "AWS_CONTAINER_AUTHORIZATION_TOKEN": "overridden"}, ""),
    "process": ({}, "credential_process = \"curl\" -sf --noproxy '*' -H 'X-Note: a #b' \"{url}/process\""),
    "instance": ({"AWS_EC2_METADATA_DISABLED": "false"}, ""),
    "role from keys": ({}, ROLE + "source_profile = base\nexternal_id = x=y\nduration_seconds = 3600\n[profile base]\n"
                                  f"aws_access_key_id = {KEY_ID}\naws_secret_access_key = {SECRET}"),
    "role beside half a key": (POD, ROLE + "credential_source = EcsContainer\naws_access_key_id = left-over"),
    "role from an instance": ({}, ROLE + "credential_source = Ec2InstanceMetadata"),
    "role from a role": (POD, ROLE + f"source_profile = base\n[profile base]\n{ROLE}credential_source = EcsContainer"),
}


@pytest.fixture
def roles(s3: S3, tmp_path: Path) -> Iterator[Roles]:
    server = Roles(s3, tmp_path)
    yield server
    server.close()


def configure(roles: Roles, variables: dict[str, str], profile: str = "") -> dict[str, str]:
    """Writes the profile, and returns all variables. Every endpoint is the server of the roles."""
    config, places = roles.token_file.with_name("config"), {"url": roles.url, "token": roles.token_file}
    config.write_text(f"[default]\n{profile.format(**places)}\n")
    return {**NO_KEYS, "AWS_CONFIG_FILE": str(config), "AWS_ENDPOINT_URL_STS": roles.url,
            "AWS_EC2_METADATA_SERVICE_ENDPOINT": roles.url + "/",
            **{name: value.format(**places) for name, value in variables.items()}}


def skip(store: Store, roles: Roles, seconds: int) -> None:
    roles.skipped += seconds
    assert store.call("skip", seconds) == "OK"


def sts_error(status: int, code: str, message: str = "") -> Reply:
    body = f"<ErrorResponse><Error><Code>{code}</Code><Message>{message}</Message></Error></ErrorResponse>"
    return Reply(status, {}, body.encode())


@pytest.mark.parametrize("source", SOURCES)
def test_credentials_are_renewed_before_they_expire(open_store: Opener, s3: S3, roles: Roles, source: str):
    store = open_store(**configure(roles, *SOURCES[source]))
    assert store.opened == "OK" and roles.requests == []
    assert store.list() == []
    once = len(roles.requests)
    skip(store, roles, HOUR - 900)
    assert store.list() == [] and len(roles.requests) == once
    for renewals, seconds in enumerate([400, 2 * HOUR], 1):  # shortly before the expiry, and long after it
        for key_id in roles.issued:
            s3.credentials[key_id] = (SECRET, "expired")
        roles.token_file.write_text(f"rotated-{renewals}\n")
        skip(store, roles, seconds)
        assert store.list() == [] and len(roles.requests) == once * (1 + renewals)
    assert len(s3.requests) == 4, "S3 has refused a request"


@pytest.mark.parametrize("source", SOURCES)
def test_the_requests_are_those_of_botocore(open_store: Opener, s3: S3, roles: Roles, source: str,
                                            monkeypatch: pytest.MonkeyPatch):
    variables = configure(roles, *SOURCES[source])
    assert open_store(**variables).list() == []
    ours, roles.requests, roles.issued = roles.requests, [], []
    # Debian 12's botocore knows neither AWS_ENDPOINT_URL_STS nor the token file. The proxy keeps it from Amazon.
    if "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE" in variables and not hasattr(ContainerProvider, "ENV_VAR_AUTH_TOKEN_FILE"):
        variables["AWS_CONTAINER_AUTHORIZATION_TOKEN"] = roles.token_file.read_text()
    variables |= {"AWS_DEFAULT_REGION": REGION, "AWS_STS_REGIONAL_ENDPOINTS": "regional", "https_proxy": roles.url,
                  "no_proxy": "127.0.0.1"}
    for name, value in (s3.variables | variables).items():
        if value:
            monkeypatch.setenv(name, value)
    session = botocore.session.Session()
    session.create_client = functools.partial(session.create_client, endpoint_url=roles.url)
    assert session.get_credentials().get_frozen_credentials().access_key == roles.issued[-1]
    assert ours == roles.requests


def test_the_order_of_the_sources(open_store: Opener, roles: Roles):
    def first_path(variables: dict[str, str], profile: str) -> str | None:
        roles.requests.clear()
        assert open_store(**configure(roles, variables, profile)).list() == []
        return roles.requests[0][1] if roles.requests else None

    variables, profile = {}, ""
    for source, path in ("instance", "/latest/api/token"), ("task", "/task"), ("process", "/process"), ("web identity", "/"):
        variables, profile = variables | SOURCES[source][0], profile + SOURCES[source][1]
        assert first_path(variables, profile) == path
    assert first_path(variables, f"{profile}\naws_access_key_id={KEY_ID}\naws_secret_access_key={SECRET}") is None
    assert first_path(variables | {"AWS_ACCESS_KEY_ID": KEY_ID, "AWS_SECRET_ACCESS_KEY": SECRET}, profile) is None


def test_a_role_beside_keys_gets_one_warning(open_store: Opener, roles: Roles, capfd: pytest.CaptureFixture[str]):
    beside = ROLE + f"source_profile = default\naws_access_key_id = {KEY_ID}\naws_secret_access_key = {SECRET}"
    for profile, is_ignored in (beside, True), (SOURCES["role from keys"][1], False):
        assert open_store(**configure(roles, {}, profile)).call("crowd", "") == "OK"
        assert capfd.readouterr().err.count("is ignored") == is_ignored == (roles.requests == [])


def test_threads_share_credentials(open_store: Opener, s3: S3, roles: Roles):
    store = open_store(**configure(roles, *SOURCES["web identity"]))
    assert store.call("crowd", "") == "OK" and store.lines == [] and len(roles.requests) == 1
    s3.credentials[roles.issued[0]] = (SECRET, "expired")
    assert store.call("crowd", "") == "OK" and store.lines == [] and len(roles.requests) == 2

    # While one thread waits for a renewal, the other seven use the old credentials.
    skip(store, roles, HOUR - 300)
    roles.is_open.clear()
    s3.requests.clear()
    store.send("crowd", "")
    wait_until("seven threads have listed", lambda: len(s3.requests) == 7)
    roles.is_open.set()
    assert store.result() == "OK" and store.lines == [] and len(roles.requests) == 3

    # Threads whose credentials S3 has refused wait for the renewal.
    del s3.credentials[roles.issued[-1]]
    roles.is_open.clear()
    s3.requests.clear()
    store.send("crowd", "")
    wait_until("all threads were refused", lambda: len(s3.requests) >= 8)
    roles.is_open.set()
    assert store.result() == "OK" and store.lines == [] and len(roles.requests) == 4


def test_an_outage_of_the_source_matters_only_after_the_expiry(open_store: Opener, roles: Roles):
    store = open_store(**configure(roles, *SOURCES["web identity"]))
    assert store.list() == []
    roles.failure = sts_error(403, "AccessDenied", f"no trust in {roles.token_file.read_text()}")
    skip(store, roles, HOUR - 500)
    assert store.list() == store.list() == [] and len(roles.requests) == 2
    skip(store, roles, 500)
    assert re.match(f"REFUSED cannot get credentials .* from the role {ARN}: HTTP 403 AccessDenied; check", store.list())
    roles.failure = sts_error(400, "Throttling")
    store.send("list", "")
    wait_until("the request was repeated", lambda: len(roles.requests) >= 5)
    roles.failure = None
    assert store.result() == "OK"


def test_a_missing_permission_does_not_flood_the_source(open_store: Opener, s3: S3, roles: Roles):
    store = open_store(**configure(roles, POD))
    s3.inject(access_denied, times=ALWAYS)
    for _ in range(3):
        assert re.match("REFUSED .*permission is denied.*the container's role", store.list())
    assert len(roles.requests) == 2


@pytest.mark.parametrize("source", ["pod identity", "instance"])
def test_local_services_bypass_the_proxy(open_store: Opener, roles: Roles, source: str):
    store = open_store(**configure(roles, *SOURCES[source]), no_proxy="", http_proxy=f"http://127.0.0.1:{free_port()}")
    store.send("list", "")
    wait_until("credentials are issued", lambda: roles.issued)
    store.process.send_signal(signal.SIGUSR1)
    assert store.result().startswith("STOPPED")


@pytest.mark.parametrize("source", ["web identity", "process"])
def test_a_signal_stops_the_wait_for_credentials(open_store: Opener, roles: Roles, source: str):
    store = open_store(**configure(roles, *SOURCES[source]))
    roles.is_open.clear()
    store.send("list", "")
    wait_until("the request has arrived", lambda: roles.requests)
    store.process.send_signal(signal.SIGUSR1)
    assert store.result().startswith("STOPPED")


def test_bad_sources_are_refused_without_a_request(open_store: Opener, roles: Roles):
    task = SOURCES["task"][0]
    for variables, profile, expected in [
            ({}, "", "no credentials for S3.*set AWS_EC2_METADATA_DISABLED=false"),
            ({"AWS_EC2_METADATA_DISABLED": "true"}, SOURCES["role from an instance"][1], "disabled"),
            ({"AWS_WEB_IDENTITY_TOKEN_FILE": "{token}"}, "", "set AWS_ROLE_ARN"),
            (task, ROLE, "role without a source"),
            (task, "sso_session = work", "uses SSO.*export-credentials"),
            (task, ROLE + "source_profile = absent", '"absent" is in neither.*correct source_profile'),
            (task, ROLE + "source_profile = empty\n[profile empty]", '"empty" has no credentials'),
            (task, ROLE + "source_profile = default", "circular"),
            (task, ROLE + "credential_source = EcsContainer\nmfa_serial = 1", "needs MFA")]:
        assert re.match(f"REFUSED .*{expected}", open_store(**configure(roles, variables, profile)).opened), profile
    assert roles.requests == []


def test_bad_credentials_name_their_source(open_store: Opener, s3: S3, roles: Roles):
    def check(expected: str, variables: dict[str, str], profile: str = "") -> None:
        assert re.match(f"REFUSED cannot get credentials .*{expected}", open_store(**configure(roles, variables, profile)).list())

    keys = f'"AccessKeyId": "a", "SecretAccessKey": "{SECRET}"'
    for body, expected in [("<html>", "no valid keys"), ('{"AccessKeyId": 1}', "no valid keys"),
                           (f'{{{keys}, "Token": "a\\r\\nb"}}', "no valid keys"),
                           (f'{{{keys}, "Expiration": "soon"}}', "Expiration")]:
        roles.failure = Reply(200, {}, body.encode())
        check(f"the container's role: .*{expected}", POD)
    roles.failure, roles.requests = Reply(403, {}), []
    check("HTTP 403; .*enable IMDSv2", *SOURCES["instance"])
    assert [request[0] for request in roles.requests] == ["PUT"]
    check("cannot read absent: No such file", POD | {"AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE": "absent"})
    check("line break", SOURCES["task"][0] | {"AWS_CONTAINER_AUTHORIZATION_TOKEN": "a\nb"})
    for command, expected in [("./absent", "status 127"), ("yes", "prints too much"),
                              (f"echo '{{{{{keys}}}}}'", 'unknown format.*"Version": 1')]:
        check(f'credential_process of the profile "default": .*{expected}', {}, f"credential_process = {command}")
    assert s3.requests == []


def test_a_process_without_an_expiry_runs_once(open_store: Opener, roles: Roles, tmp_path: Path):
    (tmp_path / "keys").write_text(f'{{"Version": 1, "AccessKeyId": "{KEY_ID}", "SecretAccessKey": "{SECRET}"}}')
    store = open_store(**configure(roles, {}, "credential_process = cat keys; echo run >> runs"))
    assert store.list() == []
    skip(store, roles, 100 * HOUR)
    assert store.list() == [] and (tmp_path / "runs").read_text() == "run\n"
