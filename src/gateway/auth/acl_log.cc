#include "gateway/auth/acl_log.h"

#include <algorithm>
#include <utility>

namespace ostraka::gateway::auth {
namespace {

constexpr base::Duration kTogether = base::Duration::seconds(60);

}  // namespace

void AclLog::add(AclLogEntry denial) {
  denial.object.resize(std::min(denial.object.size(), kTextBytesMax));
  denial.user.resize(std::min(denial.user.size(), kTextBytesMax));
  const auto same = std::ranges::find_if(entries_, [&denial](const AclLogEntry& entry) {
    return entry.reason == denial.reason && entry.context == denial.context &&
           entry.object == denial.object && entry.user == denial.user &&
           denial.at - entry.at < kTogether;
  });
  if (same != entries_.end()) {
    denial.count += same->count;
    entries_.erase(same);
  }
  entries_.push_front(std::move(denial));
  if (entries_.size() > kEntriesMax) {
    entries_.pop_back();
  }
}

}  // namespace ostraka::gateway::auth
