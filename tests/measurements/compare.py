"""Compares Kahuna with other stores, a bare replicated log or another build, in turns on one machine: what scripts/compare runs."""

from __future__ import annotations

import argparse
import json
import os
import shlex
import statistics
import sys
from contextlib import ExitStack
from functools import partial
from typing import Mapping, Sequence, Tuple

import beside_valkey
import figures
import hit_rates
import other_stores
import redis_protocol
import stored_data
from clusters import (
    HTTP_CLIENTS,
    KEYS,
    Etcd,
    Floor,
    Kahuna,
    KahunaBefore,
    KahunaHttp,
    KahunaSecured,
    Result,
    UnknownWorkload,
    etcd_fill,
    etcd_version,
    exit_on_signals,
    peer_load,
)
from figures import Figure
from interleaved import interleave
from network import DelayedNetwork, Network
from option_types import delay_s, positive, whole
from turns import Contender, Results, median, rate_cell, ratio_cell, ratios, spread, table, take_turns, warmed

AGE = 400_000  # with the keys, enough for Kahuna's first compaction
ONE_PARTITION = ("--partitions", "1")
BESIDE_VALKEY = (["redis"], ["messages"], ["valkey"])  # values of --only

Report = Tuple[str, Mapping[str, object]]  # the table, and the single results for --json


def start(stack: ExitStack, cluster: Etcd | Kahuna | other_stores.Store, age: int = 0) -> None:
    """Leaves the cluster filled, aged by so many sets, and suspended, until the stack ends it."""
    stack.enter_context(cluster)
    cluster.fill(KEYS)
    if age:
        cluster.age(age)
    cluster.suspend()


def bench(cluster: Kahuna, figure: Figure, seconds: int) -> Contender:
    """Only the first turn writes the keys that the workload needs."""
    told = figure.kahuna

    def load() -> Result:
        nonlocal told
        result = cluster.load(told, figure.clients, figure.connections, seconds)
        told = f"{figure.kahuna} --fill no"
        return result

    return Contender(cluster, load)


def bare(cluster: Kahuna, figure: Figure, seconds: int) -> Contender:
    return warmed(cluster, partial(cluster.bare_load, str(figure.etcd), figure.clients, figure.connections, seconds))


def with_peers(options: argparse.Namespace, network: Network, chosen: Sequence[Figure], stack: ExitStack) -> Report:
    has_sets = any(figure.is_set for figure in chosen)
    age = options.age if has_sets else 0
    kahuna = Kahuna(options.build, network=network)
    start(stack, kahuna, age)
    etcd = single = floor = None
    if any(figure.etcd for figure in chosen):
        start(stack, etcd := Etcd(options.build, network=network), age)
    if has_sets and options.has_one_partition:
        start(stack, single := KahunaBefore(options.build, arguments=ONE_PARTITION, network=network), age)
    if has_sets and network.is_loopback:
        floor = stack.enter_context(Floor(options.build))
        floor.suspend()
    others: dict[str, other_stores.Store] = {}
    if network.is_loopback and any(figure.is_for_all_stores for figure in chosen):
        for name, kind in other_stores.installed().items():
            others[name] = kind(options.build)
            start(stack, others[name], age)
    other_rows = []

    found: dict[str, Results] = {}  # by system, then by figure
    rows: list[list[str]] = []
    single_rows: list[list[str]] = []
    for figure in chosen:
        seconds = options.set_seconds if figure.is_set and figure.clients > 1 else options.seconds
        size = figure.clients, figure.connections, seconds
        # Kahuna is in the middle, so that its turn is next to those that it is compared with.
        contenders = {"etcd": Contender(etcd, partial(etcd.load, figure.etcd, *size))} if etcd and figure.etcd else {}
        if figure.has_bare_load:
            contenders["kahuna"] = bare(kahuna, figure, seconds)
            contenders["library"] = warmed(kahuna, partial(kahuna.load, f"{figure.kahuna} --fill no", *size))
        else:
            contenders["kahuna"] = bench(kahuna, figure, seconds)
        if figure.is_for_all_stores and figure.etcd:
            contenders.update({name: Contender(store, partial(store.load, figure.etcd, *size)) for name, store in reversed(others.items())})
        if figure.baseline:
            contenders["baseline"] = bench(kahuna, figures.ALL[figure.baseline], options.seconds)
        if floor and figure.is_set:
            contenders["floor"] = Contender(floor, partial(floor.load, *size))
        if single and figure.is_set:
            contenders["kahuna1"] = bare(single, figure, seconds)
        results = take_turns(figure.name, contenders, options.rounds)
        for system, turns in results.items():
            found.setdefault(system, {})[figure.name] = turns
        other_rows += [[figure.name, name, rate_cell(results[name]), ratio_cell(results["kahuna"], results[name]),
                        ratio_cell(results["library"], results[name])] for name in others if name in results]
        theirs = results.get("etcd", [])
        for system, remark, into in (("kahuna", ", bare load" if figure.has_bare_load else "", rows), ("library", ", library", rows),
                                     ("kahuna1", ", bare load, one partition", single_rows)):
            if mine := results.get(system):
                into.append([
                    figure.name + remark, rate_cell(mine), rate_cell(theirs), ratio_cell(mine, theirs), ratio_cell(mine, theirs, "p99"),
                    ratio_cell(mine, results.get("floor", [])),
                    f"{ratio_cell(mine, results['baseline'])} of {figure.baseline}" if figure.baseline else "",
                ])
    heads = ["figure", "Kahuna /s (p50, p99 ms)", "etcd /s (p50, p99 ms)", "times etcd", "p99 of etcd's", "of the floor", "of another load"]
    printed = table(heads, rows + single_rows)
    if other_rows:
        heads = ["figure", "other store", "its rate (p50, p99 ms)", "Kahuna's with a bare load, times that", "through the library"]
        printed += "\n\n" + table(heads, other_rows)
    return printed, found


