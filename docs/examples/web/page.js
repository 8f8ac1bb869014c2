/**
 * A web page that publishes to a topic and follows it. Messages that are written offline are sent later, also after a
 * reload.
 *
 * The settings are in the URL's fragment, which browsers do not send to servers: `#gateway=…&token=…&topic=hello`.
 */
import { connect } from 'grapevine/client';
import { verifyMessageProof } from 'grapevine/verifier';

const settings = new URLSearchParams(location.hash.slice(1));
const topic = settings.get('topic') ?? 'hello';
const [heading, status, form, text, list] = ['topic', 'status', 'form', 'text', 'messages'].map((id) =>
  document.getElementById(id),
);
heading.textContent = topic;

const grapevine = connect({
  url: settings.get('gateway') ?? 'http://127.0.0.1:8080',
  token: settings.get('token') ?? '',
  onConnection: (error) => {
    status.textContent = error ? `Offline, retrying: ${error.message}` : 'Connected';
  },
});
const outbox = grapevine.outbox({
  onRefused: ({ error }) => {
    status.textContent = `A message was not published: ${error.message}`;
  },
});

form.addEventListener('submit', async (event) => {
  event.preventDefault();
  await outbox.publish(topic, text.value);
  form.reset();
});

try {
  const { messages, consistencyToken } = await grapevine.messages(topic, { last: 50 });
  status.textContent = 'Connected';
  for (const message of messages) show(message);
  for await (const message of grapevine.subscribe(topic, { since: consistencyToken })) show(message);
} catch (error) {
  status.textContent = `Stopped: ${error.message}`;
}

function show({ id, author, body }) {
  const item = document.createElement('li');
  const content = document.createElement('span');
  const button = document.createElement('button');
  content.textContent = `${author}: ${typeof body === 'string' ? body : JSON.stringify(body)}`;
  button.textContent = 'Verify';
  button.addEventListener('click', async () => {
    status.textContent = await verdictOn(id);
  });
  item.append(content, button);
  list.prepend(item);
}

/** Checks in the browser that a message is in the signed log of the node that accepted it, whatever the server says. */
async function verdictOn(id) {
  const verdict = verifyMessageProof(await grapevine.proof(id), { id });
  if (!verdict.valid) return `Not proven: ${verdict.reason}`;
  if (verdict.entry === undefined) return 'The proof has no content.';
  return `“${new TextDecoder().decode(verdict.entry.body)}” is signed by ${verdict.origin}`;
}
