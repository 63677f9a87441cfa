#include "sim/check/elements.h"

#include <algorithm>
#include <limits>
#include <map>
#include <set>

namespace ostraka::check {
namespace {

class ElementChecker {
 public:
  ElementChecker(std::span<const ElementOperation> history, Container container) {
    for (const ElementOperation& operation : history) {
      note(operation);
    }
    for (const ElementOperation& operation : history) {
      if (operation.function == ElementFunction::read) {
        check_read(operation);
        if (container == Container::list) {
          check_order(operation);
        }
      } else if (operation.function == ElementFunction::miss) {
        check_absent(operation, operation.elements);
      } else if (operation.function == ElementFunction::take && !operation.unknown) {
        check_present(operation);
      }
    }
  }

  [[nodiscard]] const std::string& verdict() const { return verdict_; }

 private:
  static constexpr std::int64_t kNotEver = std::numeric_limits<std::int64_t>::max();

  // The times from which an element may be or must be present, and may be or must be gone.
  struct Life {
    std::int64_t may_have_come = kNotEver;
    std::int64_t has_come = kNotEver;
    std::int64_t may_have_gone = kNotEver;
    std::int64_t has_gone = kNotEver;
  };

  void note(const ElementOperation& operation) {
    const bool takes = operation.function == ElementFunction::take;
    if (takes && operation.unknown && operation.elements.empty()) {
      blind_takes_.push_back(operation.call_time);
    }
    for (const std::uint64_t element : operation.elements) {
      Life& life = lives_[element];
      if (operation.function == ElementFunction::add) {
        life.may_have_come = operation.call_time;
      } else if (takes) {
        life.may_have_gone = std::min(life.may_have_gone, operation.call_time);
      }
      if (operation.unknown || operation.function == ElementFunction::miss) {
        continue;
      }
      // An element that was observed counts as acknowledged.
      life.has_come = std::min(life.has_come, operation.return_time);
      if (takes) {
        blame_if(life.has_gone != kNotEver, "gave out twice", element);
        life.has_gone = operation.return_time;
      }
    }
  }

  void check_present(const ElementOperation& operation) {
    for (const std::uint64_t element : operation.elements) {
      const Life& life = lives_.at(element);
      blame_if(operation.return_time < life.may_have_come, "has what nobody added:", element);
      blame_if(life.has_gone < operation.call_time, "has again what was taken:", element);
    }
  }

  // Each take of unknown outcome explains one missing element, unless that element was seen later.
  void check_absent(const ElementOperation& operation, std::span<const std::uint64_t> absent) {
    auto explained = std::ranges::count_if(
        blind_takes_, [&](std::int64_t called) { return called <= operation.return_time; });
    for (const std::uint64_t element : absent) {
      const Life& life = lives_.at(element);
      if (life.has_come < operation.call_time && operation.return_time < life.may_have_gone) {
        --explained;
        blame_if(explained < 0 || life.has_gone != kNotEver, "lost", element);
      }
    }
  }

  void check_read(const ElementOperation& read) {
    std::set<std::uint64_t> seen;
    for (const std::uint64_t element : read.elements) {
      blame_if(!seen.insert(element).second, "has twice", element);
    }
    check_present(read);
    std::vector<std::uint64_t> absent;
    for (const auto& [element, life] : lives_) {
      if (!seen.contains(element)) {
        absent.push_back(element);
      }
    }
    check_absent(read, absent);
  }

  void check_order(const ElementOperation& read) {
    std::int64_t newest_in_front = std::numeric_limits<std::int64_t>::min();
    for (const std::uint64_t element : read.elements) {
      const Life& life = lives_.at(element);
      blame_if(life.has_come < newest_in_front, "has a newer one in front of", element);
      newest_in_front = std::max(newest_in_front, life.may_have_come);
    }
  }

  void blame_if(bool is_wrong, const char* what, std::uint64_t element) {
    if (is_wrong && verdict_.empty()) {
      verdict_ = what + (" " + std::to_string(element));
    }
  }

  std::map<std::uint64_t, Life> lives_;
  std::vector<std::int64_t> blind_takes_;  // their call times
  std::string verdict_;
};

}  // namespace

std::string check_elements(std::span<const ElementOperation> history, Container container) {
  return ElementChecker(history, container).verdict();
}

}  // namespace ostraka::check
