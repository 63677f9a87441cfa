// Writes strings, and chooses their form (string_form.h).
//
// Errors: as ChunkedString. Threads: the shard's reactor.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "model/ids.h"
#include "storage/kv/change_log/recorder.h"
#include "storage/kv/state/live_keys.h"
#include "storage/kv/types/string/stored_string.h"

#include <cstdint>
#include <optional>
#include <string>

namespace ostraka::kv {

// assign_string() for a value above kWrittenPlainBytesMax.
void assign_long_string(LiveKeys& keys, Slot& slot, base::ByteView value);

// Replaces whatever the slot holds. The caller records the change before, and calls
// LiveKeys::written() afterwards.
inline void assign_string(LiveKeys& keys, Slot& slot, base::ByteView value) {
  if (value.size() > kWrittenPlainBytesMax) [[unlikely]] {
    assign_long_string(keys, slot, value);
    return;
  }
  keys.begin_string(slot);
  slot.value.assign(value);
}

// Edits one string in place, and records the changes. Call open(), reserve(), any number of read()
// and write(), and commit(). The slot is unchanged until the first write() or the commit().
class StringWriter {
 public:
  struct Needs {
    std::uint64_t size = 0;    // the string is padded with zeros to at least this size
    std::uint64_t writes = 0;  // at most this many calls of write()
    std::uint64_t bytes = 0;   // of all writes together
  };

  // The slot holds a string, or is not live.
  StringWriter(LiveKeys& keys, Slot& slot)
      : keys_(keys), slot_(slot), was_live_(keys.is_live(slot)) {}

  [[nodiscard]] base::Status open();
  // The final size, once reserve() has been called.
  [[nodiscard]] std::uint64_t size() const { return size_; }
  // Returns false if the string would be too long, or the entry would write too much.
  [[nodiscard]] bool reserve(const Needs& needs);
  // Zeros at the end may be missing. The result is valid until the next call.
  [[nodiscard]] base::Result<base::ByteView> read(ByteRange range);
  // The bytes must end within size().
  [[nodiscard]] base::Status write(std::uint64_t offset, base::ByteView bytes);
  // Does nothing if the string existed, keeps its size, and write() was not called.
  [[nodiscard]] base::Status commit(model::LogIndex index);

 private:
  void begin();
  [[nodiscard]] base::Status write_chunks(std::uint64_t offset, base::ByteView bytes);

  LiveKeys& keys_;
  Slot& slot_;
  const bool was_live_;
  std::uint64_t old_size_ = 0;
  std::uint64_t size_ = 0;
  bool converts_ = false;  // the string is not chunked yet, but will be
  bool has_begun_ = false;
  std::optional<StringEdit> plain_edit_;
  std::optional<ChunkedString> chunked_;
  KeyRecorder recorder_;  // for a chunked string
  std::string storage_;
};

}  // namespace ostraka::kv
