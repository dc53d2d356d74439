# Rails's cache store keeps large values that do not compress. It hides the cause of a failure unless it has a logger.
require "active_support"
require "active_support/cache"
require "active_support/cache/redis_cache_store"
require "logger"

ActiveSupport::Cache::Store.logger = Logger.new($stderr, level: :error)

ARGV.zip([2_000_000, 10_000_000]).first(2).each do |port, size|
  cache = ActiveSupport::Cache::RedisCacheStore.new(url: "redis://127.0.0.1:#{port}")
  value = Random.bytes(size)
  raise "#{size} bytes were not written" unless cache.write("large", value)
  raise "#{size} bytes were not read" unless cache.read("large") == value
end
puts "done"
