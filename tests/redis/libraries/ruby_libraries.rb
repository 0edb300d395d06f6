# Uses Rails's cache and sessions, Rack::Attack and redis-rack as their manuals say. REDIS_URL names the server.
require "rails"
require "action_controller/railtie"
require "rack/attack"
require "rack/session/redis"
require "rack/test"

def expect(wanted, got)
  raise "expected #{wanted.inspect}, got #{got.inspect}" unless wanted == got
end

def visits(app, count)
  browser = Rack::Test::Session.new(Rack::MockSession.new(app))
  Array.new(count) { browser.get("/").then { |response| response.ok? ? response.body : response.status } }
end

COUNT_VISITS = lambda do |env|
  session = env["rack.session"]
  [200, {}, [(session["visits"] = session["visits"].to_i + 1).to_s]]
end

class Shop < Rails::Application
  config.cache_store = :redis_cache_store, { url: ENV["REDIS_URL"] }
  config.session_store :cache_store
  config.eager_load = false
  config.hosts.clear
  config.logger = Logger.new($stderr, level: :warn)
  config.secret_key_base = "only for this test"
end
Shop.initialize!
Shop.routes.draw { root to: COUNT_VISITS }

cache = Rails.cache
cache.write_multi({ "a" => 1, "b" => [2] })
expect [false, true], %w[a c].map { |key| cache.write(key, 3, unless_exist: true, expires_in: 60) }
expect({ "a" => 1, "b" => [2] }, cache.read_multi("a", "b", "absent"))
expect [4, 4], [cache.fetch("d", expires_in: 60) { 4 }, cache.fetch("d") { 5 }]
expect [5, 3], [cache.increment("n", 5, expires_in: 60), cache.decrement("n", 2)]
cache.delete_matched("[ab]")
expect [false, true], [cache.exist?("a"), cache.exist?("c")]
cache.clear
expect nil, cache.read("c")

Rack::Attack.throttle("visits", limit: 3, period: 1_000_000_000, &:ip)
expect ["1", "2", "3", 429], visits(Rails.application, 4)

expect %w[1 2 3], visits(Rack::Session::Redis.new(COUNT_VISITS, redis_server: ENV["REDIS_URL"], expire_after: 60), 3)
