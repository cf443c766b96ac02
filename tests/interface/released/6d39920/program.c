/* What programs of users may do with raftcs.h: every function, struct field and kind of event.
 *
 *   program DIRECTORY PLUGIN.so
 *
 * makes a cluster of one in the (empty) directory, with a state machine of its own and those of
 * the plugin's folder, uses it as a client, stops it and looks at its files. Ends with 0 when all
 * was as the header promises. */
#define _DEFAULT_SOURCE
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "machine.h"
#include "raftcs.h"

#define MUST(condition)                                                       \
    do {                                                                      \
        if (!(condition)) {                                                   \
            fprintf(stderr, "%s:%d: not so: %s\n", __FILE__, __LINE__, #condition); \
            exit(1);                                                          \
        }                                                                     \
    } while (0)
#define OK(call) must_be_ok((call), #call, __LINE__)
#define WAIT_MS 60000

static void must_be_ok(raftcs_status_t status, const char *what, int line)
{
    if (status == RAFTCS_OK) return;
    fprintf(stderr, "%d: %s: %s\n", line, what, raftcs_status_name(status));
    exit(1);
}

static void set(raftcs_config_t *config, const char *name, const char *value)
{
    raftcs_error_t *error = NULL;
    if (raftcs_config_set(config, name, value, &error) == RAFTCS_OK) return;
    fprintf(stderr, "%s: %s\n", name, raftcs_error_text(error));
    exit(1);
}

/* The next event of a kind; others before it are passed over. */
static raftcs_event_t *next_of(raftcs_queue_t *queue, int32_t kind)
{
    for (;;) {
        raftcs_event_t *event = NULL;
        OK(raftcs_queue_next(queue, WAIT_MS, &event));
        if (!event) fprintf(stderr, "no event of kind %d came\n", kind);
        MUST(event);
        if (raftcs_event_kind(event) == kind) return event;
        raftcs_event_destroy(event);
    }
}

static int has(const raftcs_event_t *event, const char *text)
{
    size_t len = 0;
    const void *bytes = NULL;
    const char *data;
    OK(raftcs_event_data(event, &bytes, &len));
    data = bytes;
    for (size_t i = 0; i + strlen(text) <= len; ++i)
        if (memcmp(data + i, text, strlen(text)) == 0) return 1;
    return 0;
}

static int is(const raftcs_event_t *event, const char *text)
{
    size_t len = 0;
    const void *bytes = NULL;
    OK(raftcs_event_data(event, &bytes, &len));
    return len == strlen(text) && has(event, text);
}

static void tables(void)
{
    raftcs_status_t status = 1;
    raftcs_setting_t setting = {0};
    uint32_t n = 0;
    MUST(raftcs_version() >= (uint32_t)(RAFTCS_VERSION_MAJOR << 24 | RAFTCS_VERSION_MINOR << 16 |
                                        RAFTCS_VERSION_PATCH << 8));
    MUST(strlen(raftcs_version_string()) > 0);
    MUST(raftcs_has("client") && raftcs_has("server") && raftcs_has("plugins") && !raftcs_has("x"));
    for (; raftcs_status_at(n, &status) == RAFTCS_OK; ++n) {
        MUST(strlen(raftcs_status_name(status)) > 0 && strlen(raftcs_status_text(status)) > 0);
        MUST(raftcs_status_outcome(status) >= RAFTCS_OUTCOME_NONE);
    }
    MUST(n >= 40);
    MUST(strcmp(raftcs_status_name(RAFTCS_ERR_NOT_LEADER), "NOT_LEADER") == 0);
    MUST(raftcs_status_is_retriable(RAFTCS_ERR_BUSY) && !raftcs_status_is_retriable(RAFTCS_OK));
    MUST(raftcs_status_is_fatal(RAFTCS_ERR_CLOSED) && !raftcs_status_is_fatal(RAFTCS_ERR_BUSY));
    for (n = 0;; ++n) {
        setting.struct_size = sizeof setting;
        if (raftcs_setting_at(n, &setting) != RAFTCS_OK) break;
        MUST(setting.flags == 0 && strlen(setting.name) > 0 && strlen(setting.type) > 0);
        MUST(setting.default_value && setting.range && setting.unit && strlen(setting.text) > 0);
    }
    MUST(n >= 40);
}

static void settings(const char *directory)
{
    raftcs_config_t *config = NULL;
    raftcs_error_t *error = NULL;
    const char *value = NULL;
    char path[512];
    FILE *file;
    OK(raftcs_config_create(&config));
    MUST(raftcs_config_set(config, "client.endpoint", "x", &error) == RAFTCS_ERR_UNKNOWN_OPTION);
    MUST(raftcs_error_status(error) == RAFTCS_ERR_UNKNOWN_OPTION);
    MUST(strstr(raftcs_error_text(error), "client.endpoints"));
    raftcs_error_destroy(error);
    MUST(raftcs_config_set(config, "server.id", "one", NULL) == RAFTCS_ERR_INVALID_ARGUMENT);
    snprintf(path, sizeof path, "%s/settings.toml", directory);
    MUST((file = fopen(path, "w")) != NULL);
    fputs("[client.request]\ntimeout_ms = 1234\n", file);
    fclose(file);
    OK(raftcs_config_load_file(config, path, &error));
    OK(raftcs_config_get(config, "client.request.timeout_ms", &value));
    MUST(strcmp(value, "1234") == 0);
    raftcs_config_destroy(config);
}

static raftcs_server_t *serve(const char *directory, const char *plugin, raftcs_queue_t *queue,
                              char *address, size_t cap)
{
    raftcs_config_t *config = NULL;
    raftcs_server_t *server = NULL;
    raftcs_server_info_t info = {0};
    raftcs_event_t *event = NULL;
    char data[512], plugins[512];
    snprintf(data, sizeof data, "%s/data", directory);
    snprintf(plugins, sizeof plugins, "%s", plugin);
    *strrchr(plugins, '/') = 0;
    OK(raftcs_config_create(&config));
    set(config, "server.id", "1");
    set(config, "server.data", data);
    set(config, "server.plugins", plugins);
    set(config, "server.client_listen", "tcp://127.0.0.1:0");
    set(config, "server.peer_listen", "tcp://127.0.0.1:0");
    OK(raftcs_server_create(config, queue, 5, &server, NULL));
    raftcs_config_destroy(config);
    OK(raftcs_server_register_sm(server, notes_type(), NULL));
    OK(raftcs_server_start(server, NULL));
    event = next_of(queue, RAFTCS_EVENT_SERVER_STATE);
    MUST(raftcs_event_tag(event) == 5 && has(event, "{"));
    raftcs_event_destroy(event);
    for (int i = 0; i < 600 && !info.leads; ++i) {
        usleep(100000);
        info.struct_size = sizeof info;
        OK(raftcs_server_info(server, &info));
    }
    MUST(info.leads && info.running && info.id == 1 && info.leader == 1 && info.term > 0);
    MUST(info.commit_index > 0 && info.health == RAFTCS_OK && strlen(info.peer_address) > 0);
    snprintf(address, cap, "%s", info.client_address);
    OK(raftcs_server_admin(server, 77, "status", NULL));
    event = next_of(queue, RAFTCS_EVENT_ADMIN_REPLY);
    MUST(raftcs_event_tag(event) == 77 && has(event, "\"role\":\"leader\""));
    raftcs_event_destroy(event);
    return server;
}

static raftcs_client_t *client_to(const char *address, raftcs_queue_t *queue, uint64_t tag)
{
    raftcs_config_t *config = NULL;
    raftcs_client_t *client = NULL;
    OK(raftcs_config_create(&config));
    set(config, "client.endpoints", address);
    set(config, "client.name", "released");
    set(config, "client.capabilities", "role=reader");
    set(config, "client.push.ack", "manual");
    OK(raftcs_client_create(config, queue, tag, &client, NULL));
    raftcs_config_destroy(config);
    return client;
}

static void woken(uint64_t user_data) { *(volatile int *)(uintptr_t)user_data = 1; }

static void operations(raftcs_client_t *client, raftcs_queue_t *queue, const char *address)
{
    raftcs_call_options_t options = {0};
    raftcs_event_info_t info = {0};
    raftcs_client_info_t about = {0};
    raftcs_event_t *event = NULL, *batch[8];
    volatile int wake = 0;
    uint64_t op = 0, other = 0;
    size_t count = 0;
    struct pollfd fds[2] = {{.events = POLLIN}, {.events = POLLIN}};
    options.struct_size = sizeof options;
    options.timeout_ms = WAIT_MS;
    options.consistency = RAFTCS_LINEARIZABLE;

    OK(raftcs_queue_open_fd(queue, RAFTCS_FD_DEFAULT, &fds[0].fd));
    OK(raftcs_queue_open_fd(queue, RAFTCS_FD_PIPE, &fds[1].fd));
    do { /* until the queue is empty and the interrupt ends the waiting */
        if (raftcs_queue_length(queue) == 0) OK(raftcs_queue_interrupt(queue));
        OK(raftcs_queue_next_batch(queue, WAIT_MS, batch, 8, &count));
        raftcs_event_destroy_batch(batch, count);
    } while (count > 0);
    OK(raftcs_queue_set_wakeup(queue, woken, (uint64_t)(uintptr_t)&wake));
    OK(raftcs_client_submit(client, "notes", 31, "add", 3, &options, &op));
    MUST(poll(&fds[0], 1, WAIT_MS) == 1 && poll(&fds[1], 1, WAIT_MS) == 1);
    event = next_of(queue, RAFTCS_EVENT_REPLY);
    for (int i = 0; i < 200 && !wake; ++i) usleep(100000); /* it may come behind the event */
    MUST(wake);
    OK(raftcs_queue_set_wakeup(queue, NULL, 0));
    close(fds[0].fd);
    close(fds[1].fd);
    info.struct_size = sizeof info;
    OK(raftcs_event_info(event, &info));
    MUST(info.kind == RAFTCS_EVENT_REPLY && info.status == RAFTCS_OK && info.tag == 31);
    MUST(info.outcome == RAFTCS_OUTCOME_APPLIED && info.app_code == 0 && info.retry_after_ms == 0);
    MUST(info.op_id == op && info.index > 0 && info.data_len == 8 && info.text[0] == 0);
    MUST(memcmp(info.data, &info.index, 8) == 0);
    MUST(raftcs_event_status(event) == info.status && raftcs_event_outcome(event) == info.outcome);
    MUST(raftcs_event_app_code(event) == 0 && raftcs_event_op_id(event) == op);
    MUST(raftcs_event_index(event) == info.index && raftcs_event_text(event)[0] == 0);
    MUST(!raftcs_event_is_retriable(event));
    raftcs_event_destroy(event);

    OK(raftcs_client_query(client, "notes", 32, "count", 5, NULL, &op));
    event = next_of(queue, RAFTCS_EVENT_QUERY_REPLY);
    MUST(is(event, "1 1 1 1") && raftcs_event_tag(event) == 32);
    raftcs_event_destroy(event);
    OK(raftcs_client_submit_wait(client, "notes", "no", 2, &options, &event));
    MUST(raftcs_event_app_code(event) == 7 && is(event, "never"));
    raftcs_event_destroy(event);
    OK(raftcs_client_submit_wait(client, "text", "abc", 3, NULL, &event));
    MUST(is(event, "abc"));
    raftcs_event_destroy(event);
    options.consistency = RAFTCS_STALE;
    OK(raftcs_client_query_wait(client, "text", NULL, 0, &options, &event));
    MUST(is(event, "abc"));
    raftcs_event_destroy(event);
    OK(raftcs_client_submit_wait(client, "nobody", NULL, 0, NULL, &event));
    MUST(raftcs_event_status(event) == RAFTCS_ERR_NOT_FOUND);
    MUST(raftcs_event_outcome(event) == RAFTCS_OUTCOME_NOT_APPLIED && raftcs_event_text(event)[0]);
    raftcs_event_destroy(event);

    options.consistency = 0; /* for queries only */
    OK(raftcs_client_admin(client, address, 33, "status", "{}", &options, &op));
    event = next_of(queue, RAFTCS_EVENT_ADMIN_REPLY);
    MUST(raftcs_event_tag(event) == 33 && has(event, "\"state_hash\""));
    raftcs_event_destroy(event);
    OK(raftcs_client_admin_wait(client, NULL, "snapshot", NULL, &options, &event));
    MUST(raftcs_event_status(event) == RAFTCS_OK && has(event, "\"index\""));
    raftcs_event_destroy(event);

    OK(raftcs_client_submit(client, "notes", 34, "add", 3, NULL, &other));
    if (raftcs_client_cancel(client, other) == RAFTCS_ERR_NOT_FOUND) other = 0;
    event = next_of(queue, RAFTCS_EVENT_REPLY);
    MUST(raftcs_event_status(event) == (other ? RAFTCS_ERR_CANCELLED : RAFTCS_OK) ||
         raftcs_event_status(event) == RAFTCS_OK);
    raftcs_event_destroy(event);
    MUST(raftcs_client_cancel(client, 123456) == RAFTCS_ERR_NOT_FOUND);

    about.struct_size = sizeof about;
    OK(raftcs_client_info(client, &about));
    MUST(about.state == RAFTCS_CLIENT_CONNECTED && about.leader == 1 && about.outstanding == 0);
    MUST(about.submitted >= 8 && about.completed == about.submitted && about.attempts >= 1);
    MUST(about.session_id[0] | about.session_id[1] | about.session_id[2] | about.session_id[3]);
    MUST(about.session_timeout_ms == 10000 && about.trouble == RAFTCS_OK && about.reserved == 0);
    MUST(about.rtt_us >= -1 && about.rtt_smoothed_us >= -1 && about.latency_us >= 0);
    MUST(about.resent + about.reconnects + about.sessions_lost + about.malformed_frames == 0);
    MUST(about.late_replies <= about.submitted && about.busy <= about.submitted);
}

/* The number of the next request, which must say this. */
static uint64_t asked(raftcs_queue_t *queue, const char *text)
{
    raftcs_event_t *event = next_of(queue, RAFTCS_EVENT_SERVER_REQUEST);
    const uint64_t id = raftcs_event_op_id(event);
    MUST(is(event, text));
    raftcs_event_destroy(event);
    return id;
}

/* Requests of the server, and a session that goes from one client to the next. */
static raftcs_client_t *hand_over(raftcs_client_t *client, raftcs_queue_t *queue,
                                  const char *address)
{
    raftcs_queue_options_t queue_options = {0};
    raftcs_queue_t *second_queue = NULL;
    raftcs_event_t *event = NULL;
    raftcs_client_t *second = client_to(address, queue, 13), *third;
    size_t len = 0;
    char *token;
    uint64_t id;
    MUST(raftcs_client_export_session(client, NULL, 0, &len) == RAFTCS_OK ||
         len > 0); /* asks for the length */
    len += 256;
    MUST((token = malloc(len)) != NULL);
    OK(raftcs_client_export_session(client, token, len, &len));
    OK(raftcs_client_submit_wait(client, "notes", "tell hello", 10, NULL, &event));
    raftcs_event_destroy(event);
    while (!is(event = next_of(queue, RAFTCS_EVENT_SERVER_REQUEST), "hello"))
        raftcs_event_destroy(event); /* the welcome, and what the other service tells */
    id = raftcs_event_op_id(event);
    MUST(id >= 2);
    raftcs_event_destroy(event);
    OK(raftcs_client_ack(client, id));
    OK(raftcs_client_submit_wait(client, "notes", "ring", 4, NULL, &event));
    raftcs_event_destroy(event);
    MUST(asked(queue, "rings") == id + 1);

    /* The token is older than the acknowledgement: what is gone is told, and the rest comes. */
    queue_options.struct_size = sizeof queue_options;
    OK(raftcs_queue_create(&queue_options, &second_queue));
    third = client_to(address, second_queue, 14);
    MUST(raftcs_client_resume(third, "no token", 8) == RAFTCS_ERR_MALFORMED);
    OK(raftcs_client_resume(third, token, len));
    free(token);
    OK(raftcs_client_wait_connected(third, WAIT_MS));
    event = next_of(second_queue, RAFTCS_EVENT_REQUESTS_GONE);
    MUST(raftcs_event_index(event) == id && has(event, "\"last\":"));
    raftcs_event_destroy(event);
    MUST(asked(second_queue, "rings") == id + 1);
    event = next_of(queue, RAFTCS_EVENT_SESSION_LOST);
    MUST(raftcs_event_status(event) == RAFTCS_ERR_SESSION_TAKEN && raftcs_event_tag(event) == 11);
    raftcs_event_destroy(event);
    OK(raftcs_client_close(third, 0));
    event = next_of(second_queue, RAFTCS_EVENT_CLOSED);
    MUST(raftcs_event_tag(event) == 14);
    raftcs_event_destroy(event);
    raftcs_client_destroy(third);
    raftcs_queue_destroy(second_queue);
    return second;
}

static void use(const char *address)
{
    raftcs_queue_t *queue = NULL;
    raftcs_client_t *client, *second;
    raftcs_event_t *event;
    OK(raftcs_queue_create(NULL, &queue));
    client = client_to(address, queue, 11);
    OK(raftcs_client_open(client));
    event = next_of(queue, RAFTCS_EVENT_CLIENT_STATE);
    MUST(raftcs_event_app_code(event) == RAFTCS_CLIENT_CONNECTING_NEW && has(event, "\"attempt\""));
    MUST(raftcs_event_tag(event) == 11);
    raftcs_event_destroy(event);
    OK(raftcs_client_wait_connected(client, WAIT_MS));
    for (int topology = 0, welcome = 0; !topology || !welcome;) { /* in any order */
        OK(raftcs_queue_next(queue, WAIT_MS, &event));
        MUST(event);
        topology |= raftcs_event_kind(event) == RAFTCS_EVENT_TOPOLOGY && has(event, "leader");
        welcome |= raftcs_event_kind(event) == RAFTCS_EVENT_SERVER_REQUEST && is(event, "welcome");
        raftcs_event_destroy(event);
    }
    operations(client, queue, address);
    second = hand_over(client, queue, address);
    raftcs_client_destroy(client);
    raftcs_client_destroy(second); /* never opened */
    raftcs_queue_destroy(queue);
}

static void count_line(uint64_t user_data, const char *line, size_t len)
{
    MUST(line && len > 0);
    ++*(int *)(uintptr_t)user_data;
}

static void files(const char *directory)
{
    char data[512];
    raftcs_error_t *error = NULL;
    int lines = 0;
    const uint64_t to = (uint64_t)(uintptr_t)&lines;
    snprintf(data, sizeof data, "%s/data", directory);
    OK(raftcs_log_dump(data, count_line, to, NULL));
    MUST(lines > 5);
    OK(raftcs_log_verify(data, count_line, to, NULL));
    /* It is the only member already. */
    MUST(raftcs_force_new_cluster(data, 0, count_line, to, &error) == RAFTCS_ERR_BAD_STATE);
    MUST(strlen(raftcs_error_text(error)) > 0);
    raftcs_error_destroy(error);
}

static void look_at(const char *path)
{
    raftcs_plugin_t *plugin = NULL;
    raftcs_error_t *error = NULL;
    const struct raftcs_sm_type *type;
    MUST(raftcs_plugin_open("/nowhere.so", &plugin, &error) != RAFTCS_OK && error);
    raftcs_error_destroy(error);
    OK(raftcs_plugin_open(path, &plugin, NULL));
    MUST(strcmp(raftcs_plugin_name(plugin), "text") == 0);
    MUST(strcmp(raftcs_plugin_version(plugin), "1.0.0") == 0);
    MUST(raftcs_plugin_type_count(plugin) == 1);
    type = raftcs_plugin_type(plugin, 0);
    MUST(type && strcmp(type->id, "org.released.text") == 0);
    raftcs_plugin_close(plugin);
}

int main(int argc, char **argv)
{
    raftcs_queue_t *queue = NULL;
    raftcs_server_t *server;
    char address[128];
    if (argc != 3) return 2;
    tables();
    settings(argv[1]);
    OK(raftcs_queue_create(NULL, &queue));
    server = serve(argv[1], argv[2], queue, address, sizeof address);
    use(address);
    OK(raftcs_server_stop(server));
    raftcs_event_destroy(next_of(queue, RAFTCS_EVENT_CLOSED));
    raftcs_server_destroy(server);
    raftcs_queue_destroy(queue);
    files(argv[1]);
    look_at(argv[2]);
    puts("done");
    return 0;
}
