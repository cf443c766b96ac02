#!/usr/bin/env python3
"""Serves index.html and its live query from one origin. In production, use a reverse proxy."""
from __future__ import annotations

import argparse
from contextlib import closing, suppress
from http import HTTPStatus
from http.client import HTTPConnection, HTTPException
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

PAGE = Path(__file__).with_name("index.html")
LIVE_QUERY = "/v1/services/auction/ending_soon?watch=1"  # all that visitors may ask the gateway


class Handler(BaseHTTPRequestHandler):
    gateway: str

    def do_GET(self) -> None:
        if self.path == "/":
            self._begin(HTTPStatus.OK, "text/html")
            self.wfile.write(PAGE.read_bytes())
        elif self.path == LIVE_QUERY:
            with closing(HTTPConnection(self.gateway)) as connection:
                self._forward(connection)
        else:
            self.send_error(HTTPStatus.NOT_FOUND)

    def _forward(self, connection: HTTPConnection) -> None:
        try:
            connection.request("GET", self.path)
            response = connection.getresponse()
        except (OSError, HTTPException) as error:
            self.send_error(HTTPStatus.BAD_GATEWAY, explain=f"no answer from the gateway: {error}")
            return
        with response, suppress(OSError, HTTPException):  # Either side may end the stream.
            self._begin(response.status, response.headers["Content-Type"])
            while data := response.read1():
                self.wfile.write(data)

    def _begin(self, status: int, content_type: str) -> None:
        self.send_response(status)
        self.send_header("Content-Type", content_type)
        self.send_header("Cache-Control", "no-store")
        self.end_headers()


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--gateway", default="127.0.0.1:7080", metavar="HOST:PORT")
    parser.add_argument("--port", type=int, default=8000)
    options = parser.parse_args()
    Handler.gateway = options.gateway
    with ThreadingHTTPServer(("127.0.0.1", options.port), Handler) as server:
        print(f"http://127.0.0.1:{server.server_port}/", flush=True)
        with suppress(KeyboardInterrupt):
            server.serve_forever()


if __name__ == "__main__":
    main()
