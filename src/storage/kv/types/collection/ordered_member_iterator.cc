#include "storage/kv/types/collection/ordered_member_iterator.h"

namespace ostraka::kv {

OrderedMemberIterator::OrderedMemberIterator(LiveMembers& members) : state_(members.state_) {
  if (members.stored().type() == codec::DataType::hash) {
    read_in_order(members);
  }
  if (!ordered_.has_value()) {
    stored_.emplace(members, 0, ExpiryMode::report_expiry);
  }
}

void OrderedMemberIterator::read_in_order(LiveMembers& members) {
  status_ = load(members);
  if (!status_.has_value()) {
    ordered_.emplace();
  }
}

base::Status OrderedMemberIterator::load(LiveMembers& members) {
  if (members.stored().type() == codec::DataType::hash) {
    OSTRAKA_ASSIGN(ordered_, fields_in_insertion_order(members.stored_));
  } else if (members.stored().type() == codec::DataType::set) {
    OSTRAKA_ASSIGN(ordered_, members_in_numeric_order(members.stored()));
  }
  if (!ordered_.has_value()) {
    return {};
  }
  for (const OrderedMember& member : *ordered_) {
    OSTRAKA_ASSIGN(const std::int64_t expiry_ms, members.expiry_of(member.name));
    expiries_.push_back(expiry_ms);
  }
  return {};
}

}  // namespace ostraka::kv
