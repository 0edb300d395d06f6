#!/usr/bin/env python3
"""Gives the manifests and kubectl commands of the manual's page on Kubernetes to a real control plane.

There is no kubelet, so pods are created but never run. kubernetes_test.py runs them.
"""

from __future__ import annotations

import os
import shutil
import sys
import tempfile
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parent.parent / "etcd/kubernetes"))

from processes import ADDRESS, ControlPlane, Kahuna, make_certificates  # noqa: E402
from recipes import bash, isolate, kubernetes_commands, use_programs, wait_until  # noqa: E402


def get(what: str, field: str) -> list[str]:
    return bash(f"kubectl get {what} -o 'jsonpath={{.items[*].{field}}}'").split()


def follow(heading: str, pods: int) -> None:
    for command in kubernetes_commands(heading):
        if command.startswith("kubectl apply"):
            bash(f"{command} --validate=strict --warnings-as-errors")
        elif command.startswith("kubectl rollout status"):
            bash(f"{command} --watch=false")
        elif "kubectl" in command or command.startswith("kahuna-cli certs"):
            bash(command)
    names = [f"kahuna-{number}" for number in range(pods)]
    wait_until(f"the pods are {names}", lambda: get("pods", "spec.hostname") == names)
    wait_until("each pod has a claim", lambda: not get("pvc", "metadata.deletionTimestamp")
               and get("pvc", "metadata.name") == [f"data-{name}" for name in names])
    wait_until("the disruption budget counts the pods", lambda: get("pdb", "status.expectedPods") == [str(pods)])


def main() -> None:
    follow("Starting the cluster", pods=3)
    assert get("pods", "spec.subdomain") == ["kahuna"] * 3
    assert get("pods", "spec.containers[0].resources.requests.cpu") == ["1"] * 3
    assert get("pods", "spec.volumes[?(@.name==\"certs\")].projected.defaultMode") == [str(0o440)] * 3
    before = get("pods,pvc", "metadata.uid")
    follow("Replacing a lost volume", pods=3)
    assert [uid in before for uid in get("pods,pvc", "metadata.uid")] == [False, True, True] * 2
    follow("Adding a pod", pods=4)
    follow("Removing a pod", pods=3)


if __name__ == "__main__":
    needed = ("kube-apiserver", "kube-controller-manager", "kube-scheduler", "kubeadm", "kubectl")
    if missing := [name for name in needed if not shutil.which(name)]:
        sys.exit(f"{', '.join(missing)} not found; put the programs of Kubernetes on the PATH")
    use_programs()
    isolate()
    bash(f"ip address add {ADDRESS}/24 dev lo")
    with tempfile.TemporaryDirectory(prefix="kahuna-manual-") as folder:
        os.chdir(folder)
        make_certificates(Path(folder))
        store = Kahuna(Path(folder), "store", 12379)
        plane = ControlPlane(store)
        os.environ.update(KUBECONFIG=str(plane.kubeconfig), HOME=folder)
        try:
            main()
        finally:
            plane.kill()
            store.kill()
    print("passed")
