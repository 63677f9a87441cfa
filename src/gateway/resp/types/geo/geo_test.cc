// Geospatial commands, with the examples from Redis' documentation. tests/redis compares the
// replies with Redis.
#include "gateway/resp/testing/test_world.h"

#include <gtest/gtest.h>

#include <initializer_list>
#include <memory>
#include <string>
#include <vector>

namespace ostraka::gateway::resp {
namespace {

using testing::Client;
using testing::strings_of;
using testing::World;

class GeoCommands : public ::testing::Test {
 protected:
  struct Step {
    const char* command;
    const char* reply;
  };
  GeoCommands() {
    client->command("GEOADD s 13.361389 38.115556 Palermo 15.087269 37.502669 Catania");
  }
  void play(std::initializer_list<Step> steps) {
    for (const Step& step : steps) {
      EXPECT_EQ(client->command(step.command), step.reply) << step.command;
    }
  }
  void expect(const std::string& command, const std::vector<std::string>& items) {
    EXPECT_EQ(strings_of(client->command(command)), items) << command;
  }
  World world;
  std::unique_ptr<Client> client = world.connect();
};

TEST_F(GeoCommands, CoordinatesAreStoredAsScores) {
  play({{"GEOADD s CH 13.361389 38.115556 Palermo 13.583333 37.316667 Agrigento", ":1\r\n"},
        {"ZSCORE s Palermo", "$16\r\n3479099956230698\r\n"},
        {"GEODIST s Palermo Catania", "$11\r\n166274.1516\r\n"},
        {"GEODIST s Palermo Catania km", "$8\r\n166.2742\r\n"},
        {"GEODIST s Palermo none", "$-1\r\n"},
        {"GEODIST s Palermo Catania x",
         "-ERR unsupported unit provided. please use M, KM, FT, MI\r\n"},
        {"GEOADD s 181 0 x", "-ERR invalid longitude,latitude pair 181.000000,0.000000\r\n"},
        {"GEOADD s x 0 x", "-ERR value is not a valid float\r\n"},
        {"GEOADD s 1 2 x 3", "-ERR syntax error\r\n"},
        {"GEOADD s NX XX 1 2 x", "-ERR syntax error\r\n"}});
  expect("GEOHASH s Palermo Catania", {"sqc8b49rny0", "sqdtr74hyu0"});
  expect("GEOPOS s Palermo", {"13.36138933897018433", "38.11555639549629859"});
  EXPECT_EQ(client->command("GEOPOS s none"), "*1\r\n*-1\r\n");
  EXPECT_EQ(client->command("GEOHASH none x"), "*1\r\n$-1\r\n");
}

TEST_F(GeoCommands, CirclesAndBoxes) {
  client->command("GEOADD s 12.758489 38.788135 edge1 17.241510 38.788135 edge2");
  expect("GEOSEARCH s FROMLONLAT 15 37 BYRADIUS 200 km ASC", {"Catania", "Palermo"});
  expect("GEOSEARCH s FROMLONLAT 15 37 BYBOX 400 400 km ASC WITHDIST",
         {"Catania", "56.4413", "Palermo", "190.4424", "edge2", "279.7403", "edge1", "279.7405"});
  expect("GEOSEARCH s FROMLONLAT 15 37 BYBOX 400 400 km DESC COUNT 1", {"edge1"});
  expect("GEORADIUS s 15 37 100 km", {"Catania"});
  expect("GEORADIUS_RO s 15 37 100 km", {"Catania"});
  expect("GEOSEARCH s FROMMEMBER Catania BYRADIUS 200 km ASC", {"Catania", "Palermo"});
  expect("GEORADIUSBYMEMBER s Palermo 1 m WITHCOORD",
         {"Palermo", "13.36138933897018433", "38.11555639549629859"});
  play({{"GEOSEARCH s FROMLONLAT 15 37 BYRADIUS 100 km WITHHASH",
         "*1\r\n*2\r\n$7\r\nCatania\r\n:3479447370796909\r\n"},
        {"GEOSEARCH s FROMMEMBER none BYRADIUS 1 km",
         "-ERR could not decode requested zset member\r\n"},
        {"GEOSEARCH none FROMMEMBER x BYRADIUS 1 km", "*0\r\n"},
        {"geoSearch s BYRADIUS 1 km ASC ASC ASC",
         "-ERR exactly one of FROMMEMBER or FROMLONLAT can be specified for geoSearch\r\n"},
        {"GEOSEARCH s FROMLONLAT 1 1 BYRADIUS 1 km ANY",
         "-ERR the ANY argument requires COUNT argument\r\n"},
        {"SET text x", "+OK\r\n"},
        {"GEORADIUS text x 1 1 km",
         "-WRONGTYPE Operation against a key holding the wrong kind of value\r\n"}});
}

TEST_F(GeoCommands, WhatIsFoundIsStored) {
  play({{"GEOSEARCHSTORE d s FROMLONLAT 15 37 BYRADIUS 200 km", ":2\r\n"},
        {"ZSCORE d Palermo", "$16\r\n3479099956230698\r\n"},
        {"GEORADIUS s 15 37 100 km STOREDIST d", ":1\r\n"},
        {"ZCARD d", ":1\r\n"},
        {"ZRANGEBYSCORE d 56.4412 56.4414", "*1\r\n$7\r\nCatania\r\n"},
        {"GEORADIUSBYMEMBER s Palermo 1 km STORE d WITHDIST",
         "-ERR STORE option in GEORADIUS is not compatible with WITHDIST, WITHHASH and WITHCOORD "
         "options\r\n"},
        {"GEOSEARCHSTORE d none FROMMEMBER x BYRADIUS 1 km", ":0\r\n"},
        {"EXISTS d", ":0\r\n"},
        {"COMMAND GETKEYS GEORADIUS a 1 1 1 m STORE b", "*2\r\n$1\r\na\r\n$1\r\nb\r\n"},
        {"COMMAND GETKEYS GEORADIUS a 1 1 1 m", "*1\r\n$1\r\na\r\n"}});
}

TEST_F(GeoCommands, ATransactionSeesWhatItWrote) {
  play({{"MULTI", "+OK\r\n"},
        {"GEOADD s 15 37 here", "+QUEUED\r\n"},
        {"GEOSEARCH s FROMLONLAT 15 37 BYRADIUS 1 km", "+QUEUED\r\n"},
        {"EXEC", "*2\r\n:1\r\n*1\r\n$4\r\nhere\r\n"},
        {"MULTI", "+OK\r\n"},
        {"ZREM s here", "+QUEUED\r\n"},
        {"GEOSEARCH s FROMMEMBER Catania BYRADIUS 100 km", "+QUEUED\r\n"},
        {"GEOSEARCHSTORE d s FROMMEMBER Catania BYRADIUS 200 km", "+QUEUED\r\n"},
        {"EXEC", "*3\r\n:1\r\n*1\r\n$7\r\nCatania\r\n:2\r\n"}});
}

}  // namespace
}  // namespace ostraka::gateway::resp
