// respload - closed-loop load over Redis's protocol. Clients that share a connection form a pipeline.
// build: g++ -O2 -std=c++23 -o respload respload.cc
// ops: put get load (sequential keys, with --total N) ; --wait 1: each SET is followed by WAIT 1 0
//      mget (of 16 keys) multi (of two SETs) pipeline (of 16 SETs)
//      counter (a pipeline of a shared INCR and a SET) scan (a first batch)
#include "loadlib.h"
using namespace ll;

struct resp_caller : Caller {
  static constexpr int batch = 16;
  bool waits;
  int commands = 0;  // of an operation; it is the same for all

  resp_caller(const Opts& o) : Caller(o), waits(o.l("wait", 0) != 0) {}
  const char* default_ep() { return "127.0.0.1:6379"; }

  // Adds a command that begins with `text`, and ends with so many keys.
  void add(Conn& c, Slot& s, const char* text, int key_count = 0) {
    ++commands;
    c.out += text;
    for (char key[16]; key_count > 0; key_count--) {
      const int n = next_key(key, s);
      c.out.append("$").append(std::to_string(n)).append("\r\n").append(key, size_t(n)).append("\r\n");
    }
  }
  void add_sets(Conn& c, Slot& s, int count) {
    for (; count > 0; count--) {
      add(c, s, "*3\r\n$3\r\nSET\r\n", 1);
      c.out.append("$").append(std::to_string(vsize)).append("\r\n");
      vals.put(c.out, s.rng, vsize);
      c.out += "\r\n";
      if (waits) add(c, s, "*3\r\n$4\r\nWAIT\r\n$1\r\n1\r\n$1\r\n0\r\n");
    }
  }
  void issue(Conn& c, Slot& s) {
    commands = 0;
    if (op == "get") {
      add(c, s, "*2\r\n$3\r\nGET\r\n", 1);
    } else if (op == "mget") {
      add(c, s, ("*" + std::to_string(batch + 1) + "\r\n$4\r\nMGET\r\n").c_str(), batch);
    } else if (op == "scan") {
      add(c, s, "*2\r\n$4\r\nSCAN\r\n$1\r\n0\r\n");
    } else if (op == "multi") {
      add(c, s, "*1\r\n$5\r\nMULTI\r\n");
      add_sets(c, s, 2);
      add(c, s, "*1\r\n$4\r\nEXEC\r\n");
    } else {
      if (op == "counter") add(c, s, "*2\r\n$4\r\nINCR\r\n$7\r\ncounter\r\n");
      add_sets(c, s, op == "pipeline" ? batch : 1);
    }
    c.fifo.push_back(s.id);
  }
  // Returns the size of the reply at `p`; 0: it is incomplete. It clears `ok` for an error, a null, an empty array, or the
  // number 0.
  static size_t reply(const char* p, size_t n, bool& ok) {
    const char* end = (const char*)memchr(p, '\n', n);
    if (!end) return 0;
    const long number = atol(p + 1);
    ok = ok && (*p == '+' || number > 0);
    size_t whole = size_t(end - p) + 1 + (*p == '$' && number >= 0 ? size_t(number) + 2 : 0);
    for (long item = 0; *p == '*' && item < number; item++) {
      const size_t size = reply(p + whole, n - whole, ok);
      if (!size) return 0;
      whole += size;
    }
    return whole <= n ? whole : 0;
  }
  size_t parse(Conn& c, Runner<resp_caller>& r) {
    for (size_t used = 0, at = 0;; used = at) {
      bool ok = true;
      for (int replies = commands; replies > 0; replies--) {
        const size_t n = reply(c.in.data() + at, c.inlen - at, ok);
        if (!n) return used;
        at += n;
      }
      r.complete_oldest(c, ok);
    }
  }
};

int main(int argc, char** argv) { return Runner<resp_caller>(Opts(argc, argv)).run(); }
