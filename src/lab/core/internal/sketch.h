// A fixed-size sketch of the beginning of a run, without text or routine messages, for thumbnails
// and animations. Time runs to the right and is not to scale. Lengths are whole pixels, so the
// output is identical on every machine.
//
// Threads: none. Ownership: the record outlives it.
#pragma once

#include "base/time.h"
#include "lab/core/record.h"

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>

namespace ostraka::lab {

class Sketch {
 public:
  struct Frame {
    std::int64_t left = 0;
    std::int64_t top = 0;  // the line of the first process
    std::int64_t width = 0;
    std::int64_t height = 0;  // down to the line of the last one
  };

  // Colours that are visible on both white and black.
  static constexpr std::string_view kStyle =
      "path{fill:none}.up{stroke:#8b949e;stroke-width:1.5}.down{stroke:#8b949e;"
      "stroke-dasharray:1 5}.message{stroke:#3584e4}.lost{stroke:#e5484d;stroke-dasharray:3 3}"
      ".cross{stroke:#e5484d;stroke-width:2}.output{fill:#2da44e}.cut{fill:#e5484d;opacity:.12}";

  Sketch(const Record& record, Frame frame, std::size_t messages_max);

  // The sketch ends after the last notable event, or at the message limit.
  [[nodiscard]] base::Instant end() const { return end_; }
  [[nodiscard]] bool is_whole() const { return is_whole_; }
  [[nodiscard]] std::int64_t x(base::Instant at) const;
  [[nodiscard]] std::int64_t y(ProcessId process) const;
  // SVG elements, one per line, using the classes of kStyle.
  [[nodiscard]] std::string shapes() const;

 private:
  void find_end(std::size_t messages_max);
  void place_times();
  [[nodiscard]] bool shows(const RecordMessage& message) const;
  [[nodiscard]] std::string cuts() const;
  [[nodiscard]] std::string life_of(ProcessId process) const;
  [[nodiscard]] std::string line_of(const RecordMessage& message) const;

  const Record& record_;
  Frame frame_;
  base::Instant end_;
  bool is_whole_ = true;
  std::map<base::Instant, std::int64_t> places_;  // x offset by time, including the start and end
};

}  // namespace ostraka::lab
