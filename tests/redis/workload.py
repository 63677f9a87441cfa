"""Random command sequences over every command that Ostraka implements."""

KEYS = [b"a", b"b", b"c", b"key:1", b"key:2", b""]
VALUES = [
    b"", b"0", b"1", b"-1", b"10", b"3.5", b"-0.25", b"1e3", b"007", b" 1", b"x", b"hello world",
    b"9223372036854775807", b"-9223372036854775808", b"9223372036854775808", b"\x00\xff\r\n",
    b"y" * 44, b"z" * 45, b"nan", b"inf",
]
INTEGERS = [
    b"0", b"1", b"-1", b"2", b"5", b"100", b"-100", b"9223372036854775807",
    b"-9223372036854775808", b"9223372036854775808", b"x", b"", b"01", b"+1", b" 1", b"1.5",
]
INDEXES = [b"0", b"1", b"2", b"-1", b"-2", b"5", b"-100", b"100", b"x", b"9223372036854775807"]
OFFSETS = [b"0", b"1", b"3", b"10", b"-1", b"x", b"600000000"]
FLOATS = [b"0", b"1", b"0.1", b"-0.1", b"3.0e2", b"1e-5", b"x", b"", b"nan", b"inf", b"1e400",
          b"0x1p3"]
# Either past or far away, so that the moment of the call does not matter.
RELATIVE_S = [b"1000", b"5000", b"0", b"-1", b"-1000", b"x", b"9223372036854775807"]
RELATIVE_MS = [b"1000000", b"5000000", b"0", b"-1", b"-1000", b"x", b"9223372036854775807"]
ABSOLUTE_S = [b"1", b"4102444800", b"4102444900", b"0", b"-5", b"x", b"9223372036854775807"]
ABSOLUTE_MS = [b"1", b"4102444800000", b"4102444900500", b"0", b"-5", b"x"]
PATTERNS = [b"*", b"a", b"?", b"key:*", b"[ab]", b"[^a]", b"[a-c]", b"\\a", b"*1", b"", b"[",
            b"key:[12]"]
FIELDS = [b"f", b"g", b"1", b"2", b"-7", b"", b"\x00", b"x" * 65, b"field with blanks"]
COUNTS = [b"0", b"1", b"2", b"-3", b"1000", b"-1000", b"x", b"9223372036854775807",
          b"-9223372036854775808", b"-9223372036854775807"]
# With the last one Redis would draw members until its memory is full.
DRAWN = COUNTS[:-1]
SCORES = [b"0", b"1", b"2", b"-1", b"0.1", b"0.2", b"1e20", b"3.0e2", b"inf", b"-inf", b"0x10",
          b"1e-320", b"12345678901234567"]
BAD_SCORES = [b"x", b"", b"nan", b" 1", b"1e400"]
BOUNDS = SCORES + [b"(0", b"(1", b"(0.1", b"(inf", b"-inf", b"+inf", b"(2"] * 2 + [
    b"x", b"", b"(", b"nan"]
# Nothing makes -0 of these, which Redis keeps in large sets only.
WEIGHTS = [b"1", b"2", b"0.5", b"inf", b"x"]
NAMED = b"by name"  # a sorted set whose scores are equal
NAME_BOUNDS = [b"-", b"+", b"[1", b"(1", b"[f", b"(g", b"(", b"[", b"[x", b"(\x00"] * 2 + [
    b"f", b""]
# Redis counts from the end with the negative of the number, which the smallest one does not have.
MATCHES = [b"0", b"1", b"2", b"-1", b"-2", b"100", b"x"]
TIMEOUTS = [b"0.001", b"0.002", b"0.001", b"-1", b"x"]
BITS = [b"0", b"1", b"5", b"7", b"8", b"17", b"100", b"4294967296", b"-1", b"x"]
FIELD_TYPES = [b"u8", b"i8", b"u1", b"i4", b"u13", b"i64", b"u63"] * 2 + [
    b"u64", b"i65", b"u0", b"x8", b"u"]
COUNTED = [b"counted:1", b"counted:2", b"counted:3"]  # HyperLogLogs
# Members of these sorted sets keep to places of their own: at equal distances Redis has no order.
GEO = [b"geo", b"geo", b"geo:2", b"a"]
PLACES = {b"Palermo": (b"13.361389", b"38.115556"), b"Catania": (b"15.087269", b"37.502669"),
          b"Roma": (b"12.496366", b"41.902782"), b"Oslo": (b"10.752245", b"59.913869"),
          b"Sydney": (b"151.209296", b"-33.86882"), b"Suva": (b"178.441895", b"-18.141600"),
          b"Apia": (b"-171.766", b"-13.833"), b"Quito": (b"-78.467838", b"-0.180653"),
          b"edge": (b"180", b"85.05112878"), b"": (b"0", b"0")}
