// A layout serves both the encoder and the decoder, so a round trip cannot notice that a format has
// changed. Stored samples can. Never regenerate them; add lines for a new format.
#include "base/text/hex.h"
#include "cluster/agent/shard_steps.h"
#include "cluster/multi_leader/messages.h"
#include "cluster/reports/node_report.h"
#include "cluster/reports/shard_report.h"
#include "cluster/rpc/admin_frame.h"
#include "cluster/standby/progress.h"
#include "cluster/standby/roles/control_messages.h"
#include "cluster/standby/source/messages.h"
#include "codec/cluster/access.h"
#include "codec/cluster/directory.h"
#include "codec/cluster/store_state.h"
#include "codec/scan/scan_token.h"
#include "replication/peer/lineage.h"
#include "replication/replica_store/snapshot/snapshot_frame.h"
#include "routing/leaderless/membership/layout.h"
#include "storage/backup/manifest.h"
#include "storage/kv/manifest_step.h"
#include "storage/tables/garbage.h"
#include "storage/tables/layered_engine.h"

#include <gtest/gtest.h>

#include <fstream>
#include <functional>
#include <map>
#include <set>
#include <string>

namespace ostraka::node {
namespace {

using Reencode = std::function<std::string(base::ByteView)>;

Reencode codec_of(auto decoder, auto encoder) {
  return [=](base::ByteView bytes) {
    const auto message = decoder(bytes);
    std::string out;
    if (!message.has_value()) {
      return out;
    }
    if constexpr (requires { encoder(*message); }) {
      out = encoder(*message);
    } else {
      encoder(*message, out);
    }
    return out;
  };
}

Reencode codec_of(auto decoder) {
  return codec_of(decoder,
                  [](auto&... args) -> decltype(encode(args...)) { return encode(args...); });
}

// A sample is the key with its length, and the record.
std::string reencode_directory_record(base::ByteView sample) {
  base::Reader in(sample);
  const base::ByteView key = in.bytes();
  model::Directory all;
  EXPECT_TRUE(codec::decode_directory_record(key, in.rest(), all).has_value());
  std::string out;
  base::Writer(out).bytes(key);
  const auto append = [&](const auto&... lists) {
    (std::ranges::for_each(lists,
                           [&](const auto& record) {
                             out += codec::directory_key(record.id) == key ? codec::encode(record)
                                                                           : "";
                           }),
     ...);
  };
  append(all.keyspaces, all.shards, all.nodes, all.recoveries, all.orders, all.caches,
         std::array{all.standby}, std::array{all.settings}, std::array{all.access},
         std::array{all.stores});
  return out;
}

std::map<std::string, Reencode> sampled_codecs() {
  return {
      {"multi_leader.pull_request", codec_of(multi_leader::decode_pull_request)},
      {"multi_leader.pull_reply", codec_of(multi_leader::decode_pull_reply)},
      {"multi_leader.link_progress", codec_of(multi_leader::decode_link_progress)},
      {"cluster.node_report", codec_of(cluster::decode_node_report)},
      {"cluster.report_changes", codec_of(cluster::decode_report_changes)},
      {"cluster.admin_request", codec_of(cluster::decode_admin_request)},
      {"cluster.admin_reply", codec_of(cluster::decode_admin_reply)},
      {"cluster.join_reply", codec_of(cluster::decode_join_reply)},
      {"cluster.shard_step", codec_of(cluster::decode_shard_step)},
      {"standby.pairing", codec_of(standby::decode_pairing)},
      {"standby.progress", codec_of(standby::decode_progress)},
      {"standby.group_copies", codec_of(standby::decode_group_copies)},
      {"standby.control_request", codec_of(standby::decode_control_request)},
      {"standby.control_reply", codec_of(standby::decode_control_reply)},
      {"standby.data_request", codec_of(standby::decode_data_request)},
      {"standby.pull_reply", codec_of(standby::decode_pull_reply)},
      {"standby.copy_reply", codec_of(standby::decode_copy_reply)},
      {"tables.table_use", codec_of(tables::decode_table_use)},
      {"tables.manifest_record", codec_of(tables::decode_manifest_record)},
      {"kv.manifest_step", codec_of(kv::decode_manifest_step)},
      {"leaderless.layout", codec_of(leaderless::decode_layout)},
      {"leaderless.definition", codec_of(leaderless::decode_definition)},
      {"peer.lineage_offer", codec_of(peer::decode_lineage_offer)},
      {"role_record",
       codec_of(
           [](base::ByteView bytes) {
             return standby::decode_role_record({.pairing = std::string(bytes)});
           },
           [](const standby::RoleRecord& record) { return encode(record).pairing; })},
      {"backup_manifest", codec_of(backup::decode_manifest)},
      {"snapshot_chunk", codec_of(store::decode_snapshot_chunk)},
      {"snapshot_reply", codec_of(store::decode_snapshot_reply)},
      {"directory_lineage", codec_of(peer::decode_directory_lineage)},
      {"access", codec_of(codec::decode_access, codec::encode_access)},
      {"shard_bounds", codec_of(codec::decode_bounds, codec::encode_bounds)},
      {"store_state", codec_of(codec::decode_store_state, codec::encode_store_state)},
      {"scan_token", codec_of(codec::decode_scan_token, codec::encode_scan_token)},
      {"directory_record", reencode_directory_record},
  };
}

TEST(MessageSamples, DecodeAndEncodeToTheSameBytes) {
  const std::map<std::string, Reencode> codecs = sampled_codecs();
  std::set<std::string> sampled;
  std::ifstream samples("testdata/message_samples.txt");
  for (std::string name, digits; samples >> name >> digits;) {
    EXPECT_EQ(base::to_hex(codecs.at(name)(base::decode_hex(digits).value())), digits) << name;
    sampled.insert(name);
  }
  EXPECT_EQ(sampled.size(), codecs.size());
}

}  // namespace
}  // namespace ostraka::node
