#include "cli/transfer/etcd/etcd_server.hpp"

#include <algorithm>
#include <chrono>
#include <thread>

#include "core/etcd/messages.hpp"
#include "persistence/backup/etcd_keys.hpp"

namespace kahuna::cli {

namespace {

const std::string every_key(1, '\0');
constexpr int etcd_attempts_max = 10;
// etcd limits a page only by its keys, so their number follows the bytes of the page before.
constexpr std::int64_t etcd_page_keys_first = 16, etcd_page_keys_max = 500;
constexpr std::size_t etcd_page_bytes = 4 << 20;

struct etcd_login {
  std::string name{};
  std::string password{};

  template <class Visitor>
  void fields(Visitor& visit) {
    visit(1, "name", name);
    visit(2, "password", password);
  }
};

struct etcd_token {
  std::string token{};

  template <class Visitor>
  void fields(Visitor& visit) {
    visit(2, "token", token);
  }
};

}  // namespace

result<std::string> etcd_server::call(const std::string& path, const std::string& message) {
  if (channel_ == nullptr) {
    auto opened = grpc_channel::open(address_);
    if (!opened) return opened.error();
    channel_ = std::move(*opened);
  }
  if (!user_.empty() && token_.empty()) {
    const auto answer = channel_->call("/etcdserverpb.Auth/Authenticate", protobuf::encode(etcd_login{user_, password_}), {});
    if (!answer) return answer.error();
    token_ = protobuf::decode<etcd_token>(*answer).value_or(etcd_token{}).token;
  }
  return channel_->call(path, message, token_);
}

// A server that has never answered is not waited for, since its address is probably wrong.
template <class Answer, class Request>
result<Answer> etcd_server::ask(std::string_view method, const Request& request) {
  for (int attempt = 1;; ++attempt) {
    const auto bytes = call("/etcdserverpb." + std::string(method), protobuf::encode(request));
    if (bytes) {
      has_answered_ = true;
      if (auto answer = protobuf::decode<Answer>(*bytes)) return std::move(*answer);
      return error{errc::invalid_argument,
                   "the answer of " + address_.authority + " cannot be decoded; name a server of etcd 3"};
    }
    const bool may_pass = bytes.error().code == errc::unavailable || bytes.error().message.ends_with("invalid auth token");
    if (!may_pass || !has_answered_ || attempt == etcd_attempts_max) return bytes.error();
    channel_.reset();
    token_.clear();
    std::this_thread::sleep_for(std::chrono::seconds(1));
  }
}

result<etcd_server::state> etcd_server::present() {
  const auto counted =
      ask<etcd::range_response>("KV/Range", etcd::range_request{.key = every_key, .range_end = every_key, .count_only = true});
  if (!counted) return counted.error();
  if (!counted->header)
    return error{errc::invalid_argument, address_.authority + " tells no revision; name a server of etcd 3"};
  return state{counted->header->revision, counted->count};
}

result<std::int64_t> etcd_server::ttl_of(std::int64_t lease) {
  if (const auto known = ttls_.find(lease); known != ttls_.end()) return known->second;
  const auto told = ask<etcd::lease_time_to_live_response>("Lease/LeaseTimeToLive", etcd::lease_request{lease});
  if (!told) return told.error();
  return ttls_[lease] = told->granted_ttl;
}

backup::key_source etcd_server::records(std::int64_t revision) {
  struct place {
    etcd::range_request next;
    std::vector<etcd::key_value> page{};
    std::size_t at = 0;
    bool has_more = true;
    kv::listed_key found{};
  };
  const auto of = std::make_shared<place>(
      place{{.key = every_key, .range_end = every_key, .limit = etcd_page_keys_first, .revision = revision}});
  return [this, of]() -> result<const kv::listed_key*> {
    if (of->at == of->page.size()) {
      if (!of->has_more) return nullptr;
      auto answer = ask<etcd::range_response>("KV/Range", of->next);
      if (!answer) return answer.error();
      if (answer->kvs.empty()) return nullptr;
      of->page = std::move(answer->kvs);
      of->at = 0;
      of->has_more = answer->more;
      std::size_t bytes = 1;
      for (const auto& one : of->page) bytes += one.key.size() + one.value.size();
      of->next.key = of->page.back().key + '\0';
      of->next.limit =
          std::clamp<std::int64_t>(static_cast<std::int64_t>(of->page.size() * etcd_page_bytes / bytes), 1, etcd_page_keys_max);
    }
    auto& one = of->page[of->at++];
    const auto ttl = one.lease != 0 ? ttl_of(one.lease) : result<std::int64_t>(0);
    if (!ttl) return ttl.error();
    of->found = backup::listed_record(
        {std::move(one.key), std::move(one.value), one.create_revision, one.mod_revision, one.version, one.lease, *ttl});
    return &of->found;
  };
}

result<std::map<std::int64_t, std::int64_t>> etcd_server::leases() {
  const auto listed = ask<etcd::lease_leases_response>("Lease/LeaseLeases", etcd::empty_response{});
  if (!listed) return listed.error();
  std::map<std::int64_t, std::int64_t> found;
  for (const auto& lease : listed->leases) {
    const auto ttl = ttl_of(lease.id);
    if (!ttl) return ttl.error();
    if (*ttl != 0) found[lease.id] = *ttl;
  }
  return found;
}

}  // namespace kahuna::cli