def against(options: argparse.Namespace, network: Network, chosen: Sequence[Figure]) -> Report:
    """Two builds, or one with and without TLS or other options."""
    found = {}  # for each figure and round: the ratios of the rates and of p99, and the rate
    rows = []
    sets = [figure for figure in chosen if figure.is_set and options.has_one_partition]
    parts: list[tuple[str, Sequence[str], Sequence[Figure]]] = [("", (), chosen), (", one partition", ONE_PARTITION, sets)]
    for remark, arguments, some in parts:
        if not some:
            continue
        with ExitStack() as stack:
            kind = KahunaSecured if options.secured else Kahuna
            new = kind(options.build, arguments=(*arguments, *options.node_options), network=network)
            before = KahunaBefore(options.against, arguments=arguments, network=network)
            before.peers = options.build
            for cluster in (new, before):
                start(stack, cluster, options.age or 0)
            both = {"before": before, "kahuna": new}
            for figure in some:
                name = figure.name + remark
                try:
                    if options.interleave:
                        results = interleave(name, both, figure, options.seconds, options.rounds)
                    else:
                        contenders = {system: bench(cluster, figure, options.seconds) for system, cluster in both.items()}
                        results = take_turns(name, contenders, options.rounds)
                except UnknownWorkload as refused:
                    print(f"{name} is left out: {refused}", file=sys.stderr)
                    continue
                mine, theirs = results["kahuna"], results["before"]
                rates = ratios(mine, theirs)
                found[name] = [*zip(rates, ratios(mine, theirs, "p99"), (result["per_second"] for result in mine))]
                rows.append([name, f"{median(mine):,.0f}", f"{statistics.median(rates):.2f}", spread(rates),
                             "" if options.interleave else ratio_cell(mine, theirs, "p99")])
    return table(["figure", "/s", "times the build before", "lowest … highest", "p99 of before's"], rows), found


def over_http(options: argparse.Namespace, network: Network, stack: ExitStack) -> Report:
    """Kahuna's HTTP API, its C++ client, and etcd's JSON gateway."""

    def load(endpoints: str, told: str) -> Result:
        return peer_load(f"{options.build}/httpload", endpoints, told, HTTP_CLIENTS, HTTP_CLIENTS, options.seconds)

    def at_leader(told: str) -> Result:
        return load(kahuna.http_address(kahuna.leader()), told)

    kahuna: KahunaHttp
    start(stack, etcd := Etcd(options.build, network=network))
    start(stack, kahuna := KahunaHttp(options.build, network=network))
    found, rows = {}, []
    for name, (op, told) in figures.HTTP.items():
        found[name] = results = take_turns(name, {
            "etcd by JSON": Contender(etcd, partial(load, etcd.endpoints, f"--speak etcd --op {op}")),
            "all nodes": warmed(kahuna, partial(load, kahuna.http_endpoints, f"--speak kahuna --op {op}")),
            "http": warmed(kahuna, partial(at_leader, f"--speak kahuna --op {op}")),
            "C++ client": warmed(kahuna, partial(kahuna.load, f"{told} --fill no", HTTP_CLIENTS, HTTP_CLIENTS, options.seconds)),
        }, options.rounds)
        mine = results["http"]
        rows.append([name, f"{median(mine):,.0f}", ratio_cell(mine, results["C++ client"]), ratio_cell(results["all nodes"], mine),
                     ratio_cell(results["all nodes"], results["etcd by JSON"])])
    return table(["figure", "HTTP API at the leader /s", "of the C++ client's", "at all nodes, of that at the leader",
                  "at all nodes, times etcd's JSON gateway"], rows), found


