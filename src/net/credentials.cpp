// credentials.cpp: see credentials.hpp.
#include "net/credentials.hpp"

#include <zmq.h>

#include <string_view>

#include "net/context.hpp"

namespace raftcs::net {
namespace {

using Text = char[CurveKey::kChars + 1];

Result<KeyPair> pair_of(const Text& public_key, std::string_view secret_key) {
  KeyPair pair;
  if (CurveKey::parse(public_key, &pair.public_key) &&
      CurveKey::parse(secret_key, &pair.secret_key))
    return pair;
  return {RAFTCS_ERR_INTERNAL, "ZeroMQ generated invalid keys"};
}

Status no_curve() {
  return {RAFTCS_ERR_UNSUPPORTED,
          "this ZeroMQ library was built without CURVE: " + zmq_error_text()};
}

}  // namespace

bool Credentials::operator==(const Credentials& other) const {
  const bool has_same_files =
      files && other.files ? files->names() == other.files->names() : files == other.files;
  return own == other.own && servers == other.servers && allows_keyless == other.allows_keyless &&
         has_same_files;
}

Result<KeyPair> make_key_pair() {
  Text public_key, secret_key;
  if (zmq_curve_keypair(public_key, secret_key) != 0) return no_curve();
  return pair_of(public_key, secret_key);
}

Result<KeyPair> key_pair_of(const CurveKey& secret_key) {
  Text public_key;
  if (zmq_curve_public(public_key, secret_key.text().c_str()) != 0) return no_curve();
  return pair_of(public_key, secret_key.text());
}

}  // namespace raftcs::net
