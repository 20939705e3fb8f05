#include "rhea/ft/wire/messages.h"

namespace rhea::ft {

using std::chrono::nanoseconds, std::chrono::seconds, std::chrono::system_clock;

Member to_member(const torchft::QuorumMember& message) {
  return {.replica_id = message.replica_id(),
          .address = message.address(),
          .store_address = message.store_address(),
          .step = message.step(),
          .ranks = static_cast<std::int64_t>(message.world_size()),
          .shrink_only = message.shrink_only(),
          .commit_failures = message.commit_failures(),
          .settings = message.data(),
          .message = message.SerializeAsString()};
}

void write(const Member& member, torchft::QuorumMember& message) {
  if (!message.ParseFromString(member.message)) {  // also what a later version of torchft has added
    message.Clear();
  }
  message.set_replica_id(member.replica_id);
  message.set_address(member.address);
  message.set_store_address(member.store_address);
  message.set_step(member.step);
  message.set_world_size(static_cast<std::uint64_t>(member.ranks));
  message.set_shrink_only(member.shrink_only);
  message.set_commit_failures(member.commit_failures);
  message.set_data(member.settings);
}

Quorum to_quorum(const torchft::Quorum& message) {
  Quorum quorum{
      .id = message.quorum_id(),
      .created = system_clock::time_point(seconds(message.created().seconds()) + nanoseconds(message.created().nanos()))};
  for (const torchft::QuorumMember& member : message.participants()) {
    quorum.members.push_back(to_member(member));
  }
  return quorum;
}

void write(const Quorum& quorum, torchft::Quorum& message) {
  message.set_quorum_id(quorum.id);
  for (const Member& member : quorum.members) {
    write(member, *message.add_participants());
  }
  const auto created = quorum.created.time_since_epoch();
  message.mutable_created()->set_seconds(std::chrono::duration_cast<seconds>(created).count());
  message.mutable_created()->set_nanos(static_cast<int>(nanoseconds(created % seconds(1)).count()));
}

}  // namespace rhea::ft
