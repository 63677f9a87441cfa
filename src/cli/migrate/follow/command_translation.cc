#include "cli/migrate/follow/command_translation.h"

#include "cli/client/redis_server.h"
#include "codec/rdb/encoding.h"
#include "codec/rdb/hash_with_expiries.h"
#include "codec/resp/resp_number.h"

#include <algorithm>
#include <initializer_list>
#include <optional>
#include <span>
#include <utility>

namespace ostraka::migrate {
namespace {

constexpr std::string_view kCaveatRelative =
    "the source sends relative TTLs instead of expiry times: as on its replicas, they start when "
    "they are applied, so keys expire later by the replication lag";
constexpr std::string_view kCaveatScripts =
    "the source replicates scripts as text: TTLs that scripts set are not deferred, so those keys "
    "can be lost while the import lags, and scripts read deferred TTLs; run 'CONFIG SET "
    "lua-replicate-commands yes' on the source and import again";
constexpr std::string_view kCaveatProducers =
    "stream producer deduplication state (IDMP) is not imported; the entries are copied";

// An entry is removed only if the group had it pending.
constexpr std::string_view kAcknowledgeAndDelete =
    "for i=2,#ARGV do if redis.call('XACK',KEYS[1],ARGV[1],ARGV[i])==1 then "
    "redis.call('XDEL',KEYS[1],ARGV[i]) end end";

// One way to express an expiry time, with the option and the commands that use it.
struct TimeForm {
  std::string_view option;
  std::string_view for_key;
  std::string_view for_fields;
  std::int64_t unit_ms;
  bool is_relative;
};
constexpr TimeForm kTimeForms[] = {{"EX", "EXPIRE", "HEXPIRE", 1000, true},
                                   {"PX", "PEXPIRE", "HPEXPIRE", 1, true},
                                   {"EXAT", "EXPIREAT", "HEXPIREAT", 1000, false},
                                   {"PXAT", "PEXPIREAT", "HPEXPIREAT", 1, false}};

const TimeForm* find_time_form(std::string_view word, std::string_view TimeForm::* column) {
  const auto* const form = std::ranges::find_if(
      kTimeForms, [&](const TimeForm& each) { return is_keyword(word, each.*column); });
  return form == std::end(kTimeForms) ? nullptr : form;
}

bool is_any_keyword(std::string_view word, std::initializer_list<std::string_view> names) {
  return std::ranges::any_of(names,
                             [word](std::string_view name) { return is_keyword(word, name); });
}

char capital_of(char letter) {
  return letter >= 'a' && letter <= 'z' ? static_cast<char>(letter - 'a' + 'A') : letter;
}

class Translator {
 public:
  Translator(CommandArguments words, std::int64_t now_ms, DeferredExpiries& deferred)
      : words_(std::move(words)), now_ms_(now_ms), deferred_(deferred) {
    std::ranges::transform(words_[0], words_[0].begin(), capital_of);
  }

  Translation run() && {
    if (words_.size() > 1) {
      const std::string name = words_[0];
      translate_for_keys(name);
      translate_for_fields(name);
      translate_for_streams(name);
      translate_for_code(name);
    }
    if (!words_.empty()) {
      out_.commands.push_back(std::move(words_));
    }
    return std::move(out_);
  }

 private:
  enum class Owner : std::uint8_t { key, field };

  void translate_for_keys(std::string_view name) {
    if (const TimeForm* const form = find_time_form(name, &TimeForm::for_key);
        form != nullptr && words_.size() >= 3 && hold(words_[2], *form, Owner::key)) {
      words_[0] = "PEXPIREAT";
      words_.resize(3);
    } else if ((name == "SETEX" || name == "PSETEX") && words_.size() == 4) {
      words_ = {"SET", words_[1], std::move(words_[3]), name == "SETEX" ? "EX" : "PX", words_[2]};
      translate_options(words_, 3, Owner::key);
    } else if (name == "SET" || name == "GETEX") {
      translate_options(words_, name == "SET" ? 3 : 2, Owner::key);
    } else if (name == "MSETEX") {
      set_each();
    } else if (name == "DELEX" || name == "DELIFEQ") {
      words_ = {"DEL", words_[1]};
    } else if ((name == "RESTORE" || name == "RESTORE-ASKING") && words_.size() >= 4) {
      restore();
    }
  }

