// What a front end reads from the response of any command. Threads: values.
#pragma once

#include "codec/etcd/messages.h"

#include <optional>

namespace ostraka::etcd {

struct ReplyHead {
  std::optional<ResponseHeader> header = {};
  // The shard accepts no client writes, so another cluster may have newer data. From cluster
  // version 6, such a shard appends this field to the response of each read.
  bool is_standby = false;

  static const Schema kSchema;
};

}  // namespace ostraka::etcd
