#include "node/server/process/cgroup.h"

#include <fstream>

namespace ostraka::server {

std::vector<std::filesystem::path> cgroup_folders(const std::string& root,
                                                  const std::string& controller) {
  std::vector<std::filesystem::path> folders;
  const std::filesystem::path mounts = root + "/sys/fs/cgroup";
  const std::string listed = "," + controller + ",";
  std::ifstream groups(root + "/proc/self/cgroup");
  std::string hierarchy;
  std::string controllers;
  std::string path;
  while (std::getline(groups, hierarchy, ':') && std::getline(groups, controllers, ':') &&
         std::getline(groups, path)) {
    if (controllers.empty() || ("," + controllers + ",").contains(listed)) {
      folders.push_back(controllers.empty() ? mounts : mounts / controller);
      for (const auto& name : std::filesystem::path(path).relative_path()) {
        folders.push_back(folders.back() / name);
      }
    }
  }
  return folders;
}

}  // namespace ostraka::server
