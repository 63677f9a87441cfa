"""A copy of a keyspace of strings and lists, built from the lines of `ostraka changes`."""

import base64


def stored(line, field):
    """The bytes of a field, or None without it."""
    if field not in line:
        return None
    return decoded(line[field], f"{field}_encoding" in line)


def decoded(text, is_base64):
    return base64.b64decode(text) if is_base64 else text.encode()


def position(change_id):
    return tuple(map(int, change_id.split("-")))


class Copy:
    """Compares each old value with its own, so a missing or repeated change fails at once."""

    def __init__(self):
        self.data = {}
        self.cursor = None  # until the initial keys are complete

    def apply(self, line):
        op, key = line["op"], stored(line, "key")
        assert (op in ("read", "initial_end")) == (self.cursor is None), line
        if op == "read":
            self.add_initial(key, line)
            return
        assert not self.cursor or position(line["id"]) > position(self.cursor), (self.cursor, line)
        if op == "element":
            self.change_item(self.data.setdefault(key, []), line)
        elif op == "patch":
            self.patch(key, line)
        elif op != "initial_end":
            assert op in ("put", "remove"), line
            had = self.data.pop(key, None)
            if line["type"] == "string" and "old_omitted" not in line:
                assert had == stored(line, "old"), f"the copy has {had!r:.80} at {line!r:.300}"
            if op == "put":
                self.data[key] = stored(line, "new")
        self.cursor = line["id"]

    def add_initial(self, key, line):
        assert "id" not in line and "last" not in line, line
        assert (key in self.data) == (line.get("chunk", 0) > 0), line
        if line["type"] == "string":
            self.data[key] = self.data.get(key, b"") + stored(line, "value")
        else:
            self.data.setdefault(key, []).extend(
                decoded(item, "value_encoding" in line) for item in line["value"])

    def patch(self, key, line):
        had, new = self.data[key], stored(line, "new")
        start, end = line["offset"], line["offset"] + len(new)
        assert "old_omitted" in line or had[start:end] == stored(line, "old"), line
        self.data[key] = had[:start].ljust(start, b"\0") + new + had[end:]

    @staticmethod
    def change_item(items, line):
        index = line["index"]
        assert index <= len(items), line
        if "old" in line:
            assert items.pop(index) == stored(line, "old"), line
        if "new" in line:
            items.insert(index, stored(line, "new"))

    def differences(self, client):
        """Some keys that differ in the client's database. Raises RedisError or OSError."""
        return differences(self.data, strings_and_lists(client))


def strings_and_lists(client):
    """The values in the client's database. Raises RedisError or OSError."""
    found = {}
    for kind, read in (("string", lambda key: ("GET", key)),
                       ("list", lambda key: ("LRANGE", key, 0, -1))):
        cursor = None
        while cursor != b"0":
            cursor, keys = client.call("SCAN", cursor or 0, "COUNT", 200, "TYPE", kind)
            found.update(zip(keys, client.pipeline([read(key) for key in keys])))
    return found


def differences(copy, original):
    return [f"{key}: {copy.get(key)!r:.80} instead of {original.get(key)!r:.80}"
            for key in sorted({*original, *copy}) if original.get(key) != copy.get(key)][:5]
