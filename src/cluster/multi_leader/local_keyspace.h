// Commands to the local shards of a multi-leader keyspace.
//
// Each callback runs once, in a later turn. Threads: one reactor. Destruction and cancel() drop the
// callbacks.
#pragma once

#include "base/result.h"
#include "codec/multi_leader/steps.h"
#include "model/ids.h"
#include "port/executor.h"
#include "routing/router/callback_client.h"
#include "routing/router/router.h"

#include <functional>
#include <memory>
#include <string>

namespace ostraka::multi_leader {

class LocalKeyspace {
 public:
  using OnPage = std::move_only_function<void(base::Result<codec::CellPage>)>;

  // The references outlive this object.
  LocalKeyspace(port::Executor& executor, router::Router& router, model::KeyspaceId id)
      : executor_(executor), router_(router), id_(id), client_(executor, router) {}

  [[nodiscard]] model::KeyspaceId id() const { return id_; }
  [[nodiscard]] codec::Timestamp log_time() const;

  // A command that is refused as a whole gives an error.
  void ask(codec::CommandBuilder command, router::CallbackClient::OnResults on_results);
  // Sets the step's keyspace.
  void scan(codec::ScanCellsStep step, OnPage on_page);
  // Combines the status of all shards: the earliest `resolved`, and the latest other timestamps.
  void survey(OnPage on_status);
  void cancel() { alive_ = std::make_shared<bool>(true); }

 private:
  void survey_from(codec::CellPage sum, OnPage on_status);

  port::Executor& executor_;
  router::Router& router_;
  const model::KeyspaceId id_;
  router::CallbackClient client_;
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace ostraka::multi_leader
