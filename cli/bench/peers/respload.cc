// respload - closed-loop load over Redis's protocol. Clients that share a connection form a pipeline.
// build: g++ -O2 -std=c++17 -o respload respload.cc
// ops: put get load (sequential keys, with --total N) ; --wait 1: each SET is followed by WAIT 1 0
#include "loadlib.h"
using namespace ll;

struct resp_caller : Caller {
  bool waits;

  resp_caller(const Opts& o) : Caller(o), waits(o.l("wait", 0) != 0) {}
  const char* default_ep() { return "127.0.0.1:6379"; }

  void issue(Conn& c, Slot& s) {
    char key[16];
    const int n = next_key(key, s);
    c.out += op == "get" ? "*2\r\n$3\r\nGET\r\n$" : "*3\r\n$3\r\nSET\r\n$";
    c.out.append(std::to_string(n)).append("\r\n").append(key, size_t(n)).append("\r\n");
    if (op != "get") {
      c.out.append("$").append(std::to_string(vsize)).append("\r\n");
      vals.put(c.out, s.rng, vsize);
      c.out += waits ? "\r\n*3\r\n$4\r\nWAIT\r\n$1\r\n1\r\n$1\r\n0\r\n" : "\r\n";
    }
    c.fifo.push_back(s.id);
  }
  // Returns the size of the reply at `p`; 0: it is incomplete. It clears `ok` for an error, a null, or the number 0.
  static size_t reply(const char* p, size_t n, bool& ok) {
    const char* end = (const char*)memchr(p, '\n', n);
    if (!end) return 0;
    const long number = atol(p + 1);
    ok = ok && (*p == '+' || number > 0);
    const size_t whole = size_t(end - p) + 1 + (*p == '$' && number >= 0 ? size_t(number) + 2 : 0);
    return whole <= n ? whole : 0;
  }
  size_t parse(Conn& c, Runner<resp_caller>& r) {
    for (size_t used = 0, at = 0;; used = at) {
      bool ok = true;
      for (int replies = waits && op != "get" ? 2 : 1; replies > 0; replies--) {
        const size_t n = reply(c.in.data() + at, c.inlen - at, ok);
        if (!n) return used;
        at += n;
      }
      r.complete_oldest(c, ok);
    }
  }
};

int main(int argc, char** argv) { return Runner<resp_caller>(Opts(argc, argv)).run(); }
