"""http_reference.py -- makes the text of docs/reference/http.md from openapi.json, for reference.py."""

import json
from collections.abc import Iterable, Iterator
from typing import Any

from pages import ROOT

Node = dict[str, Any]

DOCUMENT: Node = json.loads((ROOT / "src/net/http/openapi.json").read_text(encoding="utf-8"))
HEAD = """# HTTP routes

<!-- 'make reference' generates this page from src/net/http/openapi.json. Do not edit it. -->

[HTTP API](../http-api.md) has examples, and the rules for all routes. Fields and parameters in bold are
required in a request, or always present in a reply.
"""
FIELD_COLUMNS = ("Field", "Type", "Meaning")
# Almost every reply can have these fields, so the page lists them once.
COMMON_FIELDS = ("ignored", "ignoredParameters", "ignoredBody")


def resolve(node: Node) -> Node:
    if "$ref" not in node:
        return node
    section, name = node["$ref"].split("/")[-2:]
    return dict(DOCUMENT["components"][section][name])


def table(columns: tuple[str, ...], rows: Iterable[tuple[str, ...]]) -> str:
    """Returns nothing if there are no rows."""
    lines = ["| " + " | ".join(cell.replace("|", r"\|") for cell in row) + " |\n" for row in rows]
    return f"\n| {' | '.join(columns)} |\n{'|---' * len(columns)}|\n{''.join(lines)}" if lines else ""


def label(name: str, is_required: bool) -> str:
    return f"**`{name}`**" if is_required else f"`{name}`"


def type_of(schema: Node) -> str:
    if "const" in schema or "enum" in schema:
        return ", ".join(f"`{json.dumps(value)}`" for value in schema.get("enum") or [schema["const"]])
    if "items" in schema:
        return f"array of {type_of(resolve(schema['items']))}s"
    kind = schema.get("type", "any")
    text = kind if isinstance(kind, str) else " or ".join(kind)
    return f"{text}, default {schema['default']}" if "default" in schema else text


def field_rows(schema: Node, prefix: str = "") -> Iterator[tuple[str, ...]]:
    """Nested fields follow their parent, with names such as details[].id."""
    for name, reference in schema.get("properties", {}).items():
        if name in COMMON_FIELDS:
            continue
        field = resolve(reference)
        inner = resolve(field.get("items", field))
        texts = dict.fromkeys(node["description"] for node in (field, inner) if "description" in node)
        yield label(prefix + name, name in schema.get("required", [])), type_of(field), " ".join(texts)
        yield from field_rows(inner, f"{prefix}{name}{'[]' if 'items' in field else ''}.")


def schema_text(title: str, reference: Node) -> str:
    schema = resolve(reference)
    heading = f"\n**{title}.** {schema.get('description', '')}".rstrip() + "\n"
    fields = table(FIELD_COLUMNS, field_rows(schema))
    return heading + fields if fields or "description" in schema else ""


def parameter_row(reference: Node) -> tuple[str, ...]:
    parameter = resolve(reference)
    name = label(parameter["name"], parameter.get("required", False))
    return name, parameter["in"], type_of(parameter["schema"]), parameter["description"]


def statuses_text(responses: Node) -> str:
    """Describes the route's own statuses, and only names those that it shares with other routes."""
    text = table(("Status", "Meaning"), ((status, response["description"])
                                         for status, response in responses.items() if "$ref" not in response))
    shared = [status for status, response in responses.items() if "$ref" in response and status != "default"]
    return text + (f"\nIt can also return the [common statuses](#errors) {', '.join(shared)}.\n" if shared else "")


def reply_text(response: Node) -> str:
    text = table(("Reply header", "Meaning"), ((f"`{name}`", resolve(header)["description"])
                                               for name, header in response.get("headers", {}).items()))
    for kind, content in response["content"].items():
        text += schema_text(f"Reply as `{kind}`", content["schema"])
        for event, schema in content.get("x-events", {}).items():
            text += schema_text(f"Event `{event}`", schema)
    return text


def route_text(title: str, operation: Node) -> str:
    is_public = operation.get("security") == []
    sentences = [f"{operation['summary']}.", operation.get("description"), is_public and "It needs no password."]
    text = f"\n## {title}\n\n{' '.join(filter(None, sentences))}\n"
    text += table(("Parameter", "In", "Type", "Meaning"), map(parameter_row, operation.get("parameters", [])))
    if "requestBody" in operation:
        body = operation["requestBody"]["content"]["application/json"]
        text += schema_text("Request body", body["schema"])
        text += f"\n```json\n{json.dumps(body['example'])}\n```\n"
    return text + statuses_text(operation["responses"]) + reply_text(operation["responses"]["200"])


def errors_text(operations: Iterable[Node]) -> str:
    shared = {(status, resolve(response)["description"]) for operation in operations
              for status, response in operation["responses"].items() if "$ref" in response}
    error = DOCUMENT["components"]["schemas"]["Error"]
    common = {name: resolve(error["properties"][name]) for name in COMMON_FIELDS}
    return ("\n## Errors\n"
            + table(("Status", "Meaning"), ((status.replace("default", "Others"), text)
                                            for status, text in sorted(shared)))
            + schema_text("Reply", error)
            + "\n## Ignored input\n\nJSON replies and errors name the parts of the request that had no effect.\n"
            + table(FIELD_COLUMNS, ((f"`{name}`", type_of(field), field["description"])
                                    for name, field in common.items())))


def http_page() -> str:
    routes = {f"{method.upper()} {path}": operation
              for path, methods in DOCUMENT["paths"].items() for method, operation in methods.items()}
    anchor = str.maketrans(" ", "-", "/.")
    index = table(("Route", "Purpose"), ((f"[`{title}`](#{title.lower().translate(anchor)})", operation["summary"])
                                         for title, operation in routes.items()))
    return (f"{HEAD}\n{DOCUMENT['info']['description']}\n{index}"
            + "".join(route_text(title, operation) for title, operation in routes.items())
            + errors_text(routes.values()))
