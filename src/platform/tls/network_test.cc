// Tests of the TLS and mixed networks: the network contract, certificate verification, and the
// migration of a cluster to TLS.
#include "platform/tls/network.h"

#include "platform/net/network.h"
#include "platform/net/reactor.h"
#include "platform/tls/mixed_network.h"
#include "platform/tls/session.h"
#include "platform/tls/test_ca.h"
#include "port/network_contract.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::tls {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::SizeIs;

Credentials load(const Files& files) {
  base::Result<Credentials> loaded = Credentials::load(files);
  EXPECT_TRUE(loaded.has_value()) << loaded.error().context;
  return std::move(*loaded);
}

class SecureHarness final : public port::NetworkHarness {
 public:
  port::Executor& executor() override { return reactor_; }
  port::Network& server() override { return *server_; }
  port::Network& client() override { return *client_; }
  std::string listen_address() override { return "127.0.0.1:0"; }
  std::string dead_address() override {
    // Use a port that this process has just closed.
    auto listener = plain_->listen("127.0.0.1:0", [](std::unique_ptr<port::Stream>) {});
    return (*listener)->address();
  }
  bool run_until(const std::function<bool()>& done, base::Duration limit) override {
    return reactor_.run_until(done, limit);
  }

 private:
  TestCa authority_{"ca"};
  Credentials credentials_ = load(authority_.issue());
  net::Reactor reactor_;
  std::unique_ptr<port::Network> plain_ = net::make_network(reactor_);
  std::unique_ptr<port::Network> server_ =
      make_network(reactor_, *plain_, credentials_, {.verify_clients = PeerVerification::required});
  std::unique_ptr<port::Network> client_ = make_network(reactor_, *plain_, credentials_);
};

std::unique_ptr<port::NetworkHarness> over_tls() { return std::make_unique<SecureHarness>(); }

// One server, and clients with credentials of their own.
class TlsNetwork : public ::testing::Test {
 protected:
  static constexpr base::Duration kLimit = base::Duration::seconds(20);

  struct End {
    std::unique_ptr<port::Stream> stream;
    port::ContractCollector got;
  };

  void serve(NetworkOptions options) {
    options.log = [this](std::string_view line) { log.emplace_back(line); };
    options.log_interval = {};
    server = make_network(reactor, *plain, server_credentials, std::move(options));
    auto opened = server->listen("127.0.0.1:0", [this](std::unique_ptr<port::Stream> stream) {
      auto& end = accepted.emplace_back(std::make_unique<End>());
      end->stream = std::move(stream);
      end->stream->start(end->got);
    });
    ASSERT_TRUE(opened.has_value()) << opened.error().to_string();
    listener = std::move(*opened);
  }
  // On failure, returns null and sets `failure`.
  std::unique_ptr<port::Stream> call(const Credentials& credentials,
                                     const NetworkOptions& options = {}) {
    clients.push_back(make_network(reactor, *plain, credentials, options));
    std::unique_ptr<port::Stream> stream;
    bool over = false;
    clients.back()->connect(listener->address(), reactor.now() + kLimit, [&](auto result) {
      over = true;
      if (result.has_value()) {
        stream = std::move(*result);
      } else {
        failure = result.error();
      }
    });
    EXPECT_TRUE(run_until([&] { return over; }));
    return stream;
  }
  bool run_until(const std::function<bool()>& done) { return reactor.run_until(done, kLimit); }

  TestCa authority{"ca"};
  TestCa stranger{"stranger"};
  Credentials server_credentials = load(authority.issue({.name = "server"}));
  std::vector<std::string> log;
  base::Error failure{};
  net::Reactor reactor;
  std::unique_ptr<port::Network> plain = net::make_network(reactor);
  std::unique_ptr<port::Network> server;
  std::vector<std::unique_ptr<port::Network>> clients;
  std::unique_ptr<port::Listener> listener;
  std::vector<std::unique_ptr<End>> accepted;
};

