#!/usr/bin/env python3
"""Follows the operators' pages in one shell, from securing a cluster to moving back, while programs use the cluster."""

from __future__ import annotations

import asyncio
import re
import shutil
from pathlib import Path

from programs import Programs
from recipes import PATIENCE_SECONDS, blocks_under, isolate, use_programs
from sites import SHARED_NAME, Background, Balancer, sites


def commands_under(page: str, heading: str, number: int = 0) -> str:
    block = blocks_under(page, heading)[number]
    text = block.text if block.language == "sh" else "\n".join(re.findall(r"^ *\$ (.*)", block.text, re.M))
    return text.replace(" /backup", " backup").strip()


class Shell:
    async def open(self) -> None:
        pipe = asyncio.subprocess.PIPE
        self._bash = await asyncio.create_subprocess_exec("bash", "-e", stdin=pipe, stdout=pipe, stderr=asyncio.subprocess.STDOUT)

    async def run(self, commands: str, expected: str = "") -> str:
        print(f"$ {commands}", flush=True)
        self._bash.stdin.write(f"{{ {commands}\n}} </dev/null\necho END\n".encode())
        said = ""
        while (line := (await asyncio.wait_for(self._bash.stdout.readline(), PATIENCE_SECONDS)).decode()) != "END\n":
            assert line, "a command has failed"
            print(line, end="", flush=True)
            said += line
        assert expected in said, f"the output lacks '{expected}'"
        return said

    async def close(self) -> None:
        await self._bash.communicate(b"exit\n")


async def start_site(letter: str, net: str, certs: str) -> list[Background]:
    command, members = commands_under("security.md", "Securing a new cluster", 2).replace("10.0.0.", net).split("--initial-cluster")
    nodes = []
    for number in "123":
        name = letter + number
        own = command.replace("n1", name).replace(f"{net}1", net + number)
        own = own.replace("/etc/kahuna/certs", f"{certs}/{name}").replace("/var/lib/kahuna", f"data-{name}")
        nodes.append(Background(name, f"{own} --initial-cluster {members.replace('n', letter)}"))
    return [await asyncio.to_thread(node.says, " ready on ") for node in nodes]


async def main() -> None:
    shell, programs, balancer = Shell(), Programs(), Balancer("10.0.0.2")
    await shell.open()
    await shell.run(commands_under("security.md", "Securing a new cluster").replace("10.0.0.3", f"10.0.0.3 also {SHARED_NAME}"))
    first = await start_site("n", "10.0.0.", "certs")
    await shell.run(commands_under("security.md", "Securing a new cluster", 3), "secured")
    await shell.run(commands_under("security.md", "Users and rights"), "granted")
    # The programs trust the standby's authority from their start.
    await shell.run(commands_under("standby.md", "Addresses and certificates"))
    await programs.start({"user": "shop", "password": Path("shop.secret").read_text().strip(), "ca": "public/ca.crt"})
    await programs.go_on()

    await shell.run(f"kahuna-cli certs node n4=10.0.0.4 also {SHARED_NAME}")
    advice = re.search(r"kahuna-node .*--data-dir \S+", await shell.run(commands_under("membership.md", "Adding a node")))[0]
    own = re.sub(r"--(certs|data-dir) \S+", "", advice)
    first.append(Background("n4", f"{own} --certs certs/n4 --data-dir data-n4 --http 10.0.0.4:4871"))
    await asyncio.to_thread(first[-1].says, " ready on ")
    await shell.run(commands_under("membership.md", "Adding a node"))
    await programs.go_on()

    await shell.run("mkdir backup\n" + commands_under("backup.md", "Making a backup"), "users and roles")
    await shell.run(commands_under("backup.md", "Testing a backup"), "1 key restored")

    await start_site("s", "10.0.1.", "standby/certs")
    follower = Background("follower", commands_under("standby.md", "Setting up a standby"))
    await asyncio.to_thread(follower.says, "restored")
    # The revocation must not lock the follower out.
    await shell.run("kahuna-cli user revoke-certificates admin; kahuna-cli certs user admin; until kahuna-cli count; do sleep 1; done")
    await programs.go_on()

    await shell.run(commands_under("standby.md", "A planned move"), "waits for the lock")
    balancer.host = "10.0.1.2"
    await programs.go_on()
    assert follower.process.wait(PATIENCE_SECONDS) == 0 and "certificates of admin is left out" in follower.said
    await shell.run("kahuna-cli status", "has moved to 10.0.1.1:4870")

    for node in first:
        node.kill()
    for folder in Path().glob("data-n*"):
        shutil.rmtree(folder)
    await start_site("n", "10.0.0.", "certs")
    await shell.run(commands_under("standby.md", "Moving back") + "\nwait $!", "has moved to 10.0.0.1:4870")
    balancer.host = "10.0.0.3"
    await programs.go_on()
    await programs.judge()
    await shell.close()


if __name__ == "__main__":
    use_programs()
    isolate()
    with sites():
        asyncio.run(main())
