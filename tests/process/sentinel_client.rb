# Runs redis-rb with Sentinel: sentinel_client.rb PASSWORD PORT... For each line on stdin, it writes
# that key, reads it at a replica, and prints the port of the node that took the write.
require "redis"

password, *ports = ARGV
sentinels = ports.map { |port| {host: "127.0.0.1", port: Integer(port), password: password} }
options = {url: "redis://mymaster", sentinels: sentinels, password: password}
master = Redis.new(**options, role: :master)
# Version 5 renamed the role.
replica = Redis.new(**options, role: Redis::VERSION.to_i >= 5 ? :replica : :slave)

$stdout.sync = true
$stdin.each_line(chomp: true) do |key|
  master.set(key, "redis-rb")
  raise "the replica lacks #{key}" unless replica.get(key) == "redis-rb"
  puts master.info("server")["tcp_port"]
rescue Redis::BaseError => error
  puts error.message.lines.first
end
