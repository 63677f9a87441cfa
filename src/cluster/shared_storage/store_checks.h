// Checks a store before `store add` or `store alter` records it.
//
// The probe of a slow store takes longer than a request may. The request then fails with `busy`
// while the check goes on, and a repetition of the request gets its result.
//
// Threads: one reactor. Limits: eight checks at a time.
#pragma once

#include "base/result.h"
#include "base/time.h"
#include "cluster/shared_storage/parts.h"
#include "cluster/shared_storage/table_requests.h"
#include "routing/router/callback_client.h"

#include <functional>
#include <list>
#include <memory>
#include <optional>
#include <string>

namespace ostraka::cluster {

struct StoreCheck {
  std::string name;
  tables::Location location;            // an empty folder is replaced by a new one
  std::string folder_with_tables = {};  // at the same URL; empty: missing tables are accepted
  bool takes_over = false;              // forgets the other histories in the folder
  friend bool operator==(const StoreCheck&, const StoreCheck&) = default;
};

struct StoreFindings {
  std::string folder;
  std::optional<bool> is_own_keyspace = {};  // none: the keyspace did not answer
  std::string encrypted_member = {};         // the name of one; empty if there is none
};

class StoreChecks {
 public:
  using OnDone = std::move_only_function<void(base::Result<StoreFindings>)>;

  explicit StoreChecks(SharedStorageParts& parts) : parts_(parts) {}

  // Errors: busy; invalid_argument if the store does not work.
  void run(const StoreCheck& check, OnDone on_done);
  // The next run() checks the store again.
  void forget(const StoreCheck& check);
  void tick();

 private:
  struct Running {
    StoreCheck check;
    StoreFindings findings;
    base::Instant deadline = {};  // of the request, and then of the result
    OnDone on_done = {};
    std::optional<base::Status> result = {};
  };
  using Step = void (StoreChecks::*)(Running&);

  void ask_members(Running& running, const TableRequest& request, Step next);
  void probe(Running& running);
  void find_keyspace(Running& running, const std::string& token);
  void mark(Running& running, const std::string& token);
  void succeed(Running& running) { finish(running, {}); }
  void finish(Running& running, const base::Status& status);

  SharedStorageParts& parts_;
  router::CallbackClient client_{parts_.executor, parts_.router};
  std::list<Running> running_;  // an element stays at least until it has a result
};

}  // namespace ostraka::cluster
