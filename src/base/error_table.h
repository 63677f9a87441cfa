// The table of all error codes. A row has a name, a stable number (never reused), a certainty, a
// retry class, the prefix of its Redis reply, and a text.
//
// Certainty: `definite` means that the operation did not take effect; `indefinite` means that it
// may have.
// Retry:
//   retry       the same request may succeed later;
//   idempotent  likewise, but only an idempotent request may be repeated;
//   client      the node reports the error without retrying, and its client should retry;
//   final       the same request will fail again.
#pragma once

// X(name, number, certainty, retry, prefix, text)
#define OSTRAKA_ERROR_TABLE(X)                                                                     \
  X(invalid_argument, 1, definite, final, ERR, "invalid argument")                                 \
  X(not_found, 2, definite, final, ERR, "not found")                                               \
  X(already_exists, 3, definite, final, ERR, "already exists")                                     \
  X(too_large, 4, definite, final, ERR, "a documented size limit was exceeded")                    \
  X(unsupported, 5, definite, final, ERR, "not supported by this version")                         \
  X(permission_denied, 6, definite, final, ERR, "permission denied")                               \
  X(busy, 10, definite, retry, BUSY, "a bounded queue is full, try again later")                   \
  X(not_leader, 11, definite, retry, NOLEADER, "this node does not lead the shard")                \
  X(no_leader, 12, definite, retry, NOLEADER, "the shard has no leader at the moment")             \
  X(no_quorum, 13, definite, retry, NOQUORUM, "a quorum of replicas cannot be reached")            \
  X(unknown_outcome, 14, indefinite, idempotent, UNKNOWN,                                          \
    "the outcome is unknown: it may or may not be done")                                           \
  X(deadline_exceeded, 15, indefinite, retry, UNKNOWN,                                             \
    "the deadline passed before an answer came")                                                   \
  X(session_expired, 16, definite, idempotent, ERR, "the session has expired")                     \
  X(sequence_gap, 17, definite, retry, TRYAGAIN, "an earlier request of this session is missing")  \
  X(stale_epoch, 18, definite, retry, TRYAGAIN, "the shard's epoch has changed")                   \
  X(too_stale, 19, definite, retry, TOOSTALE, "the replica is staler than the request allows")     \
  X(shutting_down, 20, definite, retry, TRYAGAIN, "the node is shutting down")                     \
  X(conflict, 21, definite, retry, TRYAGAIN, "another transaction was in the way, try again")      \
  X(past_is_gone, 22, definite, final, ERR, "the values of that time are not kept")                \
  X(clocks_differ, 23, definite, retry, TRYAGAIN, "the clocks of two shards are too far apart")    \
  X(database_moves, 24, definite, retry, TRYAGAIN, "the database is being moved, try again")       \
  X(cursor_too_old, 25, definite, final, CURSOREXPIRED,                                            \
    "the changes after this cursor are no longer retained")                                        \
  X(read_only, 26, definite, final, READONLY,                                                      \
    "this cluster is not the primary, and accepts no writes")                                      \
  X(loading, 27, definite, retry, LOADING, "this cluster has no consistent copy of the keyspace")  \
  X(lock_not_held, 28, definite, retry, TRYAGAIN,                                                  \
    "this node cannot confirm its cluster's failover lock")                                        \
  X(out_of_memory, 29, definite, final, OOM,                                                       \
    "command not allowed when used memory > 'maxmemory'.")                                         \
  X(io_error, 30, indefinite, final, UNKNOWN, "an input or output operation failed")               \
  X(disk_full, 31, definite, retry, DISKFULL, "the disk is full")                                  \
  X(corruption, 32, definite, final, ERR, "stored data is damaged")                                \
  X(format_unknown, 33, definite, final, ERR, "a format that this version does not know")          \
  X(identity_mismatch, 34, definite, final, ERR, "the data belongs to another cluster or node")    \
  X(log_lost, 35, definite, final, ERR, "the log lost entries that it had acknowledged")           \
  X(not_in_memory, 36, definite, retry, TRYAGAIN, "the data must first be read from the disk")     \
  X(store_unavailable, 37, definite, client, STOREDOWN,                                            \
    "the keyspace's object store is unavailable")                                                  \
  X(object_damaged, 38, definite, final, ERR, "a table in the object store is missing or damaged") \
  X(history_diverged, 39, definite, final, CURSOREXPIRED,                                          \
    "the history was forked or has gone back in time")                                             \
  X(address_in_use, 40, definite, final, ERR, "the address is in use")                             \
  X(connection_closed, 41, indefinite, retry, UNKNOWN, "the connection was closed")                \
  X(connection_refused, 42, definite, retry, TRYAGAIN, "the connection was refused")               \
  X(malformed, 43, definite, final, ERR, "the input does not follow the protocol")                 \
  X(unauthenticated, 44, definite, final, ERR, "authentication is required")                       \
  X(cancelled, 45, indefinite, final, UNKNOWN, "the operation was cancelled")                      \
  X(membership_pending, 50, definite, retry, TRYAGAIN, "another membership change is in progress") \
  X(snapshot_required, 51, definite, retry, TRYAGAIN, "the log no longer reaches back far enough") \
  X(transfer_failed, 52, definite, retry, TRYAGAIN,                                                \
    "the leadership transfer did not finish in time")
