// The part of a node that only the primary-backup engine needs: the newest configuration that the
// node knows, the messages to the directory, and the writes that the tail of a chain acknowledges.
//
// Threads: none. Ownership: the Spec outlives this object.
#pragma once

#include "lab/core/process.h"
#include "lab/protocols/engine/spec.h"
#include "lab/protocols/engine/wire.h"
#include "model/primary_config.h"

#include <memory>
#include <set>
#include <string>
#include <utility>

namespace ostraka::lab::engine {

class PrimaryBackupRole {
 public:
  struct Options {
    ProcessId directory = {};
    // The configuration with which the shard is created. Null for an engine that holds elections.
    std::shared_ptr<const model::PrimaryConfig> first = {};
  };

  // Requires `options.first`.
  PrimaryBackupRole(const Birth& birth, const Spec& spec, Options options);

  // These two return the configuration that the caller must pass to the engine, or null if there is
  // no newer configuration. receive() requires a configuration message from the directory.
  [[nodiscard]] std::shared_ptr<const model::PrimaryConfig> start(Effects& out);
  [[nodiscard]] std::shared_ptr<const model::PrimaryConfig> receive(const Message& message);
  // Asks the directory to record a configuration that the engine wants.
  void propose(const model::PrimaryConfig& wanted, Effects& out) const;

  // Remembers the entries that reached this node, as the tail, through the whole chain.
  void observe(const protocol::Message& message);
  // Whether observe() remembered this entry. True only once, so that the client gets one reply.
  [[nodiscard]] bool take_tail_reply(model::LogIndex index, model::Term term);

  // The role for display: "primary", "backup", "head", "tail" and so on.
  [[nodiscard]] std::string label(protocol::Role role) const;
  // Outputs the new leader's log, in which the checker looks for every acknowledged write.
  void report_leadership(const protocol::Protocol& engine, const Payloads& payloads,
                         model::Term epoch, Effects& out) const;

 private:
  [[nodiscard]] std::shared_ptr<const model::PrimaryConfig> learn(model::PrimaryConfig config);

  model::NodeId node_;
  const Spec* spec_;
  Options options_;
  bool is_restart_;
  std::shared_ptr<const model::PrimaryConfig> known_;
  std::set<std::pair<model::LogIndex, model::Term>> tail_replies_;
};

}  // namespace ostraka::lab::engine
