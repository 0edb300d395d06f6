// The order and the memory of a stream whose long pieces are made by a worker.
#define CAF_SUITE stream_writer
#include "ports/common/stream_writer.hpp"

#include "caf/test/unit_test.hpp"
#include "tests/support/callers/web_exchange.hpp"

using namespace kahuna;
using ports::common::stream_writer;
using std::chrono::seconds;

namespace {

constexpr std::size_t long_piece_bytes = 1 << 20;

struct written_stream {
  written_stream() {
    auto with = std::make_shared<testing::memory_exchange>(ports::request{}, caller);
    with->begin(200, {});
    output = std::make_shared<stream_writer>(std::move(with), thread, memory);
  }

  // The callback owns the writer, as that of a watch does.
  void write(std::string text, std::size_t bytes) {
    output->write({[text] { return text; }, bytes, [this, owner = output] { ++taken; }, text.size()});
  }

  testing::manual_executor thread;
  std::shared_ptr<memory_budget> memory = std::make_shared<local_memory_budget>(long_piece_bytes, 1);
  std::shared_ptr<testing::web_answer> caller = std::make_shared<testing::web_answer>();
  std::shared_ptr<stream_writer> output;
  int taken = 0;
};

}  // namespace

CAF_TEST_FIXTURE_SCOPE(stream_writer_tests, written_stream)

CAF_TEST(pieces and the end wait until the caller has taken a long piece) {
  write("a", 1);
  write("B", long_piece_bytes);
  write("C", long_piece_bytes);
  write("d", 1);
  CAF_CHECK_EQUAL(caller->body, "a");
  CAF_CHECK_EQUAL(memory->used(), long_piece_bytes + 2);
  thread.run();
  CAF_CHECK_EQUAL(caller->body, "aB");
  caller->read();
  CAF_CHECK_EQUAL(taken, 2);
  output->end();
  thread.run();
  CAF_CHECK_EQUAL(caller->body, "aBC");
  CAF_CHECK(!caller->is_ended);
  caller->read();
  CAF_CHECK_EQUAL(caller->body, "aBCd");
  CAF_CHECK(caller->is_ended);
  CAF_CHECK_EQUAL(memory->used(), 0u);
}

CAF_TEST(a stream is held up only while it waits for a worker) {
  thread.pass(seconds(5));
  CAF_CHECK(!output->is_held_up_for(seconds(5)));
  write("A", long_piece_bytes);
  CAF_CHECK(output->is_held_up_for(seconds(5)));
  output->write_ahead("!");
  CAF_CHECK(!output->is_held_up_for(seconds(5)));
  thread.pass(seconds(5));
  CAF_CHECK(!output->is_held_up_for(seconds(5)));
  CAF_CHECK_EQUAL(caller->body, "!A");
  caller->read();
}

CAF_TEST(the writer is released when the caller or the server leaves) {
  for (const auto leave : {&stream_writer::drop, &stream_writer::end}) {
    written_stream stream;
    stream.write("A", long_piece_bytes);
    stream.write("b", 1);
    const std::weak_ptr writer = stream.output;
    (*std::exchange(stream.output, nullptr).*leave)();
    stream.caller->hang_up();
    stream.thread.run();
    CAF_CHECK(writer.expired());
    CAF_CHECK_EQUAL(stream.memory->used(), 0u);
  }
}

CAF_TEST_FIXTURE_SCOPE_END()
