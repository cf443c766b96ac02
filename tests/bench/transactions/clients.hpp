// Asynchronous clients of the three systems, behind one interface. Each decodes every field of a
// reply.
#pragma once

#include <arpa/inet.h>
#include <libpq-fe.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/epoll.h>
#include <unistd.h>

#include <deque>
#include <msgpack.hpp>
#include <raftcs.hpp>
#include <set>

using Int = int64_t;
using Ints = std::vector<Int>;
constexpr int kSlots = 64, kPollMs = 100;

struct Call {
  std::string method;
  bool writes = false;
  Ints numbers{};
  std::vector<Ints> lists{};  // the arguments after the numbers
};

struct Reply {
  Ints numbers;
  size_t text_bytes = 0;
};

inline void require(bool holds, std::string_view otherwise) {
  if (!holds) throw std::runtime_error(std::string(otherwise));
}

class Client {
 public:
  virtual ~Client() = default;
  virtual void send(int slot, const Call& call) = 0;  // a slot has one call at a time
  virtual void poll() = 0;                            // waits for replies, at most kPollMs
  std::function<void(int slot, const Reply&)> on_reply;

 protected:
  using Packer = msgpack::packer<msgpack::sbuffer>;

  static void pack_arguments(Packer& out, const Call& call) {
    for (const Int number : call.numbers) out.pack(number);
    for (const Ints& list : call.lists) out.pack(list);
  }
  Reply& empty_reply() { return reply_.numbers.clear(), reply_.text_bytes = 0, reply_; }
  const Reply& unpack(std::string_view bytes, size_t at = 0) {
    Collector collector{{}, empty_reply()};
    require(msgpack::parse(bytes.data(), bytes.size(), at, collector), "a malformed reply");
    return reply_;
  }

 private:
  struct Collector : msgpack::null_visitor {
    Reply& reply;
    bool is_key = false;
    bool start_map_key() { return is_key = true; }
    bool end_map_key() { return is_key = false, true; }
    bool visit_positive_integer(uint64_t number) {
      return visit_negative_integer(static_cast<Int>(number));
    }
    bool visit_negative_integer(Int number) {
      return is_key || (reply.numbers.push_back(number), true);
    }
    bool visit_str(const char*, uint32_t size) {
      return reply.text_bytes += is_key ? 0 : size, true;
    }
  };
  Reply reply_;
};

class RaftcsClient : public Client {
 public:
  RaftcsClient(int port, bool is_pinned) : client_(config(port, is_pinned), pump_) {
    client_.open().wait_connected(std::chrono::seconds(10));
  }
  void send(int slot, const Call& call) override {
    out_.clear();
    Packer out(out_);
    out.pack_array(1 + call.numbers.size() + call.lists.size()).pack(call.method);
    pack_arguments(out, call);
    const auto done = [this, slot](raftcs::Event event) {
      require(event.check().app_code() == 0, event.data());
      on_reply(slot, unpack(event.data()));
    };
    const std::string_view payload(out_.data(), out_.size());
    call.writes ? client_.submit("shop", payload, done) : client_.query("shop", payload, done);
  }
  void poll() override { pump_.run_once(raftcs::Milliseconds(kPollMs)); }

 private:
  static raftcs::Config config(int port, bool is_pinned) {
    const std::string address = "127.0.0.1:" + std::to_string(port);
    return {{"client.endpoints", address}, {"client.reads_from", is_pinned ? address : ""}};
  }
  raftcs::Pump pump_;
  raftcs::Client client_;
  msgpack::sbuffer out_;
};

// One connection, on which all calls of a turn leave in one write.
class TarantoolClient : public Client {
 public:
  explicit TarantoolClient(int port) {
    const sockaddr_in address{AF_INET, htons(port), {htonl(INADDR_LOOPBACK)}, {}};
    const int on = 1;
    setsockopt(socket_, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
    char greeting[128];
    require(connect(socket_, reinterpret_cast<const sockaddr*>(&address), sizeof address) == 0 &&
                recv(socket_, greeting, sizeof greeting, MSG_WAITALL) == sizeof greeting,
            "no connection");
  }
  ~TarantoolClient() override { close(socket_); }

  void send(int slot, const Call& call) override {
    const size_t begin = out_.size();
    Packer out(out_);
    out.pack_fix_uint32(0).pack_map(2).pack(kCode).pack(kCall).pack(kSync).pack(slot);
    out.pack_map(2).pack(kFunction).pack(call.method).pack(kArguments);
    pack_arguments(out.pack_array(call.numbers.size() + call.lists.size()), call);
    const uint32_t size = htonl(out_.size() - begin - kSizeBytes);
    std::memcpy(out_.data() + begin + 1, &size, sizeof size);
  }
  void poll() override {
    require(out_.size() == 0 || write(socket_, out_.data(), out_.size()) == ssize_t(out_.size()),
            "cannot send");
    out_.clear();
    if (pollfd wanted{socket_, POLLIN, 0}; ::poll(&wanted, 1, kPollMs) <= 0) return;
    const ssize_t got = read(socket_, &in_[filled_], in_.size() - filled_);
    require(got > 0, "the connection has closed");
    std::string_view rest(in_.data(), filled_ + got);
    for (uint32_t size = 0; rest.size() >= kSizeBytes; rest.remove_prefix(kSizeBytes + size)) {
      std::memcpy(&size, &rest[1], sizeof size);
      size = ntohl(size);
      if (rest.size() < kSizeBytes + size) break;
      receive(rest.substr(kSizeBytes, size));
    }
    std::memmove(in_.data(), rest.data(), filled_ = rest.size());
  }

 private:
  static constexpr int kCode = 0, kSync = 1, kCall = 10, kArguments = 0x21, kFunction = 0x22;
  static constexpr size_t kSizeBytes = 5;

  void receive(std::string_view message) {
    size_t body = 0;
    int slot = 0;
    zone_.clear();
    for (const auto header = msgpack::unpack(zone_, message.data(), message.size(), body);
         const auto& [key, value] : header.via.map) {
      if (key.via.u64 == kCode) require(value.via.u64 == 0, message.substr(body));
      if (key.via.u64 == kSync) slot = value.as<int>();
    }
    on_reply(slot, unpack(message, body));
  }

  const int socket_ = socket(AF_INET, SOCK_STREAM, 0);
  msgpack::sbuffer out_;
  msgpack::zone zone_;
  std::vector<char> in_ = std::vector<char>(1 << 20);
  size_t filled_ = 0;
};

// Prepared statements with binary results. Each command in flight has a connection, because a
// connection commits one at a time. Queries are pipelined on a few connections, as a pool would.
class PostgresClient : public Client {
 public:
  explicit PostgresClient(int port) : port_(port) {}
  ~PostgresClient() override {
    for (Connection& each : connections_) PQfinish(each.handle);
    close(epoll_);
  }

