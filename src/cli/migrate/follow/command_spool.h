// Buffers a replication stream in a file until it is applied, so that the source never waits for
// the importer. The space of bytes that have been read is freed.
//
// Threads: one appends and one reads.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "cli/migrate/follow/command_source.h"

#include <cstdint>
#include <memory>
#include <mutex>
#include <optional>
#include <string>

namespace ostraka::migrate {

class CommandSpool final : public CommandSource {
 public:
  // Uses an unlinked file in `folder`. Errors: io_error.
  [[nodiscard]] static base::Result<std::unique_ptr<CommandSpool>> make(const std::string& folder);
  explicit CommandSpool(int fd) : fd_(fd) {}
  ~CommandSpool() override;

  [[nodiscard]] base::Status append(base::ByteView bytes);
  // Marks the end of the stream.
  void end(base::Error reason);

  // Errors: io_error, and the reason given to end() after the last byte.
  [[nodiscard]] base::Result<std::size_t> read(std::string& out) override;
  [[nodiscard]] std::uint64_t left() override;

 private:
  int fd_;
  std::mutex mutex_;
  std::uint64_t written_ = 0;
  std::uint64_t read_ = 0;
  std::uint64_t freed_ = 0;
  std::optional<base::Error> ended_;
};

}  // namespace ostraka::migrate
