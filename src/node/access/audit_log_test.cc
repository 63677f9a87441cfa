// Tests the format, the rotation and the limits of the audit log.
#include "node/access/audit_log.h"

#include "node/tests/fixtures/host_ports_test.h"
#include "platform/sim_ports/sim_disk.h"
#include "platform/sim_ports/sim_executor.h"
#include "platform/sim_ports/sim_scheduler.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <string>

namespace ostraka::node::testing {
namespace {

using gateway::auth::AuditKind;
using ::testing::EndsWith;
using ::testing::HasSubstr;

class AuditLogTest : public ::testing::Test {
 protected:
  static constexpr std::uint64_t kBytesMax = 5U << 20;

  void settle() { scheduler_.run_until(scheduler_.now() + base::Duration::seconds(10)); }
  std::string contents(const std::string& name = "audit.log") {
    settle();
    return port::read_whole_file(*files_, name, kBytesMax).value();
  }
  void deny(int count) {
    const std::string key(900, 'k');
    for (int i = 0; i < count; ++i) {
      audit_.record({.kind = AuditKind::denial, .protocol = "redis", .target = key});
    }
  }

  sim_ports::SimScheduler scheduler_;
  sim_ports::SimClock clock_;
  sim_ports::SimDisk disk_;
  std::unique_ptr<port::FileSystem> files_ = disk_.open_process();
  sim_ports::SimExecutor executor_{scheduler_, clock_, 1};
  KeptLog log_;
  AuditLog audit_{{executor_, *files_, log_, "n1", kBytesMax}};
};

TEST_F(AuditLogTest, AClientsTextCannotForgeALine) {
  audit_.record({.kind = AuditKind::denial, .protocol = "redis", .target = "a\"}\n{\xff"});
  const std::string text = contents();
  EXPECT_EQ(std::ranges::count(text, '\n'), 1);
  EXPECT_THAT(text,
              HasSubstr(R"("node":"n1","event":"denial","protocol":"redis","target":"a\"}\n{)"));
}

TEST_F(AuditLogTest, TheFilesStayWithinTheLimitAndEndWithWholeLines) {
  for (int batch = 0; batch < 20; ++batch) {
    deny(400);
    settle();
  }
  EXPECT_EQ(audit_.lost(), 0U);
  EXPECT_EQ(files_->list(".").value().size(), std::size_t{AuditLog::kFiles});
  for (const char* name : {"audit.log", "audit.log.1", "audit.log.4"}) {
    EXPECT_LE(contents(name).size(), kBytesMax / AuditLog::kFiles);
    EXPECT_THAT(contents(name), EndsWith("}\n"));
  }
}

TEST_F(AuditLogTest, AFloodOfDenialsIsCountedAndDisplacesNoAction) {
  deny(2000);
  audit_.record({.protocol = "http", .action = "drop"});
  EXPECT_GT(audit_.lost(), 1000U);
  EXPECT_THAT(contents(), HasSubstr(R"("action":"drop")"));
  EXPECT_THAT(contents(), HasSubstr(R"("event":"lost","count":)" + std::to_string(audit_.lost())));
}

TEST_F(AuditLogTest, EventsThatAFullDiskRefusesAreReportedLater) {
  disk_.set_capacity(0);
  deny(3);
  settle();
  disk_.set_capacity(sim_ports::SimDisk::kUnlimited);
  deny(1);
  EXPECT_THAT(contents(), HasSubstr(R"("event":"lost","count":3)"));
}

}  // namespace
}  // namespace ostraka::node::testing
