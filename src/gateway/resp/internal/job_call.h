// The calls of a job, one at a time. Its completion only notes the results: the job goes on in a
// turn of its own, so that no call is submitted from within the completion of another.
#pragma once

#include "base/result.h"
#include "gateway/resp/internal/connection.h"
#include "gateway/resp/internal/local.h"
#include "router/router.h"

#include <string>

namespace ostraka::gateway::resp {

class Connection::JobCall final : public router::Call {
 public:
  explicit JobCall(Connection& connection) : connection_(connection) {}

  void complete(const base::Result<base::ByteView>& results) override {
    if (results.has_value()) {
      results_ = std::string(*results);
    } else {
      results_ = std::unexpected(results.error());
    }
    if (connection_.phase_ == Phase::ended) {
      return;
    }
    if (!results.has_value()) {
      connection_.client_.note_failure(*this, results.error());
    }
    if (connection_.client_.has_session()) {
      follow_session(connection_.server_, connection_.client_, *this, results);
    }
    connection_.server_.executor.post([weak = connection_.weak_from_this()] {
      if (const auto connection = weak.lock(); connection != nullptr) {
        connection->resume_job();
      }
    });
  }
  [[nodiscard]] const base::Result<std::string>& results() const { return results_; }

 private:
  Connection& connection_;
  base::Result<std::string> results_;
};

}  // namespace ostraka::gateway::resp
