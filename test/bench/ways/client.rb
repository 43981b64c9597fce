# The clients of redis-rb; see clients.mjs.
require 'json'
require 'redis'

SETTINGS = { 'defaults' => {}, 'timeouts' => { timeout: 2, connect_timeout: 0.5, reconnect_attempts: 0 } }.freeze

def write(task)
  client = Redis.new(host: task['host'], port: task['port'], password: ENV.fetch('VEDETTE_PASSWORD'), **SETTINGS[task['settings']])
  (0..).each do |number|
    outcome = begin
      client.rpush(task['key'], number)
      'answered'
    rescue Redis::BaseError
      'failed'
    end
    $stdout.syswrite("#{task['key']} #{number} #{outcome}\n")
    sleep(task['restMs'] / 1000.0)
  end
end

Thread.abort_on_exception = true
JSON.parse(ARGV[0]).map { |task| Thread.new { write(task) } }.each(&:join)