def over_etcds_protocol(options: argparse.Namespace, network: Network, stack: ExitStack) -> Report:
    def load(endpoints: str, told: str) -> Result:
        return peer_load(f"{options.build}/etcdload", endpoints, told, HTTP_CLIENTS, HTTP_CLIENTS, options.seconds)

    start(stack, etcd := Etcd(options.build, network=network))
    kahuna = stack.enter_context(KahunaHttp(options.build, network=network))
    etcd_fill(options.build, kahuna.http_endpoints, KEYS)
    kahuna.suspend()
    found, rows = {}, []
    for name, told in figures.ETCD.items():
        found[name] = results = take_turns(name, {
            "etcd": Contender(etcd, partial(load, etcd.endpoints, told)),
            "kahuna": Contender(kahuna, partial(load, kahuna.http_endpoints, told)),
        }, options.rounds)
        rows.append([name, rate_cell(results["kahuna"]), rate_cell(results["etcd"]), ratio_cell(results["kahuna"], results["etcd"])])
    return table(["figure, 64 clients", "Kahuna /s (p50, p99 ms)", "etcd /s (p50, p99 ms)", "times etcd"], rows), found


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    add = parser.add_argument
    add("--build", default="build/release", metavar="DIR",
        help="measures the finished build in this folder (default: builds build/release)")
    add("--rounds", type=positive, default=7, help="number of turns of each system for each figure (default: 7)")
    add("--seconds", type=positive, default=2, help="measured time of each turn, after a second of warm-up (default: 2)")
    add("--set-seconds", type=positive, metavar="SECONDS",
        help="measured time of a turn in which many clients set keys, beside other stores (default: four times --seconds)")
    add("--age", type=whole, metavar="SETS",
        help=f"sets that each store gets after its keys, before sets are measured (default: {AGE}, and 0 with --against)")
    add("--only", type=lambda text: text.split(","), default=[],
        help="figures whose names begin with these, e.g. set,get; http: the HTTP API, the C++ client and etcd's JSON gateway; "
             "etcd: both over etcd's protocol; redis: the Redis port, and the server that VALKEY names; "
             "messages: publish and subscribe in both; "
             "valkey: that server, and Kahuna by each interface, with one large bucket, with a cold cache, and at a fixed rate")
    add("--all", action="store_true", help="all figures, instead of the usual ones: " + ", ".join(figures.ALL))
    add("--delay", type=delay_s, metavar="TIME",
        help="puts each node and the load into a network namespace, with this delay in each direction, e.g. 1ms; needs root")
    add("--footprint", type=positive, metavar="KEYS", help="instead: memory and disk space of a node after this many puts")
    add("--backup", type=positive, metavar="KEYS", help="instead: time and CPU of a backup of this many keys, and of its restore")
    add("--hit-rate", action="store_true", help="instead: hit rates of a cache in Kahuna and in the server that VALKEY names")
    add("--against", metavar="DIR", help="instead: compares with the build in this folder, e.g. the last release")
    add("--secured", action="store_true", help="instead: compares the build with TLS to the same build without, or to that of --against")
    add("--node-options", type=shlex.split, default=[], metavar="OPTIONS",
        help="instead: compares nodes with these options, such as '--logs own', to nodes without, or to those of --against")
    add("--interleave", action="store_true",
        help="with --against, --secured or --node-options: turns of 35 ms, which give more precise ratios, but no latencies")
    add("--json", metavar="FILE", help="file for all single results")
    options = parser.parse_args()
    options.build = os.path.abspath(options.build)
    options.against = options.against or (options.build if options.secured or options.node_options else None)
    options.has_one_partition = options.all or bool(options.only)
    if options.against and not os.path.exists(f"{options.against}/bin/kahuna-node"):
        parser.error(f"--against: {options.against} has no bin/kahuna-node; give the folder of a build, such as build/release")
    if options.interleave and (not options.against or options.delay or options.footprint or options.backup):
        parser.error("--interleave compares the rates of two clusters on loopback; "
                     "give it with --against, --secured or --node-options, and without --delay")
    if options.delay and (options.footprint or options.backup):
        parser.error("--delay is for rates; leave it out with --footprint and --backup")
    if options.only in BESIDE_VALKEY and (options.delay or not other_stores.Valkey.version()):
        parser.error(f"--only {options.only[0]} compares with a server on loopback; "
                     "set VALKEY to valkey-server or redis-server, and give no --delay")
    is_unaged = options.only in (["http"], ["etcd"], ["redis"], ["messages"])
    if options.against or is_unaged or options.footprint or options.backup or options.hit_rate:
        if options.set_seconds or (options.age is not None and (options.secured or not options.against)):
            parser.error("--age and --set-seconds apply only to the figures that --all lists, beside other stores, and to --only valkey; "
                         "--age also applies to --against without --secured")
    else:
        options.age = AGE if options.age is None else options.age
        options.set_seconds = options.set_seconds or 4 * options.seconds
    if options.hit_rate and not other_stores.Valkey.version():
        parser.error("--hit-rate compares with a server; set VALKEY to valkey-server or redis-server")
    if options.against or options.only not in (["http"], ["etcd"], *BESIDE_VALKEY):
        for prefix in options.only:
            if not figures.beginning_with([prefix]):
                parser.error(f"--only: the name of no figure begins with '{prefix}'; --help lists them")
    return options


