#include "cluster/agent/lost_write_report.h"

#include "cluster/directory/key_text.h"
#include "codec/command/operation.h"
#include "codec/log/entry.h"
#include "codec/txn/transaction.h"

#include <nlohmann/json.hpp>

#include <utility>

namespace ostraka::cluster {
namespace {

nlohmann::ordered_json lost_operations_of(base::ByteView command) {
  nlohmann::ordered_json operations = nlohmann::ordered_json::array();
  codec::CommandReader reader(command);
  for (codec::Operation operation; reader.next(operation).value_or(false);) {
    if (operation.code == codec::OpCode::touch || operation.code == codec::OpCode::follows) {
      continue;  // internal to the router
    }
    if (codec::is_txn_step(operation.code)) {
      return nlohmann::ordered_json::array();  // never acknowledged: it waited for the backups
    }
    nlohmann::ordered_json row{{"code", static_cast<unsigned>(operation.code)}};
    for (const auto& [name, bytes] :
         {std::pair{"key", operation.key}, {"key2", operation.key2}, {"value", operation.value}}) {
      if (!bytes.empty()) {
        row[name] = printable(bytes);
      }
    }
    for (const auto& [name, number] : {std::pair{"flags", std::int64_t{operation.flags}},
                                       {"number", operation.number},
                                       {"number2", operation.number2},
                                       {"deadline_ms", operation.expiry_ms}}) {
      if (number != 0) {
        row[name] = number;
      }
    }
    operations.push_back(std::move(row));
  }
  return operations;
}

}  // namespace

std::uint64_t append_lost_writes(const port::LogEntry& entry, std::string& out) {
  codec::EntryReader reader(entry.payload.view());
  const base::Result<codec::EntryHeader> header = reader.header();
  // An entry without a session is internal to the shard: it deletes expired keys.
  if (entry.meta.kind != protocol::EntryKind::data || !header.has_value() ||
      header->type != codec::EntryType::commands || header->session.is_none()) {
    return 0;
  }
  std::uint64_t count = 0;
  for (base::ByteView command; reader.next(command).value_or(false);) {
    nlohmann::ordered_json operations = lost_operations_of(command);
    if (operations.empty()) {
      continue;
    }
    const nlohmann::ordered_json line{{"entry", entry.meta.index.value()},
                                      {"epoch", entry.meta.term.value()},
                                      {"time_ms", header->log_time.as_milliseconds()},
                                      {"operations", std::move(operations)}};
    out += line.dump();
    out += '\n';
    ++count;
  }
  return count;
}

}  // namespace ostraka::cluster
