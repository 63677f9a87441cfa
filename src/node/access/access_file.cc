#include "node/access/access_file.h"

#include "base/bytes.h"
#include "base/hash.h"
#include "port/task/wait.h"
#include "replication/replica_store/options.h"

#include <utility>

namespace ostraka::node {
namespace {

constexpr const char* kAccessFile = "access";
constexpr std::string_view kAccessMagic = "OSTRKACC";
constexpr std::uint64_t kAccessFileBytesMax = 16U << 20;

std::string access_file_of(base::ByteView encoded) {
  std::string contents;
  base::Writer writer(contents);
  writer.raw(kAccessMagic);
  writer.bytes(encoded);
  writer.u64(base::hash64(contents));
  return contents;
}

}  // namespace

base::Result<codec::Access> AccessFile::read() const {
  OSTRAKA_ASSIGN(const bool exists, files_.exists(kAccessFile));
  if (!exists) {
    return codec::Access();
  }
  OSTRAKA_ASSIGN(const std::string contents,
                 port::read_whole_file(files_, kAccessFile, kAccessFileBytesMax));
  base::Reader in(contents);
  static_cast<void>(in.raw(kAccessMagic.size()));
  const base::ByteView encoded = in.bytes();
  if (contents != access_file_of(encoded)) {
    return base::fail(base::ErrorCode::corruption, "the checksum is wrong");
  }
  return codec::decode_access(encoded);
}

void AccessFile::store(const codec::Access& access) {
  unwritten_ = access_file_of(codec::encode_access(access));
  retry();
}

void AccessFile::retry() {
  if (writing_.empty() && unwritten_.has_value()) {
    writing_.spawn(write());
  }
}

port::Task<> AccessFile::write() {
  while (unwritten_.has_value()) {
    const std::string contents = *std::exchange(unwritten_, {});
    const base::Status status = co_await port::run_blocking(
        ::ostraka::store::Options().blocking_lane,
        [&files = files_, contents] { return port::replace_file(files, kAccessFile, contents); });
    const bool was_failing = std::exchange(is_failing_, !status.has_value());
    if (is_failing_) {
      unwritten_ = unwritten_.value_or(contents);
      if (!was_failing) {
        log_.write(cluster::LogLevel::warning,
                   "the cluster's users cannot be stored yet: " + status.error().to_string());
      }
      co_return;
    }
  }
}

}  // namespace ostraka::node
