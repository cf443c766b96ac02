/* The gateway's load generator for ../breadth.py. A slow one would wake it for each request.
 *
 *   http_load PORT CONNECTIONS COUNT
 *
 * Sends the HTTP request on its input COUNT times over loopback, and prints the body of the last
 * response. Exits with 1 unless all have succeeded. */
#define _GNU_SOURCE
#include <arpa/inet.h>
#include <err.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

enum { CONNECTIONS_MAX = 1000, TIMEOUT_MS = 60'000 };
static char request[9 << 20], response[16 << 20];

/* Returns the size of the body, which follows the head in `response`. */
static size_t receive(int fd, const char** body) {
  size_t size = 0, body_bytes = 0;
  for (*body = nullptr; *body == nullptr || response + size < *body + body_bytes;) {
    const ssize_t received = recv(fd, response + size, sizeof response - 1 - size, 0);
    if (received <= 0) errx(1, "the response is incomplete");
    response[size += (size_t)received] = '\0';
    const char* head_end = *body == nullptr ? strstr(response, "\r\n\r\n") : nullptr;
    if (head_end == nullptr) continue;
    *body = head_end + 4;
    const char* length = strcasestr(response, "\r\nContent-Length:");
    if (length != nullptr && length < head_end)
      body_bytes = strtoul(strchr(length, ':') + 1, 0, 10);
  }
  if (strncmp(response, "HTTP/1.1 2", 10) != 0) errx(1, "%.500s", response);
  return body_bytes;
}

static void send_request(int fd, size_t bytes) {
  if (send(fd, request, bytes, MSG_NOSIGNAL) != (ssize_t)bytes) err(1, "send");
}

int main(int argc, char** argv) {
  if (argc != 4) return 2;
  const int connections = atoi(argv[2]), count = atoi(argv[3]);
  if (connections < 1 || connections > CONNECTIONS_MAX || count < connections) return 2;
  const size_t request_bytes = fread(request, 1, sizeof request, stdin);
  const struct sockaddr_in to = {.sin_family = AF_INET,
                                 .sin_port = htons((uint16_t)atoi(argv[1])),
                                 .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
  struct pollfd sockets[CONNECTIONS_MAX];
  for (int i = 0; i < connections; ++i) {
    sockets[i] = (struct pollfd){.fd = socket(AF_INET, SOCK_STREAM, 0), .events = POLLIN};
    if (connect(sockets[i].fd, (const struct sockaddr*)&to, sizeof to) != 0) err(1, "connect");
    send_request(sockets[i].fd, request_bytes);
  }
  const char* body = nullptr;
  size_t body_bytes = 0;
  for (int sent = connections, done = 0; done < count;) {
    if (poll(sockets, (nfds_t)connections, TIMEOUT_MS) <= 0) errx(1, "no response in time");
    for (int i = 0; i < connections; ++i) {
      if (sockets[i].revents == 0) continue;
      body_bytes = receive(sockets[i].fd, &body);
      ++done;
      if (sent++ < count) send_request(sockets[i].fd, request_bytes);
    }
  }
  return fwrite(body, 1, body_bytes, stdout) == body_bytes ? 0 : 1;
}
