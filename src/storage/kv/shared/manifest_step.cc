#include "storage/kv/manifest_step.h"

namespace ostraka::kv {
namespace {

constexpr std::uint8_t kBeginJobStep = 1;
constexpr std::uint8_t kCommitJobStep = 2;

}  // namespace

std::string encode(const ManifestStep& step) {
  std::string encoded;
  base::Writer out(encoded);
  if (const auto* const begin = std::get_if<BeginJob>(&step)) {
    out.u8(kBeginJobStep);
    out.u64(begin->token);
    return encoded;
  }
  const auto& commit = std::get<CommitJob>(step);
  out.u8(kCommitJobStep);
  tables::write_manifest(commit.manifest, out);
  out.varint(commit.epoch.value());
  if (commit.unindexed.has_value()) {
    out.bytes(*commit.unindexed);
  }
  return encoded;
}

base::Result<ManifestStep> decode_manifest_step(base::ByteView encoded) {
  base::Reader in(encoded);
  const std::uint8_t kind = in.u8();
  ManifestStep step;
  if (kind == kBeginJobStep) {
    step = BeginJob{.token = in.u64()};
  } else if (kind == kCommitJobStep) {
    step = CommitJob{
        .manifest = tables::read_manifest(in),
        .epoch = model::Epoch(in.varint()),
        .unindexed = in.remaining() > 0 ? std::optional<std::string>(in.bytes()) : std::nullopt};
  } else if (in.ok()) {
    return base::fail(base::ErrorCode::format_unknown, "log entry: manifest step");
  }
  if (!in.finished()) {
    return base::fail(base::ErrorCode::malformed, "log entry: manifest step");
  }
  return step;
}

}  // namespace ostraka::kv
