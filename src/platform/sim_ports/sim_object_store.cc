#include "platform/sim_ports/sim_object_store.h"

#include <algorithm>

namespace ostraka::sim_ports {

base::Status SimObjectStore::request(const std::string& key,
                                     const std::function<base::Status()>& effect) {
  const std::uint64_t number = requests_++;
  if (faults_.pass_time) {
    faults_.pass_time(
        base::Duration::milliseconds(prng_.between(0, faults_.delay_max.as_milliseconds())));
  }
  if (const auto hook = faults_.before_request) {  // a copy, because the hook may replace itself
    hook(key);
  }
  const std::uint64_t outage = faults_.outage_from.value_or(UINT64_MAX);
  if (number < outage && !prng_.chance(faults_.errors_per_thousand, 1000)) {
    return effect();
  }
  if (number <= outage && prng_.chance(1, 2)) {
    static_cast<void>(effect());  // the reply is lost
  }
  return base::fail(base::ErrorCode::deadline_exceeded, url() + " is unavailable");
}

base::Status SimObjectStore::put(const std::string& key, base::ByteView data, port::PutMode mode) {
  OSTRAKA_TRY(port::check_object_key(key));
  return request(key, [&]() -> base::Status {
    if (mode == port::PutMode::create_new && objects_.contains(key)) {
      return base::fail(base::ErrorCode::already_exists, url() + "/" + key + " already exists");
    }
    objects_[key] = data;
    return {};
  });
}

base::Result<std::string> SimObjectStore::get(const std::string& key, std::uint64_t offset,
                                              std::size_t length) {
  OSTRAKA_TRY(port::check_object_key(key));
  std::string data;
  OSTRAKA_TRY(request(key, [&]() -> base::Status {
    const auto object = objects_.find(key);
    if (object == objects_.end()) {
      return base::fail(base::ErrorCode::not_found, url() + "/" + key + " does not exist");
    }
    data = object->second.substr(std::min<std::uint64_t>(offset, object->second.size()), length);
    return {};
  }));
  return data;
}

base::Result<port::ObjectPage> SimObjectStore::list(const std::string& prefix,
                                                    const std::string& token) {
  constexpr std::size_t kPageObjects = 7;
  port::ObjectPage page;
  OSTRAKA_TRY(request(prefix, [&]() -> base::Status {
    for (auto at = objects_.lower_bound(std::max(prefix, token));
         at != objects_.end() && at->first.starts_with(prefix); ++at) {
      if (page.objects.size() == kPageObjects) {
        page.next = at->first;
        break;
      }
      page.objects.push_back({at->first, at->second.size()});
    }
    return {};
  }));
  return page;
}

base::Status SimObjectStore::remove(const std::string& key) {
  OSTRAKA_TRY(port::check_object_key(key));
  return request(key, [&]() -> base::Status {
    objects_.erase(key);
    return {};
  });
}

}  // namespace ostraka::sim_ports
