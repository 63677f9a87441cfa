// Stores the standby's confirmation. Requests may overtake each other, also at different nodes, so
// the record is written by compare-and-set and never moves back.
#include "cluster/link/versioned_key.h"
#include "cluster/standby/source/confirmation.h"
#include "cluster/standby/source/handlers.h"
#include "routing/router/shard_client.h"

#include <utility>

namespace ostraka::standby {
namespace {

constexpr base::Duration kConfirmDeadline = base::Duration::seconds(2);

bool confirms_as_much(base::ByteView encoded, const Confirmation& confirmed) {
  const Confirmation stored = decode_confirmation(encoded).value_or(Confirmation());
  return stored.pair == confirmed.pair &&
         std::pair(stored.applied, stored.consistent_below) >=
             std::pair(confirmed.applied, confirmed.consistent_below);
}

}  // namespace

port::Task<base::Result<std::string>> store_confirmation(const Source::Dependencies* dependencies,
                                                         PairId pair, ConfirmRequest request) {
  const auto call = [dependencies](codec::CommandBuilder command) {
    return router::ShardClient(dependencies->router)
        .call(std::move(command), dependencies->executor.now() + kConfirmDeadline);
  };
  const Confirmation confirmed{
      .pair = pair, .applied = request.applied, .consistent_below = request.consistent_below};
  while (true) {
    OSTRAKA_CO_ASSIGN(
        const link::VersionedValue stored,
        link::versioned_value_of(co_await call(link::versioned_read(kConfirmationKey))));
    if (confirms_as_much(stored.value, confirmed)) {
      co_return std::string();
    }
    OSTRAKA_CO_ASSIGN(
        const std::string results,
        co_await call(link::compare_and_set(kConfirmationKey, stored.version, encode(confirmed))));
    if (link::version_after_set(results).has_value()) {
      co_return std::string();
    }
  }
}

}  // namespace ostraka::standby
