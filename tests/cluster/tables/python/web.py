"""Web applications that count each request in the service `visits`, and reply with their pid."""
import asyncio
import functools
import os
from typing import Any

import raftcs

SETTINGS = {'client.session_timeout_ms': 3000, 'client.request.timeout_ms': 90_000}
visits = raftcs.Client(SETTINGS).service('visits')
visits.add('started')  # with --preload, this runs before the fork


@functools.cache
def async_visits() -> Any:
    return raftcs.AsyncClient(SETTINGS).service('visits')


def wsgi(environ: dict[str, Any], start_response: Any) -> list[bytes]:
    try:
        count = visits.add(environ['PATH_INFO'])
    except raftcs.RaftcsError as error:
        count = error.name
    start_response('200 OK', [])
    return [f'{os.getpid()} {count}'.encode()]


async def asgi(scope: dict[str, Any], _receive: Any, send: Any) -> None:
    if scope['type'] != 'http':
        return
    path = scope['path']
    try:
        count = await (async_visits().add(path) if path.endswith('/async')
                       else asyncio.to_thread(visits.add, path))
    except raftcs.RaftcsError as error:
        count = error.name
    await send({'type': 'http.response.start', 'status': 200})
    await send({'type': 'http.response.body', 'body': f'{os.getpid()} {count}'.encode()})
