// Requests to the leader of partition 0 to change members, users and rights. Each is repeated until the leader answers or the
// time is up; repetitions do no harm.
//
// `unavailable` and `unauthenticated` mean that no attempt has changed anything.
//
// Pure; owned by the client actor, which sends the requests. Calls each `done` once, after removing its request.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <variant>
#include <vector>

#include "client/internal/client_core.hpp"
#include "core/base/errc.hpp"
#include "core/base/time.hpp"
#include "messages/access_messages.hpp"
#include "messages/client_protocol.hpp"

namespace kahuna::client {

class change_requests {
 public:
  using request = std::variant<messages::membership_request, messages::access_request>;
  using answered = std::function<void(result<messages::access_reply>)>;  // empty for changes of members

  bool is_empty() const { return changes_.empty(); }
  void add(request asked, instant deadline, answered done);

  // Asks again if the node does not lead. Ignores replies to unknown requests. A refusal says nothing about earlier attempts: a
  // former leader may have taken the change, and answers only once all nodes apply it.
  void reply_came(node_slot slot, std::uint64_t token, result<messages::access_reply> reply, instant now);
  void node_lost(node_slot slot);

  void end_late(instant now);
  void end_all();
  // Ends all requests with this error: every node refuses the user.
  void refuse_all(const error& why);

  std::vector<request> take_due(node_slot slot, instant now);

 private:
  struct change {
    request asked;
    instant deadline;
    instant sent_at{};                      // instant{}: not sent yet
    std::map<node_slot, std::uint32_t> at;  // how many answers each node still owes
    bool is_outcome_unknown = false;        // an attempt has ended without an outcome
    std::optional<error> refusal;           // once set, the request is not sent again, but answers still due are awaited
    answered done;
  };

  template <class Wanted>
  std::vector<change> extract(Wanted wanted);
  static bool may_be_taken(const change& one);
  static bool is_refused(const change& one);
  static void refuse(const change& one, const error& why);
  static void end(std::vector<change> late);

  std::vector<change> changes_;
};

}  // namespace kahuna::client
