// etcdload - closed-loop etcd v3 load generator. Speaks gRPC over HTTP/2 by hand (no grpc library), with one thread and one
// epoll loop: ~4 us of CPU per op.
// build: g++ -O2 -std=c++23 -o etcdload etcdload.cc
// ops: put get sget mix cas cas2 xfer range leaseput leaseown mutex told load
//   mix: --wfrac 0.5 ; cas/cas2: 1- or 2-key Txn on mod_revision, revisions cached from replies (1 RPC);
//   xfer: transfer between two random accounts = read Txn (2 Range) + commit Txn (2 Compare, 2 Put), retried on conflict;
//   leaseput: Put with one of 64 leases granted at start; leaseown: LeaseGrant + Put per op (own TTL per key)
//   mutex: lock and unlock an own mutex like etcd's concurrency.Mutex: Txn and DeleteRange under a lease
//   told: Put of an own key, until the last of --watchers N is notified
//   load: sequential keys, with --total N
#include "loadlib.h"
using namespace ll;
static inline void vi(std::string& o, uint64_t v) {
  while (v >= 128) {
    o += char(v | 128);
    v >>= 7;
  }
  o += char(v);
}
static inline void fld(std::string& o, int f, const char* p, size_t n) {
  o += char(f << 3 | 2);
  vi(o, n);
  o.append(p, n);
}
static inline void fkey(std::string& o, int f, uint64_t k) {
  char kb[16];
  fld(o, f, kb, size_t(fmt_key(kb, k)));
}
static inline void fint(std::string& o, int f, int64_t v) {
  o += char(f << 3);
  vi(o, uint64_t(v));
}
struct Pb {
  const uint8_t *p, *e;
  int f = 0, w = 0;
  uint64_t v = 0;
  const uint8_t* s = nullptr;
  size_t n = 0;
  Pb(const void* b, size_t l) : p((const uint8_t*)b), e(p + l) {}
  uint64_t var() {
    uint64_t r = 0;
    int sh = 0;
    while (p < e) {
      uint8_t b = *p++;
      r |= uint64_t(b & 127) << sh;
      if (b < 128) break;
      sh += 7;
    }
    return r;
  }
  bool next() {
    if (p >= e) return false;
    uint64_t t = var();
    f = int(t >> 3);
    w = int(t & 7);
    if (w == 0)
      v = var();
    else if (w == 2) {
      n = var();
      s = p;
      p += n;
    } else if (w == 1)
      p += 8;
    else if (w == 5)
      p += 4;
    else
      return false;
    return true;
  }
};
enum { PUT, GET, SGET, MIX, CAS, CAS2, XFER, RANGE, LEASEPUT, LEASEOWN, MUTEX, TOLD, LOAD };
struct Etcd : Caller {
  int load;
  double wfrac;
  int64_t ttl;
  long watchers;
  std::string msg, sub, sub2;
  size_t prefdig;
  int64_t leases[64] = {0};
  Etcd(const Opts& o) : Caller(o) {
    static const std::map<std::string, int> M{{"put", PUT},           {"get", GET},           {"sget", SGET}, {"mix", MIX},
                                              {"cas", CAS},           {"cas2", CAS2},         {"xfer", XFER}, {"range", RANGE},
                                              {"leaseput", LEASEPUT}, {"leaseown", LEASEOWN}, {"mutex", MUTEX},       {"told", TOLD}, {"load", LOAD}};
    auto i = M.find(op);
    if (i == M.end()) {
      fprintf(stderr, "bad op\n");
      exit(2);
    }
    load = i->second;
    wfrac = o.d("wfrac", .5);
    ttl = o.l("ttl", 600);
    watchers = o.l("watchers", 1);
    prefdig = 2;
    seq = uint64_t(o.l("first", 0));
  }
  const char* default_ep() { return "127.0.0.1:23791"; }
  void frame(std::string& b, size_t len, int type, int flags, uint32_t id) {
    char h[9] = {char(len >> 16), char(len >> 8), char(len),     char(type), char(flags),
                 char(id >> 24),  char(id >> 16), char(id >> 8), char(id)};
    b.append(h, 9);
  }
  void hello(Conn& c) {
    c.next_stream = 1;
    c.consumed = 0;
    c.send_win = 65535;
    c.hp_ins = 0;
    c.hp.clear();
    c.smap.assign(65536, {0, -1});
    c.out += "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";
    frame(c.out, 12, 4, 0, 0);
    const unsigned char st[12] = {0, 2, 0, 0, 0, 0, 0, 4, 0x7f, 0xff, 0xff, 0xff};
    c.out.append((const char*)st, 12);
    wu(c, 0x7fffffff - 65535);
    c.ready = load != TOLD;
    if (load == TOLD) watch_all(c);
  }
  // One stream for all watches of the connection. Its slots start once the node has confirmed all.
  void watch_all(Conn& c) {
    c.watch_in.clear();
    c.unwatched = long(c.slots.size()) * watchers;
    c.watch_stream = c.next_stream;
    c.next_stream += 2;
    headers(c, c.watch_stream, "/etcdserverpb.Watch/Watch");
    for (int slot : c.slots)
      for (long i = 0; i < watchers; i++) {
        sub.clear();
        fkey(sub, 1, uint64_t(slot));
        msg.clear();
        fld(msg, 1, sub.data(), sub.size());
        data(c, c.watch_stream, 0);
      }
  }
  // Handles complete messages of the watch stream.
  void hear(Conn& c, Runner<Etcd>& r) {
    size_t at = 0;
    while (c.watch_in.size() - at >= 5) {
      const uint8_t* b = (const uint8_t*)c.watch_in.data() + at;
      size_t n = size_t(b[1]) << 24 | size_t(b[2]) << 16 | size_t(b[3]) << 8 | b[4];
      if (c.watch_in.size() - at < 5 + n) break;
      at += 5 + n;
      Pb m(b + 5, n);
      while (m.next()) {
        if (m.f == 3 && m.v && --c.unwatched == 0) c.ready = true;
        if (m.f != 11) continue;
        Pb event(m.s, m.n);
        while (event.next()) {
          if (event.f != 2) continue;
          Pb kv(event.s, event.n);
          while (kv.next())
            if (kv.f == 1) heard(r.slots[strtoull(std::string((const char*)kv.s + 4, kv.n - 4).c_str(), nullptr, 10)], r);
        }
      }
    }
    c.watch_in.erase(0, at);
  }
  void heard(Slot& s, Runner<Etcd>& r) {
    if (s.busy && s.a > 0 && --s.a == 0) r.complete(s, OK_DONE);
  }
  void wu(Conn& c, uint32_t n) {
    frame(c.out, 4, 8, 0, 0);
    char b[4] = {char(n >> 24), char(n >> 16), char(n >> 8), char(n)};
    c.out.append(b, 4);
  }
  void hdr(Conn& c, const std::string& key, std::string_view literal) {
    auto i = c.hp.find(key);
    if (i != c.hp.end()) {
      hb += char(0x80 | (62 + c.hp_ins - 1 - i->second));
      return;
    }
    hb += literal;
    c.hp[key] = c.hp_ins++;
  }
  std::string hb;
  void call(Conn& c, Slot& s, const char* path) {
    uint32_t id = c.next_stream;
    c.next_stream += 2;
    s.tag = id;
    s.body.clear();
    c.smap[(id >> 1) & 65535] = {id, s.id};
    headers(c, id, path);
    data(c, id, 1);
  }
  void headers(Conn& c, uint32_t id, const char* path) {
    hb.clear();
    hb += char(0x83);
    hb += char(0x86);
    hdr(c, path, std::string("\x44") + char(strlen(path)) + path);
    hdr(c, ":a", "\x41\x09" "127.0.0.1");
    hdr(c, "ct", "\x5f\x10" "application/grpc");
    hdr(c, "te", "\x40\x02te\x08trailers");
    frame(c.out, hb.size(), 1, 4, id);
    c.out += hb;
  }
  // `flags` 1: the message ends the stream.
  void data(Conn& c, uint32_t id, int flags) {
    frame(c.out, msg.size() + 5, 0, flags, id);
    size_t n = msg.size();
    char g[5] = {0, char(n >> 24), char(n >> 16), char(n >> 8), char(n)};
    c.out.append(g, 5);
    c.out += msg;
    c.send_win -= long(n + 5);
    if (c.send_win < 0) {
      fprintf(stderr, "send window exhausted\n");
      _exit(3);
    }
  }
  void abandon(Conn& c, Slot& s) {
    frame(c.out, 4, 3, 0, uint32_t(s.tag));
    const char e[4] = {0, 0, 0, 8};
    c.out.append(e, 4);
    c.smap[(s.tag >> 1) & 65535] = {0, -1};
  }
  void putmsg(std::string& m, uint64_t k, const char* v, size_t n, int64_t lease) {
    fkey(m, 1, k);
    fld(m, 2, v, n);
    if (lease) fint(m, 3, lease);
  }
  void put(Slot& s, uint64_t k, int64_t lease) {
    msg.clear();
    sub.clear();
    vals.put(sub, s.rng, vsize);
    putmsg(msg, k, sub.data(), sub.size(), lease);
  }
  void cmp(uint64_t k, int64_t rev) {
    sub.clear();
    fint(sub, 2, 2);
    fkey(sub, 3, k);
    fint(sub, 6, rev);
    fld(msg, 1, sub.data(), sub.size());
  }
  void opput(int f, uint64_t k, const char* v, size_t n) {
    sub.clear();
    putmsg(sub, k, v, n, 0);
    sub2.clear();
    fld(sub2, 2, sub.data(), sub.size());
    fld(msg, f, sub2.data(), sub2.size());
  }
  void oprange(int f, uint64_t k) {
    sub.clear();
    fkey(sub, 1, k);
    sub2.clear();
    fld(sub2, 1, sub.data(), sub.size());
    fld(msg, f, sub2.data(), sub2.size());
  }
  // etcd's recipe: creates a key under the lock's prefix and the lease, if it is missing, and finds the first creator.
  std::string mutex_prefix(Slot& s) { return "lock/" + std::to_string(s.id) + "/"; }
  void lock(Slot& s) {
    const auto prefix = mutex_prefix(s), mine = prefix + std::to_string(s.lease);
    auto end = prefix;
    end.back()++;
    msg.clear();
    sub.clear();
    fint(sub, 2, 1);
    fld(sub, 3, mine.data(), mine.size());
    fint(sub, 5, 0);
    fld(msg, 1, sub.data(), sub.size());
    auto add = [&](int f, int kind, const std::string& request) {
      sub2.clear();
      fld(sub2, kind, request.data(), request.size());
      fld(msg, f, sub2.data(), sub2.size());
    };
    std::string put, get, owner;
    fld(put, 1, mine.data(), mine.size());
    fint(put, 3, s.lease);
    fld(get, 1, mine.data(), mine.size());
    fld(owner, 1, prefix.data(), prefix.size());
    fld(owner, 2, end.data(), end.size());
    fint(owner, 3, 1);
    fint(owner, 5, 1);
    fint(owner, 6, 2);
    add(2, 2, put);
    add(2, 1, owner);
    add(3, 1, get);
    add(3, 1, owner);
  }
  void grant(Conn& c, Slot& s) {
    msg.clear();
    fint(msg, 1, ttl);
    s.stage = 1;
    call(c, s, "/etcdserverpb.Lease/LeaseGrant");
  }
  uint64_t own(Slot& s, uint64_t j) { return (uint64_t(s.id) * 8 + j) % keys; }  // slot-private keys
  void issue(Conn& c, Slot& s) {
    static const char *KP = "/etcdserverpb.KV/Put", *KR = "/etcdserverpb.KV/Range", *KT = "/etcdserverpb.KV/Txn";
    char kb[16];
    int k = load;
    if (load == MIX) k = s.rng.unit() < wfrac ? PUT : GET;
    switch (k) {
      case PUT:
        s.kind = 0;
        put(s, s.rng.below(keys), 0);
        call(c, s, KP);
        break;
      case LOAD:
        put(s, seq++, 0);
        call(c, s, KP);
        break;
      case GET:
      case SGET: {
        s.kind = load == MIX;
        msg.clear();
        fkey(msg, 1, s.rng.below(keys));
        if (k == SGET) fint(msg, 7, 1);
        call(c, s, KR);
        break;
      }
      case RANGE: {
        msg.clear();
        int n = fmt_key(kb, s.rng.below(keys)) - int(prefdig);
        fld(msg, 1, kb, size_t(n));
        kb[n - 1]++;
        fld(msg, 2, kb, size_t(n));
        call(c, s, KR);
        break;
      }
      case CAS:
      case CAS2: {
        if (s.cache.empty()) s.cache.assign(8, 0);
        if (s.stage == 0) {
          s.a = s.rng.below(8);
          if (load == CAS2) s.b = (s.a + 1 + s.rng.below(7)) % 8;
        }
        uint64_t ka = own(s, s.a), kb2 = own(s, s.b);
        msg.clear();
        cmp(ka, s.cache[s.a]);
        if (load == CAS2) cmp(kb2, s.cache[s.b]);
        std::string v;
        vals.put(v, s.rng, vsize);
        opput(2, ka, v.data(), v.size());
        if (load == CAS2) opput(2, kb2, v.data(), v.size());
        oprange(3, ka);
        if (load == CAS2) oprange(3, kb2);
        call(c, s, KT);
        break;
      }
      case XFER:
        if (s.stage == 0) {
          s.a = s.rng.below(keys);
          do s.b = s.rng.below(keys);
          while (s.b == s.a);
        }
        msg.clear();
        if (s.stage == 0 || s.stage == 2) {
          oprange(2, s.a);
          oprange(2, s.b);
          s.stage = 1;
        } else {
          cmp(s.a, s.ra);
          cmp(s.b, s.rb);
          std::string v(vsize, '.');
          char t[32];
          snprintf(t, sizeof t, "%016ld", long(s.va - 1));
          v.replace(0, 16, t, 16);
          opput(2, s.a, v.data(), v.size());
          snprintf(t, sizeof t, "%016ld", long(s.vb + 1));
          v.replace(0, 16, t, 16);
          opput(2, s.b, v.data(), v.size());
          s.stage = 3;
        }
        call(c, s, KT);
        break;
      case LEASEPUT: {
        int64_t& L = leases[s.id & 63];
        if (!L) return grant(c, s);
        s.stage = 0;
        put(s, s.rng.below(keys), L);
        call(c, s, KP);
        break;
      }
      case MUTEX:
        if (!s.lease) return grant(c, s);
        msg.clear();
        if (s.stage < 2) {
          lock(s);
          s.stage = 2;
          call(c, s, KT);
        } else {
          const auto mine = mutex_prefix(s) + std::to_string(s.lease);
          fld(msg, 1, mine.data(), mine.size());
          s.stage = 3;
          call(c, s, "/etcdserverpb.KV/DeleteRange");
        }
        break;
      case TOLD:
        s.a = uint64_t(watchers);
        put(s, uint64_t(s.id), 0);
        call(c, s, KP);
        break;
      case LEASEOWN:
        if (s.stage == 0) return grant(c, s);
        s.stage = 2;
        put(s, s.rng.below(keys), s.lease);
        call(c, s, KP);
        break;
    }
  }
  // TxnResponse helper: fills revision, succeeded, kvs in order (mod_rev,value)
  struct KV {
    int64_t mod = 0;
    const uint8_t* v = nullptr;
    size_t n = 0;
  };
  // Returns a field that is a number; 0: it is absent.
  static int64_t number(const uint8_t* s, size_t n, int field) {
    Pb m(s, n);
    while (m.next())
      if (m.f == field) return int64_t(m.v);
    return 0;
  }
  Res reply(Slot& s, Runner<Etcd>& r) {
    if (s.body.size() < 5) return FAIL;
    const uint8_t* b = (const uint8_t*)s.body.data() + 5;
    size_t n = s.body.size() - 5;
    switch (load) {
      case GET:
      case SGET: {
        Pb m(b, n);
        bool f = false;
        while (m.next())
          if (m.f == 2) {
            f = true;
            break;
          }
        if (!f) r.misses++;
        return OK_DONE;
      }
      case RANGE: {
        Pb m(b, n);
        int k = 0;
        while (m.next())
          if (m.f == 2) k++;
        if (k != 100) r.misses++;
        return OK_DONE;
      }
      case CAS:
      case CAS2:
      case XFER: {
        Pb m(b, n);
        int64_t rev = 0;
        bool ok = false;
        KV kv[2];
        int nk = 0;
        while (m.next()) {
          if (m.f == 1)
            rev = number(m.s, m.n, 3);
          else if (m.f == 2)
            ok = m.v;
          else if (m.f == 3) {
            Pb ro(m.s, m.n);
            while (ro.next())
              if (ro.f == 1) {
                KV x;
                Pb rr(ro.s, ro.n);
                while (rr.next())
                  if (rr.f == 2) {
                    Pb q(rr.s, rr.n);
                    while (q.next()) {
                      if (q.f == 3)
                        x.mod = int64_t(q.v);
                      else if (q.f == 5) {
                        x.v = q.s;
                        x.n = q.n;
                      }
                    }
                  }
                if (nk < 2) kv[nk++] = x;
              }
          }
        }
        if (load == XFER) {
          if (s.stage == 1) {
            if (nk != 2) return FAIL;
            s.ra = kv[0].mod;
            s.rb = kv[1].mod;
            auto num = [](const KV& k) {
              int64_t r = 0;
              bool dig = k.n > 0;
              for (size_t i = 0; i < 16 && i < k.n; i++) {
                if (k.v[i] < '0' || k.v[i] > '9') {
                  dig = false;
                  break;
                }
                r = r * 10 + (k.v[i] - '0');
              }
              return dig ? r : 1000000;
            };
            s.va = num(kv[0]);
            s.vb = num(kv[1]);
            return OK_MORE;
          }
          if (ok) return OK_DONE;
          r.conflicts++;
          s.stage = 2;
          return OK_MORE;
        }
        if (ok) {
          s.cache[s.a] = rev;
          if (load == CAS2) s.cache[s.b] = rev;
          return OK_DONE;
        }
        r.conflicts++;
        s.cache[s.a] = kv[0].mod;
        if (load == CAS2) s.cache[s.b] = kv[1].mod;
        s.stage = 1;
        return OK_MORE;
      }
      case MUTEX:
        if (s.stage == 2) return number(b, n, 2) ? OK_MORE : FAIL;  // no other client wants it
        [[fallthrough]];
      case LEASEPUT:
      case LEASEOWN:
        if (s.stage != 1) return OK_DONE;
        (load == LEASEPUT ? leases[s.id & 63] : s.lease) = number(b, n, 2);
        return OK_MORE;
      default:
        return OK_DONE;
    }
  }
  size_t parse(Conn& c, Runner<Etcd>& r) {
    size_t pos = 0;
    while (c.inlen - pos >= 9) {
      const uint8_t* h = (const uint8_t*)c.in.data() + pos;
      size_t len = size_t(h[0]) << 16 | size_t(h[1]) << 8 | h[2];
      if (c.inlen - pos < 9 + len) {
        if (9 + len > c.in.size()) c.in.resize(9 + len + 65536);
        break;
      }
      int type = h[3], fl = h[4];
      uint32_t id = (uint32_t(h[5]) << 24 | uint32_t(h[6]) << 16 | uint32_t(h[7]) << 8 | h[8]) & 0x7fffffff;
      const uint8_t* pl = h + 9;
      pos += 9 + len;
      if (type == 4) {
        if (!(fl & 1)) frame(c.out, 0, 4, 1, 0);
      } else if (type == 6) {
        if (!(fl & 1)) {
          frame(c.out, 8, 6, 1, 0);
          c.out.append((const char*)pl, 8);
        }
      } else if (type == 8) {
        if (id == 0)
          c.send_win += long((uint32_t(pl[0]) << 24 | uint32_t(pl[1]) << 16 | uint32_t(pl[2]) << 8 | pl[3]) & 0x7fffffff);
      } else if (type == 7) { /* GOAWAY */
      } else if (type == 0 || type == 1 || type == 3) {
        auto& e = c.smap[(id >> 1) & 65535];
        bool mine = e.first == id && e.second >= 0;
        if (type == 0) {
          c.consumed += len;
          if (c.consumed > (1u << 28)) {
            wu(c, uint32_t(c.consumed));
            c.consumed = 0;
          }
          if (c.watch_stream && id == c.watch_stream) {
            c.watch_in.append((const char*)pl, len);
            hear(c, r);
          }
          if (mine) r.slots[size_t(e.second)].body.append((const char*)pl, len);
        }
        if (mine && (type == 3 || (fl & 1))) {
          Slot& s = r.slots[size_t(e.second)];
          e = {0, -1};
          if (type == 3) s.body.clear();
          if (load == TOLD) continue;  // the notifications decide when it is over
          r.complete(s, reply(s, r));
        }
      }
    }
    return pos;
  }
};
int main(int argc, char** argv) { return Runner<Etcd>(Opts(argc, argv)).run(); }
