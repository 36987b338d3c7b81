// What a drill may break at a host, whoever leads the group: each fault has an end of its own
// there.
#include "core/model/faults.h"

#include <gtest/gtest.h>

namespace fettle::core {
namespace faults_test {

using std::chrono::hours;
using std::chrono::minutes;

FaultOrder order_for(Fault fault, const std::string& host = "10.0.0.11") {
  return {.fault = fault,
          .unit = "chat-a.service",
          .address = {host, 8000},
          .model = "llama",
          .lasts = minutes(1)};
}

TEST(Faults, AreRefusedWhereTheyWouldCutOffTheHostOrNeverEnd) {
  EXPECT_EQ(why_not_order(order_for(Fault::Drop)), "");
  FaultOrder order = order_for(Fault::Drop);
  order.address.port = 22;
  EXPECT_NE(why_not_order(order), "");
  order = order_for(Fault::Stop);
  order.lasts = hours(1);
  EXPECT_EQ(why_not_order(order), "");
  order.lasts += minutes(1);
  EXPECT_NE(why_not_order(order), "");
  order.lasts = {};
  EXPECT_NE(why_not_order(order), "");
}

TEST(Faults, AreWhatTheHostsListAllows) {
  const AllowList units{{"units", {"chat-*.service"}}};
  EXPECT_EQ(why_not_fault(units, Fault::Kill, "chat-a.service"), "");
  EXPECT_NE(why_not_fault(units, Fault::Kill, "sshd.service"), "");
  EXPECT_NE(why_not_fault(units, Fault::Kill, ""), "");
  EXPECT_NE(why_not_fault(units, Fault::Kill, "container/chat-a.service"), "");
  EXPECT_EQ(why_not_fault({{"containers", {"chat-*"}}}, Fault::Kill, "container/chat-a"), "");
  EXPECT_NE(why_not_fault(units, Fault::Drop, "chat-a.service"), "");
}

}  // namespace faults_test
}  // namespace fettle::core
