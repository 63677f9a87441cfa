// Judges the history of one list or set for elements that are lost, doubled or out of their place.
//
// Each element is added by one operation only, so no search is needed, and histories may be long.
// Every linearizable history passes; not every one that passes is linearizable. Times and outcomes
// are as in history.h: what certainly failed is left out. Threads: a pure function.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <vector>

namespace ostraka::check {

enum class ElementFunction : std::uint8_t {
  add,   // these elements; to a list at its end
  take,  // these were removed. Unknown, and without elements: any one may have been
  miss,  // these were asked for, and were not there
  read,  // these were all that is there
};

struct ElementOperation {
  ElementFunction function = ElementFunction::read;
  std::vector<std::uint64_t> elements;
  std::int64_t call_time = 0;
  std::int64_t return_time = 0;  // ignored when unknown
  bool unknown = false;          // of add and take only
};

enum class Container : std::uint8_t { set, list };

// What is wrong, as "lost 17"; empty when nothing is.
[[nodiscard]] std::string check_elements(std::span<const ElementOperation> history,
                                         Container container);

}  // namespace ostraka::check
