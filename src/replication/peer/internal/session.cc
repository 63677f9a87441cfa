#include "replication/peer/internal/session.h"

#include "base/assert.h"
#include "replication/peer/transport.h"

#include <algorithm>
#include <utility>

namespace ostraka::peer::internal {
namespace {

using codec::RefuseReason;
using codec::SessionFrame;

// Releases that support this version accept frames above kFrameBytesFirst.
constexpr model::ClusterVersion kVersionOfLargeFrames{2};
// Releases that support this version can share a connection.
constexpr model::ClusterVersion kVersionOfSharing{6};
// Limits on the frames that wait for a packet to share.
constexpr base::Duration kFrameDelayMax = base::Duration::milliseconds(1);
constexpr std::size_t kDelayedBytesMax = 32U << 10;
// Up to this size, copying the attachments is cheaper than hashing and queueing each separately.
constexpr std::size_t kAttachmentsCopiedMax = 2U << 10;

std::size_t size_of(std::span<const base::Buffer> pieces) {
  std::size_t bytes = 0;
  for (const base::Buffer& piece : pieces) {
    bytes += piece.size();
  }
  return bytes;
}

void append_all(std::string& out, std::span<const base::Buffer> pieces) {
  for (const base::Buffer& piece : pieces) {
    out.append(piece.view());
  }
}

base::ErrorCode code_of(RefuseReason reason) {
  switch (reason) {
    case RefuseReason::malformed:
      return base::ErrorCode::malformed;
    case RefuseReason::version:
      return base::ErrorCode::unsupported;
    case RefuseReason::unauthenticated:
    case RefuseReason::certificate:
      return base::ErrorCode::unauthenticated;
    case RefuseReason::unknown_member:
      return base::ErrorCode::permission_denied;
    case RefuseReason::cluster:
    case RefuseReason::target:
    case RefuseReason::incarnation:
    case RefuseReason::engine:
      return base::ErrorCode::identity_mismatch;
    case RefuseReason::duplicate:
      return base::ErrorCode::history_diverged;
  }
  return base::ErrorCode::malformed;
}

// Additional advice for the operator of the refused node.
const char* advice_for(RefuseReason reason, model::ClusterId own) {
  if (reason != RefuseReason::cluster) {
    return "";
  }
  // A node without a cluster may have lost its disk, and the refused node may have the last copy.
  return own.is_none()
             ? "or none yet: that node has no data and is discovering its cluster; keep this "
               "node's "
               "data"
             : "made or recovered without this node: to enter it, start with --join and an empty "
               "directory";
}

}  // namespace

Session::Session(port::Executor& executor, LocalIdentity& local, SessionOwner& owner,
                 std::uint64_t id)
    : executor_(executor),
      local_(local),
      owner_(owner),
      id_(id),
      reader_(codec::kPeerGreetingBytesMax, 0) {}

void Session::begin_stream(std::unique_ptr<port::Stream> stream) {
  stream_ = std::move(stream);
  stream_->send_first();
  address_ = stream_->peer_address();
  since_ = executor_.now();
  last_progress_ = since_;
  last_ping_ = since_;
  stream_->start(*this);
}

void Session::dialled(std::unique_ptr<port::Stream> stream, model::NodeId target,
                      std::uint8_t channel) {
  dialled_ = true;
  peer_ = target;
  channel_ = channel;
  begin_stream(std::move(stream));
}

void Session::accepted(std::unique_ptr<port::Stream> stream) {
  begin_stream(std::move(stream));
  codec::encode_challenge(
      codec::PeerChallenge{.version_min = kVersionMin,
                           .version_max = local_.version_max,
                           .nonce = make_nonce(local_.secret, local_.nonce_seed, local_.nonces++)},
      transcript_.challenge);
  send_session_frame(SessionFrame::challenge, transcript_.challenge);
}

std::size_t Session::pending_bytes() const {
  return stream_ == nullptr ? 0 : stream_->pending_bytes();
}

std::size_t Session::frame_bytes_max() const {
  const bool takes_large = channel_ == kBulk && knows_ >= kVersionOfLargeFrames;
  return takes_large ? local_.frame_bytes_max : std::min(local_.frame_bytes_max, kFrameBytesFirst);
}

std::string& Session::begin_frame() {
  scratch_.clear();
  const std::size_t at = writer_.begin(scratch_);
  OSTRAKA_ASSERT(at == 0, "a frame begins the scratch buffer");
  return scratch_;
}

void Session::send_frame(std::uint8_t type, model::ShardId shard,
                         std::span<const base::Buffer> attached) {
  OSTRAKA_ASSERT(state_ != State::ended, "sending on a session that has ended");
  has_sent_ = true;
  send_delayed();
  if (size_of(attached) <= kAttachmentsCopiedMax) {
    append_all(scratch_, std::exchange(attached, {}));
  }
  writer_.finish(scratch_, 0, {.body_bytes = 0, .type = type, .shard = shard}, attached);
  written_ += scratch_.size();
  stream_->write(base::ByteView(scratch_));
  for (const base::Buffer& piece : attached) {
    if (!piece.empty()) {
      written_ += piece.size();
      stream_->write(piece);
    }
  }
}

void Session::send_frame_soon(std::uint8_t type, model::ShardId shard,
                              std::span<const base::Buffer> attached) {
  OSTRAKA_ASSERT(state_ != State::ended, "sending on a session that has ended");
  // Queued output is about to be sent anyway, and the frame can share that packet.
  if (stream_->pending_bytes() > 0 ||
      delayed_.size() + scratch_.size() + size_of(attached) > kDelayedBytesMax) {
    send_frame(type, shard, attached);
    return;
  }
  has_sent_ = true;
  append_all(scratch_, attached);
  writer_.finish(scratch_, 0, {.body_bytes = 0, .type = type, .shard = shard});
  if (delayed_.empty()) {
    if (delay_timer_ == nullptr) {
      delay_timer_ = executor_.make_timer([this] { send_delayed(); });
    }
    delay_timer_->arm(executor_.now() + kFrameDelayMax);
  }
  delayed_.append(scratch_);
}

void Session::send_delayed() {
  if (!delayed_.empty()) {
    delay_timer_->disarm();
    written_ += delayed_.size();
    stream_->write(base::ByteView(delayed_));
    delayed_.clear();
  }
}

void Session::send_session_frame(SessionFrame type, base::ByteView body) {
  begin_frame().append(body);
  send_frame(static_cast<std::uint8_t>(type), model::ShardId());
}

void Session::make_two_way() {
  if (!std::exchange(is_two_way_, true)) {
    last_progress_ = executor_.now();  // the silence of an idle link is not a missing pong
  }
}

void Session::pause_at(std::uint64_t marker) {
  paused_at_ = marker;
  stream_->pause_reading();
}

void Session::resume() {
  paused_at_ = 0;
  stream_->resume_reading();
}

void Session::end() {
  if (state_ != State::ended) {
    state_ = State::ended;
    delayed_.clear();
    delay_timer_.reset();  // the session itself may be freed after its executor
    stream_.reset();       // closes the stream; queued data is still sent
  }
}

// `reason` is a copy, because the original may be owned by the stream that end() closes.
void Session::fail(base::Error reason) {  // NOLINT(performance-unnecessary-value-param): see above
  if (state_ != State::ended) {
    end();
    owner_.on_ended(*this, reason);
  }
}

base::Duration Session::tick(base::Instant now, base::Duration ping_interval,
                             base::Duration idle_interval) {
  // A draining queue is a sign of life, since a pong is delayed by queued data. An empty queue is
  // not: the kernel also accepts bytes for a dead peer.
  const std::size_t pending = pending_bytes();
  const std::uint64_t sent = written_ - pending;
  if (pending > 0 && sent > last_sent_) {
    last_progress_ = now;
  }
  last_sent_ = sent;
  const bool pings = is_ready() && is_pinging();
  const bool is_idle = !has_sent_ && last_progress_ > last_ping_ && idle_interval > ping_interval;
  if (pings && is_idle && now - last_ping_ < idle_interval) {
    last_progress_ = now;  // nothing is owed to this side
  } else if (pings && now - last_ping_ >= ping_interval) {
    ping();
  }
  return now - last_progress_;
}

void Session::ping() {
  last_ping_ = executor_.now();
  std::string body;
  base::Writer out(body);
  out.i64(last_ping_.as_nanoseconds());
  if (!timeline_.is_none()) {
    out.varint(local_.keeper->own().present().position);
  }
  send_session_frame(SessionFrame::ping, body);
  has_sent_ = false;
}

base::Status Session::handle_ping() {
  base::Reader in(reader_.body());
  const base::ByteView stamp = in.raw(sizeof(std::int64_t));
  const std::uint64_t position = timeline_.is_none() ? 0 : in.varint();
  if (!in.finished()) {
    return base::fail(base::ErrorCode::malformed, "ping from " + address_);
  }
  if (!timeline_.is_none()) {
    const model::LineagePoint seen = local_.keeper->seen(peer_).point;
    if (seen.timeline == timeline_ && seen.position < position) {
      local_.keeper->remember(peer_, {incarnation_, {timeline_, position}});
    }
  }
  // If a pong counted as traffic, both ends of a two-way session would keep each other from idling.
  const bool had_sent = has_sent_;
  send_session_frame(SessionFrame::pong, stamp);
  has_sent_ = had_sent;
  return {};
}

std::size_t Session::on_bytes(base::ByteView bytes) {
  last_progress_ = executor_.now();
  base::ByteView rest = bytes;
  while (state_ != State::ended && paused_at_ == 0) {
    const std::size_t before = rest.size();
    const base::Result<bool> complete = reader_.next(rest);
    received_ += before - rest.size();
    if (complete.has_value() && !*complete) {
      break;
    }
    base::Status status = complete.has_value() ? handle_frame() : std::unexpected(complete.error());
    if (!status.has_value() && state_ != State::ended) {
      fail(std::move(status).error());
    }
  }
  if (is_ready() && can_share_) {
    owner_.on_input(*this);
  }
  return state_ == State::ended ? bytes.size() : bytes.size() - rest.size();
}

void Session::on_closed(const base::Error& reason) { fail(reason); }

base::Status Session::handle_frame() {
  const std::uint8_t type = reader_.header().type;
  if (type > codec::kPeerLeaderlessFrame) {
    return handle_greeting(static_cast<SessionFrame>(type));
  }
  if (state_ != State::ready) {
    return base::fail(base::ErrorCode::unauthenticated, "peer frame before the greeting");
  }
  return owner_.on_frame(*this, reader_);
}

base::Status Session::handle_greeting(SessionFrame type) {
  const bool greeting = state_ == State::greeting;
  if (type == SessionFrame::challenge && greeting && dialled_ && transcript_.challenge.empty()) {
    return handle_challenge();
  }
  if (type == SessionFrame::hello && greeting && !dialled_) {
    return handle_hello();
  }
  if (type == SessionFrame::welcome && greeting && dialled_ && !transcript_.hello.empty()) {
    return handle_welcome();
  }
  if (type == SessionFrame::lineage && state_ == State::comparing) {
    return handle_offer();
  }
  if (type == SessionFrame::confirm && is_unconfirmed() && dialled_) {
    become_ready();
    return {};
  }
  if (type == SessionFrame::refuse && dialled_) {
    OSTRAKA_ASSIGN(const codec::PeerRefusal refusal, codec::decode_refusal(reader_.body()));
    if (refusal.reason == RefuseReason::duplicate && is_unconfirmed()) {
      owner_.on_refused_as_duplicate(*this);
    }
    return base::fail(code_of(refusal.reason),
                      "refused by " + address_ + ": " + std::string(name_of(refusal.reason)) +
                          (refusal.text.empty() ? "" : ", ") + refusal.text);
  }
  if (type == SessionFrame::ping && is_ready() && (!dialled_ || is_two_way_)) {
    return handle_ping();
  }
  if (type == SessionFrame::pong && is_ready() && (dialled_ || is_two_way_)) {
    base::Reader body(reader_.body());
    if (body.i64() == last_ping_.as_nanoseconds() && body.finished()) {
      round_trip_ = executor_.now() - last_ping_;
      answered_ping_ = last_ping_;
    }
    return {};
  }
  if (type >= SessionFrame::share && is_ready() && can_share_) {
    return owner_.on_sharing_frame(*this, type, reader_.body());
  }
  return base::fail(base::ErrorCode::malformed, "peer frame out of place from " + address_);
}

std::uint64_t Session::features() const {
  if (channel_ == kCall) {
    return 0;
  }
  const bool has_lineage = local_.keeper != nullptr && !local_.keeper->own().ends.empty();
  return (has_lineage ? kFeatureLineage : 0) |
         (local_.version_known >= kVersionOfSharing ? kFeatureSharing : 0);
}

base::Status Session::handle_challenge() {
  OSTRAKA_ASSIGN(const codec::PeerChallenge challenge, codec::decode_challenge(reader_.body()));
  if (!common_version(challenge.version_min, challenge.version_max).has_value()) {
    return refuse(RefuseReason::version);
  }
  transcript_.challenge = std::string(reader_.body());
  if (local_.keeper != nullptr) {
    seen_before_ = local_.keeper->seen(peer_);
  }
  sign_hello(
      local_.secret,
      codec::PeerHello{.version_min = kVersionMin,
                       .version_max = local_.version_max,
                       .features = features(),
                       .cluster = local_.cluster,
                       .node = local_.node,
                       .incarnation = local_.incarnation,
                       .target = peer_,
                       .channel = channel_,
                       .nonce = make_nonce(local_.secret, local_.nonce_seed, local_.nonces++),
                       .engine = local_.engine,
                       .knows = local_.version_known,
                       .mac = {}},
      transcript_);
  send_session_frame(SessionFrame::hello, transcript_.hello);
  return {};
}

base::Status Session::handle_hello() {
  OSTRAKA_ASSIGN(const codec::PeerHello hello, codec::decode_hello(reader_.body()));
  transcript_.hello = std::string(reader_.body());
  if (const auto reason = validate_hello(hello); reason.has_value()) {
    return refuse(*reason);
  }
  sign_welcome(local_.secret,
               codec::PeerWelcome{.version = version_,
                                  .features = features() & hello.features,
                                  .cluster = local_.cluster,
                                  .node = local_.node,
                                  .incarnation = local_.incarnation,
                                  .engine = local_.engine,
                                  .knows = local_.version_known,
                                  .mac = {}},
               transcript_);
  send_session_frame(SessionFrame::welcome, transcript_.welcome);
  on_authenticated(features() & hello.features);
  return {};
}

std::optional<RefuseReason> Session::validate_hello(const codec::PeerHello& hello) {
  const auto version = common_version(hello.version_min, hello.version_max);
  if (!version.has_value()) {
    return RefuseReason::version;
  }
  if (!verify_hello(local_.secret, transcript_)) {
    return RefuseReason::unauthenticated;
  }
  const bool may_be_new = hello.channel == kCall && hello.cluster.is_none();
  if (hello.cluster != local_.cluster && !may_be_new) {
    return RefuseReason::cluster;
  }
  if (!hello.target.is_none() && hello.target != local_.node) {
    return RefuseReason::target;
  }
  version_ = *version;
  knows_ = hello.knows;
  peer_ = hello.node;
  incarnation_ = hello.incarnation;
  channel_ = hello.channel;
  if (!version_error().empty()) {
    return RefuseReason::version;  // it would stop at the first unknown format
  }
  if (channel_ == kCall) {
    return std::nullopt;
  }
  return hello.engine != local_.engine ? RefuseReason::engine : owner_.admit(*this);
}

base::Status Session::handle_welcome() {
  OSTRAKA_ASSIGN(const codec::PeerWelcome welcome, codec::decode_welcome(reader_.body()));
  transcript_.welcome = std::string(reader_.body());
  if (const auto reason = validate_welcome(welcome); reason.has_value()) {
    return refuse(*reason);
  }
  on_authenticated(features() & welcome.features);
  return {};
}

std::optional<RefuseReason> Session::validate_welcome(const codec::PeerWelcome& welcome) {
  if (!verify_welcome(local_.secret, transcript_)) {
    return RefuseReason::unauthenticated;
  }
  if (welcome.version < kVersionMin || welcome.version > kVersionMax) {
    return RefuseReason::version;
  }
  version_ = welcome.version;
  knows_ = welcome.knows;
  incarnation_ = welcome.incarnation;
  if (!version_error().empty()) {
    return RefuseReason::version;
  }
  if (channel_ == kCall) {
    return std::nullopt;  // the reply identifies the cluster
  }
  if (welcome.cluster != local_.cluster) {
    return RefuseReason::cluster;
  }
  if (welcome.engine != local_.engine) {
    return RefuseReason::engine;
  }
  return welcome.node != peer_ ? RefuseReason::target : owner_.admit(*this);
}

std::string Session::version_error() const {
  if (version_ == 0 || knows_ >= local_.cluster_version) {
    return {};  // not announced yet, or sufficient
  }
  return "the cluster is at version " + std::to_string(local_.cluster_version.value()) +
         ", the program that is refused knows none above " + std::to_string(knows_.value()) +
         ": start the one that the other nodes run";
}

// Sends the reason to a peer that dialled this node, and ends the session with the same reason.
base::Status Session::refuse(RefuseReason reason) {
  const std::string text = reason == RefuseReason::version ? version_error() : certificate_error_;
  if (!dialled_) {
    std::string body;
    codec::encode_refusal(
        {.reason = reason, .text = text.empty() ? advice_for(reason, local_.cluster) : text}, body);
    send_session_frame(SessionFrame::refuse, body);
  }
  return base::fail(
      code_of(reason),
      "refusing " + address_ +
          (peer_.is_none() ? std::string() : " (node " + std::to_string(peer_.value()) + ")") +
          ": " + std::string(name_of(reason)) + (text.empty() ? "" : ", ") + text);
}

void Session::on_authenticated(std::uint64_t common_features) {
  const FrameSeeds seeds = frame_seeds(local_.secret, transcript_);
  // Callers are not members, and there may be many of them.
  const std::size_t bytes_max = channel_ == kBulk
                                    ? local_.frame_bytes_max
                                    : std::min(local_.frame_bytes_max, kFrameBytesFirst);
  reader_.set(bytes_max, dialled_ ? seeds.from_acceptor : seeds.from_dialler);
  writer_.set_seed(dialled_ ? seeds.from_dialler : seeds.from_acceptor);
  connection_id_ = seeds.connection_id;
  can_share_ = (common_features & kFeatureSharing) != 0;
  transcript_ = {};
  if ((common_features & kFeatureLineage) == 0) {
    become_ready();
    return;
  }
  state_ = State::comparing;
  since_ = executor_.now();
  if (!dialled_) {
    seen_before_ = local_.keeper->seen(peer_);
    send_offer();
  }
}

void Session::send_offer() {
  send_session_frame(SessionFrame::lineage,
                     encode(LineageOffer{.own = local_.keeper->own(), .seen = seen_before()}));
}

base::Status Session::handle_offer() {
  OSTRAKA_ASSIGN(const LineageOffer offer, decode_lineage_offer(reader_.body()));
  timeline_ = offer.own.present().timeline;
  state_ = State::unconfirmed;
  since_ = executor_.now();
  if (dialled_) {
    send_offer();  // whatever the verdict, so that both sides can report it
  }
  return owner_.on_offer(*this, offer);
}

void Session::confirm() {
  // The membership may have changed while the session waited.
  if (const auto reason = owner_.admit(*this); reason.has_value()) {
    fail(refuse(*reason).error());
    return;
  }
  send_session_frame(SessionFrame::confirm, {});
  become_ready();
}

void Session::refuse_duplicate() { fail(refuse(RefuseReason::duplicate).error()); }

void Session::become_ready() {
  state_ = State::ready;
  owner_.on_ready(*this);
}

}  // namespace ostraka::peer::internal
