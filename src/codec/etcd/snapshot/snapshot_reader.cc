#include "codec/etcd/snapshot/snapshot_reader.h"

#include "base/digest/sha256.h"
#include "base/hash.h"
#include "codec/etcd/internal_messages.h"
#include "codec/etcd/protobuf.h"
#include "codec/etcd/snapshot/snapshot_layout.h"

#include <protozero/exception.hpp>
#include <protozero/pbf_reader.hpp>

#include <algorithm>
#include <map>
#include <string>
#include <utility>

namespace ostraka::etcd {
namespace {

// Leaves room to count on without an overflow.
constexpr std::uint64_t kSnapshotNumberMax = std::uint64_t{1} << 61;

std::unexpected<base::Error> bad_snapshot(std::string what) {
  return base::fail(base::ErrorCode::malformed, std::move(what));
}

template <typename Message>
base::Result<Message> decode_entry(base::ByteView value, const char* what) {
  base::Result<Message> message = decode<Message>(value);
  if (!message.has_value()) {
    return bad_snapshot(std::string(what) + " cannot be decoded");
  }
  return message;
}

// The key of an encoded KeyValue, without a copy of its value.
base::Result<base::ByteView> key_of_entry(base::ByteView entry) {
  base::ByteView key;
  try {
    protozero::pbf_reader in(entry.data(), entry.size());
    while (in.next(1, protozero::pbf_wire_type::length_delimited)) {
      const protozero::data_view view = in.get_view();
      key = {view.data(), view.size()};
    }
  } catch (const protozero::exception&) {
    return bad_snapshot("a key cannot be decoded");
  }
  return key;
}

bool is_tombstone_position(base::ByteView position) {
  return position.size() == backend::kPositionBytes + 1 &&
         position.back() == backend::kTombstoneMark;
}

}  // namespace

base::Result<SnapshotReader> SnapshotReader::open(base::ByteView file) {
  SnapshotReader reader;
  OSTRAKA_ASSIGN(reader.database_, bolt::Reader::open(file));
  const base::ByteView checksum = file.substr(file.size() - (file.size() % backend::kSectorBytes));
  file.remove_suffix(checksum.size());
  reader.has_checksum_ = !checksum.empty();
  if (reader.has_checksum_ && checksum != base::as_bytes(base::sha256(file))) {
    return bad_snapshot("its SHA-256 checksum does not match");
  }
  OSTRAKA_TRY(reader.read_settings());
  OSTRAKA_TRY(reader.check_history());
  OSTRAKA_TRY(reader.read_leases());
  OSTRAKA_TRY(reader.read_users_and_roles());
  return reader;
}

base::Status SnapshotReader::read_settings() {
  const auto visit = [this](base::ByteView name, base::ByteView value) -> base::Status {
    // A compaction may have removed the last revisions' entries.
    const bool is_revision =
        name == backend::kFinishedCompaction || name == backend::kScheduledCompaction;
    const std::uint64_t number = backend::decode_number(value);
    if ((is_revision || name == backend::kTerm) && number > kSnapshotNumberMax) {
      return bad_snapshot("its " + std::string(name) + " is out of range");
    }
    if (is_revision) {
      revision_ = std::max(revision_, static_cast<std::int64_t>(number));
    } else if (name == backend::kTerm) {
      term_ = number;
    }
    return {};
  };
  OSTRAKA_ASSIGN(const bool exists, database_.for_each(backend::kMetaBucket, visit));
  return exists ? base::Status() : bad_snapshot("it is a bbolt database, but not one of etcd");
}

base::Status SnapshotReader::check_history() {
  const auto visit = [this](base::ByteView position, base::ByteView entry) -> base::Status {
    const std::uint64_t number = backend::decode_number(position);
    const bool is_tombstone = is_tombstone_position(position);
    if ((!is_tombstone && position.size() != backend::kPositionBytes) ||
        number > kSnapshotNumberMax) {
      return bad_snapshot("an entry of its history has no valid revision");
    }
    const auto revision = static_cast<std::int64_t>(number);
    OSTRAKA_ASSIGN(const KeyValue kv, decode_entry<KeyValue>(entry, "a key"));
    // `etcdutl snapshot restore --bump-revision` leaves an entry without a key.
    if (!is_tombstone && !kv.key.empty() &&
        (kv.mod_revision != revision || kv.create_revision < 1 || kv.create_revision > revision ||
         kv.version < 1 || std::cmp_greater(kv.version, kSnapshotNumberMax))) {
      return bad_snapshot("a key of revision " + std::to_string(revision) +
                          " has wrong revisions or a wrong version");
    }
    revision_ = std::max(revision_, revision);
    ++changes_;
    return {};
  };
  OSTRAKA_ASSIGN(const bool exists, database_.for_each(backend::kKeyBucket, visit));
  return exists ? base::Status() : bad_snapshot("it is a bbolt database, but not one of etcd");
}

base::Status SnapshotReader::read_leases() {
  const auto visit = [this](base::ByteView /*id*/, base::ByteView entry) -> base::Status {
    OSTRAKA_ASSIGN(const LeaseRecord lease, decode_entry<LeaseRecord>(entry, "a lease"));
    if (lease.id == 0) {
      return bad_snapshot("a lease has no ID");
    }
    leases_[lease.id] = std::max<std::int64_t>(lease.granted_ttl, 1);
    return {};
  };
  OSTRAKA_TRY(database_.for_each(backend::kLeaseBucket, visit));
  return {};
}

base::Status SnapshotReader::read_users_and_roles() {
  const auto add_user = [this](base::ByteView name, base::ByteView entry) -> base::Status {
    OSTRAKA_ASSIGN(User user, decode_entry<User>(entry, "a user"));
    user.name = name;
    user.password.clear();
    auth_.users.push_back(std::move(user));
    return {};
  };
  const auto add_role = [this](base::ByteView name, base::ByteView entry) -> base::Status {
    OSTRAKA_ASSIGN(Role role, decode_entry<Role>(entry, "a role"));
    role.name = name;
    auth_.roles.push_back(std::move(role));
    return {};
  };
  const auto read_state = [this](base::ByteView name, base::ByteView value) {
    auth_.is_enabled |= name == backend::kAuthEnabled && value == "\1";
    return base::Status();
  };
  OSTRAKA_TRY(database_.for_each(backend::kUserBucket, add_user));
  OSTRAKA_TRY(database_.for_each(backend::kRoleBucket, add_role));
  OSTRAKA_TRY(database_.for_each(backend::kAuthBucket, read_state));
  return {};
}

base::Status SnapshotReader::for_each_key(const std::function<base::Status(KeyValue)>& visit,
                                          std::uint64_t keys_in_memory) const {
  const std::uint64_t passes = (changes_ / keys_in_memory) + 1;
  for (std::uint64_t pass = 0; pass < passes; ++pass) {
    std::map<base::ByteView, base::ByteView> latest;
    const auto apply = [&](base::ByteView position, base::ByteView entry) -> base::Status {
      OSTRAKA_ASSIGN(const base::ByteView key, key_of_entry(entry));
      if (key.empty() || base::hash64(key) % passes != pass) {
        return {};
      }
      if (is_tombstone_position(position)) {
        latest.erase(key);
      } else {
        latest[key] = entry;
      }
      return {};
    };
    OSTRAKA_TRY(database_.for_each(backend::kKeyBucket, apply));
    for (const auto& [key, entry] : latest) {
      OSTRAKA_ASSIGN(KeyValue kv, decode_entry<KeyValue>(entry, "a key"));
      OSTRAKA_TRY(visit(std::move(kv)));
    }
  }
  return {};
}

}  // namespace ostraka::etcd
