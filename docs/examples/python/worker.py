"""Does the jobs of the group `invoices`, one at a time. SIGINT and SIGTERM let it finish its job first."""
import os
import signal
import threading
import time
from urllib.parse import urlsplit

import grpc
from grapevine.v1 import queues_pb2 as v1
from grapevine.v1.queues_pb2_grpc import QueuesStub

GROUP = "invoices"
RETRYABLE = {"UNAVAILABLE", "DEADLINE_EXCEEDED", "RESOURCE_EXHAUSTED", "INTERNAL"}

# For a gateway with TLS: grpc.secure_channel(address, grpc.ssl_channel_credentials(), options)
options = [("grpc.max_reconnect_backoff_ms", 2000)]  # The default grows to two minutes; a lease lasts 30 s.
queues = QueuesStub(grpc.insecure_channel(urlsplit(os.environ["GATEWAY"]).netloc, options))
metadata = [("authorization", f"Bearer {os.environ['TOKEN']}")]


def pay(message):
    """May run twice for the same `message.id`."""
    print(f"paid {message.body}", flush=True)


def call(method, request, timeout=10):
    """Retries a call until it succeeds, or fails for good."""
    while True:
        try:
            return method(request, metadata=metadata, timeout=timeout)
        except grpc.RpcError as error:
            if error.code().name not in RETRYABLE:
                raise
            print(f"{error.code().name}: {error.details()}")
            time.sleep(1)


def keep(job, finished):
    """Extends the lease until the job is finished, or lost."""
    left_ms = job.lease_ms
    while left_ms > 0 and not finished.wait(left_ms / 3000):
        left_ms = call(queues.Extend, v1.ExtendRequest(group=GROUP, receipts=[job.receipt])).lease_ms[0]


def process(job):
    finished = threading.Event()
    threading.Thread(target=keep, args=(job, finished), daemon=True).start()
    try:
        pay(job.message)
        settlement = v1.Settlement(receipt=job.receipt, outcome=v1.OUTCOME_DONE)
    except Exception as error:  # OUTCOME_REJECT would make it a dead letter at once.
        settlement = v1.Settlement(receipt=job.receipt, outcome=v1.OUTCOME_RETRY, reason=repr(error)[:200])
    response = call(queues.Settle, v1.SettleRequest(group=GROUP, settlements=[settlement]))
    finished.set()
    if response.results[0] == v1.SETTLEMENT_RESULT_LATE:
        print(f"{job.message.id} was settled too late, and may be repeated")


stopping = threading.Event()
for number in (signal.SIGINT, signal.SIGTERM):
    signal.signal(number, lambda *_: stopping.set())
while not stopping.is_set():
    for job in call(queues.Lease, v1.LeaseRequest(group=GROUP, wait_ms=5000), timeout=15).jobs:
        process(job)