TEST_F(TlsNetwork, AServerOfAnotherCaOrHostIsNotTrusted) {
  serve({});
  EXPECT_EQ(call(load(stranger.issue())), nullptr);
  EXPECT_EQ(failure.code, base::ErrorCode::unauthenticated);
  EXPECT_THAT(failure.context, HasSubstr("is not trusted"));
  server_credentials = load(authority.issue({.name = "elsewhere", .alternative_names = "DNS:n9"}));
  EXPECT_EQ(call(load(authority.issue())), nullptr);
  EXPECT_THAT(failure.context, HasSubstr("IP address mismatch"));
  EXPECT_NE(call(load(authority.issue()), {.verify_servers = PeerVerification::of_node}), nullptr)
      << "nodes compare names themselves";
}

TEST_F(TlsNetwork, AClientMustPresentACertificateOfTheCa) {
  serve({.verify_clients = PeerVerification::required});
  port::ContractCollector got;
  Files nothing;
  nothing.ca_certificates.path = authority.file();
  Files foreign = stranger.issue();
  foreign.ca_certificates.path = authority.file();
  for (const Files& files : {nothing, foreign}) {
    // In TLS 1.3 a client learns of the rejection only after its side of the handshake is complete.
    const auto stream = call(load(files));
    ASSERT_NE(stream, nullptr) << failure.context;
    const int closed = got.closed;
    stream->start(got);
    ASSERT_TRUE(run_until([&] { return got.closed == closed + 1; }));
    EXPECT_EQ(got.code, base::ErrorCode::unauthenticated);
  }
  ASSERT_THAT(log, SizeIs(2));
  EXPECT_THAT(log[0], HasSubstr("presented no certificate"));
  EXPECT_THAT(log[1], HasSubstr("is not trusted"));
  EXPECT_THAT(accepted, IsEmpty());
}

TEST_F(TlsNetwork, AStreamTellsWhomThePeersCertificateIsFor) {
  serve({.verify_clients = PeerVerification::optional});
  const auto named =
      call(load(authority.issue({.name = "n2", .alternative_names = "DNS:n2,DNS:*.example"})));
  ASSERT_TRUE(run_until([&] { return accepted.size() == 1; }));
  EXPECT_THAT(*accepted[0]->stream->certified_names(), ElementsAre("n2", "*.example"));
  Files nothing;
  nothing.ca_certificates.path = authority.file();
  const auto nameless = call(load(nothing));
  ASSERT_TRUE(run_until([&] { return accepted.size() == 2; }));
  EXPECT_THAT(*accepted[1]->stream->certified_names(), IsEmpty());
  EXPECT_EQ(accepted[0]->stream->certified_common_name(), "n2");
  EXPECT_EQ(accepted[1]->stream->certified_common_name(), "");
}

TEST_F(TlsNetwork, AnUnverifiedCertificateHasNoCommonName) {
  serve({});
  EXPECT_EQ(call(load(authority.issue()))->certified_common_name(), "server");
  const auto trusting = call(load(stranger.issue()), {.verify_servers = PeerVerification::none});
  EXPECT_EQ(trusting->certified_common_name(), "");
}

TEST_F(TlsNetwork, OnlyAListenerWithProtocolsNegotiatesThem) {
  using Names = std::vector<std::string>;
  const auto negotiate = [&](const Names& served, const Names& offered) {
    Session acceptor(server_credentials, {.application_protocols = served});
    Session dialler(server_credentials, {.is_client = true, .application_protocols = offered});
    std::string text;
    std::string to_dialler;
    while (!acceptor.is_established() || !dialler.is_established()) {
      std::string to_acceptor;
      if (!dialler.receive(std::exchange(to_dialler, {}), text, to_acceptor).has_value() ||
          !acceptor.receive(to_acceptor, text, to_dialler).has_value()) {
        return std::string("rejected");
      }
    }
    return std::string(dialler.application_protocol());
  };
  const Names both = {"h2", "http/1.1"};
  EXPECT_EQ(negotiate(both, {"http/1.1", "h2"}), "h2");
  EXPECT_EQ(negotiate(both, {"http/1.1"}), "http/1.1");
  EXPECT_EQ(negotiate(both, {}), "");
  EXPECT_EQ(negotiate({}, both), "");
  EXPECT_EQ(negotiate(both, {"smtp"}), "rejected");

  serve({.application_protocols = both});
  EXPECT_NE(call(server_credentials, {.application_protocols = {"h2"}}), nullptr);
  EXPECT_EQ(call(server_credentials, {.application_protocols = {"smtp"}}), nullptr);
}

