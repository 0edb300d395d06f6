"""Reads what the data directory of a stopped node holds, in the formats of docs/internals/data_format.md.

The stores are read by `ldb`, from Debian's package rocksdb-tools."""
import dataclasses
import struct
import subprocess

SECOND_PLACE = 1 << 31
COMMAND, CONFIGURATION = 1, 2


class Decoder:
    """Reads the values of messages/codec/portable_archive.hpp. Each method for a class first reads its class version."""

    def __init__(self, data):
        self.data, self.at = data, 0

    def take(self, count):
        self.at += count
        return self.data[self.at - count:self.at]

    def number(self):
        value = shift = 0
        while True:
            byte = self.take(1)[0]
            value |= (byte & 127) << shift
            shift += 7
            if byte < 128:
                return value

    def numbers(self, count=None):
        return [self.number() for _ in range(self.number() if count is None else count)]

    def text(self):
        return self.take(self.number())

    def list(self, element):
        """An optional value is encoded like a list of at most one element."""
        return [element() for _ in range(self.number())]

    def member(self):
        version, number, name, _ = self.number(), self.number(), self.text().decode(), self.text()
        if version >= 1:
            self.text(), self.numbers(2)
        return number, name

    def placement(self):
        self.number()
        return Placement(self.numbers(), self.numbers())

    def partition_map(self):
        version, cluster_id, partitions, _ = self.numbers(4)
        found = PartitionMap(cluster_id, dict(self.list(self.member)), list(range(partitions)))
        if version >= 1:
            found.version, _ = self.numbers(2)
            found.placements = self.list(self.placement)
            self.list(lambda: (self.numbers(2), self.text()))
        if version >= 2:
            found.level, found.noted_level = self.numbers(2)
        if version >= 3:
            has_rules, _, _ = self.number(), self.numbers(), self.numbers()
            if has_rules:
                self.list(lambda: (self.number(), self.text(), self.numbers(3)))
        if version >= 4:
            has_zone, _, _ = self.numbers(3)
            if has_zone:
                self.text()
            self.list(lambda: self.numbers(3))
            sharing = self.number()
            found.hosts[partitions - sharing:] = [0] * sharing
        if version >= 5:
            self.number(), self.text(), self.numbers(4)
            found.hosts = self.numbers() or found.hosts
        if version >= 6:
            self.number()
        return found

    def key_version(self):
        version, *_ = self.numbers(6)
        self.text(), self.numbers(version)

    def write_result(self):
        version, *_ = self.numbers(5)
        if version >= 1:
            self.numbers()
        if version >= 2:
            self.number(), self.text()

    def transaction_id(self):
        return tuple(self.numbers(4))

    def intended_write(self):
        version, _ = self.numbers(2)
        self.text(), self.key_version(), self.numbers(1 + version)

    def promise(self):
        version, transaction = self.number(), self.transaction_id()
        self.numbers(5), self.list(self.text), self.list(self.text), self.list(self.intended_write)
        return transaction, version >= 1 and self.number() == 1

    def decision(self):
        version, transaction = self.number(), self.transaction_id()
        self.numbers(2), self.numbers()
        if version >= 1:
            self.list(self.intended_write)
        return transaction

    def write_batch(self):
        self.numbers(2)
        writes = len(self.list(lambda: (self.number(), self.text(), self.key_version())))
        self.list(lambda: (self.numbers(3), self.list(self.write_result)))
        self.list(lambda: (self.number(), self.text(), self.numbers(2)))
        self.numbers(2)
        return Batch(writes, dict(self.list(self.promise)), self.list(self.transaction_id), self.list(self.decision))


@dataclasses.dataclass
class Placement:
    voters: list
    target: list


@dataclasses.dataclass
class PartitionMap:
    cluster_id: int
    names: dict  # by the members' numbers
    hosts: list
    version: int = 1
    placements: list = ()
    level: int = 1
    noted_level: int = 1


