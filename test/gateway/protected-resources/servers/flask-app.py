"""Flask with a handler for each path, and handlers with parameters. Arguments: the port, and the site map as JSON."""

import json
import logging
import posixpath
import sys
from urllib.parse import quote, unquote, urljoin, urlsplit

from flask import Flask, request

METHODS = ["GET", "POST", "PUT", "PATCH", "DELETE", "OPTIONS", "PROPFIND", "MKCOL", "COPY", "MOVE"]

port, site_map = int(sys.argv[1]), json.loads(sys.argv[2])
app = Flask(__name__)


def with_method_override(wsgi_app):
    """Lets a POST name another method, as many applications do for clients that cannot send it."""

    def overriding(environ, start_response):
        method = environ.get("HTTP_X_HTTP_METHOD_OVERRIDE", "").upper()
        if environ["REQUEST_METHOD"] == "POST" and method in METHODS:
            environ["REQUEST_METHOD"] = method
        return wsgi_app(environ, start_response)

    return overriding


def handler_for(pattern):
    def serve(id=None):
        path = [id if segment == "<id>" else segment for segment in pattern]
        headers = {"X-Served-Path": "/" + "/".join(quote(segment, safe="") for segment in path)}
        if request.method in ("COPY", "MOVE") and "Destination" in request.headers:
            try:
                url = urlsplit(urljoin(quote(request.path), request.headers["Destination"]))
            except ValueError:
                return "", 400
            headers["X-Served-Destination"] = quote(posixpath.normpath("/" + unquote(url.path)))
        return "", 200, headers

    return serve


@app.after_request
def report(response):
    name = request.host.partition(":")[0].lower()
    response.headers["X-Served-Site"] = name if name in site_map["sites"] else site_map["defaultSite"]
    response.headers["X-Served-Method"] = request.method
    response.headers["X-Served-Depth"] = request.headers.get("Depth", "")
    response.headers["X-Served-Route"] = request.headers.get("X-Route", "")
    return response


for pattern in site_map["paths"] + [["users", "<id>"], ["users", "<id>", "orders"]]:
    rule = "/" + "/".join(pattern)
    app.add_url_rule(rule, rule, handler_for(pattern), methods=METHODS)

app.wsgi_app = with_method_override(app.wsgi_app)
logging.getLogger("werkzeug").setLevel(logging.CRITICAL)
app.run("127.0.0.1", port, threaded=True, load_dotenv=False)
