// Translates changes (codec/changes/change.h) into the commands that make them in Redis 7 or 8.
//
// A replica only logs the error of a command, so no command may fail. The translator knows nothing
// about the stored values. Where the right command depends on a value, a short script chooses it at
// the replica: for an insertion into a list, the removal of stream entries, and a lowered last ID.
//
// It does no I/O. Design: docs/design/0039. Threads: one at a time.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "codec/changes/change.h"

#include <cstddef>
#include <cstdint>
#include <expected>
#include <initializer_list>
#include <string>
#include <utility>

namespace ostraka::gateway::resp {

void append_replica_command(std::string& out, std::initializer_list<base::ByteView> words);

// The refusal of a replica that would keep such a field for ever once it is a master.
[[nodiscard]] std::unexpected<base::Error> replica_lacks_field_ttls();
// Appends the command for a change of the kind field_expiry.
void append_field_expiry(std::string& out, const codec::Change& change);

class ChangeTranslator {
 public:
  // `marker` briefly replaces list items, so no item may equal it. `out` must outlive this object.
  ChangeTranslator(std::string marker, std::string& out, bool has_field_ttls)
      : marker_(std::move(marker)), out_(out), has_field_ttls_(has_field_ttls) {}

  // Takes any change except a flush or a swap. It may hold the change back, to send it in one
  // command with the changes that follow. Errors: malformed, replica_lacks_field_ttls().
  [[nodiscard]] base::Status add(const codec::Change& change);
  // Whether end_run() before this change could delete a key that the change keeps alive.
  [[nodiscard]] bool depends_on(const codec::Change& change) const;
  // Writes what was held back.
  void end_run();

 private:
  // Consecutive changes of one key.
  struct Run {
    enum class Kind : std::uint8_t { none, insertions, head_removal, marks, entry_removals };
    Kind kind = Kind::none;
    std::string key = {};
    // Indexes in the list as the changes see it: of the first insertion, or where the lowest and
    // the highest marked item would be.
    std::uint64_t low = 0;
    std::uint64_t high = 0;
    std::uint64_t count = 0;
    std::string arguments = {};  // in RESP
  };

  [[nodiscard]] bool can_extend(Run::Kind kind, base::ByteView key) const;
  void begin_run(Run::Kind kind, const codec::Change& change);
  void add_to_run(base::ByteView argument);
  void write(std::initializer_list<base::ByteView> words);

  [[nodiscard]] base::Status add_element(const codec::Change& change);
  void insert_item(const codec::Change& change);
  void remove_item(const codec::Change& change);
  [[nodiscard]] base::Status add_entry(const codec::Change& change);
  [[nodiscard]] base::Status set_stream_state(const codec::Change& change);
  [[nodiscard]] base::Status set_group(const codec::Change& change);
  [[nodiscard]] base::Status set_pending(const codec::Change& change);

  const std::string marker_;
  std::string& out_;
  const bool has_field_ttls_;
  Run run_;
};

}  // namespace ostraka::gateway::resp
