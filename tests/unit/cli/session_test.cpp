#define CAF_SUITE cli_session
#include "cli/session.hpp"

#include <functional>
#include <memory>
#include <sstream>
#include <stdexcept>

#include "caf/test/unit_test.hpp"
#include "cli/script_file.hpp"
#include "client/shell/command_runner.hpp"
#include "client/shell/key_changes.hpp"

using namespace kahuna;
using namespace kahuna::cli;
using namespace std::string_literals;

namespace {

// Answers without a cluster: a key named `late` times out, all others are not there.
answer answer_absent(const request& asked) {
  const auto& statement = std::get<kv::statement>(asked);
  outcome what = kv::get_response{};
  if (statement.key == "late") what = error{errc::timeout, "late"};
  return {statement.op_name, statement.key, what, std::chrono::milliseconds(12)};
}

struct fixture {
  std::ostringstream output;
  std::ostringstream error_output;

  session make(output_format format = output_format::console) {
    return session(answer_absent, {format, list_footer::shown}, output, error_output);
  }
};

}  // namespace

CAF_TEST_FIXTURE_SCOPE(cli_session_tests, fixture)

CAF_TEST(each line has its answer and blank ones have none) {
  auto s = make();
  std::istringstream input("get a\n\n# nothing\r\nget b\r\nget c");
  s.run_lines(input);
  CAF_CHECK_EQUAL(output.str(), "r-1 not found 12ms\nr-1 not found 12ms\nr-1 not found 12ms\n");
  CAF_CHECK_EQUAL(error_output.str(), "");
  CAF_CHECK(!s.has_failed());
}

CAF_TEST(an error does not end the session) {
  auto s = make();
  std::istringstream input("\nget late\nset a\nget a\n");
  s.run_lines(input);
  CAF_CHECK_EQUAL(output.str(), "r-1 not found 12ms\n");
  CAF_CHECK_EQUAL(error_output.str(),
                  "error: timeout: late\nerror: invalid_argument: line 3, column 6: expected a value, found end of line\n");
  CAF_CHECK(s.has_failed());
}

CAF_TEST(a line that could not be parsed has neither op nor key in json) {
  auto s = make(output_format::json);
  s.run_line("nonsense", 7);
  CAF_CHECK_EQUAL(error_output.str(),
                  R"({"status":"error","code":"invalid_argument","applied":"no",)"
                  R"("message":"line 7, column 1: unknown command nonsense; help lists all","elapsed_ms":0.0})"
                  "\n");
}

CAF_TEST(a line that is too long is an error and the next one is read) {
  auto s = make();
  std::istringstream input("get aaaaaa\nget aaaaaaa\nget b\n");
  s.run_lines(input, 10);
  CAF_CHECK_EQUAL(output.str(), "r-1 not found 12ms\nr-1 not found 12ms\n");
  CAF_CHECK_EQUAL(error_output.str(), "error: invalid_argument: line 2, column 11: the line is longer than 10 bytes; end each command with its line\n");
}

// A source that never ends its line, and says how much was read of it.
struct endless_line : std::streambuf {
  std::size_t read = 0;
  std::function<void(std::size_t)> look;
  char byte = 'a';

  int_type underflow() override {
    look(++read);
    setg(&byte, &byte, &byte + 1);
    return traits_type::to_int_type(byte);
  }
  std::streamsize showmanyc() override { return 1; }
};

CAF_TEST(a line without an end is refused as soon as it is too long) {
  auto s = make();
  endless_line source;
  std::size_t refused_at = 0;
  // The source ends by an exception, which the stream takes for its end.
  source.look = [&](std::size_t read) {
    if (refused_at == 0 && !error_output.str().empty()) refused_at = read;
    if (read == 1000) throw std::runtime_error("enough");
  };
  std::istream input(&source);
  try {
    s.run_lines(input, 10);
  } catch (const std::runtime_error&) {
  }
  CAF_CHECK_EQUAL(refused_at, 12u);
}

