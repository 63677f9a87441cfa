// SORT that reads only its own key. The multi-step forms are in sort_job.cc.
#include "gateway/resp/command/encoders.h"
#include "gateway/resp/command/errors.h"
#include "gateway/resp/database/colocation.h"
#include "gateway/resp/types/key/sorting.h"

#include <cstddef>
#include <string>
#include <utility>

namespace ostraka::gateway::resp {

bool encode_sort(const EncodeContext& context, Arguments args, Plan& plan) {
  SortOptions sorting;
  const bool has_any_key =
      context.partition == model::Partition::unsharded || spans_shards(context.server);
  const std::string error = parse_sort_options(args, has_any_key, sorting);
  if (!error.empty()) {
    return plan.fail(error);
  }
  plan.add_note(context.keyspace, args[1], Note::sorted, encode_sort_options(sorting));
  for (std::size_t read = 0; read < kSortReads; ++read) {
    plan.add(read_to_sort(read, context.keyspace, args[1]));
  }
  return true;
}

bool render_sorted(base::ByteView details, codec::ResultReader& results, codec::RespWriter& reply) {
  SortOptions sorting;
  SortSource source;
  if (!decode_sort_options(details, sorting) || !read_elements(results, source)) {
    return false;
  }
  if (source.failure) {
    reply.error(failure_reply(*source.failure));
    return true;
  }
  const auto elements = sort_elements(sorting, std::move(source));
  if (!elements) {
    reply.error(kNoNumber);
    return true;
  }
  reply.array(elements->size());
  for (const std::string& element : *elements) {
    reply.bulk(element);
  }
  return true;
}

}  // namespace ostraka::gateway::resp
