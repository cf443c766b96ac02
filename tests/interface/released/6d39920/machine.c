/* A state machine in C that uses every function and field of raftcs_plugin.h, as a type in a
 * process and as a plugin.
 *
 * Commands: "add" counts; "tell TEXT" sends TEXT to all sessions with the capability role=reader;
 * "ring" sets an alarm, which is sent to who asked; "no" is refused with code 7. A query gives the
 * count as text. */
#include "machine.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#ifndef NOTES_ID
#define NOTES_ID "org.released.notes"
#endif

typedef struct notes {
    const raftcs_host_t *host;
    raftcs_status_t last; /* of the last call of digest or next_timer_ns */
    uint64_t state[4];    /* count, alarm in nanoseconds, who asked for it, sessions that came */
} notes_t;

static void say(const notes_t *notes, const char *text)
{
    notes->host->log(notes->host, RAFTCS_LOG_INFO, text, strlen(text));
}

static raftcs_status_t notes_create(const raftcs_host_t *host, const raftcs_sm_args_t *args,
                                    void **out_sm)
{
    notes_t *notes = calloc(1, sizeof *notes);
    if (!notes) return RAFTCS_ERR_NO_MEMORY;
    if (args->struct_size < sizeof *args || args->apply_version != 3 || !args->service[0] ||
        host->struct_size < sizeof *host || host->abi_minor < RAFTCS_PLUGIN_ABI_MINOR ||
        host->extension(host, "nobody.knows/1")) {
        free(notes);
        return RAFTCS_ERR_PLUGIN_FAILED;
    }
    notes->host = host;
    say(notes, args->service);
    *out_sm = notes;
    return RAFTCS_OK;
}

static void notes_destroy(void *sm) { free(sm); }

static raftcs_status_t tell_readers(const raftcs_sink_t *sink, const char *text, size_t len)
{
    raftcs_live_session_t at = {0};
    raftcs_status_t status;
    at.struct_size = sizeof at;
    while ((status = sink->next_session(sink, at.session, "role", "reader", &at)) == RAFTCS_OK) {
        if (at.capability_count < 1 || !at.capability_names[0] || !at.capability_values[0])
            return RAFTCS_ERR_PLUGIN_FAILED;
        if (sink->push(sink, at.session, text, len) != RAFTCS_OK) return RAFTCS_ERR_PLUGIN_FAILED;
    }
    return status == RAFTCS_ERR_NOT_FOUND ? RAFTCS_OK : status;
}

static raftcs_status_t notes_apply(void *sm, const raftcs_apply_batch_t *batch,
                                   const raftcs_sink_t *sink)
{
    notes_t *notes = sm;
    const char *at = (const char *)batch->commands;
    if (batch->struct_size < sizeof *batch || batch->apply_version != 3)
        return RAFTCS_ERR_PLUGIN_FAILED;
    for (uint32_t i = 0; i < batch->count; ++i, at += batch->entry_stride) {
        const raftcs_command_t *command = (const raftcs_command_t *)(const void *)at;
        const char *text = command->data;
        raftcs_status_t status;
        if (command->index == 0 || command->session == 0) return RAFTCS_ERR_PLUGIN_FAILED;
        if (command->len == 2 && memcmp(text, "no", 2) == 0) {
            status = sink->reply(sink, i, 7, "never", 5);
        } else if (command->len > 5 && memcmp(text, "tell ", 5) == 0) {
            status = tell_readers(sink, text + 5, command->len - 5);
        } else if (command->len == 4 && memcmp(text, "ring", 4) == 0) {
            notes->state[1] = (uint64_t)batch->cluster_time_ns + 50000000;
            notes->state[2] = command->session;
            status = RAFTCS_OK; /* without a reply: code 0 and no bytes */
        } else {
            status = sink->reply(sink, i, 0, &command->index, sizeof command->index);
            ++notes->state[0];
        }
        if (status != RAFTCS_OK) return status;
    }
    return RAFTCS_OK;
}

static raftcs_status_t notes_query(void *sm, const raftcs_query_t *query, const raftcs_sink_t *sink)
{
    notes_t *notes = sm;
    char text[96];
    int len;
    if (query->struct_size < sizeof *query || query->apply_version != 3)
        return RAFTCS_ERR_PLUGIN_FAILED;
    len = snprintf(text, sizeof text, "%llu %llu %d %d", (unsigned long long)notes->state[0],
                   (unsigned long long)notes->state[3], query->session != 0,
                   query->cluster_time_ns >= 0 && query->len == 5 &&
                       memcmp(query->data, "count", 5) == 0);
    return sink->reply(sink, 0, 0, text, (size_t)len);
}

static raftcs_status_t notes_started(void *sm, const raftcs_session_event_t *event,
                                     const raftcs_sink_t *sink)
{
    notes_t *notes = sm;
    if (event->struct_size < sizeof *event || event->end_reason != 0 || !event->connected ||
        event->apply_version != 3 || event->capability_count < 1 || !event->capability_names[0] ||
        !event->capability_values[0])
        return RAFTCS_ERR_PLUGIN_FAILED;
    ++notes->state[3];
    return sink->push(sink, event->session, "welcome", 7);
}