def measure(options: argparse.Namespace, network: Network, stack: ExitStack) -> Report:
    chosen = figures.beginning_with(options.only) if options.only else [*figures.ALL.values()] if options.all else figures.USUAL
    if options.against:
        return against(options, network, chosen)
    if options.only == ["http"]:
        return over_http(options, network, stack)
    if options.only == ["etcd"]:
        return over_etcds_protocol(options, network, stack)
    if options.only == ["redis"]:
        return redis_protocol.compare(options.build, options.rounds, options.seconds, stack)
    if options.only == ["messages"]:
        return redis_protocol.compare_messages(options.build, options.rounds, options.seconds, stack)
    if options.only == ["valkey"]:
        return beside_valkey.compare(options, stack)
    printed, found = with_peers(options, network, chosen, stack)
    if options.only or not network.is_loopback or not other_stores.Valkey.version():
        return printed, found
    stack.close()
    more_printed, more_found = beside_valkey.compare(options, stack)
    stack.close()
    messages_printed, messages_found = redis_protocol.compare_messages(options.build, options.rounds, options.seconds, stack)
    return f"{printed}\n\n{more_printed}\n\n{messages_printed}", {**found, "beside Valkey": more_found, "messages": messages_found}


def main() -> None:
    options = parse_options()
    exit_on_signals()
    if options.hit_rate:
        hit_rates.compare(options.build)
        return
    if options.footprint or options.backup:
        print(f"Compared with {etcd_version()}.", flush=True)
        if options.footprint:
            stored_data.footprints(options.build, options.footprint)
        else:
            stored_data.backups(options.build, options.backup, options.rounds, options.seconds)
        return
    network = DelayedNetwork(options.delay) if options.delay else Network()
    try:
        with ExitStack() as stack:
            printed, found = measure(options, network, stack)
    except UnknownWorkload as refused:
        sys.exit(str(refused))
    print(printed)
    peer = options.against or (other_stores.Valkey.version() if options.only in BESIDE_VALKEY else etcd_version())
    print(f"\nCompared with {peer}, {network.describe()}.")
    turns = "interleaved rounds" if options.interleave else "turns"
    print(f"Each figure is the median of {options.rounds} {turns} of {options.seconds} s. A ratio also has its lowest and highest value.")
    if options.set_seconds:
        print(f"Sets of many clients at full speed have turns of {options.set_seconds} s, in stores aged by {options.age:,} sets.")
    if options.json:
        with open(options.json, "w") as out:
            json.dump(found, out)


if __name__ == "__main__":
    main()
