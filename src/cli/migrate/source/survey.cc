#include "cli/migrate/source/survey.h"

#include "cli/client/redis_server.h"
#include "cli/migrate/follow/command_translation.h"
#include "cli/migrate/source/member_ttls.h"
#include "cli/terminal/printable.h"
#include "cli/terminal/progress.h"
#include "codec/rdb/aof.h"
#include "codec/rdb/value.h"
#include "codec/resp/resp_number.h"

#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <span>
#include <utility>

namespace ostraka::migrate {
namespace {

// Redis ignores what follows the end of an RDB file. 'redis-cli --rdb -' leaves the delimiter of a
// diskless transfer there.
bool is_padding(const SourcePart& part, base::ByteView tail) {
  constexpr std::size_t kDelimiterBytes = 40;
  return !rdb::begins_with_commands(tail) &&
         (part.name.ends_with(".rdb") ||
          (tail.size() == kDelimiterBytes &&
           tail.find_first_not_of("0123456789abcdef") == base::ByteView::npos));
}

class Surveyor {
 public:
  explicit Surveyor(const TargetDatabases& target) : target_(target) {}

  base::Status add(SourcePart& part) {
    if (part.has_snapshot) {
      OSTRAKA_TRY(add_snapshot(part));
    }
    rdb::AofReader reader(part.bytes, part.commands_at);
    for (std::uint64_t database = 0;;) {
      OSTRAKA_ASSIGN(const auto command, reader.next());
      if (!command.has_value()) {
        return {};
      }
      OSTRAKA_TRY(add_command(command->words, database));
      show(reader.offset(), part);
    }
  }

  Survey finish() && { return std::move(survey_); }

 private:
  base::Status add_snapshot(SourcePart& part) {
    rdb::FileReader reader(part.bytes, /*compares=*/true);
    reader.skip_module_values(std::bind_front(&Surveyor::add_module_value, this));
    for (;;) {
      OSTRAKA_ASSIGN(const auto item, reader.next());
      if (!item.has_value()) {
        break;
      }
      OSTRAKA_TRY(add_item(*item));
      if (rdb::type_of(item->form, item->dialect) != codec::DataType::hash &&
          !read_member_ttls(part.bytes.substr(reader.offset())).empty() &&
          survey_.with_member_ttls++ == 0) {
        survey_.first_with_member_ttls =
            fmt::format("'{}' in database {}", console::printable(item->key), item->database);
      }
      show(reader.offset(), part);
    }
    survey_.stream_databases.push_back(reader.database_of_commands());
    survey_.modules_with_data.insert(reader.skipped_modules().begin(),
                                     reader.skipped_modules().end());
    part.commands_at =
        is_padding(part, part.bytes.substr(reader.offset())) ? part.bytes.size() : reader.offset();
    return {};
  }

  void add_module_value(const rdb::FileItem& item, const std::string& type) {
    constexpr std::size_t kListedMax = 100;
    ++survey_.module_values[type];
    if (survey_.first_module_keys.size() < kListedMax) {
      survey_.first_module_keys.push_back(fmt::format(
          "'{}' in database {} ({})", console::printable(item.key), item.database, type));
    }
  }

  base::Status add_item(const rdb::FileItem& item) {
    if (item.kind == rdb::FileItem::Kind::library) {
      survey_.libraries.insert(item.code);  // every master of a Redis Cluster has a copy
      return {};
    }
    const std::optional<std::uint64_t> database = target_.of(item.database);
    if (!database.has_value()) {
      return base::fail(base::ErrorCode::invalid_argument,
                        target_.unsupported_reason(item.database));
    }
    ++survey_.keys;
    survey_.databases.insert(*database);
    if (!has_expired(item)) {
      survey_.live_databases.insert(*database);
    }
    return {};
  }

  base::Status add_command(std::span<const base::ByteView> words, std::uint64_t& database) {
    if (is_keyword(words[0], "SELECT")) {
      const auto number = words.size() == 2 ? codec::parse_resp_unsigned(words[1]) : std::nullopt;
      if (!number.has_value()) {
        return base::fail(base::ErrorCode::malformed, "a SELECT has no database number");
      }
      database = *number;
      return {};
    }
    ++survey_.commands;
    std::vector<std::uint64_t> written = databases_named_by(words);
    if (!is_database_independent(words[0]) && !is_keyword(words[0], "MULTI") &&
        !is_keyword(words[0], "EXEC")) {
      written.push_back(database);
    }
    for (const std::uint64_t each : written) {
      if (std::string unsupported_reason = target_.unsupported_reason(each);
          !unsupported_reason.empty()) {
        return base::fail(base::ErrorCode::invalid_argument, std::move(unsupported_reason));
      }
      survey_.command_databases.insert(target_.of(each).value_or(each));
    }
    return {};
  }

  void show(std::uint64_t offset, const SourcePart& part) {
    if (progress_.is_due()) {
      progress_.show(fmt::format("{}: {} % checked", part.name, offset * 100 / part.bytes.size()));
    }
  }

  const TargetDatabases& target_;
  console::Progress progress_;
  Survey survey_;
};

}  // namespace

bool has_expired(const rdb::FileItem& item) {
  return item.expires_ms.has_value() && *item.expires_ms <= client::now_ms();
}

base::Result<Survey> survey_source(SourceParts& parts, const TargetDatabases& target) {
  Surveyor surveyor(target);
  for (SourcePart& part : parts) {
    if (const base::Status added = surveyor.add(part); !added.has_value()) {
      return base::fail(added.error().code, part.name + ": " + added.error().context);
    }
  }
  return std::move(surveyor).finish();
}

}  // namespace ostraka::migrate
