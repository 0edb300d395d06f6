// respload - closed-loop load over Redis's protocol. Clients that share a connection form a pipeline.
// build: g++ -O2 -std=c++17 -o respload respload.cc
// ops: put get load (sequential keys, with --total N) ; --wait 1: each SET is followed by WAIT 1 0
#include "loadlib.h"
using namespace ll;

struct resp_caller {
  Values vals;
  std::string op;
  bool waits;
  uint64_t keys, seq = 0;
  size_t vsize;

  resp_caller(const Opts& o)
      : op(o.s("op", "put")),
        waits(o.l("wait", 0) != 0),
        keys(uint64_t(o.l("keys", 100000))),
        vsize(size_t(o.l("vsize", 100))) {}
  const char* default_ep() { return "127.0.0.1:6379"; }
  void hello(Conn& c) {
    c.fifo.clear();
    c.fifo_head = 0;
    c.ready = true;
  }

  void issue(Conn& c, Slot& s) {
    char key[16];
    const int n = fmt_key(key, op == "load" ? seq++ : s.rng.below(keys));
    s.kind = 0;
    c.out += op == "get" ? "*2\r\n$3\r\nGET\r\n$" : "*3\r\n$3\r\nSET\r\n$";
    c.out.append(std::to_string(n)).append("\r\n").append(key, size_t(n)).append("\r\n");
    if (op != "get") {
      c.out.append("$").append(std::to_string(vsize)).append("\r\n");
      vals.put(c.out, s.rng, vsize);
      c.out += waits ? "\r\n*3\r\n$4\r\nWAIT\r\n$1\r\n1\r\n$1\r\n0\r\n" : "\r\n";
    }
    c.fifo.push_back(s.id);
  }
  // A request cannot be withdrawn, so its connection is replaced.
  void abandon(Conn& c, Slot&) { shutdown(c.fd, SHUT_RDWR); }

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
      Slot& s = r.slots[size_t(c.fifo[c.fifo_head++])];
      if (c.fifo_head == c.fifo.size()) hello(c);
      r.complete(s, ok ? OK_DONE : FAIL);
    }
  }
};

int main(int argc, char** argv) {
  Opts o(argc, argv);
  resp_caller p(o);
  Runner<resp_caller> r(o, p);
  return r.run();
}
