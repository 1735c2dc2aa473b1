"""test_location.py -- what a bucket's permissions and a removed cluster mean for an archive."""

from pathlib import Path

import pytest

from archives import write
from lib import s3
from lib.cluster import PATIENT

pytestmark = pytest.mark.one_topology(1, "all shards share the location")


def test_a_standby_needs_the_permission_to_write_but_not_to_delete(new_cluster, in_s3):
    cluster = new_cluster(1, PATIENT)
    in_s3.follow(cluster).wait_for_set()
    in_s3.follow(cluster).wait_for_log("on standby")
    assert in_s3.names("write-test") == []

    def restrict(exchange: s3.Exchange) -> None:
        if "RESTRICTED" in exchange.headers["Authorization"]:
            s3.access_denied(exchange)
        else:
            exchange.answer(exchange.forward())

    in_s3.s3.credentials["RESTRICTED"] = (s3.SECRET, None)
    in_s3.variables["AWS_ACCESS_KEY_ID"] = "RESTRICTED"
    in_s3.s3.inject(restrict, "^(POST|DELETE)", s3.ALWAYS)
    in_s3.follow(cluster).wait_for_log("on standby")
    assert "write-test" not in in_s3.verify()
    in_s3.s3.inject(restrict, "^PUT", s3.ALWAYS)
    reader = in_s3.follow(cluster)
    assert reader.wait() == 4 and "AccessDenied" in reader.log()


def test_folders_without_objects_are_no_cluster(new_cluster, in_directory):
    """A versioned bucket of MinIO lists such folders too."""
    cluster = new_cluster(1, PATIENT)
    value = write(cluster)
    archiver = in_directory.follow(cluster)
    in_directory.wait_for(value, 3)
    archiver.stop()
    for digit in "0f":
        for folder in "backups/0", "points/0/1":
            Path(in_directory.location, f"cluster-{digit * 32}", folder).mkdir(parents=True)
    assert value in in_directory.export()
    in_directory.verify()
    in_directory.write(f"cluster-{'f' * 32}/points/0/1/remains", b"x")
    assert "holds 2 clusters" in in_directory.refusal(status=4)
