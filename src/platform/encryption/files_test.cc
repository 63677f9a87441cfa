// Tests the three kinds of encrypted file.
#include "base/prng.h"
#include "platform/encryption/test_keys.h"

#include <gtest/gtest.h>

#include <fstream>
#include <iterator>
#include <string>

namespace ostraka::encryption {
namespace {

using base::ErrorCode;
using port::OpenMode;

constexpr std::size_t kHeader = 64;
constexpr std::size_t kChunk = 16384;
constexpr std::size_t kSealedChunk = kChunk + 16;

std::string numbered_text(std::size_t bytes) {
  std::string text;
  for (int number = 0; text.size() < bytes; ++number) {
    text += "secret " + std::to_string(number) + "\n";
  }
  return text.substr(0, bytes);
}

void expect_random_reads(port::FileSystem& files, const std::string& path,
                         const std::string& text) {
  const auto file = files.open(path, OpenMode::read_only).value();
  ASSERT_EQ(file->size(), text.size());
  base::Prng prng(text.size());
  for (int i = 0; i < 100; ++i) {
    const std::size_t offset = prng.below(text.size() + 20);
    std::string out(prng.below(i % 2 == 0 ? 40 : 3 * kChunk), '\0');
    const std::string expected = text.substr(std::min(offset, text.size()), out.size());
    out.resize(file->read_at(offset, out).value());
    ASSERT_EQ(out, expected) << path << " at " << offset;
  }
}

TEST(EncryptedFiles, ReadsReturnWhatWasAppendedAndTheDiskHasNoPlaintext) {
  for (const Content content : {Content::node, Content::backup}) {
    for (const std::size_t size : {std::size_t{1}, kChunk - 1, kChunk, kChunk + 1, 3 * kChunk}) {
      sim_ports::SimDisk disk;
      const Directory directory = open_with(disk, "a", content).value();
      const std::string text = numbered_text(size);
      const auto file = directory.files->open("file", OpenMode::create_new).value();
      base::Prng prng(size);
      for (std::size_t at = 0; at < size;) {
        const std::string piece = text.substr(at, 1 + prng.below(9000));
        ASSERT_TRUE(write_text(*file, at, piece).has_value());
        at += piece.size();
      }
      ASSERT_TRUE(file->sync().has_value());
      expect_random_reads(*directory.files, "file", text);
      EXPECT_FALSE(disk.contents("file").value().contains("secret"));
    }
  }
}

TEST(EncryptedFiles, NoWriteReusesAKeystream) {
  sim_ports::SimDisk disk;
  {
    const Directory directory = open_with(disk, "a").value();
    const auto file = directory.files->open("file", OpenMode::create_new).value();
    const std::string text = numbered_text(100);
    ASSERT_TRUE(write_text(*file, 0, text).has_value());
    const std::string first = disk.contents("file").value().substr(kHeader);
    EXPECT_EQ(write_text(*file, 99, "x").error().code, ErrorCode::unsupported);
    EXPECT_EQ(write_text(*file, 101, "x").error().code, ErrorCode::unsupported);
    EXPECT_EQ(file->truncate(50).error().code, ErrorCode::unsupported);
    ASSERT_TRUE(write_text(*file, 0, text).has_value());
    EXPECT_NE(disk.contents("file").value().substr(kHeader), first);

    const auto again = directory.files->open("file", OpenMode::read_write).value();
    ASSERT_TRUE(write_text(*again, 100, "more").has_value());
    EXPECT_EQ(read_text(*directory.files, "file"), text + "more");
  }
  disk.crash_process();
  const Directory directory = open_with(disk, "a").value();
  const auto file = directory.files->open("file", OpenMode::read_write).value();
  EXPECT_EQ(write_text(*file, 104, "x").error().code, ErrorCode::unsupported);
}

TEST(EncryptedFiles, ATornTemporaryFileCanBeReplaced) {
  for (const Content content : {Content::node, Content::backup}) {
    sim_ports::SimDisk disk;
    const Directory directory = open_with(disk, "a", content).value();
    disk.set_contents("file.new", std::string(200, '\0'));
    EXPECT_EQ(read_text(*directory.files, "file.new").error().code, ErrorCode::corruption);
    ASSERT_TRUE(port::replace_file(*directory.files, "file", "text").has_value());
    EXPECT_EQ(read_text(*directory.files, "file"), "text");
  }
}

TEST(EncryptedFiles, SectorsAreRewrittenIdenticallyAndUnwrittenOnesAreZeros) {
  sim_ports::SimDisk disk;
  const Directory directory = open_with(disk, "a").value();
  ASSERT_TRUE(directory.files->make_directory("wal").has_value());
  const auto file = directory.files->open("wal/1.seg", OpenMode::create_new).value();
  ASSERT_TRUE(file->preallocate(4096).has_value());
  const std::string sector = numbered_text(512);
  ASSERT_TRUE(write_text(*file, 1024, sector + sector).has_value());
  const std::string stored = disk.contents("wal/1.seg").value();
  EXPECT_FALSE(stored.contains("secret"));
  EXPECT_NE(stored.substr(4096 + 1024, 512), stored.substr(4096 + 1536, 512));
  expect_random_reads(*directory.files, "wal/1.seg",
                      std::string(1024, '\0') + sector + sector + std::string(2048, '\0'));

  const auto again = directory.files->open("wal/1.seg", OpenMode::read_write).value();
  ASSERT_TRUE(write_text(*again, 1536, sector).has_value());
  EXPECT_EQ(disk.contents("wal/1.seg"), stored);
  EXPECT_EQ(write_text(*again, 1, sector).error().code, ErrorCode::unsupported);
  EXPECT_EQ(write_text(*again, 0, "x").error().code, ErrorCode::unsupported);
}

TEST(EncryptedFiles, EveryChangeToABackupFileIsDetected) {
  sim_ports::SimDisk disk;
  const Directory directory = open_with(disk, "a", Content::backup).value();
  ASSERT_TRUE(port::replace_file(*directory.files, "rows", numbered_text(3 * kChunk)).has_value());
  const std::string good = disk.contents("rows").value();
  const auto chunk = [&](std::size_t n) {
    return good.substr(kHeader + n * kSealedChunk, kSealedChunk);
  };
  std::vector<std::string> changed{good.substr(0, kHeader) + chunk(1) + chunk(0) + chunk(2),
                                   good + chunk(2), good + "x"};
  for (const std::size_t size :
       {std::size_t{0}, kHeader, kHeader + 5, kHeader + kSealedChunk, kHeader + kSealedChunk + 5,
        kHeader + kSealedChunk + 16, good.size() - 1}) {
    changed.push_back(good.substr(0, size));
  }
  for (std::size_t at = 0; at < good.size(); at += at < kHeader ? 1 : 1025) {
    changed.push_back(good);
    changed.back()[at] ^= 1;
  }
  for (std::size_t i = 0; i < changed.size(); ++i) {
    disk.set_contents("rows", changed[i]);
    const base::Result<std::string> read = read_text(*directory.files, "rows");
    ASSERT_FALSE(read.has_value()) << "change " << i;
    EXPECT_EQ(read.error().code, ErrorCode::corruption);
  }
}

// Python's `cryptography` package wrote these files, following docs/formats/encryption.md.
TEST(EncryptedFiles, ReadsFormat1) {
  const std::map<std::string, std::size_t> sizes{
      {"node/stream", 100}, {"node/wal/1.seg", 1024}, {"backup/rows", kChunk + 10}};
  for (const auto& [name, size] : sizes) {
    const std::string folder = name.substr(0, name.find('/') + 1);
    const std::string path = name.substr(folder.size());
    sim_ports::SimDisk disk;
    ASSERT_TRUE(disk.open_process()->make_directory("wal").has_value());
    for (const std::string& each : {path, std::string("KEYRING")}) {
      std::ifstream file("testdata/format_1/" + folder + each, std::ios::binary);
      disk.set_contents(each, {std::istreambuf_iterator<char>(file), {}});
    }
    const auto directory = open_directory(disk.open_process(), keys_named("a"), {}, Access::read);
    ASSERT_TRUE(directory.has_value()) << directory.error().context;
    EXPECT_EQ(read_text(*directory->files, path), numbered_text(size));
  }
}

}  // namespace
}  // namespace ostraka::encryption
