// Escaping of stored bytes for a terminal.
#include "cli/terminal/printable.h"

#include <gtest/gtest.h>

namespace ostraka::console {
namespace {

TEST(Printable, EscapesOnlyWhatIsNotText) {
  EXPECT_EQ(printable("a\\b \"ü€😀\""), "a\\b \"ü€😀\"");
  EXPECT_EQ(printable("\n\t\x1b[2J\x7f"), "\\n\\t\\x1b[2J\\x7f");
  EXPECT_EQ(printable("\xc2\x9b \x9b \xe2\x82"), "\\xc2\\x9b \\x9b \\xe2\\x82");
}

}  // namespace
}  // namespace ostraka::console
