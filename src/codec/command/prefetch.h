// A read that asks the leader of a shard with shared storage to fetch what a write will need.
//
// It is a `log_time` operation with a flag, so a leader that does not know the flag answers it
// without any effect. Format: docs/formats/command.md. Threads: pure functions.
#pragma once

#include "base/bytes.h"
#include "codec/command/operation.h"
#include "codec/command/result_value.h"

#include <cstdint>
#include <optional>
#include <string>

namespace ostraka::codec {

inline constexpr std::uint32_t kLogTimePrefetches = 1;

// An empty `write` only asks for the WriteAdvice.
[[nodiscard]] inline std::string prefetch_command(base::ByteView write) {
  CommandBuilder command;
  command.add({.code = OpCode::log_time, .flags = kLogTimePrefetches, .value = write});
  return command.take();
}

// None for any other command.
[[nodiscard]] inline std::optional<base::ByteView> prefetched_write(base::ByteView command) {
  if (!is_only(command, OpCode::log_time)) [[likely]] {
    return std::nullopt;
  }
  Operation operation;
  return CommandReader(command).next(operation).value_or(false) &&
                 operation.flags == kLogTimePrefetches
             ? std::optional(operation.value)
             : std::nullopt;
}

// The reply.
struct WriteAdvice {
  bool reads_old_values = false;      // even a plain SET reads its key
  std::int64_t bytes_per_second = 0;  // that each node should write at most; 0: no limit
};

inline void write_advice(const WriteAdvice& advice, ResultWriter& out) {
  out.integer(advice.reads_old_values ? 1 : 0);
  out.integer(advice.bytes_per_second);
}

// The defaults for any other results.
[[nodiscard]] inline WriteAdvice read_advice(base::ByteView results) {
  ResultReader reader(results);
  ResultValue reads;
  ResultValue rate;
  if (!reader.take(reads) || !reader.take(rate) || rate.integer < 0) {
    return {};
  }
  return {.reads_old_values = reads.integer != 0, .bytes_per_second = rate.integer};
}

}  // namespace ostraka::codec