static raftcs_status_t notes_ended(void *sm, const raftcs_session_event_t *event,
                                   const raftcs_sink_t *sink)
{
    notes_t *notes = sm;
    (void)sink;
    if (event->end_reason == RAFTCS_SESSION_END_CLOSED ||
        event->end_reason == RAFTCS_SESSION_END_EXPIRED)
        say(notes, event->undelivered_count > 0 && event->undelivered_len[0] > 0 &&
                           event->undelivered[0]
                       ? "ended with dead letters"
                       : "ended");
    return RAFTCS_OK;
}

static raftcs_status_t notes_presence(void *sm, const raftcs_session_event_t *event,
                                      const raftcs_sink_t *sink)
{
    (void)sink;
    say(sm, event->connected ? "is there" : "is away");
    return RAFTCS_OK;
}

static int64_t notes_next_timer(void *sm)
{
    notes_t *notes = sm;
    notes->last = RAFTCS_OK;
    return notes->state[1] ? (int64_t)notes->state[1] : INT64_MAX;
}

static raftcs_status_t notes_timer(void *sm, const raftcs_timer_t *timer, const raftcs_sink_t *sink)
{
    notes_t *notes = sm;
    if (timer->struct_size < sizeof *timer || timer->apply_version != 3 ||
        timer->cluster_time_ns < (int64_t)notes->state[1])
        return RAFTCS_ERR_PLUGIN_FAILED;
    notes->state[1] = 0;
    return sink->push(sink, notes->state[2], "rings", 5);
}

static raftcs_status_t notes_snapshot_begin(void *sm, void **out_snapshot)
{
    uint64_t *copy = malloc(sizeof((notes_t *)sm)->state);
    if (!copy) return RAFTCS_ERR_NO_MEMORY;
    memcpy(copy, ((notes_t *)sm)->state, sizeof((notes_t *)sm)->state);
    *out_snapshot = copy;
    return RAFTCS_OK;
}

static raftcs_status_t notes_snapshot_write(void *sm, void *snapshot, const raftcs_writer_t *writer)
{
    (void)sm;
    return writer->write(writer, snapshot, sizeof((notes_t *)sm)->state);
}

static void notes_snapshot_end(void *sm, void *snapshot)
{
    (void)sm;
    free(snapshot);
}

static raftcs_status_t notes_restore(void *sm, const raftcs_snapshot_info_t *info,
                                     const raftcs_reader_t *reader)
{
    notes_t *notes = sm;
    char *to = (char *)notes->state;
    size_t left = sizeof notes->state, got = 1;
    if (info->struct_size < sizeof *info || info->snapshot_version != 2 || info->index == 0)
        return RAFTCS_ERR_CORRUPT;
    for (; left > 0 && got > 0; to += got, left -= got) {
        const raftcs_status_t status = reader->read(reader, to, left, &got);
        if (status != RAFTCS_OK) return status;
    }
    return left == 0 ? RAFTCS_OK : RAFTCS_ERR_CORRUPT;
}

static uint64_t notes_digest(void *sm)
{
    notes_t *notes = sm;
    uint64_t hash = 14695981039346656037u;
    for (int i = 0; i < 4; ++i) hash = (hash ^ notes->state[i]) * 1099511628211u;
    notes->last = RAFTCS_OK;
    return hash;
}

static const void *notes_extension(void *sm, const char *id)
{
    return strcmp(id, RAFTCS_SM_STATUS_EXTENSION) == 0 ? &((notes_t *)sm)->last : NULL;
}

static const raftcs_sm_type_t kType = {
    sizeof(raftcs_sm_type_t),
    RAFTCS_SM_CONCURRENT_SNAPSHOT | RAFTCS_SM_HAS_DIGEST,
    NOTES_ID,
    2, /* snapshot_version_write */
    2, /* snapshot_version_read_min */
    3, /* apply_version_min */
    4, /* apply_version_max */
    notes_create,
    notes_destroy,
    notes_apply,
    notes_query,
    notes_started,
    notes_ended,
    notes_snapshot_begin,
    notes_snapshot_write,
    notes_snapshot_end,
    notes_restore,
    notes_digest,
    notes_extension,
    notes_next_timer,
    notes_timer,
    notes_presence,
};

const raftcs_sm_type_t *notes_type(void) { return &kType; }

static const raftcs_sm_type_t *type_at(uint32_t i) { return i == 0 ? &kType : NULL; }

static int g_inits;
static raftcs_status_t init(const raftcs_host_t *host, const char *plugin_path)
{
    ++g_inits;
    return host && plugin_path && plugin_path[0] ? RAFTCS_OK : RAFTCS_ERR_PLUGIN_FAILED;
}
static void deinit(void) { --g_inits; }
static const void *extension(const char *id)
{
    (void)id;
    return NULL;
}

const raftcs_plugin_entry_t *raftcs_plugin_entry_v1(void)
{
    static const raftcs_plugin_entry_t entry = {
        sizeof(raftcs_plugin_entry_t),
        RAFTCS_PLUGIN_MAGIC,
        RAFTCS_PLUGIN_ABI_MINOR,
        1, /* abi_minor_required */
        RAFTCS_PLUGIN_TARGET_64LE,
        1, /* type_count */
        "notes",
        "1.2.3",
        "example.org",
        "MIT",
        type_at,
        init,
        deinit,
        extension,
    };
    return &entry;
}
