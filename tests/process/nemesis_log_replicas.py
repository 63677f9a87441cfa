"""The keyspaces of a nemesis run that have log-only replicas: one with full replicas in two zones
and a log-only replica in the third, and one with a single full replica on shared storage."""

from keyspace_kinds import BY_HAND, Keyspace
from nemesis_cluster import ZONES
from nemesis_store import NAME as STORE

PLAIN = ("--zone-replicas", "", "--log-replicas", "", "--replicas", 3)
ONE_FULL = ("--replicas", 1, "--log-replicas", 2)
TWO_SHARDS = ("--partition", "range", "--split-at", "n", *BY_HAND)


def by_zone(first, second, third):
    return "--zone-replicas", f"{first}=1,{second}=1", "--log-replicas", f"{third}=1"


TWO_SITES = Keyspace("two_sites", 22, (*TWO_SHARDS, *by_zone(*ZONES)), True)
TWO_LAYERS = Keyspace("two_layers", 23,
                      (*TWO_SHARDS, "--storage", "shared", "--store", STORE, *ONE_FULL), True)


def draw_change(rng, keyspaces):
    """The words after `keyspace alter` that add, move or remove a keyspace's log-only replicas."""
    keyspace = rng.choice([each for each in (TWO_SITES, TWO_LAYERS) if each in keyspaces])
    own = ONE_FULL if keyspace is TWO_LAYERS else by_zone(*rng.sample(ZONES, 3))
    return keyspace.name, *(PLAIN if rng.random() < 0.25 else own)
