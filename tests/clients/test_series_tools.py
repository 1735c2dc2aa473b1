"""test_series_tools.py -- the commands that Telegraf and Grafana's Redis data source send, with the manual's ACL rules."""

from lib.resp import Error


def log_in(cluster, name, rules):
    client = cluster.client()
    client.ask("ACL", "SETUSER", name, "on", ">secret", "~*", *rules.split())
    client.ask("AUTH", name, "secret")
    assert client.ask("PING") == b"PONG"
    return client


def test_grafana_reads_what_telegraf_writes(cluster):
    with log_in(cluster, "telegraf", "+ping +ts.add +expire") as telegraf:
        for time, value in ((1000, "1.5"), (2000, "2.5")):
            assert telegraf.pipeline([("TS.ADD", "mem_used", time, value, "LABELS", "host", "web-1"),
                                      ("expire", "mem_used", 3600)]) == [time, 1]
        assert telegraf.ask("TS.ADD", "untagged_value", 1000, 1, "LABELS") == 1000
        assert isinstance(telegraf("TS.ADD", "mem_used", 2000, 2, "LABELS", "host", "web-2"), Error)

    labels = [[b"host", b"web-1"]]
    with log_in(cluster, "grafana", "+ping +@timeseries -@write") as grafana:
        for line, reply in {
            "ts.range mem_used 0 9000": [[1000, b"1.5"], [2000, b"2.5"]],
            "ts.range mem_used 0 9000 AGGREGATION avg 5000": [[0, b"2"]],
            "ts.get mem_used": [2000, b"2.5"],
            "ts.mrange 0 9000 AGGREGATION avg 5000 WITHLABELS FILTER host=web-1": [[b"mem_used", labels, [[0, b"2"]]]],
            "ts.mget WITHLABELS FILTER host=web-1": [[b"mem_used", labels, [2000, b"2.5"]]],
            "ts.queryindex host=web-1": [b"mem_used"],
        }.items():
            assert grafana.ask(*line.split()) == reply, line
        assert labels in grafana.ask("ts.info", "mem_used")
