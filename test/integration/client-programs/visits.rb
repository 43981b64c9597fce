# Counts a visit at REDIS_URL with redis-rb.
require "redis"

redis = Redis.new(url: ENV.fetch("REDIS_URL"), timeout: 10, reconnect_attempts: 0)
puts redis.incr("visits")
