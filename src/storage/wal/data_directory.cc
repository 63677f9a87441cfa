#include "storage/wal/data_directory.h"

#include "base/assert.h"
#include "base/bytes.h"
#include "base/hash.h"

#include <fmt/format.h>

#include <limits>
#include <string>
#include <utility>

namespace ostraka::wal {
namespace {

constexpr const char* kName = "IDENTITY";
constexpr const char* kLogFolder = "wal";
constexpr const char* kDisabledName = "BARRED";
constexpr const char* kNextName = "IDENTITY.next";
// Releases that do not know identity changes see a disabled directory.
constexpr const char* kBeingChanged =
    "the recovery of this directory was interrupted: run 'ostraka recover' again";
// Older releases refuse the directory with this text, even if it has no identity. They would delete
// a replica that has a record of an unknown format.
constexpr const char* kNeedsNewerRelease =
    "nothing is lost, but this release would drop writes that 'ostraka recover' has kept here: "
    "start the release that ran the recovery";
constexpr std::uint64_t kDisabledBytesMax = 4096;
constexpr std::uint64_t kMagic = 0x5249444b'5254534fULL;  // "OSTRKDIR"
constexpr std::uint16_t kVersion = 1;
constexpr std::uint16_t kVersionWithEngine = 2;  // for every engine except Raft
// Releases without encryption must refuse the directory: its log would look unused to them.
constexpr std::uint16_t kVersionEncrypted = 3;
constexpr std::size_t kChecksummedBytes = 56;
constexpr std::size_t kBytes = 64;

bool is_encrypted(const port::FileSystem& files) { return files.ciphers() != nullptr; }

std::string encode(const Identity& identity, bool encrypted) {
  const std::uint16_t version = encrypted                  ? kVersionEncrypted
                                : identity.engine == kRaft ? kVersion
                                                           : kVersionWithEngine;
  std::string out;
  base::Writer w(out);
  w.u64(kMagic);
  w.u16(version);
  out.resize(16, '\0');
  w.u64(identity.cluster.value());
  w.u32(identity.node.value());
  w.u32(version == kVersion ? 0 : identity.engine);
  w.u64(identity.incarnation.value());
  w.u16(identity.bootstrap_version.value());
  out.resize(kChecksummedBytes, '\0');
  w.u64(base::hash64(out));
  OSTRAKA_ASSERT(out.size() == kBytes, "the identity has a fixed layout");
  return out;
}

base::Result<Identity> decode(base::ByteView bytes, bool encrypted) {
  const auto damaged = [] {
    return base::fail(
        base::ErrorCode::corruption,
        fmt::format("{} at offset 0: the identity of the data directory is damaged", kName));
  };
  if (bytes.size() != kBytes) {
    return damaged();
  }
  base::Reader in(bytes);
  const bool ours = in.u64() == kMagic;
  const std::uint16_t version = in.u16();
  in.raw(6);
  Identity identity;
  identity.cluster = model::ClusterId{in.u64()};
  identity.node = model::NodeId{in.u32()};
  const std::uint32_t engine = in.u32();
  identity.incarnation = model::Incarnation{in.u64()};
  identity.bootstrap_version = model::ClusterVersion{in.u16()};
  in.raw(14);
  if (!ours || in.u64() != base::hash64(bytes.substr(0, kChecksummedBytes))) {
    return damaged();
  }
  if (version != kVersion && version != kVersionWithEngine && version != kVersionEncrypted) {
    return base::fail(base::ErrorCode::format_unknown,
                      fmt::format("{}: format {} of the data directory", kName, version));
  }
  if (encrypted != (version == kVersionEncrypted)) {
    return base::fail(base::ErrorCode::unauthenticated,
                      encrypted ? "the data directory is not encrypted, but has the file KEYRING "
                                  "of another directory; remove that file"
                                : "the data directory is encrypted, but its file KEYRING is "
                                  "missing; restore that file and specify --encryption-key-file");
  }
  if (version != kVersion) {
    if (engine < (encrypted ? kRaft : kRaft + 1U) ||
        engine > std::numeric_limits<std::uint8_t>::max()) {
      return damaged();  // never written in this format
    }
    identity.engine = static_cast<std::uint8_t>(engine);
  }
  return identity;
}

base::Result<Identity> read_identity_file(port::FileSystem& files, const char* name) {
  const base::Result<std::string> bytes = port::read_whole_file(files, name, kBytes);
  if (!bytes.has_value() && bytes.error().code != base::ErrorCode::too_large) {
    return std::unexpected(bytes.error());
  }
  return decode(bytes.value_or(std::string()), is_encrypted(files));
}

base::Result<std::optional<Identity>> read_identity(port::FileSystem& files) {
  OSTRAKA_ASSIGN(const bool found, files.exists(kName));
  if (!found) {
    OSTRAKA_ASSIGN(const bool has_log, files.exists(kLogFolder));
    if (has_log) {
      return base::fail(base::ErrorCode::corruption,
                        fmt::format("{} is missing beside an existing log", kName));
    }
    return std::optional<Identity>();
  }
  OSTRAKA_ASSIGN(const Identity identity, read_identity_file(files, kName));
  return std::optional<Identity>(identity);
}

base::Result<std::optional<std::string>> read_disabled_reason(port::FileSystem& files) {
  OSTRAKA_ASSIGN(const bool is_disabled, files.exists(kDisabledName));
  std::optional<std::string> why;
  if (is_disabled) {
    OSTRAKA_ASSIGN(why, port::read_whole_file(files, kDisabledName, kDisabledBytesMax));
  }
  return why;
}

base::Status enable_directory(port::FileSystem& files, bool bars_older_releases) {
  if (bars_older_releases) {
    return disable_data_directory(files, kNeedsNewerRelease);
  }
  OSTRAKA_TRY(files.remove(kDisabledName));
  return files.sync_directory(".");
}

}  // namespace

base::Result<std::optional<Identity>> open_data_directory(port::FileSystem& files) {
  OSTRAKA_TRY(files.lock());
  OSTRAKA_ASSIGN(const std::optional<std::string> why, read_disabled_reason(files));
  if (why.has_value() && why != kNeedsNewerRelease) {
    return base::fail(
        why == kBeingChanged ? base::ErrorCode::already_exists : base::ErrorCode::log_lost, *why);
  }
  return read_identity(files);
}

base::Result<std::optional<DirectoryState>> examine_data_directory(port::FileSystem& files) {
  OSTRAKA_TRY(files.lock());
  OSTRAKA_ASSIGN(const std::optional<Identity> identity, read_identity(files));
  if (!identity.has_value()) {
    return std::optional<DirectoryState>();
  }
  DirectoryState state{.identity = *identity, .next = {}, .disabled_reason = {}};
  OSTRAKA_ASSIGN(const std::optional<std::string> why, read_disabled_reason(files));
  if (why.has_value() && why != kNeedsNewerRelease) {
    state.disabled_reason = *why;
  }
  if (state.disabled_reason == kBeingChanged) {
    // Without that file, the change is complete except for re-enabling the directory.
    OSTRAKA_ASSIGN(const bool has_next, files.exists(kNextName));
    state.next = *identity;
    if (has_next) {
      OSTRAKA_ASSIGN(state.next, read_identity_file(files, kNextName));
    }
  }
  return std::optional<DirectoryState>(std::move(state));
}

base::Status begin_identity_change(port::FileSystem& files, const Identity& next) {
  OSTRAKA_TRY(port::replace_file(files, kNextName, encode(next, is_encrypted(files))));
  return disable_data_directory(files, kBeingChanged);
}

base::Status finish_identity_change(port::FileSystem& files, bool bars_older_releases) {
  OSTRAKA_ASSIGN(const bool has_next, files.exists(kNextName));
  if (has_next) {
    OSTRAKA_TRY(files.rename(kNextName, kName));
    OSTRAKA_TRY(files.sync_directory("."));
  }
  return enable_directory(files, bars_older_releases);
}

base::Status admit_older_releases(port::FileSystem& files) {
  OSTRAKA_ASSIGN(const std::optional<std::string> why, read_disabled_reason(files));
  return why == kNeedsNewerRelease ? enable_directory(files, false) : base::Status();
}

base::Status replace_identity(port::FileSystem& files, const Identity& identity) {
  OSTRAKA_TRY(port::replace_file(files, kNextName, encode(identity, is_encrypted(files))));
  return finish_identity_change(files);
}

base::Status drop_identity(port::FileSystem& files, bool bars_older_releases) {
  for (const char* name : {kNextName, kName}) {
    OSTRAKA_ASSIGN(const bool found, files.exists(name));
    if (found) {
      OSTRAKA_TRY(files.remove(name));
      OSTRAKA_TRY(files.sync_directory("."));
    }
  }
  OSTRAKA_ASSIGN(const bool is_disabled, files.exists(kDisabledName));
  return is_disabled ? enable_directory(files, bars_older_releases) : base::Status();
}

base::Status initialise_data_directory(port::FileSystem& files, const Identity& identity) {
  OSTRAKA_ASSIGN(const bool found, files.exists(kName));
  if (found) {
    return base::fail(base::ErrorCode::already_exists, kName);
  }
  return port::replace_file(files, kName, encode(identity, is_encrypted(files)));
}

base::Status disable_data_directory(port::FileSystem& files, const std::string& why) {
  return port::replace_file(files, kDisabledName, why.substr(0, kDisabledBytesMax));
}

base::Status check_identity(const Identity& found, model::ClusterId cluster, model::NodeId node) {
  if (found.cluster != cluster) {
    return base::fail(base::ErrorCode::identity_mismatch,
                      fmt::format("the data directory belongs to cluster {:016x}, not to {:016x}",
                                  found.cluster.value(), cluster.value()));
  }
  if (found.node != node) {
    return base::fail(base::ErrorCode::identity_mismatch,
                      fmt::format("the data directory belongs to node {}, not to {}",
                                  found.node.value(), node.value()));
  }
  return {};
}

}  // namespace ostraka::wal
