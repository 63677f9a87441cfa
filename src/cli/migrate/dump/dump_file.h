// Dump files. They are read through mmap, and written under a temporary name until they are
// complete.
//
// The file is closed on destruction. Errors: io_error, with the file and the reason. Threads: one.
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
  // Creates an unlinked file in `folder`, which disappears when it is closed.
  [[nodiscard]] static base::Result<DumpFile> make_temporary(const std::string& folder);
  // Creates a file next to `path`, under a temporary name until keep().
  [[nodiscard]] static base::Result<DumpFile> make(const std::string& path);

  [[nodiscard]] base::Status write(base::ByteView bytes);
  // Syncs the file and renames it to its final name.
  [[nodiscard]] base::Status keep();
  // Maps the whole file. The view is valid until this object is destroyed.
  [[nodiscard]] base::Result<base::ByteView> map();

 private:
  [[nodiscard]] base::Status flush();
  [[nodiscard]] std::unexpected<base::Error> failure(const char* what) const;

  int fd_ = -1;
  std::string path_;     // for messages, and the target of keep()
  std::string written_;  // buffered output
  bool has_other_name_ = false;
  void* mapped_ = nullptr;
  std::size_t mapped_bytes_ = 0;
};

}  // namespace ostraka::migrate