  void translate_for_fields(std::string_view name) {
    const TimeForm* const form = find_time_form(name, &TimeForm::for_fields);
    if (form == nullptr && name != "HSETEX" && name != "HGETEX") {
      return;
    }
    CommandArguments fields = take_counted("FIELDS", name == "HSETEX" ? 2 : 1);
    if (fields.empty()) {
      return;
    }
    if (form == nullptr) {
      translate_options(words_, 2, Owner::field);
    } else {
      // Keep the condition, because only some of the fields may have met it.
      const auto time = std::find_if(words_.begin() + 2, words_.end(), [](const std::string& word) {
        return codec::parse_resp_integer(word).has_value();
      });
      if (time != words_.end() && hold(*time, *form, Owner::field)) {
        words_[0] = "HPEXPIREAT";
        std::iter_swap(words_.begin() + 2, time);
      }
    }
    std::ranges::move(fields, std::back_inserter(words_));
  }

  void translate_for_streams(std::string_view name) {
    if (name == "XADD" || name == "XTRIM") {
      translate_stream_options();
    } else if (name == "XCFGSET") {
      out_.caveat = kCaveatProducers;
      words_.clear();
    } else if (name == "XDELEX") {
      delete_entries({"XDEL", words_[1]}, 2);
    } else if (name == "XACKDEL" && words_.size() > 2) {
      delete_entries({"EVAL", std::string(kAcknowledgeAndDelete), "1", words_[1], words_[2]}, 3);
    }
  }

  // Library commands run outside transactions and may be repeated, so make them idempotent.
  void translate_for_code(std::string_view name) {
    if (name == "EVAL" || name == "EVALSHA") {
      out_.caveat = kCaveatScripts;
    } else if (name == "FUNCTION" && words_.size() == 3 && is_keyword(words_[1], "LOAD")) {
      words_.insert(words_.begin() + 2, "REPLACE");
    } else if (name == "FUNCTION" && words_.size() >= 3 && is_keyword(words_[1], "RESTORE") &&
               !is_keyword(words_.back(), "FLUSH")) {
      words_.resize(3);
      words_.emplace_back("REPLACE");
    }
  }

  // Rewrites `word` as a deferred expiry time in milliseconds. Returns false, and leaves it
  // unchanged, if it is not a valid time.
  bool hold(std::string& word, const TimeForm& form, Owner owner) {
    const std::optional<std::int64_t> number = codec::parse_resp_integer(word);
    std::int64_t ms = 0;
    if (!number || __builtin_mul_overflow(*number, form.unit_ms, &ms) ||
        __builtin_add_overflow(ms, form.is_relative ? now_ms_ : 0, &ms)) {
      return false;
    }
    if (form.is_relative) {
      out_.caveat = kCaveatRelative;
    }
    word =
        std::to_string(owner == Owner::key ? deferred_.defer_key(ms) : deferred_.defer_field(ms));
    return true;
  }

  // Translates the options of SET and similar commands, from `at` to the end.
  void translate_options(CommandArguments& words, std::size_t at, Owner owner) {
    while (at < words.size()) {
      const auto word = words.begin() + static_cast<std::ptrdiff_t>(at);
      const bool has_value = at + 1 < words.size();
      const TimeForm* const form = find_time_form(*word, &TimeForm::option);
      if (has_value && form != nullptr && hold(word[1], *form, owner)) {
        *word = "PXAT";
        at += 2;
      } else if (has_value && is_any_keyword(*word, {"IFEQ", "IFNE", "IFDEQ", "IFDNE"})) {
        words.erase(word, word + 2);
      } else if (is_any_keyword(*word, {"NX", "XX", "FNX", "FXX"})) {
        words.erase(word);
      } else {
        ++at;
      }
    }
  }

  // MSETEX count key value ... options
  void set_each() {
    const std::uint64_t count = codec::parse_resp_unsigned(words_[1]).value_or(0);
    if (count == 0 || count > (words_.size() - 2) / 2) {
      return;
    }
    CommandArguments options(words_.begin() + static_cast<std::ptrdiff_t>(2 + 2 * count),
                             words_.end());
    translate_options(options, 0, Owner::key);
    if (options.size() > 2) {
      return;
    }
    for (std::size_t i = 1; i <= count; ++i) {
      CommandArguments set = {"SET", std::move(words_[2 * i]), std::move(words_[2 * i + 1])};
      set.insert(set.end(), options.begin(), options.end());
      out_.commands.push_back(std::move(set));
    }
    words_.clear();
  }

  // RESTORE key time payload options
  void restore() {
    words_[0] = "RESTORE";
    const bool is_absolute = std::any_of(words_.begin() + 4, words_.end(), [](const auto& word) {
      return is_keyword(word, "ABSTTL");
    });
    const TimeForm& form = *find_time_form(is_absolute ? "PXAT" : "PX", &TimeForm::option);
    if (words_[2] != "0" && hold(words_[2], form, Owner::key) && !is_absolute) {
      words_.emplace_back("ABSTTL");
    }
    const std::optional<base::ByteView> body = rdb::read_footer(words_[3]);
    if (!body || body->empty()) {
      return;
    }
    std::optional<std::string> hash = rdb::rewrite_hash_with_expiries(
        static_cast<std::uint8_t>(body->front()), body->substr(1), rdb::dialect_of(words_[3]),
        2 * client::kArgumentBytesMax,
        [this](std::int64_t ms) { return deferred_.defer_field(ms); });
    if (hash) {
      rdb::append_footer(*hash, rdb::kVersionWithFieldExpiry);
      words_[3] = *std::move(hash);
    }
  }

