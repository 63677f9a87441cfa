// Tests key files, the refusal of missing and wrong keys, and rotation.
#include "base/prng.h"
#include "platform/encryption/test_keys.h"

#include <gtest/gtest.h>

#include <string>
#include <utility>
#include <vector>

namespace ostraka::encryption {
namespace {

void fill(sim_ports::SimDisk& disk, std::string_view letters) {
  const Directory directory = open_with(disk, letters).value();
  ASSERT_TRUE(port::replace_file(*directory.files, "data", "secret").has_value());
}

// Returns the message. The refusal must not be corruption, and must leave every file as it was.
std::string refusal(sim_ports::SimDisk& disk, const std::optional<MasterKeys>& masters,
                    Content content = Content::node) {
  disk.crash_process();
  const auto before = stored_files(disk);
  const auto opened = open_directory(disk.open_process(), masters, content, Access::create);
  EXPECT_EQ(stored_files(disk), before);
  if (opened.has_value()) {
    return "opened";
  }
  EXPECT_EQ(opened.error().code, base::ErrorCode::unauthenticated);
  return opened.error().context;
}

TEST(KeyFile, ParsesWhatItFormatsAndNeverQuotesALine) {
  const MasterKeys masters{.keys = {generate_key(), generate_key()}};
  EXPECT_NE(masters.keys[0], masters.keys[1]);
  EXPECT_EQ(parse_master_keys(format_master_keys(masters)).value().keys, masters.keys);
  const std::string digits(64, 'A');
  EXPECT_EQ(parse_master_keys("\n " + digits + "\r\n").value().current()[31], '\xaa');
  for (const std::string& line :
       {digits + "A", digits.substr(1), "-" + digits.substr(1), digits.substr(1) + "g"}) {
    EXPECT_EQ(parse_master_keys("# comment\n" + line).error().context,
              "line 2 is not a key of 64 hexadecimal digits");
  }
  EXPECT_EQ(parse_master_keys("# comment\n").error().context, "it contains no key");
}

TEST(EncryptedDirectory, RefusesKeysThatDoNotFit) {
  sim_ports::SimDisk disk;
  fill(disk, "a");
  EXPECT_TRUE(refusal(disk, std::nullopt).contains("it is encrypted"));
  EXPECT_TRUE(refusal(disk, keys_named("bc")).contains(id_text(id_of(keys_named("a").current()))));
  EXPECT_TRUE(refusal(disk, keys_named("a"), Content::backup).contains("not a backup"));

  sim_ports::SimDisk other;
  fill(other, "a");
  disk.set_contents("KEYRING", other.contents("KEYRING").value());
  EXPECT_TRUE(refusal(disk, keys_named("a")).contains("data needs data key"));
  ASSERT_TRUE(disk.open_process()->remove("KEYRING").has_value());
  EXPECT_TRUE(refusal(disk, keys_named("a")).contains("KEYRING is missing"));

  sim_ports::SimDisk plaintext;
  plaintext.set_contents("IDENTITY", "x");
  EXPECT_TRUE(refusal(plaintext, keys_named("a")).contains("not encrypted"));
}

TEST(EncryptedDirectory, IgnoresANestedDirectoryWithItsOwnKeys) {
  sim_ports::SimDisk disk;
  sim_ports::SimDisk nested;
  fill(disk, "a");
  fill(nested, "b");
  ASSERT_TRUE(disk.open_process()->make_directory("copy").has_value());
  for (const char* name : {"KEYRING", "data"}) {
    disk.set_contents(std::string("copy/") + name, nested.contents(name).value());
  }
  disk.crash_process();
  EXPECT_EQ(open_with(disk, "a").value().usage.size(), 1U);
}

TEST(EncryptedDirectory, OneDamagedCopyOfTheKeyringIsRepaired) {
  for (const std::uint64_t offset : {0U, 20U, 70U, 4095U, 4096U, 4166U}) {
    sim_ports::SimDisk disk;
    fill(disk, "a");
    // The second damage hits the other copy, so it is fatal unless the first was repaired.
    for (const std::uint64_t at : {offset, offset ^ 4096U}) {
      disk.crash_process();
      ASSERT_TRUE(disk.rot("KEYRING", at));
      const Directory directory = open_with(disk, "a").value();
      EXPECT_EQ(read_text(*directory.files, "data"), "secret");
      EXPECT_EQ(directory.keyring->rotate(*directory.files, keys_named("a")), false);
    }
    disk.crash_process();
    ASSERT_TRUE(disk.rot("KEYRING", offset) && disk.rot("KEYRING", offset ^ 4096U));
    EXPECT_EQ(open_with(disk, "a").error().code, base::ErrorCode::corruption);
  }
}

// Rotates from key a to key b, and writes a file. Returns whether the rotation succeeded.
bool rotate_and_write(sim_ports::SimDisk& disk, bool& has_written) {
  const base::Result<Directory> directory = open_with(disk, "ba");
  if (!directory.has_value()) {
    return false;
  }
  const bool is_rotated =
      directory->keyring->rotate(*directory->files, keys_named("ba")).has_value();
  has_written |= port::replace_file(*directory->files, "later", "new secret").has_value();
  return is_rotated;
}

TEST(EncryptedDirectory, RotationSurvivesACrashAtEveryStep) {
  int interrupted = 0;
  for (std::uint64_t seed = 0; seed < 400; ++seed) {
    base::Prng prng(seed);
    sim_ports::SimDisk disk;
    fill(disk, "a");
    bool has_written = false;
    bool is_rotated = false;
    // A crash of the process leaves unsynced changes, on which the next process must not rely.
    for (const std::uint64_t step : {seed % 20, seed / 20}) {
      disk.crash_process();
      disk.crash_at_event(disk.events() + step);
      is_rotated |= rotate_and_write(disk, has_written);
    }
    interrupted += is_rotated ? 0 : 1;
    disk.crash_power(prng);
    disk.crash_at_event(UINT64_MAX);
    const base::Result<Directory> after = open_with(disk, is_rotated ? "b" : "ba");
    ASSERT_TRUE(after.has_value()) << seed << ": " << after.error().context;
    EXPECT_EQ(read_text(*after->files, "data"), "secret");
    if (has_written) {
      EXPECT_EQ(read_text(*after->files, "later"), "new secret");
    }
  }
  EXPECT_GT(interrupted, 10);
  EXPECT_LT(interrupted, 200);
}

TEST(EncryptedDirectory, RotationChangesTheDataKeyAndLocksOutTheOldMasterKey) {
  sim_ports::SimDisk disk;
  fill(disk, "a");
  disk.crash_process();
  bool has_written = false;
  ASSERT_TRUE(rotate_and_write(disk, has_written));
  EXPECT_TRUE(refusal(disk, keys_named("a")).contains("not in the key file"));
  disk.crash_process();
  const Directory directory = open_with(disk, "b").value();
  EXPECT_EQ(directory.usage.size(), 2U);
  EXPECT_EQ(directory.usage.at(directory.keyring->data_key()).files, 1U);
}

TEST(EncryptedDirectory, AFailedRotationKeepsTheKeysInUse) {
  sim_ports::SimDisk disk;
  const Directory directory = open_with(disk, "a").value();
  const KeyId before = directory.keyring->data_key();
  disk.set_capacity(disk.used_bytes());
  EXPECT_EQ(directory.keyring->rotate(*directory.files, keys_named("ba")).error().code,
            base::ErrorCode::disk_full);
  EXPECT_EQ(directory.keyring->data_key(), before);
  disk.set_capacity(sim_ports::SimDisk::kUnlimited);
  EXPECT_EQ(directory.keyring->rotate(*directory.files, keys_named("ba")), true);
  EXPECT_NE(directory.keyring->data_key(), before);
}

base::Status add_point(sim_ports::SimDisk& disk, std::string_view letters,
                       const std::string& name) {
  OSTRAKA_ASSIGN(const Directory directory, open_with(disk, letters, Content::backup));
  OSTRAKA_TRY(directory.keyring->rotate(*directory.files, keys_named(letters)));
  return port::replace_file(*directory.files, name, name);
}

void copy_new_files(const sim_ports::SimDisk& from, sim_ports::SimDisk& to) {
  for (const auto& [path, contents] : stored_files(from)) {
    to.set_contents(path, to.contents(path).value_or(contents));
  }
}

void add_point_of_version_6(sim_ports::SimDisk& disk) {
  const auto files = disk.open_process();
  ASSERT_TRUE(files->make_directory("point-0") && files->sync_directory("."));
  ASSERT_TRUE(port::replace_file(*files, "point-0/timeline", ""));
}

// Older releases know only the file KEYRING.
void copy_for_older_release(const sim_ports::SimDisk& from, sim_ports::SimDisk& to) {
  for (const auto& [path, contents] : stored_files(from)) {
    if (!path.starts_with("KEYRING.")) {
      to.set_contents(path, contents);
    }
  }
}

TEST(EncryptedBackup, OlderReleasesCanOpenAndRotateItBeforeVersion6) {
  sim_ports::SimDisk disk;
  sim_ports::SimDisk older;
  ASSERT_TRUE(add_point(disk, "a", "point-1") && add_point(disk, "ba", "point-2"));
  const std::vector<std::string> keyrings = keyrings_among(disk.paths());
  ASSERT_TRUE(add_point(disk, "ba", "point-3"));
  EXPECT_EQ(keyrings_among(disk.paths()), keyrings);
  EXPECT_TRUE(refusal(disk, keys_named("a"), Content::backup).contains("not in the key file"));

  copy_for_older_release(disk, older);
  ASSERT_TRUE(add_point(older, "cb", "point-4"));
  copy_for_older_release(older, disk);
  ASSERT_TRUE(add_point(disk, "c", "point-5"));
  EXPECT_TRUE(refusal(disk, keys_named("b"), Content::backup).contains("not in the key file"));
  const Directory directory = open_with(disk, "c", Content::backup).value();
  for (const char* name : {"point-1", "point-2", "point-4", "point-5"}) {
    EXPECT_EQ(read_text(*directory.files, name), name);
  }
}

TEST(EncryptedBackup, ACopyThatReceivesOnlyNewNamesSurvivesRotations) {
  for (const auto& [rotates_copy, has_version_6] :
       {std::pair(false, false), {false, true}, {true, false}, {true, true}}) {
    sim_ports::SimDisk disk;
    sim_ports::SimDisk copy;
    ASSERT_TRUE(add_point(disk, "a", "point-1"));
    if (has_version_6) {
      add_point_of_version_6(disk);
      ASSERT_TRUE(copy.open_process()->make_directory("point-0"));
    }
    copy_new_files(disk, copy);
    disk.crash_process();
    ASSERT_TRUE(add_point(disk, "ba", "point-2"));
    ASSERT_TRUE(!rotates_copy || add_point(copy, "ba", "point-3"));
    copy_new_files(disk, copy);
    copy.crash_process();
    const Directory copied = open_with(copy, "b", Content::backup).value();
    EXPECT_EQ(read_text(*copied.files, "point-1"), "point-1");
    EXPECT_EQ(read_text(*copied.files, "point-2"), "point-2");
    EXPECT_EQ(keyrings_among(disk.paths()).size(), has_version_6 ? 1U : 2U);
    EXPECT_TRUE(refusal(disk, keys_named("a"), Content::backup).contains("not in the key file"));
    EXPECT_TRUE(refusal(disk, std::nullopt, Content::backup).contains("it is encrypted"));
  }
}

void rotate_with_a_power_loss_at_every_step(bool has_version_6) {
  base::Prng prng(1);
  bool is_done = false;
  for (std::uint64_t step = 0; !is_done; ++step) {
    sim_ports::SimDisk disk;
    ASSERT_TRUE(add_point(disk, "a", "point-1"));
    if (has_version_6) {
      add_point_of_version_6(disk);
    }
    disk.crash_process();
    disk.crash_at_event(disk.events() + step + 1);
    is_done = add_point(disk, "ba", "point-2").has_value();
    disk.crash_power(prng);
    disk.crash_at_event(UINT64_MAX);
    ASSERT_TRUE(add_point(disk, "ba", "point-3")) << step;
    disk.crash_process();
    EXPECT_EQ(read_text(*open_with(disk, "b", Content::backup).value().files, "point-1"),
              "point-1");
    const std::vector<std::string> keyrings = keyrings_among(disk.paths());
    EXPECT_EQ(keyrings.size(), has_version_6 ? 1U : 2U) << step;
    EXPECT_EQ(disk.contents(keyrings.front()), disk.contents(keyrings.back())) << step;
  }
}

TEST(EncryptedBackup, RotationSurvivesAPowerLossAtEveryStep) {
  rotate_with_a_power_loss_at_every_step(/*has_version_6=*/false);
  rotate_with_a_power_loss_at_every_step(/*has_version_6=*/true);
}

}  // namespace
}  // namespace ostraka::encryption
