#include "storage/tables/store_client.h"

#include <type_traits>

namespace ostraka::tables {
namespace {

base::Error store_error_of(const base::Error& error) {
  const bool is_damage =
      error.code == base::ErrorCode::not_found || error.code == base::ErrorCode::corruption;
  return {is_damage ? base::ErrorCode::object_damaged : base::ErrorCode::store_unavailable,
          error.context};
}

constexpr BlockHandle kFirstByte{.offset = 0, .bytes = 1};

// A missing or damaged object is an answer of the store.
std::optional<base::Error> unavailability_of(const base::Result<std::string>& reply) {
  return !reply.has_value() && reply.error().code == base::ErrorCode::store_unavailable
             ? std::optional(reply.error())
             : std::nullopt;
}

}  // namespace

base::Result<std::shared_ptr<port::ObjectStore>> StoreClient::open() {
  if (const std::scoped_lock lock(mutex_); store_ != nullptr) {
    return store_;
  }
  auto opened =
      open_ ? open_(url_) : base::fail(base::ErrorCode::unsupported, "not supported here");
  if (!opened.has_value()) {
    return base::fail(base::ErrorCode::invalid_argument, url_ + ": " + opened.error().context);
  }
  const std::scoped_lock lock(mutex_);
  if (store_ == nullptr) {
    store_ = *std::move(opened);
  }
  return store_;
}

template <typename Request>
auto StoreClient::send(std::uint64_t StoreStatus::* count, Request request) {
  using Reply = std::invoke_result_t<Request, port::ObjectStore&>;
  const auto store = open();
  Reply reply = store.has_value() ? request(**store) : std::unexpected(store.error());
  const std::scoped_lock lock(mutex_);
  ++(status_.*count);
  if (!reply.has_value()) {
    ++status_.failures;
    reply = std::unexpected(store_error_of(reply.error()));
  }
  return reply;
}

base::Result<std::string> StoreClient::get(const std::string& key, const BlockHandle& part) {
  if (const std::scoped_lock lock(mutex_); status_.read_error.has_value()) {
    return std::unexpected(*status_.read_error);
  }
  base::Result<std::string> bytes = send_get(key, part);
  if (unavailability_of(bytes).has_value()) {
    const std::scoped_lock lock(mutex_);
    failed_key_ = key;
    if (!was_probed_) {
      status_.read_error = bytes.error();
    }
  }
  if (bytes.has_value() && bytes->size() != part.bytes) {
    return base::fail(base::ErrorCode::object_damaged, url_ + "/" + key + " is too short");
  }
  return bytes;
}

base::Result<std::string> StoreClient::send_get(const std::string& key, const BlockHandle& part) {
  base::Result<std::string> bytes = send(&StoreStatus::gets, [&](port::ObjectStore& store) {
    return store.get(key, part.offset, part.bytes);
  });
  const std::scoped_lock lock(mutex_);
  status_.read_bytes += bytes.has_value() ? bytes->size() : 0;
  return bytes;
}

base::Status StoreClient::probe(const std::string& key) {
  const base::Result<std::string> probed = send_get(key, kFirstByte);
  std::unique_lock lock(mutex_);
  status_.read_error = unavailability_of(probed);
  OSTRAKA_TRY(probed);
  was_probed_ = true;
  const std::string failed = failed_key_;
  lock.unlock();
  auto error = failed.empty() ? std::nullopt : unavailability_of(send_get(failed, kFirstByte));
  lock.lock();
  if (!error.has_value() && failed_key_ == failed) {
    failed_key_.clear();
  }
  object_error_ = std::move(error);
  return {};
}

bool StoreClient::needs_probe() const {
  const std::scoped_lock lock(mutex_);
  return !failed_key_.empty();
}

std::optional<base::Error> StoreClient::object_error() const {
  const std::scoped_lock lock(mutex_);
  return status_.read_error.has_value() ? std::nullopt : object_error_;
}

// The names of tables are unique, so no condition is needed.
base::Status StoreClient::put(const std::string& key, base::ByteView data) {
  base::Status status = send(&StoreStatus::puts, [&](port::ObjectStore& store) {
    return store.put(key, data, port::PutMode::replace);
  });
  const std::scoped_lock lock(mutex_);
  status_.written_bytes += status.has_value() ? data.size() : 0;
  status_.write_error = status.has_value() ? std::nullopt : std::optional(status.error());
  return status;
}

base::Result<port::ObjectPage> StoreClient::list(const std::string& prefix,
                                                 const std::string& token) {
  return send(&StoreStatus::lists,
              [&](port::ObjectStore& store) { return store.list(prefix, token); });
}

base::Status StoreClient::remove(const std::string& key) {
  return send(&StoreStatus::deletes, [&](port::ObjectStore& store) { return store.remove(key); });
}

void StoreClient::abort() {
  const std::scoped_lock lock(mutex_);
  if (store_ != nullptr) {
    store_->abort();
  }
}

StoreStatus StoreClient::status() const {
  const std::scoped_lock lock(mutex_);
  return status_;
}

}  // namespace ostraka::tables
