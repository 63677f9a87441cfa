#include "replication/replica_store/internal/known_members.h"

#include <utility>

namespace ostraka::store {
namespace {

// Limit on members that joined while this node was down and are not yet in its log.
constexpr std::size_t kIntroducedMax = 64;

bool is_same_incarnation(const model::Member& a, const model::Member& b) {
  return a.incarnation.is_none() || b.incarnation.is_none() || a.incarnation == b.incarnation;
}

}  // namespace

void KnownMembers::set_known(std::vector<model::Member> possible, model::NodeId next) {
  possible_.clear();
  for (model::Member& member : possible) {
    const model::NodeId id = member.id;
    possible_.insert_or_assign(id, std::move(member));
  }
  next_ = next;
  // A node whose id is assigned and that is not a member by now was removed again.
  std::erase_if(introduced_, [next](const auto& each) { return each.first < next; });
}

MemberStanding KnownMembers::introduce(const model::Member& node) {
  if (possible_.empty()) {
    return MemberStanding::member;  // this node knows no members yet, and cannot judge
  }
  const auto known = possible_.find(node.id);
  if (known != possible_.end() && is_same_incarnation(known->second, node)) {
    return MemberStanding::member;
  }
  if (node.id < next_) {
    return known == possible_.end() ? MemberStanding::removed : MemberStanding::other_incarnation;
  }
  if (introduced_.size() < kIntroducedMax || introduced_.contains(node.id)) {
    introduced_.insert_or_assign(node.id, node);
  }
  return MemberStanding::member;
}

std::vector<model::Member> KnownMembers::all() const {
  std::map<model::NodeId, model::Member> all = introduced_;
  all.insert(possible_.begin(), possible_.end());
  std::vector<model::Member> members;
  members.reserve(all.size());
  for (auto& [id, member] : all) {
    members.push_back(std::move(member));
  }
  return members;
}

}  // namespace ostraka::store
