#include "lab/core/export.h"
#include "lab/core/internal/sketch.h"

#include <fmt/format.h>

namespace ostraka::lab {

std::string to_thumbnail(const Record& record) {
  constexpr Sketch::Frame kFrame{.left = 6, .top = 8, .width = 288, .height = 80};
  constexpr std::size_t kMessagesMax = 48;
  return fmt::format(
      "<svg xmlns=\"http://www.w3.org/2000/svg\" viewBox=\"0 0 {} "
      "{}\"><style>{}</style>\n{}</svg>\n",
      kFrame.width + 2 * kFrame.left, kFrame.height + 2 * kFrame.top, Sketch::kStyle,
      Sketch(record, kFrame, kMessagesMax).shapes());
}

}  // namespace ostraka::lab
