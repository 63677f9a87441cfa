// The engine conformance suite: behaviour that all engines share. Each engine's test instantiates
// it, so a difference between engines is either a failure or a declared capability.
//
//   class Conformance : public ::testing::TestWithParam<protocol::testing::ConformanceCase> {};
//   TEST_P(Conformance, Holds) {
//     const protocol::testing::Verdict verdict = GetParam().run(probe());
//     for (const std::string& failure : verdict.failures) {
//       ADD_FAILURE() << failure;
//     }
//     if (!verdict.missing.empty()) {
//       GTEST_SKIP() << "the engine has no " << verdict.missing;
//     }
//   }
//   INSTANTIATE_TEST_SUITE_P(Raft, Conformance,
//                            ::testing::ValuesIn(protocol::testing::conformance_cases()),
//                            [](const auto& tested) { return std::string(tested.param.name); });
//
// A case for a missing capability is reported as skipped, by name. It still checks that requests
// are answered with `unsupported` and that the feature never appears.
#pragma once

#include "protocol/core/invariants/engine_probe.h"

#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace ostraka::protocol::testing {

struct Verdict {
  std::vector<std::string> failures;  // empty = passed
  std::string missing;                // the capability that the engine lacks
};

struct ConformanceCase {
  std::string_view name;
  Verdict (*run)(const EngineProbe& engine) = nullptr;
};

[[nodiscard]] std::span<const ConformanceCase> conformance_cases();

}  // namespace ostraka::protocol::testing
