#include "ports/exchange.hpp"

namespace kahuna::ports {

exchange::~exchange() { asked_.head.wipe("Authorization"); }

void exchange::answer_in_parts(int status, fields head, std::vector<std::string> body) {
  std::string whole;
  for (auto& part : body) whole += std::exchange(part, {});
  answer(status, std::move(head), std::move(whole));
}

}  // namespace kahuna::ports
