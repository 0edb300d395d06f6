#!/usr/bin/env python3
"""Follows the operators' pages in one shell, from securing a cluster to moving back, while programs use the cluster."""

from __future__ import annotations

import asyncio
import re
import shutil
from pathlib import Path

from programs import Programs
from recipes import PATIENCE_SECONDS, blocks_under, isolate, use_programs
from sites import SHARED_NAME, Background, Balancer, set_up, sites, start_again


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


async def ready(nodes: list[Background]) -> list[Background]:
    return [await asyncio.to_thread(node.says, " ready on ") for node in nodes]


def lines_for_machines(said: str) -> list[str]:
    return [line for line in said.splitlines() if line.startswith("ssh ")]


async def main() -> None:
    shell, programs, balancer = Shell(), Programs(), Balancer("10.0.0.2")
    await shell.open()
    create, *setups, status = commands_under("installing.md", "Three machines").splitlines()
    await shell.run(f"{create} also {SHARED_NAME}")
    first = await ready([set_up(line) for line in setups])
    await shell.run(status, "secured")
    await shell.run(commands_under("security.md", "Users and rights"), "granted")
    # The programs trust the standby's authority from their start.
    for_standby = lines_for_machines(await shell.run(commands_under("standby.md", "Addresses and certificates")))
    await programs.start({"user": "shop", "password": Path("shop.secret").read_text().strip(), "ca": "public/ca.crt"})
    await programs.go_on()

    add, setup = commands_under("membership.md", "Adding a node").splitlines()
    await shell.run(add, setup)
    first += await ready([set_up(setup)])
    await shell.run(add)
    await programs.go_on()

    await shell.run("mkdir backup\n" + commands_under("backup.md", "Making a backup"), "users and roles")
    await shell.run(commands_under("backup.md", "Testing a backup"), "1 key restored")

    await ready([set_up(line.replace("< ", "< standby/")) for line in for_standby])
    follower = Background("follower", commands_under("standby.md", "Setting up a standby"))
    await asyncio.to_thread(follower.says, "restored")
    # The revocation must not lock the follower out.
    await shell.run("kahuna-cli user revoke-certificates admin; kahuna-cli certs user admin; until kahuna-cli count; do sleep 1; done")
    await programs.go_on()

    await shell.run(commands_under("standby.md", "A planned move"), "waits for the lock")
    balancer.host = "10.0.1.2"
    await programs.go_on()
    assert follower.process.wait(PATIENCE_SECONDS) == 0 and "certificates of admin is left out" in follower.said
    await shell.run("kahuna-cli status || [ $? = 4 ]", "has moved to 10.0.1.1:4870")

    for node in first:
        node.kill()
    for folder in Path().glob("node-n*/data"):
        shutil.rmtree(folder)
        folder.mkdir()
        (folder / "invited").touch()
    await ready([start_again(f"n{number}") for number in "123"])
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
