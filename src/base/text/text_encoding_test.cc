// Tests of the conversion of text files to UTF-8.
#include "base/text/text_encoding.h"

#include <gtest/gtest.h>

#include <string>

namespace ostraka::base {
namespace {

// Encodes UTF-16 code units in the given byte order.
std::string utf16(std::u16string_view text, bool little) {
  std::string out;
  for (const char16_t unit : std::u16string(u"\uFEFF").append(text)) {
    const char low = static_cast<char>(unit & 0xFF);
    const char high = static_cast<char>(unit >> 8);
    out += little ? std::string{low, high} : std::string{high, low};
  }
  return out;
}

TEST(TextEncoding, WhatAMarkNamesIsRead) {
  const std::string text = "a = \"\u00e9\u20ac\U0001F600\"\r\n";
  const std::u16string same = u"a = \"\u00e9\u20ac\U0001F600\"\r\n";
  EXPECT_EQ(to_utf8(text), text);
  EXPECT_EQ(to_utf8("\xEF\xBB\xBF" + text), text);
  EXPECT_EQ(to_utf8(utf16(same, true)), text);
  EXPECT_EQ(to_utf8(utf16(same, false)), text);
  EXPECT_EQ(to_utf8(""), "");
  EXPECT_EQ(to_utf8("\xE9"), "\xE9");  // no byte-order mark: the encoding is not guessed
}

TEST(TextEncoding, WhatCannotBeReadIsNamed) {
  const std::string marked = utf16(u"abc", true);
  EXPECT_NE(to_utf8(marked.substr(2)).error().context.find("UTF-8"), std::string::npos);
  EXPECT_FALSE(to_utf8(marked.substr(0, 5)).has_value());
  EXPECT_FALSE(to_utf8(utf16({u"\xD83D", 1}, true)).has_value());  // half a surrogate pair
  EXPECT_FALSE(to_utf8(std::string("\xFF\xFE\0\0a\0\0\0", 8)).has_value());  // UTF-32
}

}  // namespace
}  // namespace ostraka::base
