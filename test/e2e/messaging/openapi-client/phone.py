"""What an app does, with the client that openapi-generator has made. Prints what it has seen, as JSON."""
import json
import sys

import openapi_client as api

gateway, ada_token, bob_token = sys.argv[1:]


def client_of(token):
    configuration = api.Configuration(host=gateway + "/mobile/v1")
    configuration.access_token = token
    return api.ApiClient(configuration)


def send(*bodies):
    items = [api.OutboxItem(topic="rooms/r01", body=body, idempotency_key=body) for body in bodies]
    outbox = api.OfflineApi(ada).send_outbox(api.Outbox(items=items), grapevine_in_order=True)
    return [result.duplicate for result in outbox.results]


ada, bob = client_of(ada_token), client_of(bob_token)
send("one", "two")
screen = api.TopicsApi(bob).read_overview(api.OverviewRequest(topics=["rooms/*"]))
page = api.MessagesApi(bob).list_messages_by_query("rooms/r01", before="end")
duplicates = send("two", "three")
delta = api.OfflineApi(bob).sync(since=screen.token, topics="rooms/*", erasures=True, wait=20)

print(json.dumps({
    "screen": [[item.topic, item.last.body, item.unread] for item in screen.items],
    "page": [message.body for message in page.items],
    "duplicates": duplicates,
    "resumed": [message.body for message in delta.items],
    "erased": delta.erased,
}))
