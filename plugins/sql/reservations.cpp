// reservations.cpp: see reservations.hpp.
#include "reservations.hpp"

#include <cstring>
#include <utility>

#include "packing.hpp"

namespace sql {
namespace {

constexpr char kReservedFile[] = "reserved-ids";
constexpr size_t kReservationsMax = 2'048;
constexpr size_t kOwnerBytes = 16;  // in the file, the session follows unless it is 0

}  // namespace

Reservations::Reservations(raftcs_sm::Files files) {
  const auto file = files.find(kReservedFile);
  if (!file || file->size() == 0) return;
  const std::string bytes = file->read(0, file->size());
  for (Unpacker in(bytes); !in.at_end();) {
    Reservation& range = all_.emplace_back();
    const std::string_view owner = in.next().bytes;
    range.owner = owner.substr(0, kOwnerBytes);
    if (owner.size() == kOwnerBytes + sizeof range.session)
      std::memcpy(&range.session, &owner[kOwnerBytes], sizeof range.session);
    range.table = in.next().bytes;
    for (int64_t* field : {&range.first, &range.last, &range.last_change, &range.until_ns})
      *field = in.next().integer;
  }
}

void Reservations::add(Reservation range) {
  if (all_.size() == kReservationsMax) all_.erase(all_.begin());
  all_.push_back(std::move(range));
  is_stored_ = false;
}

void Reservations::release(std::string_view owner) {
  for (Reservation& range : all_) {
    if (range.owner != owner) continue;
    range.until_ns = 0;
    is_stored_ = false;
  }
}

void Reservations::release_all_of(uint64_t session) {
  for (Reservation& range : all_) {
    if (range.session != session) continue;
    range.until_ns = 0;
    is_stored_ = false;
  }
}

void Reservations::expire(int64_t now_ns) {
  if (std::erase_if(all_, [&](const Reservation& range) { return range.until_ns <= now_ns; }) > 0)
    is_stored_ = false;
}

void Reservations::store(raftcs_sm::Files files) {
  if (std::exchange(is_stored_, true)) return;
  Packer out;
  for (const Reservation& range : all_) {
    std::string owner = range.owner;
    if (range.session != 0)
      owner.append(reinterpret_cast<const char*>(&range.session), sizeof range.session);
    out.blob(owner);
    out.text(range.table);
    for (const int64_t field : {range.first, range.last, range.last_change, range.until_ns})
      out.integer(field);
  }
  raftcs_sm::File file = files.open(kReservedFile);
  if (out.size() > 0) file.write(0, out.str());
  file.truncate(out.size());
}

}  // namespace sql
