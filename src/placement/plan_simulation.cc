#include "placement/plan_simulation.h"

#include "base/assert.h"

#include <algorithm>
#include <utility>

namespace ostraka::placement {

Rehearsal::Rehearsal(Picture picture, double copy_speed)
    : picture_(std::move(picture)), copy_speed_(copy_speed) {
  index_nodes();
  index_shards();
}

void Rehearsal::index_nodes() {
  node_at_.clear();
  for (std::size_t i = 0; i < picture_.nodes.size(); ++i) {
    node_at_.resize(std::max<std::size_t>(node_at_.size(), picture_.nodes[i].id.value() + 1),
                    SIZE_MAX);
    node_at_[picture_.nodes[i].id.value()] = i;
  }
}

void Rehearsal::index_shards() {
  shard_at_.clear();
  for (std::size_t i = 0; i < picture_.shards.size(); ++i) {
    shard_at_.resize(std::max<std::size_t>(shard_at_.size(), picture_.shards[i].id.value() + 1),
                     SIZE_MAX);
    shard_at_[picture_.shards[i].id.value()] = i;
  }
}

ShardPicture* Rehearsal::find(model::ShardId id) {
  return id.value() < shard_at_.size() && shard_at_[id.value()] != SIZE_MAX
             ? &picture_.shards[shard_at_[id.value()]]
             : nullptr;
}

bool Rehearsal::is_sound(const ReplicaPicture& replica) const {
  const std::size_t node = replica.node.value();
  return replica.caught_up && node < node_at_.size() && node_at_[node] != SIZE_MAX &&
         picture_.nodes[node_at_[node]].alive;
}

std::size_t Rehearsal::sound_voters(const ShardPicture& shard) const {
  return static_cast<std::size_t>(std::ranges::count_if(
      shard.replicas,
      [this](const ReplicaPicture& replica) { return replica.voter && is_sound(replica); }));
}

void Rehearsal::carry_out(const std::vector<Step>& steps) {
  index_nodes();  // some may have joined
  for (const Step& step : steps) {
    ShardPicture* shard = find(step.shard);
    const bool is_done = shard != nullptr && !shard->leader.is_none() &&
                         shard->configuration == step.configuration && carry_out(*shard, step);
    counts_.refused += is_done ? 0 : 1;
  }
}

bool Rehearsal::carry_out(ShardPicture& shard, const Step& step) {
  const auto replica = std::ranges::find(shard.replicas, step.node, &ReplicaPicture::node);
  const bool is_there = replica != shard.replicas.end();
  switch (step.kind) {
    case StepKind::add_learner:
      if (is_there) {
        return false;
      }
      shard.replicas.push_back({.node = step.node, .voter = false, .caught_up = false});
      copying_.push_back({shard.id, step.node, static_cast<double>(shard.bytes)});
      ++counts_.copies;
      break;
    case StepKind::change_voters:
      return change_voters(shard, step);
    case StepKind::remove_learner:
      if (!is_there || replica->voter) {
        return false;
      }
      shard.replicas.erase(replica);
      break;
    case StepKind::transfer:
      if (!is_there || !replica->voter || !is_sound(*replica)) {
        return false;
      }
      counts_.transfers += shard.leader == step.node ? 0 : 1;
      shard.leader = step.node;
      return true;
    case StepKind::split:
      return split(shard);
    case StepKind::merge:
      return merge(shard, step);
  }
  shard.configuration = shard.configuration.next();
  return true;
}

bool Rehearsal::change_voters(ShardPicture& shard, const Step& step) {
  const auto votes = [&step](const ReplicaPicture& replica) {
    return std::ranges::binary_search(step.voters, replica.node);
  };
  if (std::ranges::count_if(shard.replicas, votes) != std::ssize(step.voters)) {
    return false;
  }
  const std::size_t before = sound_voters(shard);
  std::erase_if(shard.replicas, [&votes](const ReplicaPicture& replica) {
    return replica.voter && !votes(replica);
  });
  for (ReplicaPicture& replica : shard.replicas) {
    replica.voter = votes(replica);
  }
  shard.configuration = shard.configuration.next();
  const std::size_t count = step.voters.size();
  const std::size_t after = sound_voters(shard);
  if (harm_.empty() &&
      (count % 2 == 0 || count > 5 || after <= count / 2 || after < std::min(before, count))) {
    harm_ = to_text(step) + ": " + std::to_string(after) + " of " + std::to_string(count) +
            " voters are alive, " + std::to_string(before) + " were before";
  }
  if (std::ranges::find(shard.replicas, shard.leader, &ReplicaPicture::node) ==
      shard.replicas.end()) {
    elect(shard);
  }
  return true;
}

bool Rehearsal::split(const ShardPicture& shard) {
  const std::size_t at = shard_at_[shard.id.value()];
  ShardPicture right = shard;
  right.id = model::ShardId(shard_at_.size());
  right.configuration = model::LogIndex(1);
  picture_.shards.insert(picture_.shards.begin() + static_cast<std::ptrdiff_t>(at) + 1, right);
  for (ShardPicture* half : {&picture_.shards[at], &picture_.shards[at + 1]}) {
    half->bytes /= 2;
    half->reads /= 2;
    half->writes /= 2;
  }
  ++counts_.splits;
  index_shards();
  return true;
}

bool Rehearsal::merge(ShardPicture& left, const Step& step) {
  const ShardPicture* right = find(step.other);
  if (right == nullptr || right != &left + 1 || right->leader != left.leader ||
      !std::ranges::is_permutation(right->replicas, left.replicas, {}, &ReplicaPicture::node,
                                   &ReplicaPicture::node)) {
    return false;
  }
  left.bytes += right->bytes;
  left.reads += right->reads;
  left.writes += right->writes;
  left.configuration = left.configuration.next();
  picture_.shards.erase(picture_.shards.begin() + (right - picture_.shards.data()));
  ++counts_.merges;
  index_shards();
  return true;
}

void Rehearsal::advance(double seconds) {
  OSTRAKA_ASSERT(seconds >= 0, "time does not go back");
  std::erase_if(copying_, [this, seconds](Copying& copy) {
    ShardPicture* shard = find(copy.shard);
    if (shard == nullptr) {
      return true;
    }
    const auto replica = std::ranges::find(shard->replicas, copy.node, &ReplicaPicture::node);
    if (replica == shard->replicas.end()) {
      return true;
    }
    if (!picture_.nodes[node_at_[copy.node.value()]].alive || shard->leader.is_none()) {
      return false;  // goes on when they are back
    }
    copy.bytes -= copy_speed_ * seconds;
    replica->caught_up = copy.bytes <= 0;
    return replica->caught_up;
  });
}

void Rehearsal::set_alive(model::NodeId node, bool alive) {
  index_nodes();
  picture_.nodes[node_at_[node.value()]].alive = alive;
  for (ShardPicture& shard : picture_.shards) {
    if (alive ? shard.leader.is_none() : shard.leader == node) {
      elect(shard);
    }
  }
}

// A sound voter, when there is a majority of them; not always the first, or one node would inherit
// all that another one led.
void Rehearsal::elect(ShardPicture& shard) {
  std::vector<model::NodeId> able;
  std::size_t voters = 0;
  for (const ReplicaPicture& replica : shard.replicas) {
    voters += replica.voter ? 1 : 0;
    if (replica.voter && is_sound(replica)) {
      able.push_back(replica.node);
    }
  }
  shard.leader = able.size() > voters / 2 ? able[shard.id.value() % able.size()] : model::NodeId();
}

}  // namespace ostraka::placement