TEST_F(TlsNetwork, WhatOnlyClientsMayShowIsNoNode) {
  serve({.verify_clients = PeerVerification::of_node});
  const auto client = call(load(authority.issue({.name = "app", .purpose = "clientAuth"})));
  ASSERT_TRUE(run_until([&] { return !log.empty(); }));
  EXPECT_THAT(log.front(), HasSubstr("is for clients"));
  const auto node = call(load(authority.issue({.name = "n2"})));
  ASSERT_TRUE(run_until([&] { return accepted.size() == 1; }));
}

TEST_F(TlsNetwork, NewCredentialsCountForNewConnections) {
  serve({});
  const Credentials believes_old = load(authority.issue());
  const Credentials believes_new = load(stranger.issue());
  const auto before = call(believes_old);
  ASSERT_NE(before, nullptr);
  server_credentials = load(stranger.issue({.name = "next"}));
  EXPECT_EQ(call(believes_old), nullptr);
  EXPECT_NE(call(believes_new), nullptr);
  before->write("still there");
  ASSERT_TRUE(run_until([&] { return accepted.front()->got.received == "still there"; }));
}

TEST_F(TlsNetwork, AHandshakeThatTimesOutHasTheTextThatThePeerTransportExpects) {
  std::vector<std::unique_ptr<port::Stream>> held;
  const auto silent = plain->listen("127.0.0.1:0", [&held](std::unique_ptr<port::Stream> stream) {
    held.push_back(std::move(stream));
  });
  const auto client = make_network(reactor, *plain, server_credentials);
  // On a busy machine, a short deadline can pass before the handshake begins.
  for (base::Duration limit = base::Duration::milliseconds(10);
       !failure.context.ends_with("no TLS handshake"); limit = limit * 2) {
    ASSERT_LT(limit, kLimit) << failure.to_string();
    bool over = false;
    client->connect((*silent)->address(), reactor.now() + limit, [&](const auto& result) {
      over = true;
      failure = result.error();
    });
    ASSERT_TRUE(run_until([&] { return over; }));
  }
}

TEST_F(TlsNetwork, WhoSaysNothingOrSomethingElseIsShownOut) {
  serve({.handshakes_max = 2, .handshake_limit = base::Duration::seconds(2)});
  std::vector<std::unique_ptr<End>> ends;
  for (int i = 0; i < 4; ++i) {
    plain->connect(listener->address(), reactor.now() + kLimit, [&](auto stream) {
      ASSERT_TRUE(stream.has_value());
      auto& end = ends.emplace_back(std::make_unique<End>());
      end->stream = std::move(*stream);
      end->stream->start(end->got);
      if (ends.size() == 4) {
        end->stream->write("PING\r\n");
      }
    });
  }
  ASSERT_TRUE(run_until([&] {
    return ends.size() == 4 &&
           std::ranges::all_of(ends, [](const auto& end) { return end->got.closed == 1; });
  }));
  EXPECT_THAT(accepted, IsEmpty());
  EXPECT_THAT(log, ElementsAre(HasSubstr("does not speak TLS")));
}

// Half-close, as by `openssl s_client` at the end of its input.
TEST_F(TlsNetwork, WhoHasSaidEverythingStillHearsTheAnswer) {
  serve({});
  const Credentials credentials = load(authority.issue());
  Session session(credentials, {.is_client = true, .verification = PeerVerification::required});
  std::string heard;
  std::string wire;
  std::unique_ptr<port::Stream> stream;
  struct Raw final : port::StreamHandler {
    std::function<void(base::ByteView)> take;
    std::size_t on_bytes(base::ByteView bytes) override {
      take(bytes);
      return bytes.size();
    }
    void on_closed(const base::Error&) override {}
  } raw;
  const auto flush = [&] { stream->write(base::ByteView(std::exchange(wire, {}))); };
  bool asked = false;
  raw.take = [&](base::ByteView bytes) {
    ASSERT_TRUE(session.receive(bytes, heard, wire).has_value());
    if (session.is_established() && !std::exchange(asked, true)) {
      ASSERT_TRUE(session.send("question", wire).has_value());
      session.end(wire);
    }
    flush();
  };
  plain->connect(listener->address(), reactor.now() + kLimit, [&](auto result) {
    stream = std::move(*result);
    stream->start(raw);
    ASSERT_TRUE(session.receive({}, heard, wire).has_value());
    flush();
  });
  ASSERT_TRUE(run_until([&] { return accepted.size() == 1 && accepted[0]->got.closed == 1; }));
  EXPECT_EQ(accepted[0]->got.received, "question");
  accepted[0]->stream->write("answer");
  accepted[0]->stream.reset();
  ASSERT_TRUE(run_until([&] { return session.has_peer_ended(); }));
  EXPECT_EQ(heard, "answer");
}

