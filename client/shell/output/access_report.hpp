// Formats answers about users, roles and rights. Pure.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "client/shell/language/access_language.hpp"
#include "core/access/access_record.hpp"
#include "core/access/secret_uses.hpp"
#include "core/base/errc.hpp"
#include "messages/json/bytes.hpp"

namespace kahuna::shell {

struct access_answer {
  access_order order;
  access::access_record record{};            // non-administrators see only themselves and their roles
  std::vector<std::string> not_reached{};    // nodes that do not apply the change yet
  std::string secret{};                      // drawn for the user; shown only once
  std::string self{};                        // the asking user, for whoami; "": anonymous
  bool was_there = false;                    // the user or role to add existed
  std::optional<access::use_report> uses{};  // missing: unknown
};

// Selects the answer to the order; invalid_argument: there is no such user or role.
result<access_answer> answer_to(const access_order& order, access::access_record record, std::vector<std::string> not_reached,
                                const std::string& self);

// Warns of a likely mistake in the order, or that the user can still log in without the revoked certificates. Empty: none.
std::string warning_of(const access_answer& a);

// Returns the rights left after a revocation, which also removes narrower rights. Empty for other changes.
std::string rights_left(const access_answer& a);

// Says when the shown user's secrets were last used, in whole lines. They are remarks, because scripts read the released table.
std::string use_lines(const access_answer& a);

// Warns on an open cluster, if the answer adds a user or gives rights, that strangers can do the same, and that such changes
// stay when the cluster is secured. Else empty.
std::string openness_warning_of(const access_answer& a);

// Returns all lines except the last, access_closing(), which also shows the time.
std::string access_table(const access_answer& a, bool is_coloured);
std::string access_closing(const access_answer& a);

// Returns advice on an error; "": its message is enough, or it does not concern rights.
std::string_view advice_for(errc code);

// Appends the answer's fields.
void put_access(json::value& object, const access_answer& a);

}  // namespace kahuna::shell
