#include "storage/kv/manifest_step.h"

#include "base/wire.h"

namespace ostraka::kv {
namespace {

constexpr std::uint8_t kBeginJobStep = 1;
constexpr std::uint8_t kCommitJobStep = 2;

void manifest_step_layout(wire::Io& io, ManifestStep& m) {
  const std::uint8_t kind = std::holds_alternative<BeginJob>(m) ? kBeginJobStep : kCommitJobStep;
  if (io.format(kind, {kBeginJobStep, kCommitJobStep}) == kBeginJobStep) {
    io.u64(io.alternative<BeginJob>(m).token);
    return;
  }
  auto& commit = io.alternative<CommitJob>(m);
  tables::manifest_layout(io, commit.manifest);
  io.varint(commit.epoch);
  if (io.has_more(commit.unindexed.has_value())) {
    io.bytes(io.present(commit.unindexed));
  }
}

}  // namespace

std::string encode(const ManifestStep& step) { return wire::encode(step, manifest_step_layout); }

base::Result<ManifestStep> decode_manifest_step(base::ByteView encoded) {
  return wire::decode(encoded, manifest_step_layout, "log entry: manifest step");
}

}  // namespace ostraka::kv
