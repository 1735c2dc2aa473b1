"""test_examples.py -- examples.py fails on each kind of wrong example."""

import pytest

from examples import NO_NAMESPACES, check_page, has_namespaces

pytestmark = [pytest.mark.one_topology(1, "it tests the runner, whose pages start their own nodes"),
              pytest.mark.skipif(not has_namespaces(), reason=NO_NAMESPACES)]


def verdicts(build, *blocks):
    return [verdict for verdict, _, _ in check_page(build, "\n\n".join(blocks) + "\n")]


def block(language, *lines):
    return "\n".join([f"```{language}", *lines, "```"])


def test_examples_share_a_shell_and_their_output_is_compared(build):
    assert verdicts(build, "<!-- test: value=b -->", block("sh", 'redis-cli SET a "$value"'),
                    block("console", "$ redis-cli -p 6380 GET a", '"b"', "$ redis-cli GET a", '"c"',
                          "$ redis-cli <<END", "INCR a", "END", "(error) ERR ... range"),
                    block("sh", "echo INCR a | redis-cli"), block("conf", "maxclients 10"),
                    "<!-- background -->", block("sh", "sleep 600"),
                    ) == ["passed", "passed", "failed", "passed", "failed", "passed", "passed"]


def test_an_error_fails_its_example(build):
    for wrong in (block("sh", "false", "true"), block("sh", "redis-cli NOSUCH | cat"),
                  block("sh", "curl http://localhost:8001/nosuch"), block("conf", "nosuch 1")):
        assert verdicts(build, wrong) == ["failed"], wrong


def test_a_background_command_that_has_failed_is_reported(build):
    assert verdicts(build, "<!-- background -->", block("sh", "false"),
                    "<!-- test: wait_until eval '! kill -0 $_job0' -->") == ["failed"]


def test_no_block_is_left_out_silently(build):
    assert verdicts(build, block("bash", "true")) == ["failed"]
    assert verdicts(build, block("console", "true")) == ["failed"]
    assert verdicts(build, "<!-- run by tests/nosuch -->", block("sh", "true")) == ["failed"]
    assert verdicts(build, "<!-- not run: a reason -->", block("sh", "false")) == ["not run"]
