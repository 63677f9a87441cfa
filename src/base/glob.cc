#include "base/glob.h"

#include <utility>

namespace ostraka::base {
namespace {

unsigned char folded(char c, LetterCase letters) {
  const char lower = c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c;
  return static_cast<unsigned char>(letters == LetterCase::ignored ? lower : c);
}

// Matches one byte against the class that begins at pattern[at] == '[', and advances `at` past the
// class. An unclosed class extends to the end of the pattern.
bool class_matches(ByteView pattern, std::size_t& at, char c, LetterCase letters) {
  ++at;
  const bool negated = at < pattern.size() && pattern[at] == '^';
  at += negated ? 1 : 0;
  const unsigned char wanted = folded(c, letters);
  bool matched = false;
  while (at < pattern.size() && pattern[at] != ']') {
    if (pattern[at] == '\\' && at + 1 < pattern.size()) {
      ++at;
      matched = matched || folded(pattern[at], letters) == wanted;
      ++at;
    } else if (at + 2 < pattern.size() && pattern[at + 1] == '-') {
      unsigned char low = folded(pattern[at], letters);
      unsigned char high = folded(pattern[at + 2], letters);
      if (low > high) {
        std::swap(low, high);
      }
      matched = matched || (wanted >= low && wanted <= high);
      at += 3;
    } else {
      matched = matched || folded(pattern[at], letters) == wanted;
      ++at;
    }
  }
  at += at < pattern.size() ? 1 : 0;
  return matched != negated;
}

// Matches one byte against a pattern element other than '*', and advances `at` past the element.
bool element_matches(ByteView pattern, std::size_t& at, char c, LetterCase letters) {
  if (pattern[at] == '?') {
    ++at;
    return true;
  }
  if (pattern[at] == '[') {
    return class_matches(pattern, at, c, letters);
  }
  if (pattern[at] == '\\' && at + 1 < pattern.size()) {
    ++at;
  }
  return folded(pattern[at++], letters) == folded(c, letters);
}

}  // namespace

// On a mismatch, only the most recent '*' consumes one more byte. Earlier stars need no
// backtracking.
bool glob_matches(ByteView pattern, ByteView text, LetterCase letters) {
  std::size_t at = 0;
  std::size_t in = 0;
  std::size_t star = ByteView::npos;
  std::size_t star_in = 0;
  while (in < text.size()) {
    if (at < pattern.size() && pattern[at] == '*') {
      star = ++at;
      star_in = in;
      continue;
    }
    if (at < pattern.size() && element_matches(pattern, at, text[in], letters)) {
      ++in;
      continue;
    }
    if (star == ByteView::npos) {
      return false;
    }
    at = star;
    in = ++star_in;
  }
  while (at < pattern.size() && pattern[at] == '*') {
    ++at;
  }
  return at == pattern.size();
}

std::string glob_prefix(ByteView pattern) {
  std::string prefix;
  for (std::size_t at = 0; at < pattern.size() && !ByteView("*?[").contains(pattern[at]); ++at) {
    at += pattern[at] == '\\' && at + 1 < pattern.size() ? 1 : 0;
    prefix.push_back(pattern[at]);
  }
  return prefix;
}

std::string prefix_end(ByteView prefix) {
  std::string end(prefix.substr(0, prefix.find_last_not_of('\xff') + 1));
  if (!end.empty()) {
    end.back() = static_cast<char>(static_cast<unsigned char>(end.back()) + 1);
  }
  return end;
}

}  // namespace ostraka::base
