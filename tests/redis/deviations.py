"""What Ostraka answers otherwise than Redis 7.0, on purpose.

Each entry has a name, which docs/redis/differences.md explains, and says what it covers. The
differential test accepts nothing else.
"""

import re

NAMES = {
    "readonly": "READONLY and READWRITE choose the consistency of reads",
    "cluster-keyslot": "CLUSTER KEYSLOT and HELP work outside cluster mode",
    "setinfo": "CLIENT SETINFO is taken, as Redis 7.2 does",
    "newer-commands": "commands and options of later Redis and Valkey versions are accepted",
    "object-encoding": "OBJECT ENCODING and REFCOUNT follow from the value alone",
    "object-idletime": "OBJECT IDLETIME and OBJECT FREQ are refused",
    "scan-order": "SCAN and KEYS give keys in their bytewise order; a cursor is a position",
    "scan-in-multi": "SCAN, SUBSCRIBE and FUNCTION inside MULTI are refused",
    "element-order": "fields of hashes and members of sets come in another order",
    "random-members": "SPOP, SRANDMEMBER, HRANDFIELD and ZRANDMEMBER draw by another method",
    "mistakes": "of several mistakes in one command another one may be named",
    "score-order": "ranges by name of a sorted set with different scores",
    "sort-order": "SORT ALPHA compares bytes; members of a set that is not sorted have no order",
    "stream-trim": "XADD and XTRIM with ~ remove whole hundreds of entries",
    "stream-lag": "a group's entries-read and lag follow Redis 8.8",
    "stream-watch": "XREADGROUP, XACK and the like change the key for WATCH",
    "dump": "DUMP writes the plain form of a value",
    "hyperloglog": "PFCOUNT does not keep its estimate in the value",
    "waiting": "an element that somebody waits for is in the key until it was taken",
    "command-table": "COMMAND describes the commands that exist here, without tips",
    "config": "CONFIG knows the names that clients read",
    "info": "INFO has the fields that clients read",
    "events": "keymiss is told for strings, and consumers that are made by reading have no event",
    "client-list": "CLIENT LIST and INFO show this server's connections",
    "randomkey": "RANDOMKEY draws by another method",
    "time-of-expiry": "TTL and expiry follow log time",
    "wait": "WAIT ends when all replicas have the writes, and after five seconds",
    "slow-commands": "SLOWLOG and LATENCY count the time to the finished reply",
    "memory": "MEMORY STATS has fewer fields; USAGE counts what is stored",
    "monitor": "MONITOR shows commands before they are carried out, and shortens long ones",
    "pause": "keys expire during CLIENT PAUSE",
    "client-reply-in-multi": "CLIENT REPLY inside MULTI is refused",
    "limits": "keys up to 256 KB, members up to 1 MB, arguments up to 64 MB",
    "protocol-strictness": "a bulk string must end with CRLF, a header line with CRLF",
    "help": "HELP lists the subcommands that exist here",
    "dbsize-expired": "DBSIZE, KEYS and SCAN never count a key that has expired",
    "watch-absent": "a merge or thousands of deletions may abort EXEC for a key that stayed absent",
    "scan-cursor": "SCAN refuses cursors that no node gave",
}

# Replies that are compared without their order (element-order); how many items belong together.
UNORDERED = {
    b"hgetall": 2, b"hkeys": 1, b"hvals": 1, b"smembers": 1, b"sinter": 1, b"sunion": 1,
    b"sdiff": 1,
}

# Commands whose reply is compared by its size only (random-members).
DRAWING = {b"spop", b"srandmember", b"hrandfield", b"zrandmember"}

# Commands of which Redis looks at the keys before it reads the options (mistakes).
SEVERAL_MISTAKES = {
    b"zunion", b"zinter", b"zdiff", b"zunionstore", b"zinterstore", b"zdiffstore", b"zintercard",
    b"setrange",
}

# The estimate that a HyperLogLog keeps (hyperloglog): what stands before it, and its bytes.
KEPT_ESTIMATE = re.compile(rb"(HYLL.{4}).{8}", re.DOTALL)

# Commands whose reply is compared by its type only, with the deviation that says why.
TYPE_ONLY = {
    b"time": "time-of-expiry",
    b"dump": "dump",
    b"info": "info",
    b"client|list": "client-list",
    b"client|info": "client-list",
    b"client|id": "client-list",
    b"command": "command-table",
    b"command|count": "command-table",
    b"command|docs": "command-table",
    b"command|list": "command-table",
    b"randomkey": "randomkey",
    b"hello": "client-list",
    b"client|help": "help",
    b"command|help": "help",
    b"config|help": "help",
    b"object|help": "help",
    b"latency|doctor": "slow-commands",
    b"latency|help": "help",
    b"latency|histogram": "slow-commands",
    b"memory|doctor": "memory",
    b"memory|help": "help",
    b"memory|stats": "memory",
    b"memory|usage": "memory",
    b"slowlog|get": "slow-commands",
    b"slowlog|help": "help",
    b"slowlog|len": "slow-commands",
    b"xgroup|help": "help",
    b"xinfo|help": "help",
}

# Integer replies that depend on when the command ran, with their tolerance.
TOLERANCE = {
    b"ttl": 1,
    b"pttl": 2000,
    b"expiretime": 1,
    b"pexpiretime": 2000,
}

# Commands after which the encoding that Redis reports depends on how a value came to be.
ENCODING_HISTORY = {
    b"append", b"setrange", b"incr", b"incrby", b"decr", b"decrby", b"incrbyfloat", b"rename",
    b"renamenx", b"copy", b"getset", b"getex", b"setbit", b"bitfield", b"bitop",
}
