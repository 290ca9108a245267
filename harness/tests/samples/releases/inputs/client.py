"""Writes 1 to the register, or expects to read it. Usage: client.py write|read"""

import json
import os
import sys
from http.client import HTTPConnection

server = HTTPConnection(os.environ["FAULTLINE_NODES"], 8000)
if sys.argv[1] == "write":
    server.request("PUT", "/", json.dumps({"new": 1}))
else:
    server.request("GET", "/")
if json.load(server.getresponse())["value"] != 1:
    sys.exit("the write is lost")
print("the value is 1")
