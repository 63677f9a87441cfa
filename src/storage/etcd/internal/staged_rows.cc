#include "storage/etcd/internal/staged_rows.h"

#include <iterator>
#include <utility>

namespace ostraka::etcd {

base::Result<bool> StagedRows::get(base::ByteView key, std::string& value) {
  const auto staged = writes_.find(key);
  if (staged == writes_.end()) {
    if (absent_ == key) {
      return false;
    }
    OSTRAKA_ASSIGN(const bool is_present, base_.get(key, value));
    if (!is_present) {
      absent_ = key;
    }
    return is_present;
  }
  if (staged->second.has_value()) {
    value = *staged->second;
  }
  return staged->second.has_value();
}

base::Status StagedRows::scan(base::ByteView lower, base::ByteView upper, Direction direction,
                              Visit visit) {
  if (lower >= upper) {
    return {};
  }
  // The writes that the scan has not passed.
  auto first = writes_.lower_bound(lower);
  auto end = writes_.lower_bound(upper);
  if (first == end) {
    return base_.scan(lower, upper, direction, std::move(visit));
  }
  const bool is_forward = direction == Direction::forward;
  bool goes_on = true;
  const auto visit_staged = [&] {
    const auto staged = is_forward ? first++ : --end;
    goes_on = !staged->second.has_value() || visit(staged->first, *staged->second);
  };
  OSTRAKA_TRY(base_.scan(lower, upper, direction, [&](base::ByteView key, base::ByteView value) {
    while (goes_on && first != end) {
      const int order = is_forward ? first->first.compare(key) : key.compare(std::prev(end)->first);
      if (order > 0) {
        break;
      }
      visit_staged();
      if (order == 0) {
        return goes_on;
      }
    }
    goes_on = goes_on && visit(key, value);
    return goes_on;
  }));
  while (goes_on && first != end) {
    visit_staged();
  }
  return {};
}

void StagedRows::put(base::ByteView key, base::ByteView value) {
  writes_.insert_or_assign(std::string(key), std::string(value));
}

void StagedRows::remove(base::ByteView key) {
  writes_.insert_or_assign(std::string(key), std::nullopt);
}

void StagedRows::commit() {
  for (const auto& [key, value] : writes_) {
    if (value.has_value()) {
      base_.put(key, *value);
    } else {
      base_.remove(key);
    }
  }
  writes_.clear();
  absent_.reset();
}

}  // namespace ostraka::etcd
