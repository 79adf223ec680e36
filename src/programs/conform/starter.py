"""A Paxos server of your own. Argument parsing and the socket are provided. Start by filling in
`receive`.

Arguments: NAME --cluster FILE --state-dir DIR
The stages that it must pass are in src/docs/tutorial/build-it.adoc.
The messages are in src/docs/wire-protocol.adoc.
"""
import argparse
import json
import os
import select
import socket
import time

EMPTY_CHAIN_DIGEST = "5645545f"
BUFFER_BYTES = 65536

parser = argparse.ArgumentParser()
parser.add_argument("name")
parser.add_argument("--cluster", required=True)
parser.add_argument("--state-dir", default="state")
arguments = parser.parse_args()
me = arguments.name
with open(arguments.cluster, encoding="utf-8") as cluster_file:
    addresses = json.load(cluster_file)
if me not in addresses:
    parser.error(f"{arguments.cluster} has no server {me}")
servers = sorted(addresses)
peers = [uid for uid in servers if uid != me]
# Keep your state file in this directory.
state_directory = arguments.state_dir
os.makedirs(state_directory, exist_ok=True)


def receive(sender, message):
    """Handles a message from a server, which may be this one."""
    print(f"from {sender}: {json.dumps(message)}")
    # Stage 1: answer a prepare with a promise, and an accept with an accepted.


def propose(value):
    """Handles a client's request to set the value. You need it from stage 9 on."""
    print(f"from a client: {json.dumps(value)}")


def send(recipients, message):
    """Sends a message to these servers. A message to this server itself is handled at once."""
    text = json.dumps({**message, "cluster": " ".join(servers)}, ensure_ascii=False)
    for uid in recipients:
        if uid == me:
            receive(me, message)
        else:
            udp.sendto(text.encode(), endpoint_of(uid))


timer = None


def set_timer(seconds, action):
    """Calls `action` after this time, and cancels any earlier timer. Stage 10 needs it."""
    global timer
    timer = (time.monotonic() + seconds, action)


def endpoint_of(uid):
    host, port = addresses[uid].split(":")
    return host, int(port)


def read_datagram():
    try:
        datagram, source = udp.recvfrom(BUFFER_BYTES)
    except ConnectionResetError:
        return  # Windows reports here that an earlier datagram went to a closed port
    try:
        message = json.loads(datagram.decode())
    except ValueError as error:
        if datagram.startswith(b"{"):
            print(f"skipped {len(datagram)} bytes; is the receive buffer too small? {error}")
        return  # servers also send a few datagrams that are not JSON
    if not isinstance(message, dict):
        return
    sender = next((uid for uid in peers if endpoint_of(uid) == source), None)
    if message.get("type") == "propose":
        propose(message.get("value"))
    elif sender is not None:
        receive(sender, message)


udp = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
# macOS needs the larger buffer to send long values.
udp.setsockopt(socket.SOL_SOCKET, socket.SO_SNDBUF, BUFFER_BYTES)
udp.bind(endpoint_of(me))
print(f"server {me} listens on {addresses[me]}")
# Ask the peers whether this server has missed anything.
send(peers, {"type": "sync_request", "instanceNumber": 1, "digest": EMPTY_CHAIN_DIGEST})
while True:
    seconds_left = None if timer is None else timer[0] - time.monotonic()
    if seconds_left is not None and seconds_left <= 0:
        due_action, timer = timer[1], None
        due_action()
    elif select.select([udp], [], [], seconds_left)[0]:
        read_datagram()
