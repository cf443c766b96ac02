// A snapshot crosses a simulated link, on which times are exact (ChunkWindow).
#include <deque>

#include "catalogue_fixture.hpp"
#include "raft/chunk_window.hpp"

namespace raftcs::raft::TEST_FILE {
namespace {

class SnapshotLink : public Catalogue {
 protected:
  // Returns the number of round trips until node 3 has the snapshot.
  int64_t transfer(uint64_t megabytes, int64_t mbit, int64_t round_trip_ms) {
    mbit_ = mbit;
    one_way_ns_ = round_trip_ms * kNsPerMs / 2;
    options_.snapshot_chunk_bytes = zeros_.size();
    Options options = options_;
    options.id = NodeId(3);
    Node receiver(options, {}, now_);
    meta_.size = megabytes * 1'000'000;
    carry_out(lead_beside_one_that_needs(meta_));
    const Mono start = now_;
    while (receiver.commit_index() < meta_.index && now_ - start < 100 * kSecond) {
      now_ = now_ + kNsPerMs;
      run_receiver(receiver);
      for (; !answers_.empty() && answers_.front().first <= now_; answers_.pop_front())
        node_->receive(std::move(answers_.front().second), now_);
      node_->tick(now_);
      carry_out(get(2, 2, ack(2)));
    }
    EXPECT_EQ(receiver.commit_index(), meta_.index);
    return (now_ - start) / (2 * one_way_ns_);
  }

  DurationNs write_ns_ = kNsPerMs;
  int lost_chunk_ = 0;
  DurationNs longest_queue_ns_ = 0;  // that a heartbeat or a command would wait for the link
  uint64_t sent_bytes_ = 0, most_unwritten_bytes_ = 0;

 private:
  void carry_out(Effects effects) {
    for (;; effects = flush()) {
      for (const Outgoing& each : effects.messages)
        if (std::holds_alternative<SnapshotChunk>(each.message.body)) send(each.message);
      if (effects.read_chunks.empty()) return;
      const Effects::ReadChunk& read = effects.read_chunks.front();
      const uint64_t bytes = std::min(read.size_max, meta_.size - read.offset);
      node_->snapshot_chunk_read(read.peer, read.index, read.offset, zeros_.slice(0, bytes),
                                 read.offset + bytes == meta_.size, now_);
    }
  }

  void send(const Message& message) {
    const uint64_t bytes = std::get<SnapshotChunk>(message.body).data.size();
    sent_bytes_ += bytes;
    most_unwritten_bytes_ = std::max(most_unwritten_bytes_, sent_bytes_ - written_bytes_);
    free_at_ = std::max(free_at_, now_) + static_cast<int64_t>(bytes) * 8000 / mbit_;
    longest_queue_ns_ = std::max(longest_queue_ns_, free_at_ - now_);
    if (--lost_chunk_ != 0) chunks_.emplace_back(free_at_ + one_way_ns_, message);
  }

  void run_receiver(Node& receiver) {
    if (written_at_ <= now_) {
      written_at_ = Mono::never();
      written_bytes_ += writing_.data.size();
      receiver.snapshot_chunk_written(NodeId(1), meta_, written_bytes_, writing_.last, now_);
      take_effects(receiver);
    }
    for (; !chunks_.empty() && chunks_.front().first <= now_; chunks_.pop_front()) {
      receiver.receive(std::move(chunks_.front().second), now_);
      take_effects(receiver);
    }
  }

  void take_effects(Node& receiver) {
    const Effects effects = receiver.take_effects(now_);
    for (const Outgoing& each : effects.messages)
      answers_.emplace_back(now_ + one_way_ns_, each.message);
    for (const Effects::WriteChunk& write : effects.write_chunks) {
      EXPECT_TRUE(written_at_ == Mono::never());
      EXPECT_EQ(write.chunk.offset, written_bytes_);
      writing_ = write.chunk;
      written_at_ = now_ + write_ns_;
    }
  }

  const Bytes zeros_ = Bytes::copy(std::string(Options().snapshot_chunk_bytes, '\0'));
  SnapshotMeta meta_ = snapshot_meta(2, 2);
  int64_t mbit_ = 0;
  DurationNs one_way_ns_ = 0;
  Mono free_at_, written_at_ = Mono::never();
  std::deque<std::pair<Mono, Message>> chunks_, answers_;
  SnapshotChunk writing_;
  uint64_t written_bytes_ = 0;
};

TEST_F(SnapshotLink, FillsALongLink) {
  EXPECT_EQ(transfer(50, 100, 80), 54);  // the bytes alone take 50
  EXPECT_EQ(sent_bytes_, 50'000'000U);
  EXPECT_LT(longest_queue_ns_, options_.election_timeout_ns / 3);
}

TEST_F(SnapshotLink, GrowsIfARoundTripTakesMostOfAnElectionTimeout) {
  EXPECT_EQ(transfer(50, 100, 300), 24);  // the bytes alone take 13
}

TEST_F(SnapshotLink, GrowsIfARoundTripExceedsTheElectionTimeout) {
  EXPECT_EQ(transfer(50, 100, 700), 19);
}

TEST_F(SnapshotLink, LeavesRoomForHeartbeatsOnAThinLink) {
  EXPECT_EQ(transfer(2, 2, 80), 101);  // the bytes alone take 100
  EXPECT_LT(longest_queue_ns_, options_.election_timeout_ns);
}

TEST_F(SnapshotLink, BoundsTheBytesInFlight) {
  transfer(200, 10'000, 80);
  EXPECT_EQ(sent_bytes_, 200'000'000U);
  EXPECT_LE(most_unwritten_bytes_, ChunkWindow::kBytesMax);
}

TEST_F(SnapshotLink, ASlowDiskLosesNoChunk) {
  write_ns_ = 30 * kNsPerMs;
  transfer(20, 1000, 80);
  EXPECT_EQ(sent_bytes_, 20'000'000U);
}

TEST_F(SnapshotLink, RegainsItsSpeedAfterALostChunk) {
  lost_chunk_ = 50;
  EXPECT_EQ(transfer(50, 100, 80), 67);
}

}  // namespace
}  // namespace raftcs::raft::TEST_FILE
