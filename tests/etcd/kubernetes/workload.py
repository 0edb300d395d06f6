"""The objects that the scenario creates and watches, through the API of Kubernetes."""

from __future__ import annotations

import base64
import http.client
import json
import random
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from typing import Iterable, Optional

from processes import ADDRESS, TOKEN, ControlPlane

DEFINITIONS = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions"
HEAD = {"Authorization": f"Bearer {TOKEN}", "Content-Type": "application/json"}


def path_of(kind: str, namespace: str = "load") -> str:
    return f"/api/v1/namespaces/{namespace}/{kind}"


class Api:
    """Each thread has a connection to each apiserver."""

    def __init__(self, plane: ControlPlane) -> None:
        self.plane = plane
        self._own = threading.local()

    def connect(self, server: int) -> http.client.HTTPSConnection:
        return http.client.HTTPSConnection(ADDRESS, self.plane.PORTS[server % 2], timeout=120, context=self.plane.context)

    def ask(self, method: str, path: str, body: Optional[dict] = None, server: int = 0) -> tuple[int, dict]:
        connections = self._own.__dict__
        connection = connections.setdefault(str(server % 2), self.connect(server))
        try:
            connection.request(method, path, body and json.dumps(body), HEAD)
            answer = connection.getresponse()
            return answer.status, json.loads(answer.read())
        except (OSError, http.client.HTTPException) as failure:
            connection.close()
            return 0, {"message": repr(failure)}

    def create_all(self, path: str, objects: Iterable[dict]) -> None:
        def create(numbered: tuple[int, dict]) -> None:
            status, answer = self.ask("POST", path, numbered[1], numbered[0])
            assert status == 201, answer

        with ThreadPoolExecutor(8) as pool:
            list(pool.map(create, enumerate(objects)))

    def list(self, path: str, server: int = 0) -> tuple[list[dict], str]:
        """Returns the objects and their version."""
        items, more = [], ""
        while True:
            status, page = self.ask("GET", f"{path}?limit={20 if 'secrets' in path else 5000}&continue={more}", server=server)
            assert status == 200, page
            items += page["items"]
            if not (more := page["metadata"].get("continue")):
                return items, page["metadata"]["resourceVersion"]

    def version(self, path: str) -> str:
        return self.ask("GET", path + "?limit=1")[1]["metadata"]["resourceVersion"]

    def contents(self) -> dict:
        """All objects that no controller changes, without their versions."""
        paths = (DEFINITIONS, "/api/v1/namespaces", "/api/v1/configmaps", "/api/v1/secrets", "/api/v1/serviceaccounts",
                 "/apis/rbac.authorization.k8s.io/v1/clusterroles", "/apis/scenario.example/v1/kinds0")
        found = {item["metadata"]["uid"]: item for path in paths for item in self.list(path)[0]}
        for item in found.values():
            del item["metadata"]["resourceVersion"]
        return found


class Watch:
    """Follows a kind of object as an informer does, but never lists again."""

    def __init__(self, api: Api, path: str, version: str) -> None:
        self.events: list[tuple[str, str]] = []
        self.errors: list[dict] = []
        self.is_stopped = False
        threading.Thread(target=self._run, args=(api, path, version), daemon=True).start()

    def names(self, kind: str) -> list[str]:
        return [name for what, name in self.events if what == kind]

    def _run(self, api: Api, path: str, version: str) -> None:
        while not self.is_stopped and not self.errors:
            try:
                connection = api.connect(1)
                connection.request("GET", f"{path}?watch=1&allowWatchBookmarks=1&resourceVersion={version}", headers=HEAD)
                for event in map(json.loads, connection.getresponse()):
                    if event.get("type", "ERROR") == "ERROR":
                        self.errors.append(event.get("object", event))
                        return
                    version = event["object"]["metadata"]["resourceVersion"]
                    self.events.append((event["type"], event["object"]["metadata"].get("name", "")))
            except (OSError, http.client.HTTPException, ValueError):
                time.sleep(0.2)


def config_map(name: str) -> dict:
    return {"metadata": {"name": name}, "data": {"text": base64.b64encode(random.Random(name).randbytes(600)).decode()}}


def definition(number: int) -> dict:
    schema = {"openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": True}}
    return {"metadata": {"name": f"kinds{number}.scenario.example"},
            "spec": {"group": "scenario.example", "scope": "Cluster", "names": {"plural": f"kinds{number}", "kind": f"Kind{number}"},
                     "versions": [{"name": "v1", "served": True, "storage": True, "schema": schema}]}}


def event(number: int) -> dict:
    return {"metadata": {"name": f"event{number}"}, "involvedObject": {"namespace": "load"}, "message": "x" * 3000}


def fill(api: Api, share: float) -> None:
    """Creates 100 custom resource definitions, 20,000 objects and 200 MB of Secrets, or this share of them."""
    api.create_all("/api/v1/namespaces", [{"metadata": {"name": "load"}}])
    kinds = range(max(1, int(100 * share)))
    api.create_all(DEFINITIONS, map(definition, kinds))
    api.create_all(path_of("configmaps"), (config_map(f"map{number}") for number in range(int(20_000 * share))))
    api.create_all(path_of("secrets"), ({"metadata": {"name": f"secret{number}"},
                                         "data": {"key": base64.b64encode(random.Random(number).randbytes(1_000_000)).decode()}}
                                        for number in range(int(200 * share))))
    for number in kinds:
        path = f"/apis/scenario.example/v1/kinds{number}"
        one = {"apiVersion": "scenario.example/v1", "kind": f"Kind{number}", "metadata": {"name": "one"}}
        while (answer := api.ask("POST", path, one, number))[0] != 201:
            assert answer[0] in (404, 405, 429), answer
            time.sleep(0.5)
