# Answers each line of its input with the result of one INCR at the master.
require "redis"

login = { username: "shop", password: "word" }
master = Redis.new(url: "redis://mymaster", sentinels: [{ host: ARGV[0], port: ARGV[1].to_i, **login }], **login)
$stdout.sync = true
$stdin.each_line do
  puts master.incr("shop:visits")
rescue Redis::BaseError => error
  puts error.inspect
end