CAF_TEST(a line that could not be parsed is shown with a caret) {
  std::ostringstream carets;
  session s(answer_absent, {output_format::console, list_footer::shown}, output, error_output, &carets);
  s.run_line("ttl a b", 1);
  CAF_CHECK_EQUAL(carets.str(), "  ttl a b\n        ^\n");
  CAF_CHECK_EQUAL(error_output.str(), "error: invalid_argument: line 1, column 7: expected end of line, found b\n");
}

CAF_TEST(exit ends reading) {
  auto s = make();
  std::istringstream input("get a\nexit\nget b\n");
  s.run_lines(input);
  CAF_CHECK_EQUAL(output.str(), "r-1 not found 12ms\n");
  CAF_CHECK(s.has_ended());
  CAF_CHECK(!s.has_failed());
}

CAF_TEST(help needs no cluster and clearing no answer) {
  auto s = make();
  s.run_line("help exists", 1);
  CAF_CHECK_EQUAL(output.str(),
                  "exists KEY [as of MOMENT]\n  check whether a key exists\n"
                  "    as of MOMENT  read the state at this moment: 5m (ago),\n                  2026-12-22T02:43:00Z, a timestamp, or now\n"
                  "  eexists does the same with ephemeral keys.\n"
                  "  etcd exists does the same with the keys of etcd's clients.\n"
                  "  Example: exists `my-config`\n");
  output.str("");
  s.run_line("clear", 2);
  CAF_CHECK_EQUAL(output.str(), "");
  auto j = make(output_format::json);
  j.run_line("help commit", 1);
  CAF_CHECK_EQUAL(output.str(), R"({"op":"help","status":"found","text":"commit\n  commit the transaction\n","elapsed_ms":0.0})" "\n");
}

CAF_TEST(a watch prints as it goes and the next line follows) {
  auto s = make();
  s.set_watcher([&](const request& asked, const watch_printer& show) {
    kv::key_change change;
    change.key = "a";
    change.value = "1";
    change.revision = 2;
    CAF_CHECK(show({to_answer(asked, changed_answer{change}, std::chrono::steady_clock::now())}));
    CAF_CHECK_EQUAL(output.str(), "r2 set a 1\n");
    return answer{"watch", std::nullopt, watched_answer{1}, std::chrono::milliseconds(12)};
  });
  std::istringstream input("watch a limit 1\nget a\n");
  s.run_lines(input);
  CAF_CHECK_EQUAL(output.str(), "r2 set a 1\n1 event 12ms\nr-1 not found 12ms\n");
  CAF_CHECK(!s.has_failed());
}

CAF_TEST(a watch whose reader is gone ends all without a failure) {
  auto s = make();
  s.set_watcher([](const request&, const watch_printer&) { return answer{"watch", std::nullopt, watched_answer{1, true}, {}}; });
  std::istringstream input("watch a\nget a\n");
  s.run_lines(input);
  CAF_CHECK_EQUAL(output.str(), "");
  CAF_CHECK(s.has_ended());
  CAF_CHECK(!s.has_failed());
}

CAF_TEST(what is abandoned is not answered) {
  session s([](const request& asked) { return to_answer(asked, abandoned{false}, std::chrono::steady_clock::now()); },
            {output_format::console, list_footer::shown}, output, error_output);
  s.run_line("get a", 1);
  CAF_CHECK(s.has_failed());
  CAF_CHECK_EQUAL(error_output.str(), "");
}

