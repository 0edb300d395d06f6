// zkload - closed-loop load over ZooKeeper's protocol. Each client needs a connection of its own.
// build: g++ -O2 -std=c++23 -o zkload zkload.cc
// ops: put (setData), get (sync and getData, sent together), load (creates sequential keys, with --total N)
#include "loadlib.h"
using namespace ll;

struct zk_caller : Caller {
  enum : int32_t { create = 1, get_data = 4, set_data = 5, sync = 9 };

  using Caller::Caller;
  const char* default_ep() { return "127.0.0.1:2181"; }

  static std::string number(int32_t value) {
    const uint32_t bytes = htonl(uint32_t(value));
    return {(const char*)&bytes, 4};
  }
  static std::string sized(const std::string& bytes) { return number(int32_t(bytes.size())) + bytes; }
  static size_t number_at(const char* p) {
    uint32_t bytes = 0;
    memcpy(&bytes, p, 4);
    return ntohl(bytes);
  }

  // The session outlasts the measurement, so that no later turn pays for its expiry.
  void hello(Conn& c) {
    c.out += sized(std::string(12, '\0') + number(36'000'000) + std::string(8, '\0') + sized(std::string(16, '\0')) + '\0');
  }

  void issue(Conn& c, Slot& s) {
    char key[16];
    const int n = next_key(key, s);
    memcpy(key, "/key", 4);
    const auto path = sized({key, size_t(n)});
    const auto ask = [&](int32_t type, const std::string& rest) {
      c.out += sized(number(c.xid++) + number(type) + path + rest);
    };
    c.replies_left = op == "get" ? 2 : 1;
    if (op == "get") {
      ask(sync, "");
      return ask(get_data, std::string(1, '\0'));
    }
    std::string value;
    vals.put(value, s.rng, vsize);
    if (op == "load") return ask(create, sized(value) + number(1) + number(31) + sized("world") + sized("anyone") + number(0));
    ask(set_data, sized(value) + number(-1));
  }
  size_t parse(Conn& c, Runner<zk_caller>& r) {
    size_t used = 0;
    while (c.inlen - used >= 4 && c.inlen - used >= 4 + number_at(&c.in[used])) {
      const char* reply = &c.in[used];
      used += 4 + number_at(reply);
      if (!c.ready) {
        c.ready = true;
      } else if (--c.replies_left == 0) {
        const bool ok = number_at(reply + 16) == 0 && (op != "get" || number_at(reply + 20) == vsize);
        r.complete(r.slots[size_t(c.slots.front())], ok ? OK_DONE : FAIL);
      }
    }
    return used;
  }
};

int main(int argc, char** argv) { return Runner<zk_caller>(Opts(argc, argv)).run(); }
