// Tests of the manifest parser and the command reader for append-only files.
#include "codec/rdb/aof.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

namespace ostraka::rdb {
namespace {

using Names = std::vector<std::string>;

std::string manifest_error(base::ByteView text) {
  const auto names = parse_aof_manifest(text);
  return names.has_value() ? "" : names.error().context;
}

// The names of the commands, then the error if there is one.
std::string commands_in(base::ByteView file) {
  AofReader reader(file, 0);
  for (std::string names;;) {
    const auto command = reader.next();
    if (!command.has_value() || !command->has_value()) {
      return names + (command.has_value() ? "" : command.error().context);
    }
    names += std::string((*command)->words.front()) + " ";
  }
}

TEST(AofManifest, PutsTheBaseFirstAndSkipsHistory) {
  EXPECT_EQ(parse_aof_manifest("# comment\nfile old seq 1 type h\nfile i2 seq 2 type i\n"
                               "file \"b 2\" seq 2 type b\n\n"
                               "type i seq 3 file i3 startoffset 7\n"),
            (Names{"b 2", "i2", "i3"}));
}

TEST(AofManifest, AcceptsWhatEditorsAdd) {
  EXPECT_EQ(parse_aof_manifest("\xEF\xBB\xBF"
                               "file b seq 1 type b \r\nfile i\tseq 1 type i"),
            (Names{"b", "i"}));
  EXPECT_EQ(parse_aof_manifest("file b seq 1 type b\rfile i seq 1 type i\r"), (Names{"b", "i"}));
}

TEST(AofManifest, NamesTheWrongLine) {
  EXPECT_EQ(manifest_error(""), "the manifest lists no file");
  EXPECT_EQ(manifest_error("file b seq 1 type b\nfile i seq 1"),
            "line 2: expected 'file NAME seq NUMBER type b|i|h'");
  EXPECT_EQ(manifest_error("file b seq 1 type b file i seq 1 type i"),
            "line 1: several files on one line");
  EXPECT_EQ(manifest_error("file ../b seq 1 type b"),
            "line 1: expected a file name without a folder");
  EXPECT_EQ(manifest_error("file a seq 1 type b\nfile b seq 2 type b"),
            "line 2: a second base file");
  EXPECT_EQ(manifest_error("file a seq 2 type i\nfile b seq 1 type i"),
            "line 2: the incremental files are out of order");
  EXPECT_EQ(manifest_error("file a seq 1 type i\nfile a seq 2 type i"),
            "line 2: the file is listed twice");
}

TEST(AofCommands, EveryTruncationInsideATransactionIsAnError) {
  const std::string head = "#TS:1\r\n";
  const std::string file =
      head + "*1\r\n$5\r\nmulti\r\n#TS:2\r\n*2\r\n$3\r\nDEL\r\n$1\r\n#\r\n*1\r\n$4\r\nEXEC\r\n";
  EXPECT_EQ(commands_in(file), "multi DEL EXEC ");
  for (std::size_t size = head.size() + 1; size < file.size(); ++size) {
    EXPECT_TRUE(commands_in(file.substr(0, size)).contains("the file ends inside")) << size;
  }
}

TEST(AofCommands, OtherBytesAreNotTakenForInlineCommands) {
  EXPECT_TRUE(commands_in("*1\r\n$4\r\nPING\r\nFLUSHALL\r\n")
                  .starts_with("PING expected a command, at byte 14 of 24"));
}

}  // namespace
}  // namespace ostraka::rdb
