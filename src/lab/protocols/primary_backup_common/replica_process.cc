#include "lab/protocols/primary_backup_common/replica_process.h"

#include <utility>

namespace ostraka::lab::primary_backup_common {
namespace {

constexpr const char* kReplaced = "replaced";  // in Storage

}  // namespace

ReplicaProcess::ReplicaProcess(const Birth& birth, engine::NodeProcess::Options options)
    : self_(birth.self), options_(std::move(options)) {
  open(birth);
}

// A replacement replica is not a founder, so an old configuration must not make it the primary.
void ReplicaProcess::open(const Birth& birth) {
  if (birth.storage->contains(kReplaced)) {
    options_.configuration = std::make_shared<const model::Configuration>();
  }
  replica_ = std::make_unique<engine::NodeProcess>(birth, options_);
}

void ReplicaProcess::step(const Event& event, Effects& effects) {
  replica_->step(event, effects);
  if (!replica_->discard_if_diverged(effects)) {
    return;
  }
  const Storage empty{{kReplaced, 1}};
  effects.write(kReplaced, 1);
  replica_.reset();
  options_.watch->invariants->observe_wiped(model::NodeId{self_.value()});
  open({.self = self_, .now = event.now, .is_restart = true, .storage = &empty});
  replica_->step({.now = event.now, .body = Started{}}, effects);
}

}  // namespace ostraka::lab::primary_backup_common
