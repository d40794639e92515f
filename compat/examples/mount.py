"""Writes the files that a pod of the rendered chart would mount for --init, and prints the path of the cluster file.

Usage: mount.py ROOT < manifests.yaml
"""

import base64
import pathlib
import sys
from typing import Any

import yaml


def named(items: list[dict[str, Any]], name: str) -> dict[str, Any]:
    return next(item for item in items if item["name"] == name)


def main(root: pathlib.Path) -> None:
    manifests = [m for m in yaml.safe_load_all(sys.stdin) if m]
    config_maps = {m["metadata"]["name"]: m for m in manifests if m["kind"] == "ConfigMap"}
    pod = next(m for m in manifests if m["kind"] == "StatefulSet")["spec"]["template"]["spec"]
    broker = pod["containers"][0]

    path = named(broker["env"], "BLUMFELD_INIT")["value"]
    mount = next(m for m in broker["volumeMounts"] if path.startswith(m["mountPath"] + "/"))
    directory = root / mount["mountPath"].lstrip("/")
    directory.mkdir(parents=True)
    for source in named(pod["volumes"], mount["name"])["projected"]["sources"]:
        files = config_maps[source["configMap"]["name"]]["binaryData"]
        for item in source["configMap"]["items"]:
            (directory / item["path"]).write_bytes(base64.b64decode(files[item["key"]]))
    print(root / path.lstrip("/"))


if __name__ == "__main__":
    main(pathlib.Path(sys.argv[1]))
