// Stores the standby's confirmation. Requests may overtake each other, also at different nodes, so
// the record is written by compare-and-set and never moves back.
#include "cluster/standby/source/confirmation.h"
#include "cluster/standby/source/source_job.h"
#include "cluster/standby/versioned_key.h"
#include "routing/router/callback_client.h"

#include <utility>

namespace ostraka::standby {
namespace {

constexpr base::Duration kConfirmDeadline = base::Duration::seconds(2);

class ConfirmJob final : public SourceJob {
 public:
  ConfirmJob(const Source::Dependencies& dependencies, PairId pair, ConfirmRequest request,
             OnDone done)
      : executor_(dependencies.executor),
        client_(executor_, dependencies.router),
        confirmed_{
            .pair = pair, .applied = request.applied, .consistent_below = request.consistent_below},
        done_(std::move(done)) {
    read();
  }

 private:
  void read() {
    client_.ask(versioned_read(kConfirmationKey), executor_.now() + kConfirmDeadline,
                [this](const base::Result<std::string>& results) {
                  const base::Result<VersionedValue> stored = versioned_value_of(results);
                  if (!stored.has_value()) {
                    std::exchange(done_, nullptr)(std::unexpected(stored.error()));
                  } else if (is_covered_by(stored->value)) {
                    std::exchange(done_, nullptr)(std::string());
                  } else {
                    write(stored->version);
                  }
                });
  }

  [[nodiscard]] bool is_covered_by(base::ByteView encoded) const {
    const Confirmation stored = decode_confirmation(encoded).value_or(Confirmation());
    return stored.pair == confirmed_.pair &&
           std::pair(stored.applied, stored.consistent_below) >=
               std::pair(confirmed_.applied, confirmed_.consistent_below);
  }

  void write(std::int64_t version) {
    client_.ask(compare_and_set(kConfirmationKey, version, encode(confirmed_)),
                executor_.now() + kConfirmDeadline,
                [this](const base::Result<std::string>& results) {
                  if (!results.has_value()) {
                    std::exchange(done_, nullptr)(std::unexpected(results.error()));
                  } else if (version_after_set(*results).has_value()) {
                    std::exchange(done_, nullptr)(std::string());
                  } else {
                    read();
                  }
                });
  }

  port::Executor& executor_;
  router::CallbackClient client_;
  const Confirmation confirmed_;
  OnDone done_;
};

}  // namespace

std::unique_ptr<SourceJob> store_confirmation(const Source::Dependencies& dependencies, PairId pair,
                                              ConfirmRequest request, SourceJob::OnDone done) {
  return std::make_unique<ConfirmJob>(dependencies, pair, request, std::move(done));
}

}  // namespace ostraka::standby