CAF_TEST(a transaction with an error in it changes nothing) {
  std::vector<std::string> asked;
  // Knows transactions, and fails on a key named `late`.
  session s(
      [&](const request& what) {
        const auto& statement = std::get<kv::statement>(what);
        asked.push_back(statement.op_name + (statement.key ? " " + *statement.key : ""));
        outcome answered = kv::set_response{.is_set = true, .revision = 0};
        if (statement.op_name == "begin") answered = begun_answer{"t"};
        if (statement.op_name == "commit") answered = kv::commit_response{};
        if (statement.op_name == "rollback") answered = kv::rollback_response{};
        if (statement.key == "late") answered = error{errc::timeout, "late"};
        return to_answer(what, std::move(answered), std::chrono::steady_clock::now());
      },
      {output_format::console, list_footer::shown}, output, error_output, &error_output);
  s.set_policy(error_policy::roll_back);
  std::istringstream input("begin\nset a 1\nset late 1\nset b 1\ncommit\nset c 1\nrollback\nset d 1\nbegin\nset e 1\nset\ncommit\nbegin\nset f 1\ncommit\nbegin\nset g 1\n");
  s.run_lines(input);
  s.end(error_output);
  const std::vector<std::string> expected{"begin", "set a", "set late", "rollback", "set d",  "begin", "set e",
                                          "rollback", "begin", "set f", "commit", "begin", "set g", "rollback"};
  CAF_CHECK(asked == expected);
  CAF_CHECK(s.has_failed());
  const std::string aborted = "error: aborted: the transaction was rolled back, because line 3 had an error; none of its writes is stored\n";
  CAF_CHECK(error_output.str().find(aborted + aborted + aborted) != std::string::npos);
  CAF_CHECK(error_output.str().ends_with("-- the transaction begun in line 16 has no commit: it was rolled back, and nothing of it is stored\n"));
}

// A script can't look at an answer: what follows was written as if the condition held.
CAF_TEST(a transaction changes nothing where a condition does not hold) {
  struct ending {
    std::string commands;
    bool is_committed = false;
  };
  const std::vector<ending> table{
      {"begin\nset seat ben nx\nset bill 100\ncommit\n", false},
      {"begin\nextend gone 60s\ncommit\n", false},
      {"begin\ndelete gone cmprev 3\ncommit\n", false},
      {"begin\ndelete gone\ncommit\n", true},
      {"begin\nget gone\nexists gone\ncommit\n", true},
      {"set seat ben nx\nbegin\nset bill 100\ncommit\n", true},
  };
  for (const auto& row : table) {
    for (const auto policy : {error_policy::roll_back, error_policy::go_on}) {
      std::vector<std::string> asked;
      session s(
          [&](const request& what) {
            const auto& statement = std::get<kv::statement>(what);
            asked.push_back(statement.op_name);
            outcome answered = kv::get_response{};
            if (statement.op_name == "begin") answered = begun_answer{"t"};
            if (statement.op_name == "commit") answered = kv::commit_response{};
            if (statement.op_name == "rollback") answered = kv::rollback_response{};
            if (statement.op_name == "set") answered = kv::set_response{.is_set = statement.key == "bill", .revision = 0};
            if (statement.op_name == "extend") answered = kv::extend_response{};
            if (statement.op_name == "delete") answered = kv::delete_response{};
            return to_answer(what, std::move(answered), std::chrono::steady_clock::now());
          },
          {output_format::console, list_footer::shown}, output, error_output);
      s.set_policy(policy);
      std::istringstream input(row.commands);
      s.run_lines(input);
      s.end(error_output);
      const bool is_kept = row.is_committed || policy == error_policy::go_on;
      CAF_CHECK_EQUAL(asked.back(), is_kept ? "commit" : "rollback");
      CAF_CHECK(!s.has_failed());
      if (!row.is_committed) CAF_CHECK(s.has_refusal());
      error_output.str("");
    }
  }
}

