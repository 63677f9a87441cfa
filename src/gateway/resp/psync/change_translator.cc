#include "gateway/resp/psync/change_translator.h"

#include "codec/resp/resp_writer.h"
#include "codec/types/collection.h"
#include "codec/types/score.h"
#include "codec/types/stream.h"
#include "gateway/resp/types/zset/score_text.h"

#include <algorithm>
#include <optional>
#include <string_view>

namespace ostraka::gateway::resp {
namespace {

// Lua's unpack() fails above 8,000 values.
constexpr std::uint64_t kRunChangesMax = 1'000;
constexpr std::size_t kRunBytesMax = std::size_t{1} << 20;

// ARGV: the index, the marker and the items. LINSERT finds its place by value, which may occur more
// than once, so the marker stands in for the item at the index.
constexpr std::string_view kInsertItemsScript =
    "local c,k,i,m=redis.call,KEYS[1],ARGV[1],ARGV[2] "
    "if c('llen',k)==i+0 then return c('rpush',k,unpack(ARGV,3)) end "
    "local old=c('lindex',k,i) c('lset',k,i,m) "
    "for j=3,#ARGV do c('linsert',k,'before',m,ARGV[j]) end "
    "c('lset',k,i+#ARGV-2,old)";

// ARGV: the IDs. XDEL raises the stream's highest deleted ID and trimming does not, and nothing can
// reset that ID. If the first entry went by XDEL, a change of the stream's state follows.
constexpr std::string_view kRemoveEntriesScript =
    "local c,k=redis.call,KEYS[1] for _,id in ipairs(ARGV) do "
    "if c('xrange',k,'-','+','count',1)[1][1]==id then c('xtrim',k,'maxlen',c('xlen',k)-1) "
    "else c('xdel',k,id) end end";

// ARGV: the last ID, the entries added, the highest deleted ID, and the lower of the two IDs. Since
// Redis 7.2, XSETID refuses a last ID below the stream's highest deleted ID, so that ID is lowered
// first. No command lowers it to 0-0; the stream is then empty, and is created again.
constexpr std::string_view kRewindStreamScript =
    "local c,k,new=redis.call,KEYS[1],redis.REDIS_VERSION_NUM>=0x70100 "
    "if new and ARGV[1]=='0-0' then "
    "local at,groups=c('pexpiretime',k),c('xinfo','groups',k) "
    "for _,g in ipairs(groups) do g.users=c('xinfo','consumers',k,g[2]) end "
    "c('del',k) c('xadd',k,'maxlen',0,'0-1','','') "
    "for _,g in ipairs(groups) do c('xgroup','create',k,g[2],g[8],'entriesread',g[10] or -1) "
    "for _,u in ipairs(g.users) do c('xgroup','createconsumer',k,g[2],u[2]) end end "
    "if at>0 then c('pexpireat',k,string.format('%.0f',at)) end end "
    "c('xsetid',k,'18446744073709551615-18446744073709551615',"
    "'maxdeletedid',ARGV[new and 4 or 3]) "
    "c('xsetid',k,ARGV[1],'entriesadded',ARGV[2])";

std::unexpected<base::Error> bad_change() {
  return base::fail(base::ErrorCode::malformed, "a change of a key");
}

// `more` has `more_count` further words in RESP.
void append_long_command(std::string& out, std::initializer_list<base::ByteView> words,
                         std::size_t more_count, base::ByteView more) {
  codec::RespWriter command(out, codec::RespProtocol::resp2);
  command.array(words.size() + more_count);
  for (const base::ByteView word : words) {
    command.bulk(word);
  }
  out.append(more);
}

}  // namespace

void append_replica_command(std::string& out, std::initializer_list<base::ByteView> words) {
  append_long_command(out, words, 0, {});
}

std::unexpected<base::Error> replica_lacks_field_ttls() {
  return base::fail(base::ErrorCode::unsupported,
                    "a hash field has a TTL, which the replica would lose: use Redis 8 with "
                    "repl-rdb-channel yes, or Valkey 9");
}

void append_field_expiry(std::string& out, const codec::Change& change) {
  change.expiry_ms == 0
      ? append_replica_command(out, {"HPERSIST", change.key, "FIELDS", "1", change.name})
      : append_replica_command(out, {"HPEXPIREAT", change.key, std::to_string(change.expiry_ms),
                                     "FIELDS", "1", change.name});
}

void ChangeTranslator::write(std::initializer_list<base::ByteView> words) {
  end_run();
  append_replica_command(out_, words);
}

base::Status ChangeTranslator::add(const codec::Change& change) {
  using codec::ChangeKind;
  const base::ByteView key = change.key;
  const base::ByteView value = change.new_value.value_or("");
  switch (change.kind) {
    case ChangeKind::put:
      change.expiry_ms == 0 ? write({"SET", key, value})
                            : write({"SET", key, value, "PXAT", std::to_string(change.expiry_ms)});
      return {};
    case ChangeKind::patch:
      write({"SETRANGE", key, std::to_string(change.offset), value});
      return {};
    case ChangeKind::remove:
      write({"UNLINK", key});
      return {};
    case ChangeKind::key_expiry:
      change.expiry_ms == 0 ? write({"PERSIST", key})
                            : write({"PEXPIREAT", key, std::to_string(change.expiry_ms)});
      return {};
    case ChangeKind::rename:
      write({"RENAME", key, change.name});
      return {};
    case ChangeKind::element:
      return add_element(change);
    case ChangeKind::field_expiry:
      if (!has_field_ttls_) {
        return replica_lacks_field_ttls();
      }
      end_run();
      append_field_expiry(out_, change);
      return {};
    case ChangeKind::stream_state:
      return set_stream_state(change);
    case ChangeKind::stream_group:
      return set_group(change);
    case ChangeKind::stream_consumer:
      if (!change.had_value() || !change.new_value.has_value()) {  // no command sets the seen time
        write({"XGROUP", change.had_value() ? "DELCONSUMER" : "CREATECONSUMER", key, change.group,
               change.name});
      }
      return {};
    case ChangeKind::stream_pending:
      return set_pending(change);
    case ChangeKind::flush:
    case ChangeKind::swap:
      break;
  }
  return bad_change();
}

base::Status ChangeTranslator::add_element(const codec::Change& change) {
  using codec::DataType;
  const bool is_removal = !change.new_value.has_value();
  const base::ByteView value = change.new_value.value_or("");
  switch (change.type) {
    case DataType::hash:
      if (is_removal) {
        write({"HDEL", change.key, change.name});
      } else if (has_field_ttls_ && change.had_value()) {  // the end of a TTL is another change
        write({"HSETEX", change.key, "KEEPTTL", "FIELDS", "1", change.name, value});
      } else {
        write({"HSET", change.key, change.name, value});
      }
      return {};
    case DataType::set:
      write({is_removal ? "SREM" : "SADD", change.key, change.name});
      return {};
    case DataType::sorted_set:
      if (!is_removal && value.size() != codec::kScoreBytes) {
        break;
      }
      is_removal
          ? write({"ZREM", change.key, change.name})
          : write({"ZADD", change.key, print_score(codec::decode_score(value)), change.name});
      return {};
    case DataType::list:
      is_removal           ? remove_item(change)
      : change.had_value() ? write({"LSET", change.key, std::to_string(change.offset), value})
                           : insert_item(change);
      return {};
    case DataType::stream:
      return add_entry(change);
    case DataType::string:
      break;
  }
  return bad_change();
}

// If LMOVE rotates a list of one item, LPOP would delete the key and its expiry.
bool ChangeTranslator::depends_on(const codec::Change& change) const {
  return can_extend(Run::Kind::head_removal, change.key) &&
         change.kind == codec::ChangeKind::element && change.offset == 0 && !change.had_value();
}

void ChangeTranslator::insert_item(const codec::Change& change) {
  if (depends_on(change)) {
    run_ = {};
    write({"LSET", change.key, "0", *change.new_value});
  } else if (change.offset == 0) {
    write({"LPUSH", change.key, *change.new_value});
  } else {
    if (!can_extend(Run::Kind::insertions, change.key) || change.offset != run_.low + run_.count) {
      begin_run(Run::Kind::insertions, change);
    }
    add_to_run(*change.new_value);
  }
}

// Redis removes items only by value. They are marked, and one LREM removes all marks of the run.
void ChangeTranslator::remove_item(const codec::Change& change) {
  const std::uint64_t index = change.offset;
  if (index == 0) {
    begin_run(Run::Kind::head_removal, change);
    return;
  }
  if (!can_extend(Run::Kind::marks, change.key) || (run_.low <= index && index < run_.high)) {
    begin_run(Run::Kind::marks, change);
  }
  const bool is_before_marks = index < run_.low;
  const std::uint64_t stored_at = is_before_marks ? index : index + run_.count;
  run_.low = is_before_marks ? index : run_.low;
  run_.high = is_before_marks ? run_.high - 1 : index;
  ++run_.count;
  append_replica_command(out_, {"LSET", change.key, std::to_string(stored_at), marker_});
}

base::Status ChangeTranslator::add_entry(const codec::Change& change) {
  if (change.name.size() != codec::kStreamIdBytes) {
    return bad_change();
  }
  const std::string id = codec::text_of(codec::decode_stream_id(change.name));
  if (!change.new_value.has_value()) {
    if (!can_extend(Run::Kind::entry_removals, change.key)) {
      begin_run(Run::Kind::entry_removals, change);
    }
    add_to_run(id);
    return {};
  }
  end_run();
  codec::ListReader words(*change.new_value);
  for (base::ByteView word; words.next(word);) {
    add_to_run(word);
  }
  const Run fields = std::exchange(run_, {});
  append_long_command(out_, {"XADD", change.key, id}, fields.count, fields.arguments);
  return {};
}

base::Status ChangeTranslator::set_stream_state(const codec::Change& change) {
  const auto state = codec::decode_stream_state(change.new_value.value_or(""));
  if (!state.has_value()) {
    return bad_change();
  }
  if (!change.had_value()) {  // creates an empty stream
    write({"XADD", change.key, "MAXLEN", "0", "0-1", "", ""});
  }
  const auto old = change.had_value() ? codec::decode_stream_state(change.old_value.value_or(""))
                                      : std::optional(codec::StreamState());
  const std::string last = codec::text_of(state->last);
  const std::string added = std::to_string(state->added);
  const std::string removed = codec::text_of(state->max_removed);
  if (old.has_value() && state->last >= std::max(old->max_removed, state->max_removed)) {
    write({"XSETID", change.key, last, "ENTRIESADDED", added, "MAXDELETEDID", removed});
  } else {
    write({"EVAL", kRewindStreamScript, "1", change.key, last, added, removed,
           state->last < state->max_removed ? last : removed});
  }
  return {};
}

base::Status ChangeTranslator::set_group(const codec::Change& change) {
  if (!change.new_value.has_value()) {
    write({"XGROUP", "DESTROY", change.key, change.group});
    return {};
  }
  const auto state = codec::decode_group_state(*change.new_value);
  if (!state.has_value()) {
    return bad_change();
  }
  write({"XGROUP", change.had_value() ? "SETID" : "CREATE", change.key, change.group,
         codec::text_of(state->last), "ENTRIESREAD", std::to_string(state->read)});
  return {};
}

base::Status ChangeTranslator::set_pending(const codec::Change& change) {
  if (change.name.size() != codec::kStreamIdBytes) {
    return bad_change();
  }
  const std::string id = codec::text_of(codec::decode_stream_id(change.name));
  if (!change.new_value.has_value()) {
    write({"XACK", change.key, change.group, id});
    return {};
  }
  const auto state = codec::decode_pending_state(*change.new_value);
  if (!state.has_value()) {
    return bad_change();
  }
  write({"XCLAIM", change.key, change.group, state->consumer, "0", id, "TIME",
         std::to_string(state->delivered_ms), "RETRYCOUNT", std::to_string(state->deliveries),
         "FORCE", "JUSTID"});
  return {};
}

bool ChangeTranslator::can_extend(Run::Kind kind, base::ByteView key) const {
  return run_.kind == kind && run_.key == key && run_.count < kRunChangesMax &&
         run_.arguments.size() < kRunBytesMax;
}

void ChangeTranslator::begin_run(Run::Kind kind, const codec::Change& change) {
  end_run();
  run_ = {
      .kind = kind, .key = std::string(change.key), .low = change.offset, .high = change.offset};
}

void ChangeTranslator::add_to_run(base::ByteView argument) {
  codec::RespWriter(run_.arguments, codec::RespProtocol::resp2).bulk(argument);
  ++run_.count;
}

void ChangeTranslator::end_run() {
  const Run run = std::exchange(run_, {});
  switch (run.kind) {
    case Run::Kind::none:
      break;
    case Run::Kind::insertions:
      append_long_command(
          out_, {"EVAL", kInsertItemsScript, "1", run.key, std::to_string(run.low), marker_},
          run.count, run.arguments);
      break;
    case Run::Kind::head_removal:
      append_replica_command(out_, {"LPOP", run.key});
      break;
    case Run::Kind::marks:  // searches from the right, which makes RPOP cheap
      append_replica_command(out_, {"LREM", run.key, "-" + std::to_string(run.count), marker_});
      break;
    case Run::Kind::entry_removals:
      append_long_command(out_, {"EVAL", kRemoveEntriesScript, "1", run.key}, run.count,
                          run.arguments);
      break;
  }
}

}  // namespace ostraka::gateway::resp
