// Requests, and the tests' replacement for a server.
#define CAF_SUITE web_request
#include "caf/test/unit_test.hpp"
#include "tests/support/callers/web_exchange.hpp"

using namespace kahuna;
using namespace std::chrono_literals;

namespace {

// Counts to three, a second apart, while the caller reads.
class counting_door final : public ports::door {
 public:
  explicit counting_door(ports::executor& thread) : thread_(thread) {}

  std::string_view name() const override { return "counting"; }
  bool takes(const ports::request& head) const override { return head.path() == "/count"; }
  std::size_t body_bytes_max(const ports::request&) const override { return 0; }
  bool is_for_any_site(const ports::request&) const override { return false; }

  void serve(std::shared_ptr<ports::exchange> asking) override {
    if (asking->asked().method != "GET") return asking->answer(405, {{"Allow", "GET"}}, "no\n");
    asking->begin(200, {{"Content-Type", "text/plain"}});
    asking->when_left([this] { ++left; });
    next(std::move(asking), 1);
  }

  int left = 0;

 private:
  void next(std::shared_ptr<ports::exchange> asking, int number) {
    asking->write(std::to_string(number), [this, asking, number] {
      if (number == 3) return asking->end();
      pause_ = thread_.after(1s, [this, asking, number] { next(asking, number + 1); });
    });
  }

  ports::executor& thread_;
  ports::executor::timer pause_;
};

}  // namespace

CAF_TEST(names of header fields have no case and those of the query do) {
  const ports::fields head{{"Content-Type", "text/plain"}, {"X-A", "1"}, {"x-a", "2"}};
  CAF_CHECK_EQUAL(head.find("content-TYPE").value_or("none"), "text/plain");
  CAF_CHECK_EQUAL(head.find("x-A").value_or("none"), "1");
  CAF_CHECK(!head.find("Content-Typ"));
  const ports::target asked{"/", {{"limit", "1"}, {"Limit", ""}}};
  CAF_CHECK_EQUAL(asked.find("Limit").value_or("none"), "");
  CAF_CHECK(!asked.find("LIMIT"));
}

CAF_TEST(a door can be tested without a server) {
  testing::manual_executor thread;
  counting_door door(thread);
  const auto refused = testing::ask(door, {"PUT", {"/count", {}}, {}, "", {}});
  CAF_CHECK_EQUAL(refused->status, 405);
  CAF_CHECK(refused->is_ended);
  const auto counted = testing::ask(door, {"GET", {"/count", {}}, {}, "", {}});
  CAF_CHECK_EQUAL(counted->body, "1");
  thread.pass(5s);
  CAF_CHECK_EQUAL(counted->body, "1");
  for (int i = 0; i < 3; ++i) {
    counted->read();
    thread.pass(1s);
  }
  CAF_CHECK_EQUAL(counted->body, "123");
  CAF_CHECK(counted->is_ended && !counted->is_cut_off);
  const auto left = testing::ask(door, {"GET", {"/count", {}}, {}, "", {}});
  left->hang_up();
  thread.pass(5s);
  CAF_CHECK_EQUAL(left->body, "1");
  CAF_CHECK_EQUAL(door.left, 1);
}

CAF_TEST(work on another thread returns its result) {
  testing::manual_executor thread;
  int made = 0;
  thread.work([] { return 7; }, [&](int result) { made = result; });
  CAF_CHECK_EQUAL(made, 0);
  thread.run();
  CAF_CHECK_EQUAL(made, 7);
}
