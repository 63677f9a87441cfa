"""Requests for the comparison with etcd: seeded random requests, and fixed requests at the limits.
A request is a path of the JSON gateway and its fields."""

from etcd_client import prefix_end

# etcd's order of equal sort values is unspecified, but it is key order for up to 12 keys.
KEYS = (b"\0", b"a", b"a\0", b"a/1", b"a/2", b"a0", b"b", b"b/1", b"b/\xff", b"c", b"\xff\xff")
ALL_KEYS = {"key": b"\0", "range_end": b"\0"}
VALUES = (b"", b"0", b"1", b"10", b"\0\xff", b"x" * 300)
LEASES = (1, 2, 3, 255, 2**63 - 1)
LEASE_SECONDS = 3600  # no lease expires during a run
OPERATIONS_MAX = 128
REQUEST_BYTES_MAX = 1536 << 10


def nested(request, kind):
    """The operations of one kind in all branches of a transaction."""
    for operation in request["success"] + request["failure"]:
        if "request_txn" in operation:
            yield from nested(operation["request_txn"], kind)
        elif f"request_{kind}" in operation:
            yield operation[f"request_{kind}"]


class Requests:
    """The caller keeps `revision` and `compacted` current, so that requests aim near them."""

    def __init__(self, rng):
        self.rng = rng
        self.revision, self.compacted = 1, 0

    def some(self, chance, **fields):
        """Each field with the given probability."""
        return {name: value for name, value in fields.items() if self.rng.random() < chance}

    def recent(self):
        return max(0, self.revision - self.rng.choice([0, 0, 1, 2, self.rng.randrange(30)]))

    def any_revision(self):
        kept = self.rng.randint(self.compacted, self.revision)
        return self.rng.choice([kept, kept, kept, self.recent(), self.compacted,
                                self.compacted - 1, self.revision + 1, -1])

    def span(self):
        key, other = self.rng.choices(KEYS, k=2)
        prefix = self.rng.choice([b"a", b"a/", b"b", b"d"])
        return self.rng.choice([
            {"key": key}, {"key": key}, {"key": key, "range_end": other},
            {"key": min(key, other), "range_end": max(key, other)},
            {"key": key, "range_end": b"\0"}, {"key": prefix, "range_end": prefix_end(prefix)}])

    def put(self):
        request = {"key": self.rng.choice(KEYS), "value": self.rng.choice(VALUES),
                   **self.some(0.4, prev_kv=True), **self.some(0.2, lease=self.rng.choice(LEASES)),
                   **self.some(0.06, ignore_value=True, ignore_lease=True)}
        if "ignore_value" in request and self.rng.random() < 0.9:
            del request["value"]
        return request

    def delete_range(self):
        span = self.span() if self.rng.random() < 0.4 else {"key": self.rng.choice(KEYS)}
        return {**span, **self.some(0.5, prev_kv=True)}

    def range(self):
        rng = self.rng
        return {**(self.span() if rng.random() < 0.6 else ALL_KEYS),
                **self.some(0.35, limit=rng.randint(-1, 4), revision=self.any_revision(),
                            sort_order=rng.choice(["NONE", "ASCEND", "DESCEND"]),
                            sort_target=rng.choice(["KEY", "VERSION", "CREATE", "MOD", "VALUE"])),
                **self.some(0.12, serializable=True, keys_only=True, count_only=True,
                            min_mod_revision=self.recent(), max_mod_revision=self.recent(),
                            min_create_revision=self.recent(), max_create_revision=self.recent())}

    def compare(self):
        rng = self.rng
        target, field, value = rng.choice([
            ("VERSION", "version", rng.randrange(4)), ("VALUE", "value", rng.choice(VALUES)),
            ("CREATE", "create_revision", rng.choice([0, self.recent()])),
            ("MOD", "mod_revision", rng.choice([0, self.recent()])),
            ("LEASE", "lease", rng.choice([0, *LEASES]))])
        return {**self.span(), "target": target, **self.some(0.95, **{field: value}),
                "result": rng.choice(["EQUAL", "NOT_EQUAL", "GREATER", "LESS"])}

    def txn(self, depth=0):
        def operations():
            kinds = ["put", "put", "range", "range", "delete_range"] + ["txn"] * (depth < 2)
            return [{f"request_{kind}": self.txn(depth + 1) if kind == "txn"
                     else getattr(self, kind)()}
                    for kind in self.rng.choices(kinds, k=self.rng.randrange(4))]
        return {"compare": [self.compare() for _ in range(self.rng.choice([0, 1, 1, 1, 2]))],
                "success": operations(), "failure": operations()}

    def txn_that_etcd_survives(self):
        """etcd 3.4 panics if a put needs the old value or lease of a key that the same transaction
        has deleted with an open range."""
        while True:
            request = self.txn()
            puts, deletes = (list(nested(request, kind)) for kind in ("put", "delete_range"))
            if not (any(put.keys() & {"ignore_value", "ignore_lease"} for put in puts) and
                    any(delete.get("range_end") == b"\0" for delete in deletes)):
                return request

    def lease(self):
        lease = {"ID": self.rng.choice(LEASES)}
        grant = "lease/grant", {**lease, "TTL": LEASE_SECONDS + self.rng.randrange(3)}
        return self.rng.choice([
            grant, grant, grant, ("lease/revoke", lease), ("lease/keepalive", lease),
            ("lease/timetolive", {**lease, **self.some(0.7, keys=True)}), ("lease/leases", {})])

    def any_request(self):
        return self.rng.choices(
            [lambda: ("kv/put", self.put()), lambda: ("kv/deleterange", self.delete_range()),
             lambda: ("kv/range", self.range()),
             lambda: ("kv/txn", self.txn_that_etcd_survives()), self.lease],
            weights=[5, 1, 6, 6, 2])[0]()

    def watch(self):
        start = self.rng.choice([self.any_revision(), self.recent(), self.revision + 3])
        return {**(self.span() if self.rng.random() < 0.6 else ALL_KEYS),
                **self.some(0.7, start_revision=max(start, 0), prev_kv=True),
                **self.some(0.3, filters=[self.rng.choice(["NOPUT", "NODELETE"])],
                            watch_id=self.rng.randrange(9), fragment=True)}


