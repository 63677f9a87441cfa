// Current data is always read before old versions. If a batch arrives in between, its old versions
// restore what was already read. In the opposite order, the batch's writes would be seen without
// their old versions.
#include "storage/kv/mvcc/mvcc_engine.h"

#include "storage/kv/mvcc/version_key.h"

#include <optional>
#include <utility>

namespace ostraka::kv {
namespace {

bool has_old_versions(port::Family family) {
  return family == port::Family::data || family == kOldVersionFamily;
}

OldVersionKind old_version_kind_of(port::Family family) {
  return family == port::Family::data ? OldVersionKind::record : OldVersionKind::element;
}

class MvccRowIterator final : public port::EngineIterator {
 public:
  MvccRowIterator(port::Engine& engine, const port::FamilyRange& range, codec::Timestamp timestamp,
                  std::size_t skipped_max)
      : kind_(old_version_kind_of(range.family)),
        yields_at_tombstones_(range.yields_at_tombstones),
        timestamp_(timestamp),
        skips_left_(skipped_max),
        present_(engine.iterate(range)) {
    auto [lower, upper] = old_version_interval(kind_, range.lower, range.upper);
    old_versions_ = engine.iterate(
        {.family = kOldVersionFamily, .lower = std::move(lower), .upper = std::move(upper)});
  }

  void seek(base::ByteView key) override {
    present_->seek(key);
    old_versions_->seek(old_version_prefix(kind_, key));
    begin(true);
  }
  void seek_first() override {
    present_->seek_first();
    old_versions_->seek_first();
    begin(true);
  }
  void seek_last() override {
    present_->seek_last();
    old_versions_->seek_last();
    begin(false);
  }
  void next() override { step(true); }
  void prev() override { step(false); }
  [[nodiscard]] bool valid() const override { return at_ != At::nothing; }
  [[nodiscard]] base::ByteView key() const override {
    return at_ == At::present ? present_->key() : base::ByteView(key_);
  }
  [[nodiscard]] base::ByteView value() const override {
    return at_ == At::present ? present_->value() : decode_old_version(value_).value_or("");
  }
  [[nodiscard]] bool is_in_tombstone_run() const override {
    return at_ == At::gap || (at_ == At::present && present_->is_in_tombstone_run());
  }
  [[nodiscard]] base::Status status() const override {
    OSTRAKA_TRY(status_);
    OSTRAKA_TRY(present_->status());
    return old_versions_->status();
  }

 private:
  enum class At : std::uint8_t { nothing, present, old_version, gap };

  void begin(bool forward) {
    forward_ = forward;
    changed_.reset();
    settle();
  }

  void step(bool forward) {
    OSTRAKA_ASSERT(forward == forward_ && valid(), "one direction at a time");
    if (at_ == At::present) {
      step_present();
    }
    settle();
  }

  void step_present() { forward_ ? present_->next() : present_->prev(); }

  void settle() {
    const base::Result<At> at = find();
    at_ = at.value_or(At::nothing);
    status_ = at.has_value() ? base::Status() : std::unexpected(at.error());
  }

  base::Result<At> find() {
    for (;; --skips_left_) {
      if (skips_left_ == 0) {
        return base::fail(base::ErrorCode::too_large, "what was written to it since that time");
      }
      if (!changed_.has_value() && old_versions_->valid()) {
        OSTRAKA_ASSIGN(const OldVersionKey old_version,
                       decode_old_version_key(old_versions_->key()));
        OSTRAKA_ASSIGN(changed_, key_of_version_prefix(old_version.version_prefix));
      }
      OSTRAKA_TRY(present_->status());
      OSTRAKA_TRY(old_versions_->status());
      if (!changed_.has_value()) {
        return present_->valid() ? At::present : At::nothing;
      }
      const bool is_both = present_->valid() && present_->key() == *changed_;
      if (!is_both && present_->valid() && (present_->key() < *changed_) == forward_) {
        return At::present;
      }
      key_ = *std::exchange(changed_, std::nullopt);
      const bool is_old_version = take_old_version();
      if (is_both && !is_old_version) {
        return At::present;
      }
      if (is_both) {
        step_present();
      }
      if (is_old_version && decode_old_version(value_).has_value()) {
        return At::old_version;
      }
      if (yields_at_tombstones_) {
        return At::gap;
      }
    }
  }

  // Moves past the old versions of key_. Returns true if one of them applies; it is then in value_.
  bool take_old_version() {
    const std::string version_prefix = old_version_prefix(kind_, key_);
    const auto is_at = [&] {
      return old_versions_->valid() && old_versions_->key().starts_with(version_prefix);
    };
    const std::string wanted = old_versions_after(version_prefix, timestamp_);
    if (!forward_ || old_versions_->key() < wanted) {
      old_versions_->seek(wanted);
    }
    const bool is_found = is_at();
    if (is_found) {
      value_.assign(old_versions_->value());
    }
    if (!forward_) {
      old_versions_->seek(version_prefix);
      if (old_versions_->valid()) {
        old_versions_->prev();
      }
    } else if (is_found) {
      old_versions_->next();  // most keys have one old version, and a step is cheaper than a seek
      if (is_at()) {
        old_versions_->seek(old_versions_end(version_prefix));
      }
    }
    return is_found;
  }

  const OldVersionKind kind_;
  const bool yields_at_tombstones_;
  const codec::Timestamp timestamp_;
  std::size_t skips_left_;
  std::unique_ptr<port::EngineIterator> present_;
  std::unique_ptr<port::EngineIterator> old_versions_;
  std::optional<std::string> changed_;  // the key whose old versions old_versions_ is on
  bool forward_ = true;
  At at_ = At::nothing;
  std::string key_;
  std::string value_;
  base::Status status_;
};

}  // namespace

base::Result<bool> MvccEngine::get(port::Family family, base::ByteView key, std::string& value,
                                   const port::EngineSnapshot* /*snapshot*/) {
  if (!has_old_versions(family)) {
    return false;
  }
  OSTRAKA_ASSIGN(const bool is_present, engine().get(family, key, value));
  std::string encoded;
  OSTRAKA_ASSIGN(const bool has_changed,
                 find_old_version(engine(), old_version_prefix(old_version_kind_of(family), key),
                                  timestamp_, encoded));
  if (!has_changed) {
    return is_present;
  }
  const std::optional<base::ByteView> old_version = decode_old_version(encoded);
  value.assign(old_version.value_or(""));
  return old_version.has_value();
}

std::unique_ptr<port::EngineIterator> MvccEngine::iterate(
    const port::FamilyRange& range, const port::EngineSnapshot* /*snapshot*/) {
  if (!has_old_versions(range.family) || (!range.upper.empty() && range.lower >= range.upper)) {
    return engine().iterate({.family = range.family, .lower = "-", .upper = "-"});
  }
  return std::make_unique<MvccRowIterator>(engine(), range, timestamp_, skipped_max_);
}

}  // namespace ostraka::kv