  void send(int slot, const Call& call) override {
    Connection& to = connection(call.writes ? slot : slot % query_connections_);
    std::vector<std::string> texts;
    for (const Int number : call.numbers) texts.push_back(std::to_string(number));
    for (const Ints& list : call.lists) {
      std::string& text = texts.emplace_back("{");
      for (const Int number : list) text += std::to_string(number) + ',';
      text.back() = '}';
    }
    std::vector<const char*> values;
    for (const std::string& text : texts) values.push_back(text.c_str());
    if (to.prepared.insert(call.method).second) {
      std::string sql = (call.writes ? "select " : "select * from ") + call.method + "(";
      for (size_t n = 1; n <= values.size(); ++n) sql += (n > 1 ? ", $" : "$") + std::to_string(n);
      PQsendPrepare(to.handle, call.method.c_str(), (sql + ")").c_str(), 0, nullptr);
    }
    if (!PQsendQueryPrepared(to.handle, call.method.c_str(), values.size(), values.data(), nullptr,
                             nullptr, 1) ||
        !PQpipelineSync(to.handle))
      throw std::runtime_error(PQerrorMessage(to.handle));
    to.slots.push_back(slot);
  }
  void poll() override {
    epoll_event events[kSlots];
    for (int n = 0, count = epoll_wait(epoll_, events, kSlots, kPollMs); n < count; ++n)
      receive(*static_cast<Connection*>(events[n].data.ptr));
  }

 private:
  struct Clear {
    void operator()(PGresult* result) const { PQclear(result); }
  };
  using Result = std::unique_ptr<PGresult, Clear>;
  struct Connection {
    PGconn* handle = nullptr;
    std::set<std::string> prepared;
    std::deque<int> slots;
    Result rows;  // they count only after the commit, which the end of the pipeline's step reports
  };

  Connection& connection(int number) {
    Connection& it = connections_[number];
    if (it.handle != nullptr) return it;
    it.handle = PQconnectdb(
        ("hostaddr=127.0.0.1 user=bench dbname=postgres sslmode=disable gssencmode=disable port=" +
         std::to_string(port_))
            .c_str());
    require(PQstatus(it.handle) == CONNECTION_OK, PQerrorMessage(it.handle));
    PQenterPipelineMode(it.handle);
    epoll_event event{EPOLLIN, {&it}};
    epoll_ctl(epoll_, EPOLL_CTL_ADD, PQsocket(it.handle), &event);
    return it;
  }
  void receive(Connection& from) {
    require(PQconsumeInput(from.handle), "the connection has closed");
    while (!from.slots.empty() && !PQisBusy(from.handle)) {
      Result result(PQgetResult(from.handle));
      if (!result) continue;
      const ExecStatusType status = PQresultStatus(result.get());
      require(status != PGRES_FATAL_ERROR, PQresultErrorMessage(result.get()));
      if (status == PGRES_TUPLES_OK) from.rows = std::move(result);
      if (status != PGRES_PIPELINE_SYNC) continue;
      const int slot = from.slots.front();
      from.slots.pop_front();
      on_reply(slot, decode(from.rows.get()));
    }
  }
  const Reply& decode(const PGresult* rows) {
    constexpr Oid kBigint = 20, kInt = 23;
    Reply& reply = empty_reply();
    for (int row = 0, height = PQntuples(rows), width = PQnfields(rows); row < height; ++row)
      for (int column = 0; column < width; ++column) {
        const int size = PQgetlength(rows, row, column);
        if (const Oid type = PQftype(rows, column); type != kBigint && type != kInt) {
          reply.text_bytes += size;
          continue;
        }
        uint64_t bits = 0;
        std::memcpy(&bits, PQgetvalue(rows, row, column), size);
        reply.numbers.push_back(static_cast<Int>(be64toh(bits)) >> (size == 4 ? 32 : 0));
      }
    return reply;
  }

  const int port_, epoll_ = epoll_create1(0);
  const int query_connections_ = 2 * std::thread::hardware_concurrency();
  Connection connections_[kSlots];
};
