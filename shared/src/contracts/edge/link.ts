/**
 * A *link* is one WebSocket from a gateway to bff-web that carries the WebSockets of many clients, here called sockets.
 * Each of its messages is a JSON list of commands. The gateway numbers the sockets.
 *
 * Neither side sends a socket more than a *window* of text that the other side has not confirmed with `read`. So a
 * client that reads nothing, or sends too much, holds up only itself, and the link is always read at once. A `read` of
 * 0 from the gateway says that a client reads, although its connection is still full.
 */
import { z } from 'zod';

export const linkPath = '/gateway/link';

/**
 * Says that a BFF accepts links, in its responses to health checks and to WebSockets that were passed through. Its
 * value is the largest message of a client.
 */
export const linkHeader = 'grapevine-link-max-bytes';

/**
 * Unconfirmed characters of one socket at which the sender waits. A subscription that waits long has to catch up by a
 * read at a node.
 */
export const windowSize = 256 * 1024;
/** The receiver confirms once it has this many characters, so that a fast socket never has to wait. */
export const confirmedSize = windowSize / 4;

/** Returns how much of a window a message takes. Even an empty message takes time and memory. */
export function sizeInWindow(characters: number): number {
  return characters + 64;
}

const id = z.number();
const read = z.tuple([z.literal('read'), id, z.number()]);

const fromGateway = z.union([
  /** A client has sent this text. */
  z.tuple([z.literal('message'), id, z.string()]),
  read,
  /** A client asks for a socket at this path, with the headers that a request for that path would have. */
  z.tuple([z.literal('open'), id, z.string(), z.record(z.string(), z.string())]),
  /** The client has gone, or the gateway has disconnected the client. */
  z.tuple([z.literal('closed'), id]),
]);

const fromBff = z.union([
  /** `[shared, suffix, ids, prefixes]`: socket `ids[i]` gets the message `prefixes[i] + shared + suffix`. */
  z.tuple([z.literal('send'), z.string(), z.string(), z.array(id), z.array(z.string())]),
  read,
  /** The BFF accepts the socket, with the chosen subprotocol or an empty text. */
  z.tuple([z.literal('accept'), id, z.string()]),
  /**
   * The BFF refuses the socket. The gateway then forwards the request itself, and so gets the reason as an ordinary
   * response.
   */
  z.tuple([z.literal('refuse'), id]),
  /** The BFF closes the socket, with the code and the reason of a close frame. */
  z.tuple([z.literal('close'), id, z.int().min(1000).max(4999), z.string().max(123)]),
  z.tuple([z.literal('terminate'), id]),
]);

export type GatewayCommand = z.output<typeof fromGateway>;
export type BffCommand = z.output<typeof fromBff>;

export const gatewayCommandsSchema = z.array(fromGateway);
export const bffCommandsSchema = z.array(fromBff);
