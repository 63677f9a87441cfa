// Tests base64, hexadecimal text, JSON strings and the UTF-8 check.
#include "base/text/base64.h"
#include "base/text/hex.h"
#include "base/text/json_string.h"
#include "base/text/utf8.h"

#include <gtest/gtest.h>

namespace ostraka::base {
namespace {

TEST(Base64, MatchesTheVectorsOfTheRfc) {
  const std::string_view texts[] = {"", "Zg==", "Zm8=", "Zm9v", "Zm9vYg==", "Zm9vYmE=", "Zm9vYmFy"};
  for (std::size_t size = 0; size < std::size(texts); ++size) {
    std::string text;
    append_base64(std::string("foobar", size), text);
    EXPECT_EQ(text, texts[size]);
    EXPECT_EQ(decode_base64(text), std::string("foobar", size));
  }
  EXPECT_EQ(decode_base64("Zm9v\nYg\n"), "foob");
  for (const char* text : {"Z", "Zg=", "Zm8==", "Zm9v=", "Zg==Zg==", "Z!=="}) {
    EXPECT_EQ(decode_base64(text), std::nullopt) << text;
  }
}

TEST(Base64, HasAnAlphabetForUrls) {
  EXPECT_EQ(to_base64_url("\xfb\xff"), "-_8");
  EXPECT_EQ(decode_base64("-_8"), "\xfb\xff");
}

TEST(Hex, HasOneSpelling) {
  EXPECT_EQ(to_hex("\x01\xaf"), "01af");
  EXPECT_EQ(decode_hex("01af"), "\x01\xaf");
  for (const char* text : {"0", "AF", "0g", " 1"}) {
    EXPECT_EQ(decode_hex(text), std::nullopt) << text;
  }
}

TEST(JsonString, EscapesOtherBytesThanAsciiOnRequest) {
  std::string out;
  append_json_string("\"\\\né", out);
  EXPECT_EQ(out, R"("\"\\\u000aé")");
  out.clear();
  append_json_string("~\x7f\xff", out, JsonEscape::all_but_printable_ascii);
  EXPECT_EQ(out, R"("~\u007f\u00ff")");
}

TEST(Utf8, AcceptsOnlyTheShortestFormOfAScalarValue) {
  for (const char* text : {"", "a\xc2\x80", "\xe0\xa0\x80", "\xed\x9f\xbf", "\xf4\x8f\xbf\xbf"}) {
    EXPECT_TRUE(is_utf8(text)) << to_hex(text);
  }
  for (const char* text : {"\x80", "a\xc2", "\xc2z", "\xc1\xbf", "\xe0\x9f\xbf", "\xed\xa0\x80",
                           "\xf0\x8f\xbf\xbf", "\xf4\x90\x80\x80"}) {
    EXPECT_FALSE(is_utf8(text)) << to_hex(text);
  }
}

}  // namespace
}  // namespace ostraka::base