def txn(*operations, **fields):
    return "kv/txn", {"success": list(operations), **fields}


def requests_at_limits():
    """Mostly invalid requests, each with the nearest valid request where there is one."""
    put, get = {"request_put": {"key": b"a"}}, {"request_range": {"key": b"a"}}
    delete = {"request_delete_range": {"key": b"a", "range_end": b"b"}}
    compare = {"key": b"a", "target": "VERSION", "version": 1}
    return [
        ("kv/put", {}), ("kv/range", {}), ("kv/range", {"range_end": b"\0"}),
        ("kv/deleterange", {}), txn({"request_put": {}}), txn({"request_range": {}}),
        txn({"request_delete_range": {}}), txn(compare=[{}]), txn({}), txn(),
        ("kv/put", {"key": b"absent", "ignore_value": True}),
        ("kv/put", {"key": b"absent", "ignore_lease": True}),
        ("kv/put", {"key": b"a", "value": b"v", "ignore_value": True}),
        ("kv/put", {"key": b"a", "lease": 1, "ignore_lease": True}),
        ("kv/put", {"key": b"a", "lease": 404}),
        ("kv/put", {"key": b"a", "value": bytes(REQUEST_BYTES_MAX - 1024)}),
        ("kv/put", {"key": b"a", "value": bytes(REQUEST_BYTES_MAX + 1)}),
        ("kv/range", {"key": b"a"}), ("kv/deleterange", {"key": b"a"}),
        ("kv/put", {"key": b"long" * 5000}), ("kv/deleterange", {"key": b"long" * 5000}),
        txn(put, put), txn(put, delete), txn(delete, put), txn(delete, delete),
        txn(put, failure=[put]), txn(failure=[put, put]),
        txn(put, {"request_txn": {"failure": [put]}}),
        txn({"request_txn": {"success": [put], "failure": [put]}}),
        txn(*[get] * OPERATIONS_MAX), txn(*[get] * (OPERATIONS_MAX + 1)),
        txn(compare=[compare] * OPERATIONS_MAX), txn(compare=[compare] * (OPERATIONS_MAX + 1)),
        txn({"request_txn": {"success": [get] * (OPERATIONS_MAX - 1)}}),
        txn({"request_txn": {"success": [get] * OPERATIONS_MAX}}),
        ("kv/range", {"key": b"a", "revision": 2**63 - 1}),
        ("kv/range", {**ALL_KEYS, "limit": 2**63 - 1}),
        ("kv/compaction", {"revision": 2**63 - 1}), ("kv/compaction", {"revision": -1}),
        ("lease/grant", {"ID": 9, "TTL": 9_000_000_001}),
        ("lease/grant", {"ID": 9, "TTL": 9_000_000_000}), ("lease/grant", {"ID": 9, "TTL": 60}),
        ("kv/lease/timetolive", {"ID": 9}), ("kv/lease/revoke", {"ID": 9}),
        ("lease/revoke", {"ID": 9}), ("lease/revoke", {}), ("lease/keepalive", {}),
        ("auth/authenticate", {"name": "nobody", "password": "secret"}), ("auth/enable", {}),
        ("auth/user/get", {"name": "nobody"}), ("auth/role/get", {"role": "nothing"}),
        ("maintenance/alarm", {}), ("kv/range", ALL_KEYS),
        # The last request, because the lease expires: a TTL is at least 2 s.
        ("lease/grant", {"ID": 10, "TTL": 1})]