CAF_TEST(requests as json are answered under their ids) {
  auto s = make(output_format::json);
  std::istringstream input(
      "{\"id\":7,\"command\":[\"get\",\"two\\nlines\"]}\n"
      "{\"id\":\"x\",\"command\":[\"get\",\"by\"]}\n"
      "{\"id\":9,\"command\":[\"get\"]}\n"
      "{\"id\":10,\"comm\n"
      "get a\n");
  s.run_lines(input);
  const auto rest = R"(,"status":"not found","revision":-1,"elapsed_ms":12.0})"s + "\n";
  CAF_CHECK_EQUAL(output.str(), R"({"id":7,"op":"get","key":"two\nlines")" + rest + R"({"id":"x","op":"get","key":"by")" + rest +
                                    R"({"op":"get","key":"a")" + rest);
  const auto wrong = R"(,"status":"error","code":"invalid_argument","applied":"no","message":"line )"s;
  CAF_CHECK_EQUAL(error_output.str(), R"({"id":9)" + wrong + R"(3: expected a key, found end of line","elapsed_ms":0.0})" + "\n" +
                                          R"({"id":10)" + wrong + R"(4: invalid JSON at column 15","elapsed_ms":0.0})" + "\n");
  // Likewise where many are under way.
  output.str("");
  std::istringstream more("{\"id\":1,\"command\":[\"get\",\"a\"]}\n{\"id\":2,\"command\":[\"get\",\"b\"]}\n");
  const auto find_nothing = [](const request& asked, const std::function<void(outcome)>& done) {
    if (std::holds_alternative<kv::several_keys_command>(std::get<kv::statement>(asked).what))
      done(several_answer{{{"a", {}}, {"b", {}}}});
    else
      done(kv::get_response{});
  };
  s.run_lines_at_once(more, find_nothing, {});
  CAF_CHECK(output.str().starts_with(R"({"id":1,"op":"get","key":"a")"));
  CAF_CHECK(output.str().find("\n" R"({"id":2,"op":"get","key":"b")") != std::string::npos);
  // Its answer would have no id.
  auto console = make();
  error_output.str("");
  console.run_line("{\"command\":[\"get\",\"a\"]}", 1);
  CAF_CHECK_EQUAL(error_output.str(),
                  "error: invalid_argument: line 1, column 1: a request as JSON is answered as JSON; add --format json\n");
}

CAF_TEST(a no is told apart from an error) {
  auto s = make();
  s.run_line("get a", 1);
  CAF_CHECK(s.has_no());
  CAF_CHECK(!s.has_failed());
  auto t = make();
  t.run_line("get late", 1);
  CAF_CHECK(!t.has_no());
  CAF_CHECK(t.has_failed());
}

CAF_TEST(keys with longer names are remarked on) {
  std::ostringstream asides;
  const auto make_session = [&] {
    return session(
        [](const request& asked) {
          const auto& statement = std::get<kv::statement>(asked);
          outcome what = kv::get_response{};
          if (statement.op_name == "keys") what = names_answer{{{{"a/1", {}, 0, 0, {}}, {"a/b/2", {}, 0, 0, {}}, {"a/b/3", {}, 0, 0, {}}}, false}};
          if (statement.op_name == "get by prefix") what = client::key_list{{{"a/1", "x", 0, 0, {}}}, false};
          return to_answer(asked, std::move(what), std::chrono::steady_clock::now());
        },
        output_style{output_format::console, list_footer::shown}, output, error_output, &asides);
  };
  auto s = make_session();
  s.run_line("get by prefix a", 1);
  CAF_CHECK_EQUAL(asides.str(),
                  "-- get by prefix lists the keys of one bucket, as get by bucket does; 3 keys start with a, which scan by prefix lists and "
                  "delete by prefix deletes\n");
  asides.str("");
  s.run_line("get by prefix a", 2);
  s.run_line("get a", 3);
  CAF_CHECK_EQUAL(asides.str(), "");
  auto alone = make_session();
  alone.set_alone(true);
  alone.run_line("get a/", 1);
  CAF_CHECK_EQUAL(asides.str(),
                  "-- this output includes the revision and the time; kahuna-cli get KEY --raw prints the value alone\n"
                  "-- 3 keys start with a/: scan by prefix lists them\n");
}

