"""Finds the states that the files of a stopped cluster are in."""
import collections

from .stored import Decoder, Directory

UNAPPLIED = "unapplied entries"
PREPARED = "prepared transaction"
RESERVED = "reserved transaction"
DECIDED = "committed transaction with an open promise"
VOTERS = "changing voters"
GUESTS_FOLLOW = "guest whose voters change with its host's"
SNAPSHOT = "half-stored snapshot"
JOINING = "guest that joins a log"
RETURNING = "guest that returns to its own log"
NOTED = "noted level above the level"
MAPS = "maps of different ages"
NO_LIST = "no list of expiries"
HALF_LIST = "half-built list of expiries"
NO_INDEX = "no index"
HALF_INDEX = "half-built index"


def states_of_transactions(directories):
    """A promise counts if two members have logged it, and none has logged its outcome."""
    batches = [(partition, batch) for one in directories for (partition, _), batch in one.batches.items()]
    resolved = {(partition, transaction) for partition, batch in batches for transaction in batch.resolved}
    decided = {transaction for _, batch in batches for transaction in batch.decided}
    promises = collections.Counter((partition, *promise) for partition, batch in batches for promise in batch.promised.items())
    for (partition, transaction, is_reservation), copies in promises.items():
        if copies > 1 and (partition, transaction) not in resolved:
            yield RESERVED if is_reservation else PREPARED
            if transaction in decided:
                yield DECIDED


def states_of_moves(directories):
    newest = max((one.map for one in directories), key=lambda found: found.version)
    if any(one.map.version < newest.version for one in directories):
        yield MAPS
    if newest.noted_level > newest.level:
        yield NOTED
    for partition, held in enumerate(newest.placements):
        if held.target and any(one.is_changing_voters.get(newest.hosts[partition]) for one in directories):
            yield VOTERS if newest.hosts[partition] == partition else GUESTS_FOLLOW
    # A guest is between two logs if one of its voters has the entry by which it leaves, and another has only earlier entries.
    for log, partition, index in set().union(*(one.leaves for one in directories)):
        voters = {newest.names[number] for number in newest.placements[partition].voters}
        for one in directories:
            reached = max([one.applied.get(partition, 0), *(at for of, at in one.batches if of == partition)])
            if one.path.name in voters and (log, partition, index) not in one.leaves and reached < index:
                yield JOINING if log == partition else RETURNING


def is_half_built(index_progress):
    """Whether the record names a key up to which the index is built, or filled with values."""
    decoder = Decoder(index_progress)
    version, keys = decoder.number(), decoder.list(decoder.text)
    if version >= 1:
        decoder.number(), decoder.text(), decoder.numbers(2)
        keys += decoder.list(decoder.text)
    return any(keys)


def states_of_member(one):
    if any(batch.writes and index > one.applied.get(partition, 0) for (partition, index), batch in one.batches.items()):
        yield UNAPPLIED
    if one.has_staged_snapshot():
        yield SNAPSHOT
    if not one.rows("default"):
        return
    changes, index = one.rows("change"), one.rows("index")
    if not changes:
        yield NO_LIST
    if any(key == b"O" and len(record) > 6 for key, record in changes):  # an empty key leaves only the record's framing
        yield HALF_LIST
    if not index:
        yield NO_INDEX
    if any(key == b"S" and is_half_built(record) for key, record in index):
        yield HALF_INDEX


def states_of(paths):
    directories = [Directory(path) for path in paths]
    return {*states_of_transactions(directories), *states_of_moves(directories),
            *(state for one in directories for state in states_of_member(one))}
