#include "storage/etcd/store.h"

#include "base/assert.h"
#include "base/planted_bug.h"
#include "codec/etcd/internal_messages.h"
#include "codec/resp/resp_number.h"
#include "storage/etcd/auth/auth.h"
#include "storage/etcd/internal/compaction.h"
#include "storage/etcd/internal/context.h"
#include "storage/etcd/internal/key_writer.h"
#include "storage/etcd/internal/lease_commands.h"
#include "storage/etcd/internal/leases.h"
#include "storage/etcd/internal/load.h"
#include "storage/etcd/internal/read_steps.h"
#include "storage/etcd/internal/staged_rows.h"
#include "storage/etcd/internal/transaction.h"
#include "storage/etcd/revision_clock.h"

#include <algorithm>
#include <utility>

// auth::execute() dispatches the kinds of users and roles.
#pragma GCC diagnostic ignored "-Wswitch-enum"

namespace ostraka::etcd {
namespace {

static_assert(kHeaderRowKey.front() == static_cast<char>(RowKind::header));

// No sum of times overflows with a log time in this range, and neither do its microseconds.
std::int64_t milliseconds_of(base::WallTime time) {
  return std::clamp<std::int64_t>(time.as_milliseconds(), 0, std::int64_t{1} << 51);
}

base::Result<Header> read_header(Rows& rows) {
  std::string row;
  OSTRAKA_ASSIGN(const bool is_present, rows.get(kHeaderRowKey, row));
  return is_present ? decode_header(row) : Header();
}

// None before cluster version 6, even if a newer primary has replicated the row.
base::Result<std::optional<Extension>> read_extension(Rows& rows, const Limits& limits,
                                                      const Header& header) {
  if (!limits.is_extended) {
    return std::nullopt;
  }
  std::string row;
  OSTRAKA_ASSIGN(const bool is_present, rows.get(row_key(RowKind::extension), row));
  if (!is_present) {
    return std::nullopt;
  }
  return decode_extension(row, header);
}

StoreStatus status_of(const Context& context) {
  const Header& header = context.header;
  StoreStatus status{.header = context.response_header(),
                     .compact_revision = header.compacted,
                     .key_count = header.key_count,
                     .lease_count = header.lease_count,
                     .live_bytes = header.live_bytes,
                     .history_bytes = header.history_bytes,
                     .settings = {.compact_after_ms = header.compact_after_ms},
                     .is_loading = header.is_loading,
                     .load_id = header.load_id,
                     .accepts_updates = context.limits.is_extended};
  for (const PendingDeletion& deletion : context.extension.deletions) {
    status.key_count -= deletion.keys_left;
    status.live_bytes -= deletion.bytes_left;
    status.lease_count -= deletion.lease != 0 ? 1 : 0;
  }
  return status;
}

base::Result<PutResponse> run_put(Context& context, const PutRequest& request) {
  return Transaction(context).run(request);
}

base::Result<DeleteRangeResponse> run_delete(Context& context, const DeleteRangeRequest& request) {
  return Transaction(context).run(request);
}

base::Result<TxnResponse> run_txn(Context& context, const TxnRequest& request) {
  return Transaction(context).run(request, /*is_read_only=*/false);
}

base::Result<TxnResponse> run_read_txn(Context& context, const TxnRequest& request) {
  return Transaction(context).run(request, /*is_read_only=*/true);
}

// The response has the range of the key before the put, unless its value is no integer. It has
// succeeded if the sum was written.
base::Result<TxnResponse> run_increment(Context& context, const PutRequest& request) {
  const std::optional<std::int64_t> step = codec::parse_resp_integer(request.value);
  if (!step.has_value() || !request.prev_kv) {  // the flag requires the permission to read
    return context.refuse(Error::malformed);
  }
  TxnRequest read;
  read.success.push_back({RangeRequest{.key = request.key}});
  OSTRAKA_ASSIGN(TxnResponse response, run_read_txn(context, read));
  const auto& found = std::get<RangeResponse>(response.responses.front().response).kvs;
  const auto number = found.empty() ? 0 : codec::parse_resp_integer(found.front().value);
  std::int64_t sum = 0;
  response.succeeded = number.has_value() && !__builtin_add_overflow(*number, *step, &sum);
  if (response.succeeded) {
    const PutRequest put{
        .key = request.key, .value = std::to_string(sum), .ignore_lease = !found.empty()};
    OSTRAKA_ASSIGN(const PutResponse written, run_put(context, put));
    response.header = written.header;
  } else if (!number.has_value()) {
    response.responses.clear();
  }
  return response;
}

base::Result<CompactionResponse> run_compact(Context& context, const CompactionRequest& request) {
  OSTRAKA_TRY(compact(context, request.revision));
  return CompactionResponse{.header = context.response_header()};
}

base::Result<LeaseStepResponse> run_lease_step(Context& context, const LeaseStepRequest& request) {
  return Leases(context).list(request.first_id);
}

base::Result<Empty> run_tick(Context& context, const Empty& /*request*/) {
  if (!context.header.is_loading) {
    OSTRAKA_TRY(KeyWriter(context).continue_deletions());
    OSTRAKA_TRY(expire_leases(context));
  }
  OSTRAKA_TRY(compact_by_age(context));
  OSTRAKA_TRY(collect_garbage(context));
  return Empty();
}

base::Result<StoreStatus> run_configure(Context& context, const StoreSettings& settings) {
  context.header.compact_after_ms = settings.compact_after_ms;
  return status_of(context);
}

base::Result<StoreStatus> run_load(Context& context, const LoadRequest& request) {
  OSTRAKA_TRY(load(context, request));
  return status_of(context);
}

// Decodes the request, runs the handler and encodes its response.
template <typename Request, typename Response>
base::Result<std::string> call(Context& context, const Command& command,
                               base::Result<Response> (*handler)(Context&, const Request&)) {
  const base::Result<Request> request = decode<Request>(command.request);
  if (!request.has_value()) {
    return context.refuse(Error::malformed);
  }
  OSTRAKA_ASSIGN(const Response response, handler(context, *request));
  return encode(response);
}

base::Result<std::string> call_auth(Context& context, const Command& command) {
  if (!auth::is_auth_command(command.kind)) {
    // Skipping it would let this replica diverge from those of a later version.
    return base::fail(base::ErrorCode::format_unknown, "the kind of an etcd command");
  }
  std::string body;
  OSTRAKA_ASSIGN(const Error error,
                 auth::execute(context.rows, command, context.response_header(), body));
  if (error != Error::none) {
    return context.refuse(error, std::move(body));
  }
  return body;
}

base::Result<std::string> dispatch(Context& context, const Command& command) {
  switch (command.kind) {
    case CommandKind::range_step:
      return call(context, command, range_step);
    case CommandKind::read_txn:
      return call(context, command, run_read_txn);
    case CommandKind::read_changes:
      return call(context, command, read_changes);
    case CommandKind::status:
    case CommandKind::check_watch:
      return encode(status_of(context));
    case CommandKind::lease_time_to_live:
      return call(context, command, describe_lease);
    case CommandKind::lease_step:
      return call(context, command, run_lease_step);
    case CommandKind::put:
      return call(context, command, run_put);
    case CommandKind::delete_range:
      return call(context, command, run_delete);
    case CommandKind::txn:
      return call(context, command, run_txn);
    case CommandKind::increment:
      return call(context, command, run_increment);
    case CommandKind::compact:
      return call(context, command, run_compact);
    case CommandKind::lease_grant:
      return call(context, command, grant_lease);
    case CommandKind::lease_revoke:
      return call(context, command, revoke_lease);
    case CommandKind::lease_keep_alive:
      return call(context, command, renew_lease);
    case CommandKind::tick:
      return call(context, command, run_tick);
    case CommandKind::configure:
      return call(context, command, run_configure);
    case CommandKind::load:
      return call(context, command, run_load);
    default:
      return call_auth(context, command);
  }
}

base::Status admit(Context& context, const Command& command) {
  const CommandKind kind = command.kind;
  if (kind == CommandKind::status) {
    return {};
  }
  if (kind == CommandKind::tick || kind == CommandKind::configure || kind == CommandKind::load) {
    return command.caller.is_internal ? base::Status() : context.refuse(Error::permission_denied);
  }
  if (context.header.is_loading) {
    return context.refuse(Error::loading);
  }
  if (!context.header.may_have_users && !auth::is_auth_command(kind)) {
    return {};
  }
  OSTRAKA_ASSIGN(const Error error, auth::authorize(context.rows, command));
  return error == Error::none ? base::Status() : context.refuse(error);
}

base::Status finish_recovery(Context& context, const Command& command, const KnownRevision& known) {
  Header& header = context.header;
  if (is_read(command.kind)) {
    return context.refuse(Error::no_leader);
  }
  if (context.limits.is_extended) {
    restart_history(header, unseen_revision(known, context.now_ms));
    if (!planted(base::PlantedBug::standby_keeps_lease_deadlines)) {
      context.extension.leases_restarted_ms = header.lease_clock_ms;
    }
  } else {
    restart_history(header, revision_after_loss(header.revision, context.now_ms));
  }
  header.is_recovered = false;
  return {};
}

base::Result<std::string> admit_and_dispatch(Context& context, const Command& command,
                                             const KnownRevision& known) {
  if (context.header.is_recovered) {
    OSTRAKA_TRY(finish_recovery(context, command, known));
  }
  OSTRAKA_TRY(admit(context, command));
  return dispatch(context, command);
}

}  // namespace

base::Result<std::int64_t> revision_in_header_row(base::ByteView value) {
  OSTRAKA_ASSIGN(const Header header, decode_header(value));
  return header.revision;
}

bool is_history_row(base::ByteView key) {
  return key.starts_with(static_cast<char>(RowKind::change)) ||
         key.starts_with(static_cast<char>(RowKind::replacement));
}

base::Result<Outcome> Store::execute(const Command& command, base::WallTime log_time) {
  StagedRows staged(rows_);
  Context context{.rows = staged, .limits = limits_, .now_ms = milliseconds_of(log_time)};
  OSTRAKA_ASSIGN(context.header, read_header(rows_));
  OSTRAKA_ASSIGN(const std::optional<Extension> stored,
                 read_extension(rows_, limits_, context.header));
  context.extension = stored.value_or(Extension());
  // An unused or loading store may have missed the restore of an older release's backup.
  const KnownRevision known{.revision = context.header.revision,
                            .at_ms = context.header.advanced_at_ms,
                            .may_be_long = !stored.has_value() || context.header.revision == 1 ||
                                           context.header.is_loading};
  // A read does so too, without storing the result, so that it reports the present TTLs.
  advance_lease_clock(context.header, context.now_ms);
  base::Result<std::string> body = admit_and_dispatch(context, command, known);
  if (!body.has_value()) {
    if (context.refusal == Error::none) {
      return std::unexpected(std::move(body).error());
    }
    return Outcome{.error = context.refusal, .body = std::move(body).error().context};
  }
  if (is_read(command.kind)) {
    OSTRAKA_ASSERT(staged.is_empty(), "a read writes nothing");
  } else {
    context.header.may_have_users |=
        auth::is_auth_command(command.kind) || command.kind == CommandKind::load;
    staged.commit();
    rows_.put(kHeaderRowKey, encode_header(context.header));
    if (limits_.is_extended && (stored != context.extension || !stored->deletions.empty())) {
      rows_.put(row_key(RowKind::extension), encode_extension(context.extension, context.header));
    }
  }
  return Outcome{.body = *std::move(body)};
}

base::Result<std::optional<base::WallTime>> Store::next_tick() {
  OSTRAKA_ASSIGN(const Header header, read_header(rows_));
  std::optional<std::int64_t> due_ms = next_compaction_ms(header);
  const auto at_latest = [&due_ms](std::int64_t ms) { due_ms = std::min(due_ms.value_or(ms), ms); };
  OSTRAKA_ASSIGN(const std::optional<Extension> extension, read_extension(rows_, limits_, header));
  // An idle store needs the row too, or its backups would count as those of an older release.
  const bool has_extension_work = extension.has_value()
                                      ? !extension->deletions.empty()
                                      : limits_.is_extended && header.revision > 1;
  if (has_garbage(header) || header.is_recovered || has_extension_work) {
    at_latest(header.advanced_at_ms);
  }
  if (header.lease_count > 0 && !header.is_loading) {
    at_latest(header.advanced_at_ms +
              std::clamp<std::int64_t>(header.next_deadline_ms - header.lease_clock_ms, 0,
                                       kTickIntervalMs));
  }
  return due_ms.transform(base::WallTime::from_milliseconds);
}

base::Status Store::note_recovery() {
  OSTRAKA_ASSIGN(Header header, read_header(rows_));
  header.is_recovered = true;
  rows_.put(kHeaderRowKey, encode_header(header));
  return {};
}

}  // namespace ostraka::etcd
