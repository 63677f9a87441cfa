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
#include "port/task/task.h"
#include "port/task/task_group.h"

#include <functional>
#include <list>
#include <optional>
#include <string>

namespace ostraka::cluster {

struct StoreCheck {
  std::string name;
  tables::Location location;            // an empty folder is replaced by a new one
  std::string folder_with_tables = {};  // at the same URL; empty: missing tables are accepted
  bool takes_over = false;              // forgets the folder's other histories and its owner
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
  void stop() { tasks_.cancel(); }

 private:
  struct Running {
    StoreCheck check;
    base::Instant deadline = {};  // of the request, and then of the result
    OnDone on_done = {};
    std::optional<base::Result<StoreFindings>> result = {};
  };

  port::Task<base::Result<StoreFindings>> examine(StoreCheck check);
  port::Task<base::Status> ask_members(TableRequest request, StoreFindings* findings);
  port::Task<std::optional<bool>> is_own_keyspace(std::string url, std::string token);
  void finish(Running& running, base::Result<StoreFindings> result);

  SharedStorageParts& parts_;
  std::list<Running> running_;  // an element stays at least until it has a result
  port::TaskGroup tasks_{parts_.executor};
};

}  // namespace ostraka::cluster
