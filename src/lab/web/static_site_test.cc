#include "lab/web/static_site.h"

#include "lab/protocols/all.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <nlohmann/json.hpp>

#include <algorithm>
#include <string>
#include <vector>

namespace ostraka::lab {
namespace {

base::Result<std::vector<SiteFile>> site_with(const std::vector<std::string>& choices,
                                              std::size_t bytes_max = kSiteBytesMax) {
  OSTRAKA_ASSIGN(const auto runs, chosen_runs(all_protocols(), choices));
  return site_of(all_protocols(), runs, bytes_max);
}

nlohmann::json json_at(const std::vector<SiteFile>& files, const std::string& path) {
  const auto file = std::ranges::find(files, path, &SiteFile::path);
  return file == files.end() ? nlohmann::json() : nlohmann::json::parse(file->text);
}

TEST(StaticSite, HoldsWhatIsChosenOnce) {
  const auto files =
      site_with({"basic_paxos/duel", "basic_paxos/duel",
                 "http://127.0.0.1:8380/?protocol=raft&seed=7&do=crash+n1+at+1s&t=5&tour=2#stage"});
  ASSERT_TRUE(files.has_value()) << files.error().context;
  nlohmann::json site = json_at(*files, "data/site.json");
  EXPECT_EQ(site["protocols"].size(), 2U);
  ASSERT_EQ(site["runs"].size(), 2U);
  nlohmann::json& linked = site["runs"][1];
  EXPECT_EQ(linked["scenario"], "election");
  EXPECT_EQ(linked["interventions"][0], "crash n1 at 1s");
  EXPECT_EQ(json_at(*files, linked["file"])["seed"], 7);
  EXPECT_EQ(files->back().path, "index.html");
}

TEST(StaticSite, TakesAllScenariosOfAProtocolAndWithoutAChoiceAllProtocols) {
  const Declaration& first = *all_protocols().entries().front().declaration;
  const std::vector<std::string> one{std::string(first.name)};
  EXPECT_EQ(chosen_runs(all_protocols(), one)->size(), first.scenarios.size());
  EXPECT_EQ(chosen_runs(all_protocols(), {})->back().protocol,
            all_protocols().entries().back().declaration->name);
}

TEST(StaticSite, SaysWhatIsWrong) {
  const auto problem = [](const std::string& choice, std::size_t bytes_max = kSiteBytesMax) {
    const auto files = site_with({choice}, bytes_max);
    return files.has_value() ? "" : files.error().context;
  };
  EXPECT_THAT(problem("rft"), testing::HasSubstr("did you mean 'raft'?"));
  EXPECT_THAT(problem("basic_paxos/dual"), testing::HasSubstr("did you mean 'duel'?"));
  EXPECT_THAT(problem("?seed=1"), testing::HasSubstr("protocol=NAME is missing"));
  EXPECT_THAT(problem("protocol=raft&do=crash"), testing::HasSubstr("crash PROCESS"));
  EXPECT_THAT(problem("two_generals", 100), testing::HasSubstr("choose fewer"));
}

}  // namespace
}  // namespace ostraka::lab
