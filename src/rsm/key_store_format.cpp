// key_store_format.cpp: see key_store_format.hpp.
#include "rsm/key_store_format.hpp"

#include <algorithm>
#include <utility>

#include "rsm/evicted_reply.hpp"

namespace raftcs::rsm {
namespace {

LogTime read_key_time(ChunkReader* in) {
  const LogTime time{static_cast<int64_t>(in->u64())};
  if (time < LogTime()) in->fail("the time of an idempotency key is invalid");
  return time;
}

KeyQueue read_key_queue(ChunkReader* in, const SnapshotHead& head) {
  KeyQueue queue;
  for (uint64_t left = in->varint(); left > 0 && in->ok(); --left) {
    KeyRecord record{.hash = in->uuid().bytes,
                     .time = read_key_time(in),
                     .fingerprint = in->u64(),
                     .index = Index(in->varint())};
    const uint64_t app_code = in->varint();
    const Bytes reply = in->blob();
    record.app_code = static_cast<int32_t>(app_code);
    record.reply = reply.view();
    if (app_code > UINT32_MAX || !is_stored_app_code(record.app_code) ||
        record.index > head.applied || queue.find(record.hash))
      in->fail("an idempotency key is invalid");
    if (in->ok()) queue.push_back(record);
  }
  if (queue.empty()) in->fail("a queue of idempotency keys is empty");
  return queue;
}

}  // namespace

bool write_key_store(const NamesView& names, ChunkWriter* out) {
  ByteWriter piece;
  piece.varint(names.open.size());
  for (const auto& [number, open] : names.open) {
    piece.varint(number);
    piece.u64(open.same);
    piece.u64(static_cast<uint64_t>(open.until.ns));
    piece.varint(open.index.value);
    piece.text(*open.key);
  }
  piece.varint(names.stored.size());
  for (const auto& [service, keys] : names.stored) {
    piece.varint(service.value);
    piece.varint(keys.keep_ms);
    piece.varint(keys.queues.size());
    for (const auto& [lifetime, records] : keys.queues) {
      piece.varint(lifetime.keep_ms);
      piece.u64(static_cast<uint64_t>(lifetime.ends_by.ns));
      piece.varint(records.count);
      out->add(std::exchange(piece, ByteWriter()));
      for (const KeyBlock& block : records.blocks) {
        const size_t expired = records.begin - std::min(records.begin, block.offset);
        if (!out->raw(block.bytes->data() + expired, block.bytes->size() - expired)) return false;
      }
    }
  }
  return out->add(piece);
}

void read_key_store(ChunkReader* in, const SnapshotHead& head, uint64_t next_number, Names* names) {
  names->use_store({});
  for (uint64_t left = in->varint(); left > 0 && in->ok(); --left) {
    const uint64_t number = in->varint();
    NamedReply open;
    open.state = NamedReply::State::waiting;
    open.same = in->u64();
    open.until = read_key_time(in);
    open.index = Index(in->varint());
    open.key = std::make_shared<const std::string>(in->blob().str());
    if (number == 0 || number >= next_number || names->is_open(number) ||
        names->find(*open.key) != 0)
      return in->fail("an idempotency key is invalid");
    names->add_open(number, std::move(open));
  }
  ServiceNum previous;
  for (uint64_t left = in->varint(); left > 0 && in->ok(); --left) {
    const ServiceNum service(in->varint());
    if (service <= std::exchange(previous, service))
      in->fail("its idempotency keys are not in order");
    ServiceKeys<KeyQueue> keys{.keep_ms = in->varint()};
    for (uint64_t queues = in->varint(); queues > 0 && in->ok(); --queues) {
      const KeyLifetime lifetime{.keep_ms = in->varint(), .ends_by = read_key_time(in)};
      keys.queues.emplace_back(lifetime, read_key_queue(in, head));
    }
    if (in->ok()) names->store.restore(service, std::move(keys));
  }
}

}  // namespace raftcs::rsm
