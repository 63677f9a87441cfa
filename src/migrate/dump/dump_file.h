// Files of dumps: mapped into memory to be read, and written beside their name until they are
// whole.
//
// Threads: one. Closes on destruction. Errors: io_error, with the file and the reason.
#pragma once

#include "base/bytes.h"
#include "base/result.h"

#include <string>

namespace ostraka::migrate {

class DumpFile {
 public:
  DumpFile() = default;
  ~DumpFile();
  DumpFile(DumpFile&& other) noexcept;
  DumpFile& operator=(DumpFile&& other) noexcept;
  DumpFile(const DumpFile&) = delete;
  DumpFile& operator=(const DumpFile&) = delete;

  [[nodiscard]] static base::Result<DumpFile> open(const std::string& path);
  // In a folder; it has no name, so nothing of it stays.
  [[nodiscard]] static base::Result<DumpFile> make_temporary(const std::string& folder);
  // Beside `path`, under another name until keep().
  [[nodiscard]] static base::Result<DumpFile> make(const std::string& path);

  [[nodiscard]] base::Status write(base::ByteView bytes);
  // Durable, and under its name.
  [[nodiscard]] base::Status keep();
  // All of it, until this object ends.
  [[nodiscard]] base::Result<base::ByteView> map();

 private:
  [[nodiscard]] base::Status flush();
  [[nodiscard]] std::unexpected<base::Error> failure(const char* what) const;

  int fd_ = -1;
  std::string path_;     // for people, and of keep()
  std::string written_;  // and not in the file yet
  bool has_other_name_ = false;
  void* mapped_ = nullptr;
  std::size_t mapped_bytes_ = 0;
};

}  // namespace ostraka::migrate
