"""
Python's http.server with persistent connections. Its routes ignore case as `re` does, and only POST, PUT and PATCH
expect a body. Arguments: the port, and the site map as JSON.
"""

import contextlib
import io
import json
import posixpath
import re
import sys
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from urllib.parse import quote, unquote, urljoin, urlsplit

port, site_map = int(sys.argv[1]), json.loads(sys.argv[2])
paths = ["/" + "/".join(path) for path in site_map["paths"]]
routes = {path: re.compile(re.escape(path), re.IGNORECASE) for path in paths}


def route_for(path):
    return next((name for name, pattern in routes.items() if pattern.fullmatch(path)), None)


class Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def serve(self):
        headers = self.pass_body()
        status = self.find_resources(headers)
        name = self.headers.get("Host", "").partition(":")[0].lower()
        headers["X-Served-Site"] = name if name in site_map["sites"] else site_map["defaultSite"]
        headers["X-Served-Method"] = self.command
        headers["X-Served-Depth"] = self.headers.get("Depth", "")
        headers["X-Served-Route"] = self.headers.get("X-Route", "")
        self.send_response(status)
        for header, value in headers.items():
            self.send_header(header, value)
        self.send_header("Content-Length", "0")
        self.end_headers()

    do_GET = do_HEAD = do_POST = do_PUT = do_PATCH = do_DELETE = do_OPTIONS = serve
    do_PROPFIND = do_MKCOL = do_COPY = do_MOVE = serve

    def pass_body(self):
        """Gets past the body, and returns the headers that report what became of it."""
        length = int(self.headers.get("Content-Length", 0))
        # Closing a socket with unread bytes would reset the connection, which may or may not lose the response.
        if length == 0 or self.command in ("POST", "PUT", "PATCH") or self.close_connection:
            self.rfile.read(length)
            return {}
        # http.server goes on with the unread bytes. It does so before the response here, so the test need not wait.
        following = Following(self)
        following.handle_one_request()
        return {"X-Served-From-Body": following.requestline}

    def find_resources(self, headers):
        """Adds the resources to `headers`, and returns the status."""
        path = route_for(unquote(self.path.partition("?")[0]))
        if path is None:
            return 404
        headers["X-Served-Path"] = path
        if self.command in ("COPY", "MOVE") and "Destination" in self.headers:
            try:
                url = urlsplit(urljoin(path, self.headers["Destination"]))
            except ValueError:
                return 400
            destination = posixpath.normpath("/" + unquote(url.path).lstrip("/"))
            headers["X-Served-Destination"] = route_for(destination) or quote(destination)
        return 200

    def handle(self):
        # A gateway that stops may reset its connections.
        with contextlib.suppress(ConnectionError):
            super().handle()

    def log_request(self, code="-", size="-"):
        pass


class Following(Handler):
    """Reads on from the connection of another handler. Its response is dropped."""

    def __init__(self, first):
        self.client_address, self.rfile, self.wfile = first.client_address, first.rfile, io.BytesIO()


ThreadingHTTPServer(("127.0.0.1", port), Handler).serve_forever()
