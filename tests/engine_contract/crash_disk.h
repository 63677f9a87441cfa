// An in-memory disk that loses unsynced data on power loss.
//
// A file's contents become durable when it is synced, and its name when its folder is synced.
// Folders are durable once created. A random part of the unsynced state survives a power loss: a
// prefix of each unsynced tail, and the oldest unsynced name changes. Both engines use this model,
// through rocks_disk.h and port_disk.h. Thread-safe.
#pragma once

#include "base/prng.h"

#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace ostraka::engine_test {

enum class DiskError : std::uint8_t { none, not_found, exists, io, no_space };

struct Inode {
  std::string data;
  std::string durable;
  std::optional<std::string> at_cut;  // the data at the power loss
};
using InodePtr = std::shared_ptr<Inode>;

class CrashDisk {
 public:
  // The number of mutating operations so far. cut_power_at() refers to this count.
  [[nodiscard]] std::uint64_t events() const;
  // Loses power just before this event; zero = never. The process does not notice, but none of its
  // later operations reach the disk.
  void cut_power_at(std::uint64_t event);
  [[nodiscard]] bool power_is_off() const;
  // Every write and sync of a file fails with this until it is set to none.
  void set_write_fault(DiskError fault);
  // Restores power and keeps only the durable state. Implies a power loss if none has occurred.
  void restart(base::Prng& prng);

  DiskError open(const std::string& path, InodePtr& inode);
  DiskError create(const std::string& path, bool exclusive, InodePtr& inode);
  DiskError write(Inode& inode, std::uint64_t offset, std::string_view bytes);
  DiskError append(Inode& inode, std::string_view bytes);
  DiskError truncate(Inode& inode, std::uint64_t size);
  DiskError sync(Inode& inode);
  DiskError read(Inode& inode, std::uint64_t offset, std::size_t size, std::string& out);
  [[nodiscard]] std::uint64_t size(Inode& inode);
  DiskError remove(const std::string& path);
  DiskError rename(const std::string& from, const std::string& to);
  DiskError link(const std::string& from, const std::string& to);
  DiskError make_directory(const std::string& path);
  DiskError remove_directory(const std::string& path);
  DiskError sync_directory(const std::string& path);
  [[nodiscard]] bool is_directory(const std::string& path);
  [[nodiscard]] bool exists(const std::string& path);
  [[nodiscard]] std::vector<std::string> list(const std::string& folder);
  // Returns false if the lock is held. restart() drops all locks.
  bool lock(const std::string& path);
  void unlock(const std::string& path);

 private:
  using Names = std::map<std::string, InodePtr>;
  // One atomic change of names. A null inode removes the name.
  struct NameChange {
    std::vector<std::pair<std::string, InodePtr>> names;
  };

  // Require the mutex. step() counts an event.
  void step();
  void change_names(NameChange change);
  DiskError rename_folder(const std::string& from, const std::string& to);
  static void apply(Names& names, const NameChange& change);

  mutable std::mutex mutex_;
  std::uint64_t events_ = 0;
  std::uint64_t cut_at_ = 0;
  bool off_ = false;
  std::size_t pending_at_cut_ = 0;
  DiskError write_fault_ = DiskError::none;
  Names names_;
  Names durable_names_;
  std::vector<NameChange> pending_;
  std::set<std::string> directories_ = {""};
  std::set<std::string> locks_;
};

// "a//b/" -> "a/b"; the folder of "a/b" is "a".
[[nodiscard]] std::string normal(std::string_view path);
[[nodiscard]] std::string folder_of(std::string_view normal_path);

}  // namespace ostraka::engine_test
