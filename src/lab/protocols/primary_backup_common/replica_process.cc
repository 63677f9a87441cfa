#include "lab/protocols/primary_backup_common/replica_process.h"

#include <utility>

namespace ostraka::lab::appointed {
namespace {

constexpr const char* kReplaced = "replaced";  // in Storage

}  // namespace

CopyProcess::CopyProcess(const Birth& birth, engine::NodeProcess::Options options)
    : self_(birth.self), options_(std::move(options)) {
  open(birth);
}

// A copy that replaces another is no founder: an old appointment must not make it lead.
void CopyProcess::open(const Birth& birth) {
  if (birth.storage->contains(kReplaced)) {
    options_.configuration = std::make_shared<const model::Configuration>();
  }
  copy_ = std::make_unique<engine::NodeProcess>(birth, options_);
}

void CopyProcess::step(const Event& event, Effects& effects) {
  copy_->step(event, effects);
  if (!copy_->give_up_if_parted(effects)) {
    return;
  }
  const Storage empty{{kReplaced, 1}};
  effects.write(kReplaced, 1);
  copy_.reset();
  options_.watch->invariants->observe_wiped(model::NodeId{self_.value()});
  open({.self = self_, .now = event.now, .is_restart = true, .storage = &empty});
  copy_->step({.now = event.now, .body = Started{}}, effects);
}

}  // namespace ostraka::lab::appointed
