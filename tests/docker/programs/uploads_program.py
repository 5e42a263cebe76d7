"""Stores a file for each POST /FOLDER/NAME, and lists a folder for GET /FOLDER.

Like many programs, it exits if the host in NEEDS does not listen yet, and relies on being restarted.
"""

import os
import socket
import time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path


class Files(BaseHTTPRequestHandler):
    def do_POST(self):
        file = Path(self.path)
        file.parent.mkdir(exist_ok=True)
        file.write_text(file.name)
        self.answer("")

    def do_GET(self):
        self.answer(" ".join(file.read_text() for file in Path(self.path).glob("*")))

    def answer(self, text):
        self.send_response(200)
        self.send_header("Content-Length", str(len(text)))
        self.end_headers()
        self.wfile.write(text.encode())

    def log_message(self, *_):
        pass


if needed := os.environ.get("NEEDS"):
    socket.create_connection((needed, 8080), timeout=2).close()
time.sleep(float(os.environ.get("START_S", "0")))
ThreadingHTTPServer(("", 8080), Files).serve_forever()
