#define CAF_SUITE frame_senders
#include "caf/test/unit_test.hpp"

#include <array>
#include <map>
#include <string>

#include "messages/frame_table.hpp"

using namespace kahuna::messages;

namespace {

constexpr std::array senders{
    std::pair{frame_sender::newcomer, "newcomer"},
    std::pair{frame_sender::judged_node, "judged node"},
    std::pair{frame_sender::client, "client"},
    std::pair{frame_sender::node, "node"},
    std::pair{frame_sender::greeted_node, "greeted node"},
    std::pair{frame_sender::node_of_client, "node of client"},
    std::pair{frame_sender::node_of_node, "node of node"},
};

// By the numbers on the wire. No other number is a frame.
const std::map<int, std::string> expected{
    {1, "newcomer"},
    {2, "greeted node"},
    {3, "greeted node"},
    {4, "client, node"},
    {5, "node of client, node of node"},
    {6, "newcomer"},
    {7, "greeted node"},
    {8, "newcomer"},
    {9, "greeted node"},
    {10, "client"},
    {11, "node of client"},
    {12, "node, node of client"},
    {13, "client"},
    {14, "node of client, node of node"},
    {15, "client"},
    {16, "client"},
    {17, "node of client, node of node"},
    {18, "node, node of client"},
    {19, "client"},
    {20, "node"},
    {21, "node"},
    {22, "node"},
    {23, "node"},
    {24, "node"},
    {25, "node"},
    {26, "client"},
    {27, "node of client, node of node"},
    {28, "node"},
    {29, "judged node, node, greeted node"},
    {30, "node"},
    {31, "node of node"},
    {32, "newcomer"},
    {33, "client, node"},
};

// Rights for the frames of clients. "by content": each operation and command in it is checked.
const std::map<int, std::string> needed_by_client{
    {4, "to be logged in"}, {10, "by content"}, {13, "observe"},    {15, "operate"},
    {16, "by content"},     {19, "operate"},    {26, "by content"}, {33, "by content"},
};

}  // namespace

CAF_TEST(each kind of frame comes from these peers and no others) {
  for (int number = 0; number < 256; ++number) {
    const auto kind = static_cast<frame_kind>(number);
    std::string allowed;
    for (const auto& [sender, name] : senders)
      if (may_send(sender, kind)) allowed += (allowed.empty() ? "" : ", ") + std::string(name);
    const auto row = expected.find(number);
    if (allowed != (row == expected.end() ? "" : row->second)) CAF_ERROR("kind " << number << " may come from: " << allowed);
    CAF_CHECK_EQUAL(senders_of(kind).is_empty(), row == expected.end());
  }
}

CAF_TEST(each frame of a client needs a right or is judged by what is in it) {
  for (int number = 0; number < 256; ++number) {
    const auto kind = static_cast<frame_kind>(number);
    const auto row = needed_by_client.find(number);
    if (may_send(frame_sender::client, kind) != (row != needed_by_client.end()))
      CAF_ERROR("kind " << number << " has no row, or one too many");
    const auto needed = right_for(kind);
    if (row == needed_by_client.end() || row->second == "by content" || row->second == "to be logged in")
      CAF_CHECK(!needed);
    else
      CAF_CHECK(needed && kahuna::access::text_of(*needed) == row->second);
  }
}
