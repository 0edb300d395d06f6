// Guesses the meaning of an unknown command: a typing error, or a word of etcd, Redis, Consul or psql. Pure.
#pragma once

#include <string>
#include <string_view>

namespace kahuna::shell {

// Returns "; did you mean get?" or a longer hint; empty if nothing is similar.
std::string guess_for(std::string_view word);

// The same for the word after `user` and `role`, in lower case.
std::string_view guess_for_verb(std::string_view word);

}  // namespace kahuna::shell
