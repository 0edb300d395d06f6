// channelload - closed-loop load on one channel of Redis's protocol. It counts deliveries, and their time since PUBLISH.
// build: g++ -O2 -std=c++23 -o channelload channelload.cc
//
// Each of the --clients publishes its next message once it has the reply, and all --subscribers have the last one. The clients
// share --conns connections to the first of the --endpoints, and the subscribers take turns among all of them.
#include "loadlib.h"

#include <cstdint>
#include <cstdlib>
#include <cstring>
#include <deque>
#include <string>
#include <string_view>
#include <vector>

namespace {

constexpr std::size_t payload_bytes = 100;
constexpr std::string_view publish_head = "*3\r\n$7\r\nPUBLISH\r\n$4\r\nnews\r\n$100\r\n";
constexpr std::string_view message_head = "*3\r\n$7\r\nmessage\r\n$4\r\nnews\r\n$100\r\n";
constexpr std::size_t message_bytes = message_head.size() + payload_bytes + 2;
constexpr int patience_ms = 30'000;

struct peer {
  int socket = -1;
  std::string in, out;
  std::deque<std::size_t> waiting;  // the clients whose replies are due
};

struct client {
  std::uint64_t sent_at = 0;
  std::size_t awaited = 0;  // deliveries, and the reply
};

[[noreturn]] void give_up(const std::string& why) {
  fprintf(stderr, "channelload: %s\n", why.c_str());
  _exit(1);
}

int connect_to(const std::string& endpoint) {
  const auto parts = ll::split(endpoint, ':');
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_port = htons(static_cast<std::uint16_t>(std::stoi(parts.at(1))));
  inet_pton(AF_INET, parts[0].c_str(), &address.sin_addr);
  const int made = socket(AF_INET, SOCK_STREAM, 0), on = 1;
  if (made < 0 || connect(made, reinterpret_cast<sockaddr*>(&address), sizeof address) != 0)
    give_up("no connection to " + endpoint + "; check the server, and the limit on open files");
  setsockopt(made, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
  return made;
}

void flush(peer& to) {
  if (!to.out.empty() && send(to.socket, to.out.data(), to.out.size(), MSG_NOSIGNAL) != static_cast<ssize_t>(to.out.size()))
    give_up("a server has closed a connection");
  to.out.clear();
}

void receive(peer& from) {
  static char buffer[1 << 16];
  const auto count = read(from.socket, buffer, sizeof buffer);
  if (count <= 0) give_up("a server has closed a connection after: " + from.in);
  from.in.append(buffer, static_cast<std::size_t>(count));
}

class channel_load {
 public:
  explicit channel_load(const ll::Opts& options)
      : publishers_(static_cast<std::size_t>(options.l("conns", 1))),
        peers_(publishers_ + static_cast<std::size_t>(options.l("subscribers", 1))),
        clients_(static_cast<std::size_t>(options.l("clients", 1))) {
    const auto endpoints = ll::split(options.s("endpoints", "127.0.0.1:6379"), ',');
    for (std::size_t place = 0; place < peers_.size(); ++place) {
      auto& one = peers_[place];
      one.socket = connect_to(endpoints[place < publishers_ ? 0 : (place - publishers_) % endpoints.size()]);
      epoll_event wanted{EPOLLIN, {}};
      wanted.data.u64 = place;
      epoll_ctl(events_, EPOLL_CTL_ADD, one.socket, &wanted);
      if (place >= publishers_) one.out = "*2\r\n$9\r\nSUBSCRIBE\r\n$4\r\nnews\r\n";
      flush(one);
    }
    for (std::size_t place = publishers_; place < peers_.size(); ++place) {
      auto& one = peers_[place];
      while (one.in.find(":1\r\n") == std::string::npos) receive(one);
      one.in.clear();
    }
  }

  // The messages that are under way at the end are awaited, so that the next run gets none of them.
  void run(double warmup, double duration) {
    from_ = ll::now_ns() + static_cast<std::uint64_t>(warmup * 1e9);
    until_ = from_ + static_cast<std::uint64_t>(duration * 1e9);
    for (std::size_t id = 0; id < clients_.size(); ++id) publish(id, ll::now_ns());
    for (std::vector<epoll_event> ready(256); busy_ != 0;) {
      for (std::size_t place = 0; place < publishers_; ++place) flush(peers_[place]);
      const int count = epoll_wait(events_, ready.data(), static_cast<int>(ready.size()), patience_ms);
      if (count == 0) give_up("a message or a reply has not come");
      for (int event = 0; event < count; ++event) on_readable(ready[static_cast<std::size_t>(event)].data.u64);
    }
    printf("{\"ops_s\":%.0f,\"p50\":%.3f,\"p99\":%.3f,\"errs\":0,\"srv_us\":0}\n", static_cast<double>(times_.n) / duration,
           times_.q(0.5) / 1e6, times_.q(0.99) / 1e6);
  }

 private:
  void publish(std::size_t id, std::uint64_t now) {
    ++busy_;
    clients_[id] = {now, peers_.size() - publishers_ + 1};
    std::string payload(payload_bytes, 'x');
    memcpy(payload.data(), &id, sizeof id);
    auto& by = peers_[id % publishers_];
    by.out.append(publish_head).append(payload).append("\r\n");
    by.waiting.push_back(id);
  }

  void on_answer(std::size_t id, std::uint64_t now) {
    if (--clients_.at(id).awaited != 0) return;
    --busy_;
    if (now < until_) publish(id, now);
  }

  void on_readable(std::size_t place) {
    auto& from = peers_[place];
    receive(from);
    const auto now = ll::now_ns();
    std::string_view rest = from.in;
    for (; place < publishers_ && rest.find('\n') != std::string_view::npos; rest.remove_prefix(rest.find('\n') + 1)) {
      if (rest[0] != ':') give_up("PUBLISH was answered with " + std::string(rest));
      on_answer(from.waiting.front(), now);
      from.waiting.pop_front();
    }
    for (; place >= publishers_ && rest.size() >= message_bytes; rest.remove_prefix(message_bytes)) {
      if (rest.substr(0, message_head.size()) != message_head) give_up("a subscriber has got " + std::string(rest));
      std::size_t id = 0;
      memcpy(&id, rest.substr(message_head.size()).data(), sizeof id);
      if (now >= from_ && now < until_) times_.add(now - clients_.at(id).sent_at);
      on_answer(id, now);
    }
    from.in.erase(0, from.in.size() - rest.size());
  }

  const int events_ = epoll_create1(0);
  const std::size_t publishers_;
  std::vector<peer> peers_;  // the publishers, and then the subscribers
  std::vector<client> clients_;
  std::size_t busy_ = 0;
  std::uint64_t from_ = 0, until_ = 0;
  ll::Hist times_;
};

}  // namespace

int main(int argc, char** argv) {
  rlimit files{};
  getrlimit(RLIMIT_NOFILE, &files);
  files.rlim_cur = files.rlim_max;
  setrlimit(RLIMIT_NOFILE, &files);
  const ll::Opts options(argc, argv);
  channel_load(options).run(options.d("warmup", 1), options.d("duration", 2));
}
