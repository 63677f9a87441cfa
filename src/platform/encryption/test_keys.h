// Helpers for the tests of this module.
#pragma once

#include "platform/encryption/directory.h"
#include "platform/sim_ports/sim_disk.h"

#include <map>
#include <string>
#include <string_view>

namespace ostraka::encryption {

// One master key for each letter; the first is current.
inline MasterKeys keys_named(std::string_view letters) {
  MasterKeys masters;
  for (const char letter : letters) {
    masters.keys.emplace_back().fill(letter);
  }
  return masters;
}

inline base::Result<Directory> open_with(sim_ports::SimDisk& disk, std::string_view letters,
                                         Content content = Content::node) {
  return open_directory(disk.open_process(), keys_named(letters), content, Access::create);
}

inline std::map<std::string, std::string> stored_files(const sim_ports::SimDisk& disk) {
  std::map<std::string, std::string> files;
  for (const std::string& path : disk.paths()) {
    files[path] = disk.contents(path).value_or("");
  }
  return files;
}

inline base::Status write_text(port::File& file, std::uint64_t offset, base::ByteView text) {
  return file.write_at(offset, {&text, 1});
}

inline base::Result<std::string> read_text(port::FileSystem& files, const std::string& path) {
  return port::read_whole_file(files, path, UINT32_MAX);
}

}  // namespace ostraka::encryption