@dataclasses.dataclass
class Batch:
    writes: int
    promised: dict  # says of each transaction whether its promise is a reservation
    resolved: list
    decided: list


@dataclasses.dataclass
class Identity:
    number: int
    incarnation: int
    map: PartitionMap


def identity_of(directory):
    """This can also be read while the node runs."""
    decoder = Decoder((directory / "identity").read_bytes())
    _, _, number, incarnation = decoder.numbers(4)
    decoder.partition_map(), decoder.numbers(2)
    newest = decoder.partition_map()
    if (directory / "newest-map").exists():
        newest = Decoder((directory / "newest-map").read_bytes()).partition_map()
    return Identity(number, incarnation, newest)


def rows_of(store, family="default", *options):
    """Returns the rows as (number before the key, rest of the key, record). A family that was not created yet has none."""
    command = ["ldb", f"--db={store}", "--try_load_options=false", f"--column_family={family}", "scan", "--hex", *options]
    done = subprocess.run(command, capture_output=True, text=True)
    if "Non-existing column family" in done.stderr:
        return []
    if done.returncode != 0:
        raise OSError(f"ldb cannot read {store}: {done.stderr}")
    rows = [[bytes.fromhex(half[2:]) for half in line.split(" : ")] for line in done.stdout.splitlines()]
    return [(int.from_bytes(key[:4], "big"), key[4:], record) for key, record in rows]


def log_start_of(directory, log):
    """Returns the index of the last entry that the log has dropped."""
    rows = rows_of(directory / "log", "default", f"--from=0x{log:08X}53", f"--to=0x{log:08X}54")
    return Decoder(rows[0][2]).numbers(3)[2] if rows else 0


def parts_of(log, index, payload):
    """Yields the partition, its index and its payload for each part of an entry (core/replica/logs/joint_entry.hpp)."""
    if not payload.startswith(b"&"):
        yield log, index, payload
        return
    decoder = Decoder(payload[1:])
    while decoder.at < len(decoder.data):
        partition, index, size = struct.unpack(">IQI", decoder.take(16))
        yield partition, index, decoder.take(size)


class Directory:
    def __init__(self, path):
        self.path = path
        self.map = identity_of(path).map
        self.applied, self.places = {}, {}  # by partition: the index of the checkpoint, and the number before its keys
        for partition, _, record in rows_of(path / "data", "meta"):
            _, self.applied[partition], _, _, is_second = Decoder(record).numbers(5)
            self.places[partition] = partition | SECOND_PLACE * is_second
        self.batches = {}  # by partition and index
        self.leaves = set()  # the log, partition and index of each entry by which a partition leaves a log
        self.is_changing_voters = {}  # by log
        for log, key, record in rows_of(path / "log"):
            if key.startswith(b"E"):
                self._take_entry(log, Decoder(record))

    def _take_entry(self, log, decoder):
        _, _, index, kind = decoder.numbers(4)
        payload = decoder.text()
        if kind == CONFIGURATION:
            # The voters are followed by the numbers of outgoing voters and of learners.
            after_voters = 2 + 4 * payload[1]
            self.is_changing_voters[log] = payload[after_voters:after_voters + 2] != b"\0\0"
        if kind != COMMAND:
            return
        for partition, index, part in parts_of(log, index, payload):
            if part[:1] in (b">", b"}", b"<"):
                self.leaves.add((log, partition, index))
            elif part[:1] not in (b"$", b""):
                self.batches[partition, index] = Decoder(part).write_batch()

    def rows(self, family):
        """Returns the keys and records of the partitions' current states."""
        return [(key, record) for place, key, record in rows_of(self.path / "data", family) if self._is_current(place)]

    def has_staged_snapshot(self):
        return any(not self._is_current(place) for place, _, _ in rows_of(self.path / "data"))

    def _is_current(self, place):
        return place == self.places.get(place % SECOND_PLACE, place % SECOND_PLACE)
