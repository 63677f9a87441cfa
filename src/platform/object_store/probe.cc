#include "platform/object_store/probe.h"

#include "base/prng.h"

#include <fmt/format.h>

#include <array>
#include <utility>

namespace ostraka::object_store {
namespace {

using port::PutMode;

class Probe {
 public:
  Probe(port::ObjectStore& store, const ProbeOptions& options) : store_(store), options_(options) {}

  base::Status run() {
    const std::array<std::pair<const char*, base::Status (Probe::*)()>, 4> steps{
        {{"put, get and remove", &Probe::small_objects},
         {"conditional put", &Probe::conditional_put},
         {"large object", &Probe::large_object},
         {"listing", &Probe::listing}}};
    for (const auto& [name, step] : steps) {
      OSTRAKA_TRY((this->*step)());
      options_.on_passed(name);
    }
    return {};
  }

  base::Status clean_up() {
    OSTRAKA_ASSIGN(const auto objects, port::list_objects(store_, options_.prefix));
    for (const auto& [key, bytes] : objects) {
      OSTRAKA_TRY(store_.remove(key));
    }
    OSTRAKA_ASSIGN(const auto left, port::list_objects(store_, options_.prefix));
    return expect(left.empty(), "lists removed objects");
  }

 private:
  [[nodiscard]] base::Status expect(bool holds, const char* otherwise) const {
    return holds ? base::Status()
                 : base::fail(base::ErrorCode::corruption, store_.url() + " " + otherwise);
  }

  template <typename Value>
  [[nodiscard]] base::Status expect_error(const base::Result<Value>& result, base::ErrorCode code,
                                          const char* otherwise) const {
    if (!result.has_value() && result.error().code != code) {
      return std::unexpected(result.error());
    }
    return expect(!result.has_value(), otherwise);
  }

  base::Status expect_range(const std::string& key, std::size_t offset, std::size_t length,
                            base::ByteView wanted) {
    OSTRAKA_ASSIGN(const std::string stored, store_.get(key, offset, length));
    return expect(stored == wanted, "returns other bytes than were stored");
  }

  base::Status small_objects() {
    const std::string key = options_.prefix + "a b+c&d=\u00e9%2F/<object>";
    OSTRAKA_TRY(store_.put(key, "an older and longer value", PutMode::replace));
    OSTRAKA_TRY(store_.put(key, "0123456789", PutMode::replace));
    OSTRAKA_TRY(expect_range(key, 0, 100, "0123456789"));
    OSTRAKA_TRY(expect_range(key, 3, 2, "34"));
    OSTRAKA_TRY(expect_range(key, 8, 5, "89"));
    OSTRAKA_TRY(expect_range(key, 10, 5, ""));
    OSTRAKA_ASSIGN(const auto listed, port::list_objects(store_, options_.prefix));
    OSTRAKA_TRY(expect(listed == port::ObjectSizes{{key, 10}}, "lists another name or size"));
    OSTRAKA_TRY(store_.put(key, "", PutMode::replace));
    OSTRAKA_TRY(expect_range(key, 0, 1, ""));
    OSTRAKA_TRY(store_.remove(key));
    OSTRAKA_TRY(store_.remove(key));
    return expect_error(store_.get(key, 0, 1), base::ErrorCode::not_found,
                        "returns a removed object");
  }

  base::Status create_once(const std::string& key, base::ByteView first, base::ByteView second) {
    OSTRAKA_TRY(store_.put(key, first, PutMode::create_new));
    const base::Status repeated = store_.put(key, second, PutMode::create_new);
    if (repeated.has_value() && !options_.needs_conditional_put) {
      OSTRAKA_TRY(store_.put(key, first, PutMode::replace));
      return expect_range(key, 0, first.size() + 1, first);
    }
    OSTRAKA_TRY(expect_error(repeated, base::ErrorCode::already_exists,
                             "ignores conditional writes (If-None-Match)"));
    return expect_range(key, 0, first.size() + 1, first);
  }

  base::Status conditional_put() {
    return create_once(options_.prefix + "once", "first", "second");
  }

  base::Status large_object() {
    const std::string key = options_.prefix + "large";
    std::string data(options_.large_bytes, '\0');
    base::Prng prng(1);
    for (char& byte : data) {
      byte = static_cast<char>(prng.next());
    }
    const base::ByteView view = data;
    OSTRAKA_TRY(create_once(key, view, view.substr(1)));
    return expect_range(key, view.size() / 3, view.size() / 2,
                        view.substr(view.size() / 3, view.size() / 2));
  }

  base::Status listing() {
    const std::string prefix = options_.prefix + "list/a";
    port::ObjectSizes wanted;
    for (std::size_t i = 0; i < options_.listed_objects; ++i) {
      wanted[fmt::format("{}{}{}", prefix, i % 2 == 0 ? "/" : "-", i)] = i % 5;
    }
    for (const auto& [key, bytes] : wanted) {
      OSTRAKA_TRY(store_.put(key, std::string(bytes, 'x'), PutMode::create_new));
    }
    OSTRAKA_TRY(store_.put(options_.prefix + "list/b", "outside", PutMode::create_new));
    OSTRAKA_ASSIGN(const auto listed, port::list_objects(store_, prefix));
    return expect(listed == wanted, "does not list exactly the stored objects");
  }

  port::ObjectStore& store_;
  const ProbeOptions& options_;
};

}  // namespace

base::Status probe(port::ObjectStore& store, const ProbeOptions& options) {
  Probe steps(store, options);
  base::Status status = steps.run();
  if (!status.has_value() && status.error().code == base::ErrorCode::deadline_exceeded) {
    return status;
  }
  base::Status cleaned = steps.clean_up();
  return status.has_value() ? std::move(cleaned) : std::move(status);
}

}  // namespace ostraka::object_store
