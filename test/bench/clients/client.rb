# Increments a key with redis-rb and the settings of CLIENT_OPTIONS. Each error is a line in CLIENT_ERRORS.
require "json"
require "redis"

target =
  case ENV.fetch("VEDETTE_TOPOLOGY")
  when "sentinel"
    sentinels = ENV.fetch("VEDETTE_SENTINELS").split(",").map { |each| each.split(":") }
    { url: "redis://#{ENV.fetch("VEDETTE_MASTER_NAME")}", sentinels: sentinels.map { |host, port| { host: host, port: port.to_i } } }
  when "cluster"
    { cluster: ENV.fetch("VEDETTE_NODES").split(",").map { |each| "redis://#{each}" } }
  else
    { url: ENV.fetch("REDIS_URL") }
  end
client = Redis.new(**target, **JSON.parse(ENV.fetch("CLIENT_OPTIONS"), symbolize_names: true))

loop do
  begin
    client.incr("counter")
  rescue StandardError => e
    File.write(ENV.fetch("CLIENT_ERRORS"), "#{e.class}\n", mode: "a")
  end
  sleep 0.02
end
