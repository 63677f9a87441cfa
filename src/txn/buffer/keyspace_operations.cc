// Operations on keys that they do not name. No guard could see a key that comes meanwhile, so the
// transaction has their keyspace to itself from then on, unless it reads as of a moment. The home
// shard, which decides, walks once more instead.
#include "codec/result_value.h"
#include "txn/buffer/keyspace_scan.h"
#include "txn/buffer/keyspace_swap.h"
#include "txn/buffer/txn_buffer.h"
#include "txn/locks/shard_lock.h"

#include <utility>

namespace ostraka::txn {

using codec::OpCode;

bool Workspace::can_do_about_many(const codec::Operation& operation) const {
  if (operation.code == OpCode::flush_keyspace || operation.code == OpCode::swap_keyspaces) {
    return terms_.may_seal;
  }
  const bool walks =
      operation.code == OpCode::count || operation.code == OpCode::random_key ||
      (operation.code == OpCode::scan && (operation.flags & codec::kScanWithValues) == 0);
  return walks && (terms_.snapshot != nullptr || terms_.may_seal);
}

void Workspace::perform_about_many(const codec::Operation& operation, router::OnAnswer done) {
  if (!can_do_about_many(operation)) {
    fail({base::ErrorCode::unsupported, "this transaction has only keys that its commands name"});
  }
  std::set<model::KeyspaceId> keyspaces;
  for (const model::KeyspaceId each : {operation.keyspace, operation.keyspace2}) {
    if (terms_.may_seal && model::is_partitioned(each) && !sealed_.contains(each)) {
      keyspaces.insert(each);
    }
  }
  seal(std::move(keyspaces), {},
       [self = shared_from_this(), operation,
        then = std::move(done)](const base::Status& status) mutable {
         if (!status.has_value()) {
           then(std::unexpected(status.error()));
         } else if (operation.code == OpCode::swap_keyspaces) {
           swap_in_workspace(self, operation.keyspace, operation.keyspace2, std::move(then));
         } else if (operation.code != OpCode::flush_keyspace) {
           walk_in_workspace(self, operation, std::move(then));
         } else {
           self->empty(operation.keyspace);
           then(std::string(1, static_cast<char>(codec::ValueKind::ok)));
         }
       });
}

// Each key begins with its removal from here on, so that a look at it needs nothing else.
void Workspace::empty(model::KeyspaceId keyspace) {
  emptied_.insert(keyspace);
  has_written_ = true;
  for (Keys::value_type& key : keys_) {
    if (key.first.keyspace == keyspace) {
      key.second.writes.clear();
      add_removal(key);
    }
  }
}

void Workspace::rely_on(const codec::Operation& check, std::int64_t records) {
  // The commit walks all of it again, in one entry: more would hold up the home shard.
  constexpr std::int64_t kWalkedMax = 200'000;
  if (terms_.snapshot != nullptr || model::is_partitioned(check.keyspace)) {
    return;
  }
  hold(walked_.emplace_back(codec::command_of({&check, 1})).size());
  walked_records_ += records;
  if (walked_records_ > kWalkedMax) {
    fail({base::ErrorCode::too_large, "a transaction over shards walks " +
                                          std::to_string(kWalkedMax) +
                                          " keys of databases 0 to 15 at most"});
  }
}

void Workspace::add_removal(Keys::value_type& key) {
  add_write(key, {.code = OpCode::remove, .keyspace = key.first.keyspace, .key = key.first.key}, 0);
}

std::vector<base::ByteView> Workspace::written_in(model::KeyspaceId keyspace) const {
  std::vector<base::ByteView> written;
  for (auto key = keys_.lower_bound({.keyspace = keyspace, .key = {}});
       key != keys_.end() && key->first.keyspace == keyspace; ++key) {
    if (!key->second.writes.empty()) {
      written.emplace_back(key->first.key);
    }
  }
  return written;
}

void Workspace::seal(std::set<model::KeyspaceId> keyspaces, std::set<model::KeyspaceId> emptied,
                     std::move_only_function<void(base::Status)> done) {
  if (keyspaces.empty() || failure_.has_value()) {
    coordinator_.errands.soon([then = std::move(done), failure = failure_]() mutable {
      then(failure.has_value() ? std::unexpected(*failure) : base::Status());
    });
    return;
  }
  if (!attempt_->sealing.has_value()) {
    attempt_->sealing = sealing_name(coordinator_, *attempt_);
  }
  sealed_.insert(keyspaces.begin(), keyspaces.end());
  seal_keyspaces(coordinator_, attempt_,
                 {.name = *attempt_->sealing,
                  .keyspaces = std::move(keyspaces),
                  .emptied = std::move(emptied),
                  .deadline = attempt_->deadline},
                 [self = shared_from_this(),
                  then = std::move(done)](const base::Result<Sealed>& sealed) mutable {
                   if (!sealed.has_value()) {
                     self->fail(sealed.error());
                     then(std::unexpected(sealed.error()));
                     return;
                   }
                   self->attempt_->sealed.insert(sealed->shards.begin(), sealed->shards.end());
                   self->attempt_->sealed_at.add(sealed->moments);
                   then({});
                 });
}

// What it stages ends with the seal of its shard: behind a flush there, and by whoever ends that.
void Workspace::seal_all(std::move_only_function<void(base::Status)> done) {
  std::set<model::KeyspaceId> keyspaces = emptied_;
  for (const auto& [name, key] : keys_) {
    if (!sealed_.contains(name.keyspace)) {
      keyspaces.insert(name.keyspace);
    }
  }
  std::erase_if(keyspaces, [](model::KeyspaceId each) { return !model::is_partitioned(each); });
  seal(std::move(keyspaces), emptied_, std::move(done));
}

}  // namespace ostraka::txn
