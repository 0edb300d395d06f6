// httpload - closed-loop load over HTTP/1.1 with persistent connections: for Kahuna's API, or etcd's JSON gateway.
// build: g++ -O2 -std=c++23 -o httpload httpload.cc
// --speak kahuna|etcd ; ops: put get load (sequential keys, with --total N)
#include "loadlib.h"
using namespace ll;

struct http_caller : Caller {
  bool is_etcd;
  std::string body, value;

  http_caller(const Opts& o) : Caller(o), is_etcd(o.s("speak", "kahuna") == "etcd") {}
  const char* default_ep() { return "127.0.0.1:4871"; }

  static void base64(std::string& out, const char* p, size_t n) {
    static const char* digits = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
    for (size_t i = 0; i < n; i += 3) {
      uint32_t v = 0;
      for (size_t j = 0; j < 3; j++) v = v << 8 | (i + j < n ? uint8_t(p[i + j]) : 0);
      for (size_t j = 0; j < 4; j++) out += i + j > n ? '=' : digits[v >> (18 - 6 * j) & 63];
    }
  }
  void issue(Conn& c, Slot& s) {
    const bool writes = op != "get";
    char key[16];
    const int n = next_key(key, s);
    value.clear();
    if (writes) vals.put(value, s.rng, vsize);
    if (is_etcd) {
      body = "{\"key\":\"";
      base64(body, key, size_t(n));
      if (writes) {
        body += "\",\"value\":\"";
        base64(body, value.data(), value.size());
      }
      body += "\"}";
      c.out += writes ? "POST /v3/kv/put" : "POST /v3/kv/range";
    } else {
      body = value;
      c.out += writes ? "PUT /v1/keys/" : "GET /v1/keys/";
      c.out.append(key, size_t(n));
    }
    c.out += " HTTP/1.1\r\nHost: 127.0.0.1\r\n";
    if (!body.empty()) {
      c.out += "Content-Length: ";
      c.out += std::to_string(body.size());
      c.out += "\r\n";
    }
    c.out += "\r\n";
    c.out += body;
    c.fifo.push_back(s.id);
  }
  // Returns the size of the answer at `p`; 0: it is incomplete. `ok`: its status is 200.
  static size_t answer(const char* p, size_t n, bool& ok) {
    const char* end = (const char*)memmem(p, n, "\r\n\r\n", 4);
    if (!end) return 0;
    const size_t head = size_t(end - p) + 4;
    ok = n > 12 && !memcmp(p + 8, " 200", 4);
    if (const char* at = (const char*)memmem(p, head, "ontent-Length: ", 15)) {
      const size_t whole = head + size_t(atol(at + 15));
      return whole <= n ? whole : 0;
    }
    const char* last = (const char*)memmem(p + head, n - head, "0\r\n\r\n", 5);  // of chunks
    return last ? size_t(last - p) + 5 : 0;
  }
  size_t parse(Conn& c, Runner<http_caller>& r) {
    size_t used = 0;
    for (;;) {
      bool ok = false;
      const size_t n = answer(c.in.data() + used, c.inlen - used, ok);
      if (!n) return used;
      used += n;
      r.complete_oldest(c, ok);
    }
  }
};

int main(int argc, char** argv) { return Runner<http_caller>(Opts(argc, argv)).run(); }
