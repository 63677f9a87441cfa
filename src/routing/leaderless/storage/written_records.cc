#include "routing/leaderless/storage/written_records.h"

#include "routing/leaderless/storage/journal.h"

#include <utility>

namespace ostraka::leaderless {

base::Result<std::vector<Record>> written_records(base::ByteView entry, model::KeyspaceId keyspace,
                                                  base::ByteView key) {
  std::vector<Change> changes;
  OSTRAKA_TRY(read_changes(entry, changes));
  std::vector<Record> records;
  for (const Change& change : changes) {
    if (change.kind == Change::Kind::record && change.keyspace == keyspace && change.key == key) {
      OSTRAKA_ASSIGN(Record record, decode_record(change.value));
      records.push_back(std::move(record));
    }
  }
  return records;
}

}  // namespace ostraka::leaderless