CAF_TEST(a line that may be meant otherwise is not run) {
  const auto refusal_of = [&](const std::string& line) {
    error_output.str("");
    make().run_line(line, 1);
    return error_output.str();
  };
  for (const auto* line : {"set k nx ex 30s", "set k xx", "eset k session", "delete by prefix yes", "set nx v", "watch state"})
    CAF_CHECK(refusal_of(line).contains(" may be the option or the "));
  for (const auto* line : {"set k 'nx'", "set k \"\" nx", "set k nx nx", "get yes", "keys limit 5"}) CAF_CHECK_EQUAL(refusal_of(line), "");
  for (const auto* line : {"SET a 1 EX 3600", "extend a 3600", "eextend a 3600", "lock a ex 3600", "relock a 7 3600", "lock a wait 3600", "atomic 'set a 1 ex 3600'"})
    CAF_CHECK(refusal_of(line).ends_with("the time 3600 has no unit, and may mean seconds or milliseconds; write 3600s or 3600ms\n"));
  for (const auto& [line, advice] : {std::pair{"delete a preview"s, "to use it as a key"}, {"delete prefix a/", "write by prefix"}, {"get a as of 5", "before 2000"},
                                     {"set a 1 ex " + std::to_string(unix_now_ms() + 60'000), "Unix time"}, {"extend a " + std::to_string(unix_now_ms() / 1000 | 1), "Unix time"}})
    CAF_CHECK(refusal_of(line).contains(advice));
  for (const std::string clear : {"ex 3600s", "ex 3600ms", "ex 1500", "ex 10000", "ex 3600000", "cmp 3600"}) CAF_CHECK_EQUAL(refusal_of("set a 1 " + clear), "");
}

CAF_TEST(the commands of a transaction that has not begun are not run) {
  for (const std::string begin : {"begin timeout=60", "begn", "BEGIN TRANSACTION", "start transaction", R"({"command":["begin","now"]})", "begin"}) {
    std::vector<std::string> sent;
    session s(
        [&](const request& what) {
          sent.push_back(std::get<kv::statement>(what).op_name);
          return to_answer(what, error{errc::unavailable, "no leader"}, std::chrono::steady_clock::now());
        },
        {output_format::json, list_footer::shown}, output, error_output);
    s.set_policy(error_policy::roll_back);
    std::istringstream input(begin + "\nadd a -5 min 0\nadd b 5\nrollback\nget a\n");
    s.run_lines(input);
    std::erase(sent, "begin");
    CAF_CHECK(sent == std::vector<std::string>{"get"});
    CAF_CHECK(s.has_failed());
  }
}

CAF_TEST(reads as of a moment need no commit) {
  for (const std::string how : {"now", "17s"}) {
    session s(
        [](const request& what) {
          const bool is_begin = std::get<kv::statement>(what).op_name == "begin";
          return to_answer(what, is_begin ? outcome(begun_answer{"t"}) : outcome(kv::get_response{}), std::chrono::steady_clock::now());
        },
        {output_format::console, list_footer::shown}, output, error_output, &error_output);
    s.set_policy(error_policy::roll_back);
    std::istringstream input("begin as of " + how + "\nget a\n");
    s.run_lines(input);
    s.end(error_output);
    CAF_CHECK(!s.has_failed());
    CAF_CHECK_EQUAL(error_output.str(), "");
    std::istringstream more("begin\nget a\n");
    s.run_lines(more);
    s.end(error_output);
    CAF_CHECK(s.has_failed());
    error_output.str("");
  }
}

CAF_TEST(the first error can be the end) {
  auto s = make();
  s.set_policy(error_policy::stop);
  std::istringstream input("get a\nget late\nget b\n");
  s.run_lines(input);
  CAF_CHECK_EQUAL(output.str(), "r-1 not found 12ms\n");
  CAF_CHECK(s.has_ended());
}

CAF_TEST(many keys are deleted where somebody says yes) {
  std::vector<std::string> asked;
  session s(
      [&](const request& what) {
        const auto& statement = std::get<kv::statement>(what);
        asked.push_back(statement.op_name);
        return to_answer(what, statement.op_name == "count" ? outcome(count_answer{3}) : delete_many_answer{3}, std::chrono::steady_clock::now());
      },
      {output_format::console, list_footer::shown}, output, error_output);
  s.run_line("delete by prefix a/", 1);
  CAF_CHECK_EQUAL(error_output.str(), "error: invalid_argument: this deletes all keys that start with a/; write yes at the end of the command to do it\n");
  CAF_CHECK(asked.empty());
  std::string question;
  bool is_meant = false;
  s.set_confirmation([&](const std::string& text) {
    question = text;
    return is_meant;
  });
  s.run_line("delete by prefix a/", 2);
  CAF_CHECK_EQUAL(question, "delete 3 keys that start with a/? [y/N] ");
  CAF_CHECK(asked == std::vector<std::string>{"count"});
  is_meant = true;
  s.run_line("delete by prefix a/", 3);
  CAF_CHECK_EQUAL(asked.back(), "delete by prefix");
  s.run_line("delete all keys", 4);
  CAF_CHECK_EQUAL(question, "delete 3 keys? [y/N] ");
}

CAF_TEST(each command of a batch whose outcome is unknown says so and none is repeated) {
  std::size_t sent = 0;
  auto s = make();
  std::istringstream input("add a 1\nadd b 1\n# nothing\nadd c 1\nadd a 1\n");
  s.run_lines_at_once(input, [&](const request& what, const std::function<void(outcome)>& done) {
    const auto* batch = command_of<kv::atomic_command>(what);
    sent += batch != nullptr ? batch->operations.size() : 1;
    done(error{errc::timeout, "late"});
  }, {});
  CAF_CHECK_EQUAL(sent, 4u);
  CAF_CHECK_EQUAL(std::ranges::count(error_output.str(), '\n'), 4);
  CAF_CHECK(s.has_failed());
}

CAF_TEST(files are read as people save them) {
  auto s = make();
  std::istringstream marked("\xef\xbb\xbfget a\r\nget b\r\n");
  s.run_lines(marked);
  CAF_CHECK_EQUAL(output.str(), "r-1 not found 12ms\nr-1 not found 12ms\n");
  CAF_CHECK(!s.has_failed());
  std::istringstream wide("\xff\xfeg\0e\0t\0 \0a\0\r\0\n\0"s);
  s.run_lines(wide);
  CAF_CHECK_EQUAL(output.str(), "r-1 not found 12ms\nr-1 not found 12ms\nr-1 not found 12ms\n");
  CAF_CHECK(!s.has_failed());
  std::istringstream unmarked("g\0e\0t\0 \0a\0\n\0g\0"s);
  s.run_lines(unmarked);
  CAF_CHECK_EQUAL(error_output.str(),
                  "error: invalid_argument: nothing was run from line 1 on: the input has NUL bytes, so it is not UTF-8 text; "
                  "save it as UTF-8, or as UTF-16 with a byte-order mark\n");
  CAF_CHECK(s.has_failed());
}

CAF_TEST(commands with only carriage returns between them are refused) {
  for (const auto* text : {"get a\rget b\r", "# note\rget a", "eval RETURN 1 # one\rget a\r"}) {
    error_output.str("");
    auto s = make();
    std::istringstream input(text);
    s.run_lines(input);
    CAF_CHECK(error_output.str().contains("nothing was run from line 1 on: the input has a carriage return (CR) as a line end"));
    CAF_CHECK(s.has_failed());
  }
  CAF_CHECK_EQUAL(output.str(), "");
}

CAF_TEST(a line of broken UTF 16 is not run) {
  auto s = make();
  std::istringstream input("\xff\xfeg\0e\0t\0 \0a\0\n\0g\0e\0t\0 \0a\0b"s);
  s.run_lines(input);
  CAF_CHECK_EQUAL(output.str(), "r-1 not found 12ms\n");
  CAF_CHECK(error_output.str().contains("nothing was run from line 2 on: the input has half a character of UTF-16"));
  CAF_CHECK(s.has_failed());
}

CAF_TEST(the file of a script must be text with line feeds) {
  const auto read = [](const std::string& bytes) {
    auto asked = std::get<request>(parse_input("run -"));
    std::istringstream input(bytes);
    const auto wrong = read_script_file(asked, &input);
    return wrong ? wrong->message : command_of<kv::script_command>(asked)->script.text.str();
  };
  CAF_CHECK_EQUAL(read("\xff\xfe#\0\r\0\n\0x\0"s), "#\r\nx");
  CAF_CHECK(read("SET a 1 # one\rSET b 2\r").starts_with("standard input has a carriage return (CR) as a line end"));
  CAF_CHECK(read("\xff\xfe#\0x"s).starts_with("standard input has half a character of UTF-16"));
  for (const auto& bytes : {"#\0x\0"s, "SET a 'Z\xfcrich'"s})
    CAF_CHECK_EQUAL(read(bytes), "standard input is not UTF-8 text; save it as UTF-8");
}

CAF_TEST(an input without a command is remarked) {
  std::ostringstream asides;
  const std::string remark = "-- the input has no command; nothing was done\n";
  for (const auto& [text, expected] : {std::pair(""s, remark), {"# a remark\n\n", remark}, {"get a\n", ""}, {"exit\n", ""}, {"set\n", ""}}) {
    asides.str("");
    session s(answer_absent, {output_format::console, list_footer::shown}, output, error_output, &asides);
    std::istringstream input(text);
    s.run_lines(input);
    CAF_CHECK_EQUAL(asides.str().substr(0, remark.size()) == remark, !expected.empty());
    CAF_CHECK_EQUAL(s.has_failed(), text == "set\n");
  }
}

CAF_TEST(an undo without consent fails) {
  std::ostringstream asides;
  const auto plan = std::make_shared<change_plan>();
  plan->differences.add({.present = kv::listed_key{.key = "a", .value = "1", .revision = 0}});
  session s([&](const request& asked) { return to_answer(asked, undo_answer{plan}, std::chrono::steady_clock::now()); },
            {output_format::console, list_footer::shown}, output, error_output, &asides);
  s.run_line("undo a as of 1s yes", 1);
  s.run_line("undo a as of 1s preview", 2);
  CAF_CHECK_EQUAL(asides.str(), "");
  CAF_CHECK(!s.has_failed());
  s.run_line("undo a as of 1s", 3);
  CAF_CHECK(asides.str().starts_with("-- nothing was changed; write yes at the end to do it, or preview"));
  CAF_CHECK(s.has_failed());
}

CAF_TEST(what ends with a command that is alone is remarked where it began) {
  const std::string remark = "-- the session ended with this command; to keep a key or lock, give ex TIME, or use an interactive shell\n";
  kv::attach_response attached;
  attached.is_set = true;
  struct ending {
    std::string line;
    outcome what;
    std::string expected;
  };
  const std::vector<ending> table{
      {"lock a", locked_answer{timestamp{7}, nullptr, false}, remark},
      {"lock a ex 60s", locked_answer{timestamp{7}, nullptr, true}, ""},
      {"lock a wait 1s", busy_answer{}, ""},
      {"set a 1 session", attached, remark},
      {"set a 1 nx session", kv::attach_response{}, ""},
  };
  for (const auto& row : table) {
    for (const bool is_alone : {true, false}) {
      std::ostringstream asides;
      session s([&](const request& asked) { return to_answer(asked, row.what, std::chrono::steady_clock::now()); },
                {output_format::console, list_footer::shown}, output, error_output, &asides);
      if (is_alone) s.set_alone();
      s.run_line(row.line, 1);
      CAF_CHECK_EQUAL(asides.str(), is_alone ? row.expected : "");
    }
  }
}

CAF_TEST(an output that takes no more ends the session) {
  auto s = make();
  output.setstate(std::ios::badbit);
  std::istringstream input("get a\nget b\n");
  s.run_lines(input);
  CAF_CHECK_EQUAL(input.tellg(), 0);
  s.run_line("get a", 1);
  CAF_CHECK(s.has_failed());
}

CAF_TEST(all of the input is read up to a bound) {
  const std::string bytes(200'000, 'x');
  std::istringstream fits(bytes);
  const auto whole = read_all(fits, 200'000);
  CAF_REQUIRE(whole.has_value());
  CAF_CHECK(*whole == bytes);
  std::istringstream larger(bytes);
  const auto refused = read_all(larger, 199'999);
  CAF_REQUIRE(!refused.has_value());
  CAF_CHECK(refused.error().code == errc::invalid_argument);
  std::istringstream empty;
  const auto nothing = read_all(empty, 0);
  CAF_REQUIRE(nothing.has_value());
  CAF_CHECK_EQUAL(*nothing, "");
}

CAF_TEST_FIXTURE_SCOPE_END()
