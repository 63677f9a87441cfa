// A simulated disk with realistic crash semantics: unsynced data may be lost.
//
// A process crash keeps everything that was written. After a power loss, each 512-byte sector holds
// any prefix of the writes since the file's last sync. Each directory change since the last sync of
// its directory is kept or undone independently, as far as the result is consistent.
//
// The SimDisk outlives processes, and the handles of an earlier process fail. All randomness comes
// from the caller's generator. Threads: one.
#pragma once

#include "base/bytes.h"
#include "base/prng.h"
#include "base/result.h"
#include "base/time.h"
#include "port/file_system.h"

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace ostraka::sim_ports {

struct SimDiskFaults {
  bool fail_reads = false;   // EIO
  bool fail_writes = false;  // EIO
  // The sync that fails (1 = the next sync). Its data never becomes durable, but stays readable.
  std::optional<std::uint64_t> fail_sync_in;
  // Lost write: the next write to a path that contains this text succeeds without effect.
  std::optional<std::string> lose_write_to;
  // Misdirected write: the next write to a path that contains `path` goes to `offset` of the same
  // file.
  struct Misdirect {
    std::string path;
    std::uint64_t offset = 0;
  };
  std::optional<Misdirect> misdirect_write_to;
  // Stale read: the next read of a path that contains this text misses the file's last write.
  std::optional<std::string> stale_read_of;
  // Extra latency of every job on this disk. The simulator adds it to the cost of blocking jobs.
  base::Duration extra_latency;
};

class SimDisk {
 public:
  static constexpr std::uint64_t kUnlimited = UINT64_MAX;
  static constexpr std::size_t kSectorBytes = 512;

  explicit SimDisk(std::uint64_t capacity_bytes = kUnlimited) : capacity_(capacity_bytes) {}
  SimDisk(const SimDisk&) = delete;
  SimDisk& operator=(const SimDisk&) = delete;
  ~SimDisk();

  // The file system as a new process sees it. An earlier process must have crashed or ended.
  [[nodiscard]] std::unique_ptr<port::FileSystem> open_process();

  // Ends every process: its handles fail and its lock is released. The contents are kept.
  void crash_process();
  // Like crash_process(), and `prng` decides whether unsynced data is kept, lost or torn.
  void crash_power(base::Prng& prng);

  // Limits the total size of all files. The limit may be set below the current usage.
  void set_capacity(std::uint64_t bytes) { capacity_ = bytes; }
  [[nodiscard]] std::uint64_t used_bytes() const;
  SimDiskFaults& faults() { return faults_; }
  // Bit rot: flips the lowest bit of one byte, on disk and in the cache. Returns false if the byte
  // does not exist.
  bool rot(const std::string& path, std::uint64_t offset);

  // The number of disk events so far: writes, syncs, creations, renames, removals, directory syncs.
  [[nodiscard]] std::uint64_t events() const { return events_; }
  // The bytes preallocated under a rate limit. The limit causes no delay here.
  [[nodiscard]] std::uint64_t paced_bytes() const { return paced_bytes_; }
  // Makes event number `event` (counted from 1, as in events()) and all later events fail without
  // effect, until the next crash_process() or crash_power().
  void crash_at_event(std::uint64_t event) { crash_at_ = event; }
  [[nodiscard]] bool is_dead() const { return dead_; }

  // Direct access for tests: a file's contents as a process would read them.
  [[nodiscard]] std::optional<std::string> contents(const std::string& path) const;
  void set_contents(const std::string& path, std::string bytes);  // immediately durable
  [[nodiscard]] std::vector<std::string> paths() const;

 private:
  friend class SimFile;
  friend class SimFileSystem;

  struct Write {
    std::uint64_t offset;
    std::string bytes;
  };
  struct Inode {
    bool folder = false;
    std::string current;
    std::string durable;
    std::vector<Write> unsynced;
    std::vector<std::uint64_t> sizes;  // each size since the last sync
    std::optional<Write> replaced;     // the bytes that the last write replaced
  };
  using Tree = std::map<std::string, std::shared_ptr<Inode>>;
  struct NameChange {
    std::string from;              // removed name; empty for a creation
    std::string to;                // new name; empty for a removal
    std::shared_ptr<Inode> inode;  // what `to` names
  };

  // Counts an event. Fails if the machine has crashed.
  [[nodiscard]] base::Status event(const std::string& what);
  [[nodiscard]] base::Status grow_allowed(std::uint64_t from, std::uint64_t to) const;
  [[nodiscard]] base::Status write(Inode& inode, const std::string& path, std::uint64_t offset,
                                   std::span<const base::ByteView> pieces);
  [[nodiscard]] base::Status sync(Inode& inode, const std::string& path);
  void resize(Inode& inode, std::uint64_t bytes);
  void change_name(NameChange change);
  void sync_folder(const std::string& folder);
  static void apply(Tree& tree, const NameChange& change);
  static bool applicable(const Tree& tree, const NameChange& change);
  static void lose_unsynced(Inode& inode, base::Prng& prng);
  static void settle(Inode& inode);

  std::uint64_t capacity_;
  SimDiskFaults faults_;
  Tree current_;
  Tree durable_;
  std::vector<NameChange> unsynced_names_;
  std::uint64_t events_ = 0;
  std::uint64_t paced_bytes_ = 0;
  std::optional<std::uint64_t> crash_at_;
  bool dead_ = false;
  bool locked_ = false;
  std::uint64_t life_ = 1;  // process incarnation; handles of other incarnations fail
};

}  // namespace ostraka::sim_ports
