// The object stores that a cluster's keyspaces may use. Values only. Format:
// docs/formats/directory.md.
#pragma once

#include "model/ids.h"

#include <compare>
#include <map>
#include <set>
#include <string>

namespace ostraka::model {

// Each node has its own credentials.
struct ObjectStoreRecord {
  std::string url = {};
  // This cluster's objects are below it. It is random, so clusters can share a URL.
  std::string folder = {};
  // Keyspaces whose objects are still to be deleted. A keyspace that is merely absent from the
  // directory keeps its objects, because a recovered cluster may have forgotten it.
  std::set<KeyspaceId> dropped = {};
  std::string state = {};  // an encoded codec::StoreState; empty before cluster version 6
  friend bool operator==(const ObjectStoreRecord&, const ObjectStoreRecord&) = default;
};

// There is only one record.
struct StoresId {
  friend auto operator<=>(const StoresId&, const StoresId&) = default;
};

struct StoresRecord {
  StoresId id = {};
  std::map<std::string, ObjectStoreRecord> by_name = {};
  friend bool operator==(const StoresRecord&, const StoresRecord&) = default;
};

}  // namespace ostraka::model
