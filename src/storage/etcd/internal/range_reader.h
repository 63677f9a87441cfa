// Reads the keys of a range as they were at a revision, in key order and within a budget.
//
// The current rows hold no tombstones, so a read of the present costs nothing for deleted keys. A
// historical read adds the keys that were deleted since, and takes the value of each key that has
// changed from the change log. Threads: that of the rows.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "storage/etcd/internal/change_log.h"
#include "storage/etcd/internal/context.h"

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>

namespace ostraka::etcd {

// Whether the record passes the request's filters on revisions.
[[nodiscard]] bool passes_filters(const RangeRequest& request, const Record& record);

class RangeReader {
 public:
  // Returns whether the read continues. The views are valid only during the call.
  using Visit = std::move_only_function<bool(base::ByteView key, const Record& record)>;

  // `past` is a revision that is not compacted; none: the present.
  RangeReader(Context& context, std::optional<std::int64_t> past, Budget& budget, Visit visit);

  // Returns the key at which the range continues, or an empty string at its end. With a budget that
  // is not spent, it always makes progress. Errors: io_error, corruption.
  [[nodiscard]] base::Result<std::string> read(KeyRange range);

 private:
  // What is known of a key that may have existed in the past.
  struct Candidate {
    std::optional<std::string> current_row = {};
    std::optional<ChangePosition> deletion = {};  // only if it is after the past revision
  };
  using Candidates = std::map<std::string, Candidate>;

  [[nodiscard]] bool must_stop() const { return is_stopped_ || budget_.is_spent(); }
  void emit(base::ByteView key, const Record& record);
  [[nodiscard]] base::Status read_single(base::ByteView key);
  [[nodiscard]] base::Result<std::string> read_present(KeyRange range);
  [[nodiscard]] base::Result<std::string> read_past(KeyRange range);
  // Finds all candidates from the start of the range up to the returned key, or to the end of the
  // range if that key is empty. Adds the work that resolve() does not count to `rows_passed`.
  [[nodiscard]] base::Result<std::string> find_candidates(KeyRange range, Candidates& candidates,
                                                          std::uint64_t& rows_passed);
  // As find_candidates(), for the keys that exist now and for those that were deleted.
  [[nodiscard]] base::Result<std::string> find_current(KeyRange range, Candidates& candidates,
                                                       std::uint64_t& rows_passed);
  [[nodiscard]] base::Result<std::string> find_deleted(KeyRange range, Candidates& candidates,
                                                       std::uint64_t& rows_passed);
  // Emits the key's record at the past revision, if it had one.
  [[nodiscard]] base::Status resolve(base::ByteView key, const Candidate& candidate);
  [[nodiscard]] base::Result<std::optional<Record>> record_before(ChangePosition position);

  Context& context_;
  const std::optional<std::int64_t> past_;
  Budget& budget_;
  Visit visit_;
  ChangeLog log_;
  bool is_stopped_ = false;
};

}  // namespace ostraka::etcd
