// PFADD, PFCOUNT and PFMERGE. Elements are hashed here, so each takes three bytes in the log.
#include "codec/types/collection.h"
#include "codec/types/hyperloglog.h"
#include "gateway/resp/command/encoders.h"
#include "gateway/resp/types/hyperloglog/cardinality.h"

#include <set>
#include <string>

namespace ostraka::gateway::resp {
namespace {

using codec::OpCode;

// Adds an operation on the first key and all following keys. Merging a key again would only take
// time.
bool add_union(const EncodeContext& context, Arguments args, OpCode code, Plan& plan) {
  std::string others;
  std::set<base::ByteView> named;
  for (const base::ByteView key : args.subspan(2)) {
    if (named.insert(key).second) {
      codec::append_item(others, key);
    }
  }
  plan.add({.code = code, .keyspace = context.keyspace, .key = args[1], .value = others});
  return true;
}

}  // namespace

bool encode_pfadd(const EncodeContext& context, Arguments args, Plan& plan) {
  std::string marks;
  for (const base::ByteView element : args.subspan(2)) {
    codec::append_hll_update(marks, hll_update_of(element));
  }
  plan.add({.code = OpCode::hll_add, .keyspace = context.keyspace, .key = args[1], .value = marks});
  return true;
}

bool encode_pfcount(const EncodeContext& context, Arguments args, Plan& plan) {
  plan.render_as(Render::cardinality);
  return add_union(context, args, OpCode::hll_histogram, plan);
}

bool encode_pfmerge(const EncodeContext& context, Arguments args, Plan& plan) {
  return add_union(context, args, OpCode::hll_merge, plan);
}

}  // namespace ostraka::gateway::resp
