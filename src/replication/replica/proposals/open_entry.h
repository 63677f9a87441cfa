// A log entry to which commands are still being added.
#pragma once

#include "codec/log/entry.h"

#include <cstdint>
#include <string>

namespace ostraka::replica {

struct OpenEntry {
  codec::EntryHeader header;
  std::string bytes;
  codec::EntryBuilder builder{bytes};
  std::uint32_t scripts = 0;  // commands that are scripts, and must run first

  [[nodiscard]] bool has_client_commands() const {
    return header.type == codec::EntryType::commands && !header.session.is_none();
  }
  void add(base::ByteView command) {
    builder.add_command(command);
    ++header.command_count;
  }
};

}  // namespace ostraka::replica
