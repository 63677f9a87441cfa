// The present is always looked at before the former rows. A batch may arrive in between: then its
// former rows say what was seen anyway. The other way round its writes would be seen without them.
#include "kv/mvcc/mvcc_engine.h"

#include "kv/mvcc/old_version_key.h"

#include <optional>
#include <utility>

namespace ostraka::kv {
namespace {

bool has_formers(port::Family family) {
  return family == port::Family::data || family == kFormerFamily;
}

Former former_kind_of(port::Family family) {
  return family == port::Family::data ? Former::record : Former::element;
}

class PastRowIterator final : public port::EngineIterator {
 public:
  PastRowIterator(port::Engine& engine, const port::FamilyRange& range, codec::Moment moment,
                  std::size_t passed_max)
      : kind_(former_kind_of(range.family)),
        shows_gaps_(range.shows_gaps),
        moment_(moment),
        passed_left_(passed_max),
        present_(engine.iterate(range)) {
    auto [lower, upper] = former_interval(kind_, range.lower, range.upper);
    formers_ = engine.iterate(
        {.family = kFormerFamily, .lower = std::move(lower), .upper = std::move(upper)});
  }

  void seek(base::ByteView key) override {
    present_->seek(key);
    formers_->seek(formers_of(kind_, key));
    begin(true);
  }
  void seek_first() override {
    present_->seek_first();
    formers_->seek_first();
    begin(true);
  }
  void seek_last() override {
    present_->seek_last();
    formers_->seek_last();
    begin(false);
  }
  void next() override { step(true); }
  void prev() override { step(false); }
  [[nodiscard]] bool valid() const override { return at_ != At::nothing; }
  [[nodiscard]] base::ByteView key() const override {
    return at_ == At::present ? present_->key() : base::ByteView(key_);
  }
  [[nodiscard]] base::ByteView value() const override {
    return at_ == At::present ? present_->value() : decode_former(value_).value_or("");
  }
  [[nodiscard]] bool is_gap() const override {
    return at_ == At::gap || (at_ == At::present && present_->is_gap());
  }
  [[nodiscard]] base::Status status() const override {
    OSTRAKA_TRY(status_);
    OSTRAKA_TRY(present_->status());
    return formers_->status();
  }

 private:
  enum class At : std::uint8_t { nothing, present, former, gap };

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
    for (;; --passed_left_) {
      if (passed_left_ == 0) {
        return base::fail(base::ErrorCode::too_large, "what was written to it since that time");
      }
      if (!changed_.has_value() && formers_->valid()) {
        OSTRAKA_ASSIGN(const FormerKey former, decode_former_key(formers_->key()));
        OSTRAKA_ASSIGN(changed_, key_of_formers(former.formers));
      }
      OSTRAKA_TRY(present_->status());
      OSTRAKA_TRY(formers_->status());
      if (!changed_.has_value()) {
        return present_->valid() ? At::present : At::nothing;
      }
      const bool is_both = present_->valid() && present_->key() == *changed_;
      if (!is_both && present_->valid() && (present_->key() < *changed_) == forward_) {
        return At::present;
      }
      key_ = *std::exchange(changed_, std::nullopt);
      const bool is_former = take_former();
      if (is_both && !is_former) {
        return At::present;
      }
      if (is_both) {
        step_present();
      }
      if (is_former && decode_former(value_).has_value()) {
        return At::former;
      }
      if (shows_gaps_) {
        return At::gap;
      }
    }
  }

  // Leaves the former rows of key_. True: one of them says what was there, and is in value_.
  bool take_former() {
    const std::string formers = formers_of(kind_, key_);
    const auto is_at = [&] { return formers_->valid() && formers_->key().starts_with(formers); };
    const std::string wanted = formers_behind(formers, moment_);
    if (!forward_ || formers_->key() < wanted) {
      formers_->seek(wanted);
    }
    const bool is_found = is_at();
    if (is_found) {
      value_.assign(formers_->value());
    }
    if (!forward_) {
      formers_->seek(formers);
      if (formers_->valid()) {
        formers_->prev();
      }
    } else if (is_found) {
      formers_->next();  // most have one, and a step costs less than a search
      if (is_at()) {
        formers_->seek(formers_end(formers));
      }
    }
    return is_found;
  }

  const Former kind_;
  const bool shows_gaps_;
  const codec::Moment moment_;
  std::size_t passed_left_;
  std::unique_ptr<port::EngineIterator> present_;
  std::unique_ptr<port::EngineIterator> formers_;
  std::optional<std::string> changed_;  // the key at whose former rows formers_ stands
  bool forward_ = true;
  At at_ = At::nothing;
  std::string key_;
  std::string value_;
  base::Status status_;
};

}  // namespace

base::Result<bool> PastEngine::get(port::Family family, base::ByteView key, std::string& value,
                                   const port::EngineSnapshot* /*snapshot*/) {
  if (!has_formers(family)) {
    return false;
  }
  OSTRAKA_ASSIGN(const bool is_present, engine().get(family, key, value));
  std::string encoded;
  OSTRAKA_ASSIGN(const bool has_changed,
                 find_former(engine(), formers_of(former_kind_of(family), key), moment_, encoded));
  if (!has_changed) {
    return is_present;
  }
  const std::optional<base::ByteView> former = decode_former(encoded);
  value.assign(former.value_or(""));
  return former.has_value();
}

std::unique_ptr<port::EngineIterator> PastEngine::iterate(
    const port::FamilyRange& range, const port::EngineSnapshot* /*snapshot*/) {
  if (!has_formers(range.family) || (!range.upper.empty() && range.lower >= range.upper)) {
    return engine().iterate({.family = range.family, .lower = "-", .upper = "-"});
  }
  return std::make_unique<PastRowIterator>(engine(), range, moment_, passed_max_);
}

}  // namespace ostraka::kv
