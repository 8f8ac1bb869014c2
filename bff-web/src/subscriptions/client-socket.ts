/** What a session is told about its socket. */
export interface SocketListener {
  onMessage(text: string): void;
  /** The client has read enough to get more, after `send` returned false. */
  onDrain(): void;
  /** The client has read something, but not enough to get more. */
  onProgress(): void;
  /** Called once, no matter which side closed the socket. Nothing is called afterwards. */
  onClose(): void;
}

/** The WebSocket of one client: a separate connection (`DirectSocket`), or a part of a gateway's link. */
export interface ClientSocket {
  /** The subprotocol that was chosen, or an empty text. */
  readonly protocol: string;
  /** Call it once, in the turn in which the socket was opened. */
  listen(listener: SocketListener): void;
  /**
   * Sends the text message `prefix + shared + suffix`. Pass what many sockets get as `shared`: a link carries the
   * shared text only once. Returns false if the client has to read before it gets more; the message is sent anyway, so
   * the caller has to wait for `onDrain` before the next message.
   */
  send(prefix: string, shared: string, suffix: string): boolean;
  /** Sends a close frame after the earlier messages. No more messages arrive. */
  close(code: number, reason: string): void;
  /** Closes the connection without waiting for the client. */
  terminate(): void;
}
