#include "cli/bench/workload/command_pattern.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <utility>

namespace ostraka::bench::internal {

void append_bulk(std::string& out, base::ByteView bytes) {
  char digits[24];
  const auto end = std::to_chars(digits, digits + sizeof digits, bytes.size()).ptr;
  out.push_back('$');
  out.append(digits, end);
  out.append("\r\n");
  out.append(bytes);
  out.append("\r\n");
}

CommandPattern::CommandPattern(const std::vector<std::string>& words, std::uint64_t seed)
    : head_("*" + std::to_string(words.size()) + "\r\n"), prng_(seed) {
  constexpr std::array<std::pair<base::ByteView, Placeholder>, 3> kPlaces{
      {{"__key__", Placeholder::key},
       {"__value__", Placeholder::value},
       {"__random__", Placeholder::random}}};
  for (base::ByteView rest : words) {
    segments_.emplace_back();
    while (!rest.empty()) {
      const auto* const place = std::ranges::find_if(
          kPlaces, [rest](const auto& known) { return rest.starts_with(known.first); });
      if (place == kPlaces.end()) {
        segments_.back().text.push_back(rest.front());
        rest.remove_prefix(1);
      } else {
        segments_.back().then = place->second;
        segments_.emplace_back();
        rest.remove_prefix(place->first.size());
      }
    }
  }
}

void CommandPattern::encode(base::ByteView key, base::ByteView value, std::string& out) {
  constexpr std::uint64_t kSmallest = 100'000'000'000;  // the smallest twelve-digit number
  out += head_;
  for (const Segment& piece : segments_) {
    word_ += piece.text;
    switch (piece.then) {
      case Placeholder::key:
        word_ += key;
        break;
      case Placeholder::value:
        word_ += value;
        break;
      case Placeholder::random:
        word_ += std::to_string(kSmallest + prng_.below(9 * kSmallest));
        break;
      case Placeholder::end_of_word:
        append_bulk(out, word_);
        word_.clear();
        break;
    }
  }
}

}  // namespace ostraka::bench::internal
