#include "gateway/etcd/watch/range_index.h"

#include "base/assert.h"

#include <algorithm>
#include <cstdint>
#include <iterator>
#include <utility>

namespace ostraka::gateway::etcd_api::watch {
namespace {

bool is_single_key(const KeyRange& range) {
  return range.end.size() == range.begin.size() + 1 && range.end.back() == '\0' &&
         range.end.starts_with(range.begin);
}

bool has_lower_range(const WatcherGroup* a, const WatcherGroup* b) { return a->range < b->range; }

}  // namespace

struct RangeIndex::Node {
  using Tree = std::unique_ptr<Node>;

  WatcherGroup group;
  std::uint64_t priority = 0;                // not below its children's
  const std::string* highest_end = nullptr;  // in this subtree
  Tree left;
  Tree right;

  void update() {
    highest_end = &group.range.end;
    for (const Node* child : {left.get(), right.get()}) {
      if (child != nullptr && !highest_end->empty() &&
          (child->highest_end->empty() || *child->highest_end > *highest_end)) {
        highest_end = child->highest_end;
      }
    }
  }

  // Returns the ranges below `range`, and the others.
  static std::pair<Tree, Tree> split(Tree tree, const KeyRange& range) {
    if (tree == nullptr) {
      return {};
    }
    const bool is_below = tree->group.range < range;
    Tree& child = is_below ? tree->right : tree->left;
    auto [below, others] = split(std::move(child), range);
    child = std::move(is_below ? below : others);
    tree->update();
    return is_below ? std::pair(std::move(tree), std::move(others))
                    : std::pair(std::move(below), std::move(tree));
  }

  // All ranges of `low` are below those of `high`.
  static Tree join(Tree low, Tree high) {
    if (low == nullptr || high == nullptr) {
      return low == nullptr ? std::move(high) : std::move(low);
    }
    if (low->priority > high->priority) {
      low->right = join(std::move(low->right), std::move(high));
      low->update();
      return low;
    }
    high->left = join(std::move(low), std::move(high->left));
    high->update();
    return high;
  }

  static void erase(Tree& tree, const WatcherGroup& erased) {
    OSTRAKA_ASSERT(tree != nullptr, "the group is in the index");
    if (&tree->group == &erased) {
      tree = join(std::move(tree->left), std::move(tree->right));
      return;
    }
    erase(erased.range < tree->group.range ? tree->left : tree->right, erased);
    tree->update();
  }

  static void find(Node* node, const std::string& key, std::vector<WatcherGroup*>& found) {
    while (node != nullptr && (node->highest_end->empty() || key < *node->highest_end)) {
      find(node->left.get(), key, found);
      if (key < node->group.range.begin) {
        return;
      }
      if (node->group.range.contains(key)) {
        found.push_back(&node->group);
      }
      node = node->right.get();
    }
  }

  static void list(Node* node, std::vector<WatcherGroup*>& found) {
    for (; node != nullptr; node = node->right.get()) {
      list(node->left.get(), found);
      found.push_back(&node->group);
    }
  }
};

RangeIndex::RangeIndex() = default;
RangeIndex::~RangeIndex() = default;

WatcherGroup& RangeIndex::group_of(KeyRange range) {
  if (is_single_key(range)) {
    auto at = single_keys_.lower_bound(range.begin);
    if (at == single_keys_.end() || at->first != range.begin) {
      auto group = std::make_unique<WatcherGroup>(WatcherGroup{.range = std::move(range)});
      const std::string_view key = group->range.begin;
      at = single_keys_.emplace_hint(at, key, std::move(group));
    }
    return *at->second;
  }
  for (Node* node = root_.get(); node != nullptr;
       node = range < node->group.range ? node->left.get() : node->right.get()) {
    if (node->group.range == range) {
      return node->group;
    }
  }
  auto node = std::make_unique<Node>();
  WatcherGroup& group = node->group;
  group.range = std::move(range);
  node->priority = priorities_.next();
  node->update();
  auto [below, above] = Node::split(std::move(root_), group.range);
  root_ = Node::join(Node::join(std::move(below), std::move(node)), std::move(above));
  return group;
}

void RangeIndex::erase(const WatcherGroup& group) {
  if (!is_single_key(group.range)) {
    Node::erase(root_, group);
    return;
  }
  const auto at = single_keys_.find(group.range.begin);
  OSTRAKA_ASSERT(at != single_keys_.end(), "the group is in the index");
  single_keys_.erase(at);
}

void RangeIndex::find(const std::string& key, std::vector<WatcherGroup*>& found) const {
  const auto before = std::ssize(found);
  Node::find(root_.get(), key, found);
  if (const auto at = single_keys_.find(key); at != single_keys_.end()) {
    WatcherGroup* const group = at->second.get();
    found.insert(std::upper_bound(found.begin() + before, found.end(), group, has_lower_range),
                 group);
  }
}

void RangeIndex::list(std::vector<WatcherGroup*>& found) const {
  const auto before = std::ssize(found);
  Node::list(root_.get(), found);
  for (const auto& [key, group] : single_keys_) {
    found.push_back(group.get());
  }
  std::sort(found.begin() + before, found.end(), has_lower_range);
}

}  // namespace ostraka::gateway::etcd_api::watch