  // Removes `label`, the count after it and the counted arguments from the command, and returns
  // them. The result is empty if they are missing.
  CommandArguments take_counted(std::string_view label, std::size_t arguments_each) {
    const auto first = std::find_if(words_.begin() + 2, words_.end(),
                                    [label](const auto& word) { return is_keyword(word, label); });
    const auto left = static_cast<std::size_t>(words_.end() - first);
    const std::uint64_t count = left > 2 ? codec::parse_resp_unsigned(first[1]).value_or(0) : 0;
    if (count == 0 || count > (left - 2) / arguments_each) {
      return {};
    }
    const auto last = first + static_cast<std::ptrdiff_t>(2 + count * arguments_each);
    CommandArguments taken(std::make_move_iterator(first), std::make_move_iterator(last));
    words_.erase(first, last);
    return taken;
  }

  // Translates the options of XADD and XTRIM. The source replaces `~` with the exact threshold that
  // it reached, but keeps LIMIT, which is valid only with `~`.
  void translate_stream_options() {
    for (auto word = words_.begin() + 2; word != words_.end();) {
      const std::ptrdiff_t left = words_.end() - word;
      if (left >= 2 && is_any_keyword(*word, {"MAXLEN", "MINID"})) {
        word += left >= 3 && (word[1] == "=" || word[1] == "~") ? 3 : 2;
      } else if (is_any_keyword(*word, {"NOMKSTREAM", "DELREF", "ACKED"})) {
        ++word;
      } else if (is_keyword(*word, "KEEPREF")) {
        word = words_.erase(word);
      } else if (left >= 2 && is_keyword(*word, "LIMIT")) {
        word = words_.erase(word, word + 2);
      } else if (left >= 3 && is_any_keyword(*word, {"IDMP", "IDMPAUTO"})) {
        out_.caveat = kCaveatProducers;
        word = words_.erase(word, word + (is_keyword(*word, "IDMP") ? 3 : 2));
      } else {
        return;  // this is the id, and fields follow
      }
    }
  }

  // Expects "IDS count id ..." at `at`, optionally with KEEPREF before or after. Other modes have
  // no equivalent.
  void delete_entries(CommandArguments command, std::size_t at) {
    std::span<const std::string> rest = std::span(words_).subspan(at);
    if (!rest.empty() && is_keyword(rest.front(), "KEEPREF")) {
      rest = rest.subspan(1);
    } else if (!rest.empty() && is_keyword(rest.back(), "KEEPREF")) {
      rest = rest.first(rest.size() - 1);
    }
    if (rest.size() > 2 && is_keyword(rest[0], "IDS") &&
        codec::parse_resp_unsigned(rest[1]) == rest.size() - 2) {
      command.insert(command.end(), rest.begin() + 2, rest.end());
      words_ = std::move(command);
    }
  }

  CommandArguments words_;  // empty if out_ already has the whole translation
  std::int64_t now_ms_;
  DeferredExpiries& deferred_;
  Translation out_;
};

}  // namespace

bool is_keyword(std::string_view word, std::string_view name) {
  return std::ranges::equal(word, name, {}, capital_of);
}

bool is_database_independent(std::string_view name) {
  return is_any_keyword(name, {"FLUSHALL", "FUNCTION", "PUBLISH", "SCRIPT", "SPUBLISH", "SWAPDB"});
}

std::vector<std::uint64_t> databases_named_by(std::span<const std::string_view> words) {
  std::vector<std::uint64_t> databases;
  for (std::size_t i = 1; i < words.size() && is_any_keyword(words[0], {"SWAPDB", "MOVE", "COPY"});
       ++i) {
    const bool is_database = is_keyword(words[0], "SWAPDB") ||
                             (is_keyword(words[0], "MOVE") && i == 2) ||
                             (i > 3 && is_keyword(words[i - 1], "DB"));
    if (const auto number = codec::parse_resp_unsigned(words[i]); is_database && number) {
      databases.push_back(*number);
    }
  }
  return databases;
}

Translation translate_command(CommandArguments words, std::int64_t now_ms,
                              DeferredExpiries& deferred) {
  return Translator(std::move(words), now_ms, deferred).run();
}

}  // namespace ostraka::migrate