UNITS = [b"m", b"km", b"KM", b"ft", b"mi", b"km", b"km"]
DUMPS = [b"\x00\xc0\n\n\x00n\x9fWE\x0e\xaec\xbb"] * 3 + [b"", b"damaged value"]
SIDES = [b"LEFT", b"right", b"LEFT", b"RIGHT", b"up"]
DATABASES = [b"0", b"1", b"2", b"15", b"16", b"-1", b"x"]


class Workload:
    def __init__(self, random):
        self.random = random
        self.favoured = []  # names of commands that make up half of those drawn
        # Most commands would find nothing in a database that only chance has filled.
        self.first = self.filling() if random.random() < 0.7 else []

    def filling(self):
        """Commands that give the keys values, mostly of one type."""
        kinds = [lambda: [b"SET", self.pick(VALUES)], lambda: [b"RPUSH", *FIELDS, *self.items()],
                 lambda: [b"HSET", *(w for field in FIELDS for w in (field, self.pick(VALUES)))],
                 lambda: [b"SADD", *self.fields(), *self.fields()],
                 lambda: [b"ZADD", *self.scored(), *self.scored()]]
        kinds += [self.pick(kinds)] * 10
        values = [self.pick(kinds)() for _ in KEYS]
        return [[words[0], key] + words[1:] for key, words in zip(KEYS, values)] + [
            [b"EXPIREAT", self.key(), b"4102444850"], [b"DEL", self.key()],
            [b"ZADD", NAMED] + [word for field in FIELDS for word in (b"0", field)],
            [b"GEOADD", b"geo"] + [w for name, place in PLACES.items() for w in (*place, name)]]

    def pick(self, values):
        return self.random.choice(values)

    def key(self):
        return self.pick(KEYS)

    def keys(self):
        return [self.key() for _ in range(self.random.randint(1, 3))]

    def pairs(self):
        words = []
        for _ in range(self.random.randint(1, 3)):
            words += [self.key(), self.pick(VALUES)]
        if self.random.random() < 0.05:
            words.pop()
        return words

    def fields(self):
        if self.random.random() < 0.05:  # large enough to be kept in another way
            first = self.random.choice([0, 100])
            return [b"%d" % i for i in range(first, first + self.random.choice([100, 500]))]
        return [self.pick(FIELDS) for _ in range(self.random.randint(1, 4))]

    def items(self):
        if self.random.random() < 0.05:  # large enough to be kept in another way
            return [b"%d" % (i % 20) for i in range(self.random.choice([100, 500]))]
        return [self.pick(FIELDS) for _ in range(self.random.randint(1, 4))]

    def field_values(self):
        words = [word for field in self.fields() for word in (field, self.pick(VALUES))]
        return words[:-1] if self.random.random() < 0.05 else words

    def score(self):
        return self.pick(BAD_SCORES if self.random.random() < 0.03 else SCORES)

    def scored(self):
        words = [word for field in self.fields() for word in (self.score(), field)]
        if len(words) > 20:  # one bad score would refuse them all
            words[::2] = [self.pick(SCORES) for _ in words[::2]]
        return words[:-1] if self.random.random() < 0.05 else words

    def zadd(self):
        if self.random.random() < 0.2:
            return [NAMED] + [word for field in self.fields() for word in (b"0", field)]
        flags = self.some([b"NX"], [b"xx"], [b"GT"], [b"lt"], [b"CH"], [b"INCR"]) \
            if self.random.random() < 0.4 else []
        return [self.key()] + flags + self.scored()

    def limit(self):
        return [b"LIMIT", self.pick([b"0", b"1", b"3", b"-1", b"x"]),
                self.pick([b"-1", b"0", b"1", b"10", b"-5"])]

    def zrange(self):
        kind = self.random.random()
        if kind < 0.4:
            return [self.key(), self.pick(INDEXES), self.pick(INDEXES)] + self.some(
                [b"REV"], [b"WithScores"], [b"nope"])
        if kind < 0.7:
            return [self.key(), self.pick(BOUNDS), self.pick(BOUNDS), b"BYSCORE"] + self.some(
                [b"REV"], [b"WITHSCORES"], self.limit())
        return [NAMED, self.pick(NAME_BOUNDS), self.pick(NAME_BOUNDS), b"bylex"] + self.some(
            [b"rev"], [b"WITHSCORES"], self.limit())

    def by_score(self):
        return [self.key(), self.pick(BOUNDS), self.pick(BOUNDS)]

    def by_name(self):
        return [NAMED, self.pick(NAME_BOUNDS), self.pick(NAME_BOUNDS)]

    def counted_keys(self):
        keys = self.keys()
        right = b"%d" % len(keys)
        return [self.pick([right] * 12 + [b"0", b"9", b"x"])] + keys

    def combined(self):
        keys = self.counted_keys()
        return keys + self.some([b"WEIGHTS"] + [self.pick(WEIGHTS) for _ in keys[1:]],
                                [b"AGGREGATE", self.pick([b"SUM", b"min", b"MAX", b"x"])])

    def scan_options(self):
        return self.some([b"MATCH", self.pick(PATTERNS)],
                         [b"COUNT", self.pick([b"10", b"1000", b"0", b"x"])], [b"nope"])

    def bit_range(self):
        return [self.pick(INDEXES), self.pick(INDEXES)] + self.pick(
            [[], [], [b"BIT"], [b"bit"], [b"BYTE"], [b"nope"]])

    def bit_fields(self, only_reads):
        words = []
        for _ in range(self.random.randint(0, 3)):
            place = [self.pick(FIELD_TYPES), self.pick([b"", b"#"]) + self.pick(BITS)]
            if only_reads or self.random.random() < 0.3:
                words += [self.case(b"GET")] + place
                continue
            if self.random.random() < 0.4:
                words += [b"OVERFLOW", self.pick([b"WRAP", b"sat", b"FAIL", b"FAIL", b"x"])]
            words += [self.case(self.pick([b"SET", b"INCRBY"]))] + place + [self.pick(INTEGERS)]
        return words

    def elements(self):
        if self.random.random() < 0.2:  # enough to be kept in another way
            first = self.random.randrange(10000)
            return [b"%d" % i for i in range(first, first + self.random.choice([100, 2000]))]
        return [self.pick(VALUES) for _ in range(self.random.randint(0, 4))]

    def geoadd(self):
        words = self.some([b"NX"], [b"xx"], [b"CH"]) if self.random.random() < 0.3 else []
        for _ in range(self.random.randint(1, 4)):
            member = self.pick(list(PLACES))
            words += [*PLACES[member], member]
        if self.random.random() < 0.05:
            words[-3:-1] = self.pick([[b"200", b"1"], [b"x", b"1"], [b"1", b"-86"], [b"1", b""]])
        return [self.pick(GEO)] + words

    def radius(self):
        return [self.pick([b"100", b"300", b"1000", b"5000", b"20000", b"0", b"0.5", b"1e9"] * 3 +
                          [b"-1", b"x"]), self.pick(UNITS * 3 + [b"nm"])]

    def place(self):
        return self.pick([[b"15", b"37"]] * 2 + [list(p) for p in PLACES.values()] +
                         [[b"181", b"0"], [b"x", b"0"]])

    def geo_options(self, *stores):
        return self.pick([[b"ASC"], [b"desc"], [b"ASC"], []]) + self.some(
            [b"WITHDIST"], [b"withcoord"], [b"WITHHASH"],
            [b"COUNT", self.pick([b"1", b"2", b"10", b"0", b"x"])],
            *[s for s in stores if self.random.random() < 0.5],
            *[s for s in ([b"ANY"], [b"nope"]) if self.random.random() < 0.2])

    def geosearch(self, *stores):
        center = self.pick([[b"FROMMEMBER", self.pick(list(PLACES))],
                            [b"fromlonlat"] + self.place()])
        shape = self.pick([[b"BYRADIUS"] + self.radius(),
                           [b"bybox"] + self.radius()[:1] + self.radius()])
        words = center + shape + self.geo_options(*stores)
        if self.random.random() < 0.05:
            words = words[self.random.randint(1, 4):] + [b"ASC"] * 4
        return words

    def sort_options(self):
        # Without an order of its own a set would come in another one.
        by = self.pick([[], [], [], [b"BY", b"key:*"], [b"BY", b"*->f"], [b"by", b"none:*"]])
        alpha = [] if by else self.pick([[], [b"ALPHA"]])  # equal texts have no order
        return by + alpha + self.some(
            [b"DESC"], [b"asc"], [b"GET", b"#"],
            [b"GET", self.pick([b"key:*", b"*", b"none", b"*->f", b"*->"])],
            [b"LIMIT", self.pick([b"0", b"1", b"-1", b"x"]), self.pick([b"2", b"-1", b"0", b"10"])])

    def some(self, *options):
        """Each option (a list of words) with a small probability, in random order."""
        chosen = [o for o in options if self.random.random() < 0.3]
        self.random.shuffle(chosen)
        return [word for option in chosen for word in option]

    def case(self, word):
        return self.pick([word.upper(), word.lower()])

    def expiry_options(self):
        # Redis counts a key that was set with a past time until something looks at it.
        absolute_s = [t for t in ABSOLUTE_S if t != b"1"]
        absolute_ms = [t for t in ABSOLUTE_MS if t != b"1"]
        return self.some(
            [self.case(b"EX"), self.pick(RELATIVE_S)], [b"PX", self.pick(RELATIVE_MS)],
            [b"EXAT", self.pick(absolute_s)], [b"pxat", self.pick(absolute_ms)])

    def generators(self):
        k, v, pick = self.key, lambda: self.pick(VALUES), self.pick
        expire_flags = lambda: self.some([b"NX"], [b"xx"], [b"GT"], [b"LT"], [b"no"])
        return {
            # strings
            "get": lambda: [pick(KEYS * 4 + COUNTED)],
            "set": lambda: [k(), v()] + self.some([b"NX"], [b"xx"], [b"GET"], [b"KEEPTTL"]) +
                   self.expiry_options(),
            "setnx": lambda: [k(), v()],
            "setex": lambda: [k(), pick(RELATIVE_S), v()],
            "psetex": lambda: [k(), pick(RELATIVE_MS), v()],
            "getset": lambda: [k(), v()],
            "getdel": lambda: [k()],
            "getex": lambda: [k()] + self.expiry_options() + self.some([b"PERSIST"]),
            "mget": self.keys,
            "mset": self.pairs,
            "msetnx": self.pairs,
            "lcs": lambda: [k(), k()] + self.some(
                [b"LEN"], [b"idx"], [b"WITHMATCHLEN"], [b"MINMATCHLEN", pick(COUNTS)]),
            "incr": lambda: [k()],
            "decr": lambda: [k()],
            "incrby": lambda: [k(), pick(INTEGERS)],
            "decrby": lambda: [k(), pick(INTEGERS)],
            "incrbyfloat": lambda: [k(), pick(FLOATS)],
            "append": lambda: [k(), v()],
            "strlen": lambda: [k()],
            "getrange": lambda: [k(), pick(INDEXES), pick(INDEXES)],
            "substr": lambda: [k(), pick(INDEXES), pick(INDEXES)],
            "setrange": lambda: [k(), pick(OFFSETS), v()],
            # bits
            "setbit": lambda: [k(), pick(BITS), pick([b"0", b"1", b"1", b"2", b"x"])],
            "getbit": lambda: [k(), pick(BITS)],
            "bitcount": lambda: [k()] + pick([[], self.bit_range(), [pick(INDEXES)]]),
            "bitpos": lambda: [k(), pick([b"0", b"1", b"1", b"2", b"x"])] + pick(
                [[], [pick(INDEXES)], self.bit_range()]),
            "bitop": lambda: [pick([b"AND", b"or", b"XOR", b"NOT", b"x"]), k()] + self.keys(),
            "bitfield": lambda: [k()] + self.bit_fields(False),
            "bitfield_ro": lambda: [k()] + self.bit_fields(self.random.random() < 0.9),
            # hyperloglogs
            "pfadd": lambda: [pick(COUNTED * 3 + [k()])] + self.elements(),
            "pfcount": lambda: pick([[pick(COUNTED)], COUNTED, [pick(COUNTED), b"none"]]),
            "pfmerge": lambda: [pick(COUNTED), pick(COUNTED * 3 + [k()])],
            # places
            "geoadd": self.geoadd,
            "geopos": lambda: [pick(GEO)] + self.random.sample(list(PLACES), 3),
            "geohash": lambda: [pick(GEO)] + self.random.sample(list(PLACES), 3),
            "geodist": lambda: [pick(GEO)] + self.random.sample(list(PLACES), 2) + self.some(
                [pick(UNITS + [b"x"])]),
            "geosearch": lambda: [pick(GEO)] + self.geosearch(),
            "geosearchstore": lambda: [b"geo:stored", pick(GEO)] + self.geosearch([b"STOREDIST"]),
            "georadius": lambda: [pick(GEO)] + self.place() + self.radius() + self.geo_options(
                [b"STORE", b"geo:stored"], [b"storedist", b"geo:stored"]),
            "georadius_ro": lambda: [pick(GEO)] + self.place() + self.radius() + self.geo_options(),
            "georadiusbymember": lambda: [pick(GEO), pick(list(PLACES))] + self.radius() +
                                 self.geo_options([b"STORE", b"geo:stored"]),
            "georadiusbymember_ro": lambda: [pick(GEO), pick(list(PLACES))] + self.radius() +
                                    self.geo_options(),
            # hashes
            "hset": lambda: [k()] + self.field_values(),
            "hmset": lambda: [k()] + self.field_values(),
            "hsetnx": lambda: [k(), pick(FIELDS), v()],
            "hget": lambda: [k(), pick(FIELDS)],
            "hmget": lambda: [k()] + self.fields(),
            "hgetall": lambda: [k()],
            "hkeys": lambda: [k()],
            "hvals": lambda: [k()],
            "hlen": lambda: [k()],
            "hstrlen": lambda: [k(), pick(FIELDS)],
            "hdel": lambda: [k()] + self.fields(),
            "hexists": lambda: [k(), pick(FIELDS)],
            "hincrby": lambda: [k(), pick(FIELDS), pick(INTEGERS)],
            "hincrbyfloat": lambda: [k(), pick(FIELDS), pick(FLOATS)],
            "hrandfield": lambda: [k()] + pick([[], [pick(DRAWN)], [pick(DRAWN), b"WithValues"],
                                                [pick(DRAWN), b"nope"]]),
            "hscan": lambda: [k(), pick([b"0", b"0", b"x"])] + self.scan_options(),
            # lists
            "lpush": lambda: [k()] + self.items(),
            "rpush": lambda: [k()] + self.items(),
            "lpushx": lambda: [k()] + self.items(),
            "rpushx": lambda: [k()] + self.items(),
            "lpop": lambda: [k()] + pick([[], [], [pick(COUNTS)], [pick(COUNTS), b"nope"]]),
            "rpop": lambda: [k()] + pick([[], [], [pick(COUNTS)], [pick(COUNTS), b"nope"]]),
            "llen": lambda: [k()],
            "lrange": lambda: [k(), pick(INDEXES), pick(INDEXES)],
            "lindex": lambda: [k(), pick(INDEXES)],
            "lset": lambda: [k(), pick(INDEXES), pick(FIELDS)],
            "ltrim": lambda: [k(), pick(INDEXES), pick(INDEXES)],
            "lrem": lambda: [k(), pick(MATCHES), pick(FIELDS)],
            "linsert": lambda: [k(), pick([b"BEFORE", b"after", b"nope"]), pick(FIELDS),
                                pick(FIELDS)],
            "lpos": lambda: [k(), pick(FIELDS)] + self.some(
                [b"RANK", pick(MATCHES)], [b"COUNT", pick(MATCHES)], [b"MAXLEN", pick(MATCHES)],
                [b"nope"]),
            "lmove": lambda: [k(), k(), pick(SIDES), pick(SIDES)],
            "rpoplpush": lambda: [k(), k()],
            "lmpop": lambda: [pick([b"1", b"2", b"2", b"0", b"9", b"x"])] + self.keys() +
                     [pick(SIDES)] + self.some([b"COUNT", pick(COUNTS)], [b"nope"]),
            # waits: never for long
            "blpop": lambda: self.keys() + [pick(TIMEOUTS)],
            "brpop": lambda: self.keys() + [pick(TIMEOUTS)],
            "blmove": lambda: [k(), k(), pick(SIDES), pick(SIDES), pick(TIMEOUTS)],
            "brpoplpush": lambda: [k(), k(), pick(TIMEOUTS)],
            "blmpop": lambda: [pick(TIMEOUTS), pick([b"1", b"2", b"2", b"0", b"9", b"x"])] +
                      self.keys() + [pick(SIDES)] + self.some([b"COUNT", pick(COUNTS)], [b"nope"]),
            "bzpopmin": lambda: self.keys() + [pick(TIMEOUTS)],
            "bzpopmax": lambda: self.keys() + [pick(TIMEOUTS)],
            "bzmpop": lambda: [pick(TIMEOUTS)] + self.counted_keys() +
                      [pick([b"MIN", b"max", b"x"])] + self.some(
                          [b"COUNT", pick([b"1", b"3", b"0", b"x"])], [b"nope"]),
            # sets
            "sadd": lambda: [k()] + self.fields(),
            "srem": lambda: [k()] + self.fields(),
            "sismember": lambda: [k(), pick(FIELDS)],
            "smismember": lambda: [k()] + self.fields(),
            "smembers": lambda: [k()],
            "scard": lambda: [k()],
            "spop": lambda: [k()] + pick([[], [pick(COUNTS)], [pick(COUNTS), b"nope"]]),
            "srandmember": lambda: [k()] + pick([[], [pick(DRAWN)], [pick(DRAWN), b"nope"]]),
            "smove": lambda: [k(), k(), pick(FIELDS)],
            "sinter": self.keys,
            "sunion": self.keys,
            "sdiff": self.keys,
            "sinterstore": lambda: [k()] + self.keys(),
            "sunionstore": lambda: [k()] + self.keys(),
            "sdiffstore": lambda: [k()] + self.keys(),
            "sintercard": lambda: [pick([b"1", b"2", b"2", b"0", b"9", b"x"])] + self.keys() +
                          self.some([b"LIMIT", pick([b"0", b"1", b"-1", b"x"])], [b"nope"]),
            "sscan": lambda: [k(), pick([b"0", b"0", b"x"])] + self.scan_options(),
            # sorted sets
            "zadd": self.zadd,
            "zincrby": lambda: [k(), self.score(), pick(FIELDS)],
            "zscore": lambda: [k(), pick(FIELDS)],
            "zmscore": lambda: [k()] + self.fields(),
            "zcard": lambda: [k()],
            "zrem": lambda: [pick([k(), NAMED])] + self.fields(),
            "zrange": self.zrange,
            "zrangestore": lambda: [k()] + self.zrange(),
            "zrevrange": lambda: [k(), pick(INDEXES), pick(INDEXES)] + self.some([b"WITHSCORES"]),
            "zrangebyscore": lambda: self.by_score() + self.some([b"WITHSCORES"], self.limit()),
            "zrevrangebyscore": lambda: self.by_score() + self.some([b"WITHSCORES"], self.limit()),
            "zrangebylex": lambda: self.by_name() + self.some(self.limit()),
            "zrevrangebylex": lambda: self.by_name() + self.some(self.limit()),
            "zrank": lambda: [k(), pick(FIELDS)],
            "zrevrank": lambda: [k(), pick(FIELDS)],
            "zcount": self.by_score,
            "zlexcount": self.by_name,
            "zpopmin": lambda: [k()] + self.some([pick(COUNTS)]),
            "zpopmax": lambda: [k()] + self.some([pick(COUNTS)]),
            "zremrangebyrank": lambda: [k(), pick(INDEXES), pick(INDEXES)],
            "zremrangebyscore": self.by_score,
            "zremrangebylex": self.by_name,
            "zscan": lambda: [k(), pick([b"0", b"0", b"x"])] + self.scan_options(),
            "zrandmember": lambda: [k()] + pick([[], [pick(DRAWN)], [pick(DRAWN), b"WithScores"],
                                                 [pick(DRAWN), b"nope"]]),
            "zunion": lambda: self.combined() + self.some([b"WITHSCORES"]),
            "zinter": lambda: self.combined() + self.some([b"WITHSCORES"]),
            "zdiff": lambda: self.counted_keys() + self.some([b"WITHSCORES"], [b"nope"]),
            "zunionstore": lambda: [k()] + self.combined(),
            "zinterstore": lambda: [k()] + self.combined(),
            "zdiffstore": lambda: [k()] + self.counted_keys(),
            "zintercard": lambda: self.counted_keys() + self.some(
                [b"LIMIT", pick([b"0", b"1", b"-1", b"x"])], [b"nope"]),
            "zmpop": lambda: self.counted_keys() + [pick([b"MIN", b"max", b"x"])] + self.some(
                [b"COUNT", pick([b"1", b"3", b"0", b"x"])], [b"nope"]),
            # keys
            "del": self.keys,
            "unlink": self.keys,
            "exists": self.keys,
            "touch": self.keys,
            "type": lambda: [k()],
            "keys": lambda: [pick(PATTERNS)],
            "randomkey": lambda: [],
            "move": lambda: [k(), pick(DATABASES)],
            "dump": lambda: [k()],
            "restore": lambda: [k(), pick([b"0", b"0", b"1000000", b"-1", b"x"]), pick(DUMPS)] +
                       self.some([b"REPLACE"], [b"absttl"], [b"FREQ", pick([b"5", b"256", b"x"])]),
            "restore-asking": lambda: [k(), b"0", pick(DUMPS)] + self.some([b"REPLACE"]),
            "sort": lambda: [k()] + self.sort_options() + self.some([b"STORE", k()]),
            "sort_ro": lambda: [k()] + self.sort_options(),
            "rename": lambda: [k(), k()],
            "renamenx": lambda: [k(), k()],
            "copy": lambda: [k(), k()] + self.some([b"DB", pick(DATABASES)], [b"REPLACE"]),
            "expire": lambda: [k(), pick(RELATIVE_S)] + expire_flags(),
            "pexpire": lambda: [k(), pick(RELATIVE_MS)] + expire_flags(),
            "expireat": lambda: [k(), pick(ABSOLUTE_S)] + expire_flags(),
            "pexpireat": lambda: [k(), pick(ABSOLUTE_MS)] + expire_flags(),
            "expiretime": lambda: [k()],
            "pexpiretime": lambda: [k()],
            "persist": lambda: [k()],
            "ttl": lambda: [k()],
            "pttl": lambda: [k()],
            "object": lambda: [
                pick([b"ENCODING", b"refcount", b"IDLETIME", b"FREQ", b"nope"]), k()],
            "scan": lambda: [pick([b"0", b"0", b"x"])] + self.some(
                [b"MATCH", pick(PATTERNS)], [b"COUNT", pick([b"100", b"1000", b"0", b"x"])],
                [b"TYPE", pick([b"string", b"STRING", b"hash", b"list", b"set", b"zset",
                                b"x"])],
                [b"nope"]),
            # connection and server
            "ping": lambda: self.some([b"hello"], [b"again"]),
            "echo": lambda: [v()],
            "select": lambda: [pick(DATABASES)],
            "dbsize": lambda: [],
            "flushdb": lambda: self.some([b"ASYNC"], [b"nope"]),
            "flushall": lambda: self.some([b"SYNC"]),
            "time": lambda: [],
            "role": lambda: [],
            "info": lambda: self.some([b"server"], [b"nope"]),
            "hello": lambda: self.some([pick([b"2", b"3", b"4", b"x"])], [b"SETNAME", b"me"]),
            "auth": lambda: [pick([b"x", b"default"])] + self.some([b"y"], [b"z"]),
            "reset": lambda: [],
            "client": lambda: pick([
                [b"ID"], [b"GETNAME"], [b"SETNAME", pick([b"me", b"", b"a b", b"\n"])],
                [b"INFO"], [b"LIST"], [b"LIST", b"TYPE", pick([b"normal", b"x", b"pubsub"])],
                [b"LIST", b"ID", pick([b"1", b"x", b"0"])], [b"LIST", b"x"],
                [b"UNBLOCK", pick([b"999999", b"x"])] + self.some([b"ERROR"], [b"x"]),
                [b"NO-EVICT", pick([b"ON", b"off", b"x"])],
                # Nobody whom the test needs.
                [b"KILL", pick([b"1.2.3.4:5", b""])],
                [b"KILL"] + pick([
                    [b"ID", pick([b"999999", b"0", b"x"])], [b"TYPE", pick([b"master", b"x"])],
                    [b"USER", b"x"], [b"ADDR", b"1.2.3.4:5", b"skipme", pick([b"no", b"x"])],
                    [b"LADDR", b"1.2.3.4:5", b"USER", b"default"], [b"TYPE", b"x", b"ID"],
                    [b"nope", b"x"]]),
                [b"PAUSE", pick([b"0", b"-1", b"x"])] + self.some([b"WRITE"], [b"all"], [b"x"]),
                [b"UNPAUSE"], [b"REPLY", pick([b"ON", b"x"])], [b"nope"]]),
            "config": lambda: pick([
                [b"GET", b"databases"], [b"GET", b"MAXMEMORY"], [b"GET", b"nope"],
                [b"SET", b"nope", b"1"], [b"SET", b"maxmemory"], [b"RESETSTAT"],
                [b"SET", b"timeout", b"0"], [b"nope"], [b"GET", b"timeout", b"maxmemory"],
                [b"GET", b"slowlog-log-slower-than"], [b"GET", b"slowlog-max-len"],
                [b"GET", b"latency-monitor-threshold"]]),
            "command": lambda: pick([
                [], [b"COUNT"], [b"DOCS", b"get"], [b"INFO", b"get", b"nope"], [b"LIST"],
                [b"GETKEYS", b"mset", b"a", b"1", b"b", b"2"], [b"GETKEYS", b"get", b"a"],
                [b"GETKEYS", b"sintercard", pick([b"2", b"9", b"x"]), b"a", b"b"],
                [b"INFO", b"hset", b"spop", b"sintercard", b"hrandfield", b"smove"],
                [b"INFO", b"zadd", b"zrange", b"zunionstore", b"zunion", b"zmpop", b"zrangestore"],
                [b"GETKEYS", b"zunionstore", b"d", pick([b"2", b"9", b"x"]), b"a", b"b"],
                [b"INFO", b"lpush", b"rpop", b"lmpop", b"lpos", b"lmove", b"linsert", b"lset"],
                [b"INFO", b"blpop", b"brpop", b"blmove", b"blmpop", b"bzpopmin", b"bzmpop"],
                [b"INFO", b"slowlog|get", b"slowlog|len", b"slowlog|reset", b"latency|latest",
                 b"latency|history", b"latency|reset", b"latency|doctor", b"latency|histogram",
                 b"monitor", b"memory|stats", b"memory|doctor", b"memory|usage", b"role",
                 b"swapdb"],
                [b"INFO", b"client|kill", b"client|pause", b"client|reply", b"client|unpause"],
                [b"GETKEYS", b"blmpop", b"0", pick([b"2", b"9", b"x"]), b"a", b"b", b"LEFT"],
                [b"GETKEYS", b"blpop", b"a", b"b", b"0"],
                [b"INFO", b"setbit", b"getbit", b"bitcount", b"bitpos", b"bitop", b"bitfield",
                 b"bitfield_ro", b"pfadd", b"pfcount", b"pfmerge"],
                [b"INFO", b"geoadd", b"geodist", b"geohash", b"geopos", b"georadius",
                 b"georadius_ro", b"georadiusbymember", b"georadiusbymember_ro", b"geosearch",
                 b"geosearchstore"],
                [b"INFO", b"sort", b"sort_ro", b"lcs", b"move", b"dump", b"restore"],
                [b"GETKEYS", b"sort", b"a", b"GET", b"store", b"STORE", b"b"],
                [b"GETKEYS", b"georadius", b"a", b"1", b"1", b"1", b"m", b"STORE", b"b"],
                [b"GETKEYS", b"nope", b"a"], [b"GETKEYS", b"ping", b"a"],
                [b"GETKEYS", b"get", b"a", b"b"],
                [b"LIST", b"FILTERBY", b"nope", b"x"], [b"nope"]]),
            "slowlog": lambda: pick([
                [b"GET"], [b"GET", pick([b"0", b"5", b"-1", b"-2", b"x"])], [b"GET", b"1", b"2"],
                [b"LEN"], [b"RESET"], [b"HELP"], [b"nope"]]),
            "latency": lambda: pick([
                [b"LATEST"], [b"HISTORY", b"nope"], [b"RESET"], [b"RESET", b"nope"], [b"HELP"],
                [b"DOCTOR"], [b"HISTOGRAM"], [b"HISTOGRAM", b"nope"], [b"nope"]]),
            "memory": lambda: pick([
                [b"STATS"], [b"DOCTOR"], [b"HELP"], [b"nope"], [b"USAGE", k()],
                [b"usage", k(), b"SAMPLES", pick([b"0", b"5", b"-1", b"x"])],
                [b"USAGE", k(), b"nope"]]),
            "swapdb": lambda: [pick(DATABASES), pick(DATABASES)],
            "asking": lambda: [],
            "cluster": lambda: pick([
                [b"SLOTS"], [b"shards"], [b"NODES"], [b"MYID"], [b"INFO"], [b"KEYSLOT", k()],
                [b"COUNT-FAILURE-REPORTS", b"x"], [b"nope"], [b"SLOTS", b"x"]]),
            "wait": lambda: [pick([b"0", b"x"]), pick([b"0", b"1", b"x", b"-1"])],
            # transactions
            "multi": lambda: [],
            "exec": lambda: [],
            "discard": lambda: [],
            "watch": self.keys,
            "unwatch": lambda: [],
            # not there
            "nope": lambda: self.some([b"a"], [b"b c"]),
            "": lambda: [],
        }

    WEIGHTS = {
        "set": 6, "get": 3, "multi": 4, "exec": 6, "watch": 3, "mset": 2, "append": 2, "incr": 2,
        "reset": 0.2, "flushall": 0.2, "flushdb": 0.3, "hello": 0.3, "select": 0.7, "command": 0.3,
        "info": 0.2, "auth": 0.3, "discard": 0.5, "client": 0.5, "config": 0.3,
        "cluster": 0.3, "asking": 0.2, "hset": 4, "sadd": 5, "sunionstore": 2,
        "setbit": 3, "bitfield": 3, "bitop": 2, "pfadd": 3, "geoadd": 6, "geosearch": 3,
        "pfcount": 2, "rpush": 5, "lpush": 2, "zadd": 8, "zrange": 3, "zunionstore": 2,
        "slowlog": 0.3, "latency": 0.3,
    }

    def command(self):
        if self.first:
            return self.first.pop(0)
        table = self.generators()
        names = list(table)
        weights = [self.WEIGHTS.get(name, 1) for name in names]
        name = self.random.choices(names, weights)[0]
        favoured = [each for each in self.favoured if each in table]
        if favoured and self.random.random() < 0.5:
            name = self.pick(favoured)
        words = [self.case(name.encode())] + table[name]()
        if self.random.random() < 0.02:
            words = words[: max(1, len(words) - 1)]
        # They wait for as long as the last word says.
        waits = name in ("blpop", "brpop", "blmove", "brpoplpush", "bzpopmin", "bzpopmax")
        if self.random.random() < 0.02 and not waits:
            words = words + [self.pick(VALUES)]
        return words