// A cluster that migrates to TLS: each node speaks plaintext, TLS or both. The accepting side
// speaks first.
class MigratingCluster : public TlsNetwork {
 protected:
  enum class Speaks { plain, tls, both };

  port::Network& speaking(Speaks what) {
    const NetworkOptions options{.verify_clients = PeerVerification::of_node,
                                 .verify_servers = PeerVerification::of_node};
    if (what == Speaks::plain) {
      return *plain;
    }
    clients.push_back(what == Speaks::tls
                          ? make_network(reactor, *plain, server_credentials, options)
                          : make_mixed_network(reactor, *plain, server_credentials, options));
    return *clients.back();
  }
  // Returns "plain" or "tls" if the two sides can communicate.
  std::string talk(Speaks called, Speaks caller) {
    End there;
    End here;
    bool over = false;
    auto opened = speaking(called).listen("127.0.0.1:0", [&](std::unique_ptr<port::Stream> stream) {
      there.stream = std::move(stream);
      there.stream->start(there.got);
      there.stream->write("challenge");
    });
    speaking(caller).connect((*opened)->address(), reactor.now() + kLimit, [&](auto stream) {
      over = !stream.has_value();
      if (!over) {
        here.stream = std::move(*stream);
        here.stream->start(here.got);
      }
    });
    EXPECT_TRUE(
        run_until([&] { return over || here.got.closed > 0 || here.got.received == "challenge"; }));
    if (here.got.received != "challenge") {
      return "nothing";
    }
    here.stream->write("hello");
    // A plaintext side may have received a TLS ClientHello before this text.
    EXPECT_TRUE(run_until([&] { return there.got.received.ends_with("hello"); }));
    return here.stream->certified_names() != nullptr ? "tls" : "plain";
  }
};

TEST_F(MigratingCluster, WhoSpeaksBothUnderstandsEverybody) {
  EXPECT_EQ(talk(Speaks::both, Speaks::both), "tls");
  EXPECT_EQ(talk(Speaks::both, Speaks::tls), "tls");
  EXPECT_EQ(talk(Speaks::tls, Speaks::both), "tls");
  EXPECT_EQ(talk(Speaks::both, Speaks::plain), "plain");
  EXPECT_EQ(talk(Speaks::plain, Speaks::both), "plain");
}

TEST_F(MigratingCluster, WhoSpeaksTlsAloneTakesNothingPlain) {
  EXPECT_EQ(talk(Speaks::tls, Speaks::tls), "tls");
  EXPECT_EQ(talk(Speaks::plain, Speaks::tls), "nothing");
}

// Otherwise each port probe would remain a client of the server.
TEST_F(MigratingCluster, WhoLeavesWithoutAWordIsReportedAsClosed) {
  End there;
  auto opened = speaking(Speaks::both).listen("127.0.0.1:0", [&](auto stream) {
    there.stream = std::move(stream);
    there.stream->start(there.got);
  });
  plain->connect((*opened)->address(), reactor.now() + kLimit, [](auto /*stream*/) {});
  EXPECT_TRUE(run_until([&] { return there.got.closed == 1; }));
}

}  // namespace
}  // namespace ostraka::tls

namespace ostraka::port {
INSTANTIATE_TEST_SUITE_P(Tls, NetworkContract, ::testing::Values(&tls::over_tls));
}  // namespace ostraka::port
