// kahunaload - closed-loop load over Kahuna's own protocol (docs/internals/wire_format.md), without the client library.
// Give the leader as the endpoint. Each connection is a client of its own, and a failed request is not repeated.
// build: g++ -O2 -std=c++23 -o kahunaload kahunaload.cc
// ops: put get ; load and sweep write and read sequential keys, with --total N, and return to each key that has failed
// --prefix TEXT: each key begins with this text
#include <random>
#include <string_view>

#include "loadlib.h"
using namespace ll;

// Takes the fields of a frame's body.
struct field_reader {
  std::string_view rest;

  std::string_view take(size_t bytes) {
    if (bytes > rest.size()) {
      fputs("kahunaload: a frame ends too early; the protocol may have changed\n", stderr);
      exit(3);
    }
    const auto taken = rest.substr(0, bytes);
    rest.remove_prefix(bytes);
    return taken;
  }
  uint64_t number() {
    uint64_t n = 0;
    for (int shift = 0;; shift += 7) {
      const auto byte = uint8_t(take(1)[0]);
      n |= uint64_t(byte & 0x7f) << (shift & 63);
      if (byte < 0x80) return n;
    }
  }
  void skip(int numbers) {
    for (; numbers > 0; numbers--) number();
  }
  std::string_view text() { return take(number()); }
};

// It writes each struct in class version 0, which every node reads. Conn::smap has the sequences and slots that wait, and
// Slot::a is the number of a request's key.
struct kahuna_caller : Caller {
  enum frame_kind : char { hello_frame = 1, welcome = 2, refusal = 3, ping = 4, pong = 5, requests = 10, replies = 11 };
  enum request_kind { set_request, get_request };
  enum response_kind { error_response, set_response, get_response };
  static constexpr uint64_t magic = 0x4E48414B, first_level = 1, last_level = 8, client_role = 1, budget_ms = 5000;

  const bool writes = op == "put" || op == "load", is_sequential = op == "load" || op == "sweep";
  const std::string prefix;
  uint64_t last_sequence = 0, observed = 0;
  std::vector<uint64_t> failed_keys;
  bool has_told_failure = false;

  explicit kahuna_caller(const Opts& o) : Caller(o), prefix(o.s("prefix", "")) {
    if (writes || is_sequential || op == "get") return;
    fputs("kahunaload: --op is put, get, load or sweep\n", stderr);
    exit(2);
  }
  const char* default_ep() { return "127.0.0.1:4870"; }

  static uint64_t stamp_now() {
    timespec t{};
    clock_gettime(CLOCK_REALTIME, &t);
    return uint64_t(t.tv_sec * 1000 + t.tv_nsec / 1'000'000) << 16;
  }
  static void add(std::string& out, std::initializer_list<uint64_t> numbers) {
    for (uint64_t n : numbers) {
      for (; n >= 0x80; n >>= 7) out += char(n | 0x80);
      out += char(n);
    }
  }
  template <class Body>
  static void add_frame(std::string& out, frame_kind kind, Body add_body) {
    const size_t begin = out.size();
    out.append(4, '\0') += kind;
    add_body();
    const auto length = uint32_t(out.size() - begin - 4);
    memcpy(&out[begin], &length, 4);
  }

  void hello(Conn& c) {
    std::random_device random;
    const uint64_t client_id = uint64_t(random()) << 32 | random() | 1;
    c.smap.clear();
    add_frame(c.out, hello_frame,
              [&] { add(c.out, {0, magic, first_level, last_level, client_role, 0, 0, 0, client_id, 0, 0}); });
  }

  uint64_t choose_key(Slot& s) {
    if (!is_sequential) return s.rng.below(keys);
    if (failed_keys.empty()) return seq++;
    const uint64_t key = failed_keys.back();
    failed_keys.pop_back();
    return key;
  }
  void issue(Conn& c, Slot& s) {
    char key[16];
    s.a = choose_key(s);
    const auto key_bytes = size_t(fmt_key(key, s.a));
    c.smap.emplace_back(++last_sequence, s.id);
    const uint64_t floor = c.smap.front().first;
    add_frame(c.out, requests, [&] {
      add(c.out, {0, observed, 1});                                         // client_requests, with one request
      add(c.out, {0, last_sequence, stamp_now(), floor, 1, budget_ms, 0});  // its first attempt, for any term
      add(c.out, {writes ? set_request : get_request, 0, prefix.size() + key_bytes});
      c.out.append(prefix).append(key, key_bytes);
      if (!writes) return add(c.out, {0, 0, 0});  // persistent, and current
      add(c.out, {vsize});
      vals.put(c.out, s.rng, vsize);
      add(c.out, {0, 0, 0, 0, 0, 0});  // persistent, without conditions or an expiry
    });
  }

  bool fail(std::string_view why) {
    if (!has_told_failure) fprintf(stderr, "kahunaload: the first failure: %.*s\n", int(why.size()), why.data());
    has_told_failure = true;
    return false;
  }
  bool is_right_response(field_reader& in) {
    const uint64_t kind = in.number(), class_version = in.number();
    if (kind == error_response) {
      in.skip(1);
      return fail(in.text());
    }
    if (kind != (writes ? set_response : get_response)) {
      fputs("kahunaload: an answer does not fit its request\n", stderr);
      exit(3);
    }
    const bool is_done = in.number() == 1;
    if (writes) {
      in.skip(2);
      return is_done || fail("a key was not set");
    }
    in.skip(1);
    const size_t value_bytes = in.text().size();
    in.skip(class_version == 0 ? 2 : 3);
    return (is_done && value_bytes == vsize) || fail("a key is absent, or its value has another size");
  }
  void take_replies(Conn& c, field_reader& in, Runner<kahuna_caller>& r) {
    observed = std::max(observed, in.number());
    for (uint64_t count = in.number(); count > 0; count--) {
      in.skip(1);
      const uint64_t sequence = in.number();
      in.skip(1);
      const bool ok = is_right_response(in);
      const auto waiting = std::find_if(c.smap.begin(), c.smap.end(), [&](const auto& one) { return one.first == sequence; });
      if (waiting == c.smap.end()) {
        r.errs++;
        fail("an answer belongs to no request");
        continue;
      }
      Slot& s = r.slots[size_t(waiting->second)];
      c.smap.erase(waiting);
      if (!ok && is_sequential) failed_keys.push_back(s.a);
      r.complete(s, ok ? OK_DONE : FAIL);
    }
  }
  size_t parse(Conn& c, Runner<kahuna_caller>& r) {
    size_t used = 0;
    for (uint32_t length = 0; c.inlen - used >= 4; used += 4 + length) {
      memcpy(&length, &c.in[used], 4);
      if (c.inlen - used - 4 < length) break;
      field_reader in{{c.in.data() + used + 4, length}};
      const char kind = in.take(1)[0];
      in.skip(1);
      if (kind == replies) take_replies(c, in, r);
      if (kind == welcome) c.ready = true;
      if (kind == ping) add_frame(c.out, pong, [&] { add(c.out, {0, in.number(), stamp_now()}); });
      if (kind == refusal) {
        in.skip(2);
        fail(in.text());
      }
    }
    return used;
  }
};

int main(int argc, char** argv) { return Runner<kahuna_caller>(Opts(argc, argv)).run(); }
