"""`fettle schema` describes the language: what the parser takes, it takes; what is wrong, it refuses.

schema_test.py FETTLE
"""

import glob
import json
import subprocess
import sys

import jsonschema
import yaml

schema = json.loads(subprocess.run([sys.argv[1], "schema"], check=True, capture_output=True).stdout)
jsonschema.Draft7Validator.check_schema(schema)
validator = jsonschema.Draft7Validator(schema)


def problems(text):
    return [error.message for one in yaml.safe_load_all(text) for error in validator.iter_errors(one)]


good = glob.glob("etc/conf.d/*.yaml") + glob.glob("etc/playbooks/*.yaml") + glob.glob("etc/engines/*.yaml")
good += ["tests/spec/data/tests.yaml", "tests/spec/data/forms.yaml"]
good += glob.glob("etc/cookbook/*.yaml")
assert len(good) > 8, good
for path in good:
    with open(path, encoding="utf-8") as file:
        found = problems(file.read())
    assert not found, f"{path}: {found}"

NODES = "nodes: [{name: a, address: 10.0.0.1:80}]"
for wrong in [
    "services: []",
    f"version: 1\nservices: [{{name: chat, {NODES}, min_helthy: 1}}]",
    f"version: 1\nservices: [{{name: chat, {NODES}, min_healthy: 5001}}]",
    f"version: 1\nservices: [{{name: chat, {NODES}, confirm_gap: 25}}]",
    f"version: 1\nservices: [{{name: chat, {NODES}, confirm_gap: 1m30}}]",
    f"version: 1\nservices: [{{name: chat, {NODES}, model: [a]}}]",
    f"version: 1\nservices: [{{name: chat, {NODES}, failback: Swapped}}]",
    f"version: 1\nservices: [{{name: chat, {NODES}, builtin: true}}]",
    f"version: 1\nservices: [{{name: chat, {NODES}, probes: [{{name: p, kind: http, expect_status: 200}}]}}]",
    "version: 1\ndefaults: {}",
    f"version: 1\nservices: [{{name: chat, {NODES}, probes: [{{name: p, kind: tcp, path: /x}}]}}]",
    f"version: 1\nservices: [{{name: chat, {NODES}, traffic: {{kind: haproxy}}}}]",
    "version: 1\nplaybooks: [{name: p, trigger: {verdict: down}, steps: [{id: a, action: notify.send}]}]",
    "version: 1\nreceivers: [{name: r, kind: pigeon}]",
    "tests: [{name: t, sees: {0s: {a: hangs}}, expect: [{never: exec.run}]}]",
    "tests: [{name: t, sees: {0s: {a: timeout}}, expect: [{action: exec.run}]}]",
]:
    assert problems(wrong), wrong
print(f"{len(good)} files fit")
