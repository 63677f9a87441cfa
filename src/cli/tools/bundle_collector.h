// Collects the files of `ostraka debug bundle` from the nodes' HTTP ports.
//
// Each node is asked directly, so no quorum is needed. Only the paths listed in the source file are
// read, and fields that can quote keys are removed. Calls block. Threads: one.
#pragma once

#include "cli/admin/admin_client.h"
#include "cli/client/endpoint_list.h"
#include "cli/tools/tar_archive.h"

#include <map>
#include <set>
#include <string>
#include <vector>

namespace ostraka::cli {

class BundleCollector {
 public:
  // Both outlive the collector.
  BundleCollector(const AdminEndpoint& flags, TarArchive& archive)
      : flags_(flags), archive_(archive) {}

  // Asks these nodes, then the members that they name, then the leader.
  void collect(const std::vector<client::ListedEndpoint>& listed);

  // The names of the nodes that answered.
  [[nodiscard]] const std::set<std::string>& answered() const { return answered_; }
  // What is missing from the archive, and why. Empty if it is complete.
  [[nodiscard]] const std::vector<std::string>& problems() const { return problems_; }

 private:
  struct Target {
    client::ListedEndpoint endpoint;
    std::string name = {};  // the expected node; empty: any
  };

  // Returns why the node did not answer; empty if it did.
  [[nodiscard]] std::string visit(const Target& target);
  void note_members(const nlohmann::ordered_json& status, const client::ListedEndpoint& source);
  void collect_cluster();
  // Adds the reply to the archive and returns it, or notes the problem and returns null.
  nlohmann::ordered_json save_json(const client::ListedEndpoint& endpoint, const std::string& path,
                                   const std::string& folder);

  const AdminEndpoint& flags_;
  TarArchive& archive_;
  std::vector<Target> found_;                   // members with a known address, each once
  std::map<std::string, std::string> members_;  // name -> why it has not answered
  std::set<std::string> answered_;
  std::vector<client::ListedEndpoint> with_leader_;
  std::vector<std::string> problems_;
};

}  // namespace ostraka::cli
