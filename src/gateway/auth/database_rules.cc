#include "gateway/auth/database_rules.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <system_error>
#include <vector>

namespace ostraka::gateway::auth {
namespace {

std::vector<base::ByteView> items_of(base::ByteView list) {
  std::vector<base::ByteView> items;
  for (std::size_t at = 0; at <= list.size(); at += items.back().size() + 1) {
    items.push_back(list.substr(at, list.find(',', at) - at));
  }
  return items;
}

template <typename Item>
void insert_sorted(std::vector<Item>& items, const Item& item) {
  if (const auto at = std::ranges::lower_bound(items, item); at == items.end() || *at != item) {
    items.insert(at, item);
  }
}

}  // namespace

std::string allow_databases(User& user, base::ByteView numbers) {
  user.has_all_databases = false;
  for (const base::ByteView item : items_of(numbers)) {
    std::uint32_t number = 0;
    const auto [end, error] = std::from_chars(item.data(), item.data() + item.size(), number);
    if (error != std::errc() || end != item.data() + item.size()) {
      return "expected database numbers, such as db=0,20";
    }
    insert_sorted(user.databases, number);
  }
  return {};
}

std::string allow_keyspaces(User& user, base::ByteView names) {
  user.has_all_databases = false;
  for (const base::ByteView name : items_of(names)) {
    if (name.empty() || name.find_first_of("*?[") != name.npos) {
      return "expected keyspace names without patterns, such as keyspace=orders,carts";
    }
    insert_sorted(user.keyspaces, std::string(name));
  }
  return {};
}

std::string databases_of(const User& user) {
  if (user.has_all_databases) {
    return {};
  }
  std::string text;
  if (!user.databases.empty()) {
    text = fmt::format("db={}", fmt::join(user.databases, ","));
  }
  if (!user.keyspaces.empty()) {
    text += fmt::format("{}keyspace={}", text.empty() ? "" : " ", fmt::join(user.keyspaces, ","));
  }
  return text.empty() ? "resetdbs" : text;
}

bool may_use_database(const User& user, std::uint32_t number, std::string_view keyspace) {
  return user.has_all_databases || std::ranges::binary_search(user.databases, number) ||
         std::ranges::find(user.keyspaces, keyspace) != user.keyspaces.end();
}

}  // namespace ostraka::gateway::auth
