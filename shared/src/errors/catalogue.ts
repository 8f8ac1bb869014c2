/**
 * The closed list of error codes. Every error that leaves a process carries one of these codes: REST in the problem
 * document's `code`, GraphQL in `extensions.code`, the CLI in brackets. `docs/reference/errors.md` is generated from
 * this table.
 */
export interface ErrorDefinition {
  /** HTTP status that carries the code. */
  readonly status: number;
  /** One line for the problem document's `title`. */
  readonly title: string;
  /** What the caller can do about it. */
  readonly remedy: string;
  /** Whether the same request can succeed later. */
  readonly retryable: boolean;
}

export const catalogue = {
  BAD_REQUEST: {
    status: 400,
    title: 'The request is malformed',
    remedy: 'Correct the request as the detail says.',
    retryable: false,
  },
  INVALID_JSON: {
    status: 400,
    title: 'The body is not valid JSON',
    remedy: 'Send well-formed JSON with content type application/json.',
    retryable: false,
  },
  INVALID_ARGUMENT: {
    status: 400,
    title: 'An argument has a value that is not allowed',
    remedy: 'Correct the argument that the detail names; it also says which values are allowed.',
    retryable: false,
  },
  INVALID_TOPIC: {
    status: 400,
    title: 'The topic name is not allowed',
    remedy: 'Use 1 to 200 characters of A-Z a-z 0-9 . _ : / -',
    retryable: false,
  },
  INVALID_CURSOR: {
    status: 400,
    title: 'The cursor or consistency token was not issued by this API',
    remedy: 'Send back a cursor or token exactly as it was received, or start from the beginning.',
    retryable: false,
  },
  SCHEMA_INVALID: {
    status: 400,
    title: 'The schema cannot be used',
    remedy: 'Correct the schema at the place that the detail names.',
    retryable: false,
  },
  GRAPHQL_PARSE_FAILED: {
    status: 400,
    title: 'The GraphQL document has a syntax error',
    remedy: 'Correct the document at the location given.',
    retryable: false,
  },
  GRAPHQL_VALIDATION_FAILED: {
    status: 400,
    title: 'The GraphQL document does not match the schema',
    remedy: 'Correct the document as the message says.',
    retryable: false,
  },
  QUERY_TOO_COMPLEX: {
    status: 400,
    title: 'The GraphQL document is too complex',
    remedy: 'Request fewer fields, levels, aliases or items.',
    retryable: false,
  },
  SIGN_IN_FAILED: {
    status: 400,
    title: 'The sign-in failed',
    remedy: 'Begin again at /auth/login. If it fails again, check the registration of the gateway at the provider.',
    retryable: false,
  },
  RETURN_ADDRESS_REFUSED: {
    status: 400,
    title: 'The sign-in cannot return to this address',
    remedy:
      'Return to a page of gateway.auth.signIn.publicUrl, or of an origin that gateway.cors allows with credentials.',
    retryable: false,
  },
  UNAUTHENTICATED: {
    status: 401,
    title: 'The request has no valid credentials',
    remedy: 'Send a valid, unexpired token as Authorization: Bearer <token>, or an API key as X-API-Key.',
    retryable: false,
  },
  REVOKED: {
    status: 401,
    title: 'The credentials were revoked',
    remedy: 'Get new credentials from the operator of the cluster.',
    retryable: false,
  },
  SIGNED_OUT: {
    status: 401,
    title: 'The user is not signed in',
    remedy: 'Send the browser to /auth/login.',
    retryable: false,
  },
  FORBIDDEN: {
    status: 403,
    title: 'The credentials do not allow this',
    remedy: 'Use a token with the missing scope; `grapevine token --scope` issues one.',
    retryable: false,
  },
  UNKNOWN_CELL: {
    status: 403,
    title: 'The gateway has no such cell',
    remedy: 'Use a token or API key that names one of gateway.cells, and check the header Grapevine-Cell.',
    retryable: false,
  },
  WRONG_CELL: {
    status: 403,
    title: 'The credentials belong to another cell',
    remedy: 'Use the host name of the cell to which the credentials belong, or credentials of this cell.',
    retryable: false,
  },
  ADDRESS_REFUSED: {
    status: 403,
    title: 'Requests from this address are not allowed',
    remedy: 'Send the request from an address that the gateway allows.',
    retryable: false,
  },
  OPERATION_NOT_ALLOWED: {
    status: 403,
    title: 'Only persisted operations are allowed',
    remedy: 'Send the hash of a persisted operation, or ask the operator to add this one.',
    retryable: false,
  },
  PERSISTED_QUERY_NOT_FOUND: {
    status: 404,
    title: 'No GraphQL document is stored for this hash',
    remedy: 'Send the document together with its hash; after that, the hash is enough.',
    retryable: false,
  },
  NOT_FOUND: {
    status: 404,
    title: 'The resource does not exist',
    remedy: 'Check the path or the identifier.',
    retryable: false,
  },
  METHOD_NOT_ALLOWED: {
    status: 405,
    title: 'The resource does not support this method',
    remedy: 'Use a method from the Allow header.',
    retryable: false,
  },
  NOT_ACCEPTABLE: {
    status: 406,
    title: 'The response is not available in a media type that the Accept header allows',
    remedy: 'Allow a media type that the detail names, or send no Accept header.',
    retryable: false,
  },
  REQUEST_TIMEOUT: {
    status: 408,
    title: 'The request did not arrive in time',
    remedy: 'Send the whole request without long pauses.',
    retryable: true,
  },
  DEADLINE_EXCEEDED: {
    status: 408,
    title: 'The time that the client allowed has passed',
    remedy: 'Allow more time; send publishes with an idempotency key, so that retries are safe.',
    retryable: true,
  },
  SLOW_READER: {
    status: 408,
    title: 'The client read its subscription too slowly',
    remedy: 'Subscribe again with the last consistency token as `since`; no message is lost.',
    retryable: true,
  },
  NOT_YET: {
    status: 409,
    title: 'This node does not yet have all messages that the consistency token covers',
    remedy:
      'Retry shortly, or use another node. If the error persists, the messages are on a node that is away, or lost: continue without the token.',
    retryable: true,
  },
  TOO_FEW_COPIES: {
    status: 409,
    title: 'Fewer nodes than requested have the message',
    remedy:
      'Retry with the same idempotency key, which stores the message once. It may be delivered meanwhile. If the error persists, check that `acks` nodes are running and reach each other.',
    retryable: true,
  },
  WRONG_DATE: {
    status: 409,
    title: 'The message was stored with a date that is too early',
    remedy:
      'It may be delivered, but can expire early or lose against an older message of its key. If that matters, publish it again with a new idempotency key. Operators: correct the clock of the node.',
    retryable: false,
  },
  KEY_CHANGED: {
    status: 409,
    title: 'The newest message of the key is not the expected one',
    remedy:
      'Nothing was stored. Read `key` with `consistencyToken`, which are members of this error, and decide again. Use a new idempotency key for the new message: with this one and this condition, nothing is stored for at least ten minutes.',
    retryable: false,
  },
  REPAIR_UNDER_WAY: {
    status: 409,
    title: 'Another repair is running on this node',
    remedy: 'Wait until it has finished; `grapevine status` shows its progress.',
    retryable: true,
  },
  NODE_ALIVE: {
    status: 409,
    title: 'The node is still running',
    remedy: 'Only a node that has stopped for good can be forgotten. Stop it first, or wait until it counts as dead.',
    retryable: true,
  },
  DEAD_LETTER_IN_USE: {
    status: 409,
    title: 'The dead letter is being redriven or discarded',
    remedy:
      'Retry shortly. If the other request was interrupted, the letter is free when its lease ends, usually after 30 s.',
    retryable: true,
  },
  SCHEMA_INCOMPATIBLE: {
    status: 409,
    title: 'The new schema could reject messages that the current one accepts',
    remedy: 'Change the schema so that it accepts everything that the current one does, or force the change.',
    retryable: false,
  },
  TOO_MANY_REVOCATIONS: {
    status: 409,
    title: 'The list of revocations is full',
    remedy:
      'Use the revocation file until some have expired, and give later ones an `expiresAt` that fits your tokens.',
    retryable: false,
  },
  GROUP_IN_USE: {
    status: 409,
    title: 'The group exists with other topics, another filter or another order',
    remedy: 'Use another name for the group, or remove it first: what it has settled depends on its topics.',
    retryable: false,
  },
  NO_GROUP: {
    status: 410,
    title: 'There is no group with this name',
    remedy: 'If it was removed, stop its workers or define it again: it then starts as a new group.',
    retryable: false,
  },
  HISTORY_EXPIRED: {
    status: 410,
    title: 'The token is older than what is retained',
    remedy: 'Drop your copy, read the state or the pages again, and follow from the new token.',
    retryable: false,
  },
  ERASED: {
    status: 410,
    title: 'This message has been erased',
    remedy: 'Its sequence number and hash remain; its proof still shows that it existed.',
    retryable: false,
  },
  PRUNED: {
    status: 410,
    title: 'The hashes for this proof have been pruned',
    remedy: 'Ask another node, or start from a newer head. Audit more often than node.pruneAfterSeconds.',
    retryable: false,
  },
  PAYLOAD_TOO_LARGE: {
    status: 413,
    title: 'The body is too large',
    remedy: 'Send a body within the limit that the detail names.',
    retryable: false,
  },
  UNSUPPORTED_MEDIA_TYPE: {
    status: 415,
    title: 'The content type is not supported',
    remedy: 'Send the content type that the detail names.',
    retryable: false,
  },
  NOT_OWNER: {
    status: 421,
    title: 'Another node delivers the messages of this group',
    remedy: 'Send the request to the node that the member `owner` names. BFFs do so themselves.',
    retryable: true,
  },
  SCHEMA_MISMATCH: {
    status: 422,
    title: 'The message does not match the schema of its topic',
    remedy: 'Correct the message at the place that `pointer` names; the schema is at /mobile/v1/schemas/TOPIC.',
    retryable: false,
  },
  RELOAD_REFUSED: {
    status: 422,
    title: 'The new configuration cannot be applied',
    remedy:
      'Correct the options that the detail names and reload again; until then, the previous configuration applies.',
    retryable: false,
  },
  UPGRADE_REFUSED: {
    status: 426,
    title: 'This path does not support protocol upgrades',
    remedy: 'Open the WebSocket on a path that supports it.',
    retryable: false,
  },
  RATE_LIMITED: {
    status: 429,
    title: 'Too many requests',
    remedy: 'Retry after the number of seconds in Retry-After.',
    retryable: true,
  },
  HEADERS_TOO_LARGE: {
    status: 431,
    title: 'The request headers are too large',
    remedy: 'Send fewer or shorter headers.',
    retryable: false,
  },
  INTERNAL: {
    status: 500,
    title: 'An internal error occurred',
    remedy: 'Report the request id; the log contains the cause under this id.',
    retryable: true,
  },
  UPSTREAM_FAILED: {
    status: 502,
    title: 'An upstream service returned an invalid response',
    remedy: 'Retry; if the error persists, check the health of that service.',
    retryable: true,
  },
  OVERLOADED: {
    status: 503,
    title: 'The service is overloaded',
    remedy: 'Retry after the number of seconds in Retry-After.',
    retryable: true,
  },
  UNAVAILABLE: {
    status: 503,
    title: 'The service is temporarily unavailable',
    remedy: 'Retry after the number of seconds in Retry-After.',
    retryable: true,
  },
  PROVIDER_UNAVAILABLE: {
    status: 503,
    title: 'The sign-in provider is unavailable',
    remedy: 'Retry later; the log of the gateway has the cause. Existing sessions keep working.',
    retryable: true,
  },
  NO_QUORUM: {
    status: 503,
    title: 'This part of the cluster cannot deliver jobs or decide conditional publishes',
    remedy:
      'Retry this call when a majority of `node.queues.voters` runs and can be reached. Ordinary publishes still work, and jobs that were added are kept. A change of a group or a conditional publish may still take effect.',
    retryable: true,
  },
  QUEUE_FULL: {
    status: 503,
    title: 'A work queue of this topic is full',
    remedy:
      'The message was not stored. Retry after the number of seconds in Retry-After; other topics are not affected. Operators: start more workers, or raise `maxDepth` of the group.',
    retryable: true,
  },
  INTERNAL_AUTH_FAILED: {
    status: 503,
    title: 'Authentication between two servers of this service failed',
    remedy: 'Clients: retry later. Operators: compare the clocks and key files of the servers, as the detail says.',
    retryable: true,
  },
  QUARANTINED: {
    status: 503,
    title: 'This node is repairing its copy of the requested data',
    remedy: 'Use another node, or retry later. No message is lost while another node has it.',
    retryable: true,
  },
  ARCHIVE_UNAVAILABLE: {
    status: 503,
    title: 'The archive of old messages is unavailable',
    remedy:
      'Retry after the number of seconds in Retry-After; newer messages can be read meanwhile. Operators: the detail says what is wrong with the archive.',
    retryable: true,
  },
  DISK_FULL: {
    status: 503,
    title: 'The disk of this node is full',
    remedy:
      "Free space on the data directory's disk, or shorten retention; the node then accepts writes again by itself. Other nodes accept writes meanwhile.",
    retryable: true,
  },
  DISK_FAILED: {
    status: 503,
    title: 'This node cannot write to its disk',
    remedy:
      "Check the system's log for errors of the device; the node retries every second. Other nodes accept writes meanwhile.",
    retryable: true,
  },
  OUTCOME_UNKNOWN: {
    status: 503,
    title: 'The disk of this node failed or did not respond during a write',
    remedy: 'The message may or may not be stored. Retry with the same idempotency key to store it exactly once.',
    retryable: true,
  },
  UPSTREAM_TIMEOUT: {
    status: 504,
    title: 'An upstream service did not respond in time',
    remedy: 'Retry; send publishes with an idempotency key, so that retries are safe.',
    retryable: true,
  },
  NOT_CACHED: {
    status: 504,
    title: 'No cached response is available',
    remedy: 'Send the request without Cache-Control: only-if-cached.',
    retryable: true,
  },
  CONFIG_INVALID: {
    status: 500,
    title: 'The configuration is not valid',
    remedy: 'Correct the options that the message names.',
    retryable: false,
  },
  PORT_TAKEN: {
    status: 500,
    title: 'A port is already in use',
    remedy: 'Stop the process that uses the port, or choose another port as the message says.',
    retryable: true,
  },
  DATA_DAMAGED: {
    status: 500,
    title: 'Stored data failed verification',
    remedy: 'Stop the node and run `grapevine fsck` on its data directory; it lists what is corrupted.',
    retryable: false,
  },
  DATA_DIR_UNUSABLE: {
    status: 500,
    title: 'The data directory cannot be used',
    remedy: 'Check that it exists and that this process may write to it, as the detail says.',
    retryable: false,
  },
  DATA_DIR_IN_USE: {
    status: 500,
    title: 'Another process uses the data directory',
    remedy: 'Stop the other process, or use another data directory for this one.',
    retryable: true,
  },
  DATA_DIR_FOREIGN: {
    status: 500,
    title: 'The data directory belongs to another node',
    remedy:
      'Use a separate directory for each node. If the node was renamed, write its new name into the file that the detail names.',
    retryable: false,
  },
  DATA_FORMAT_UNKNOWN: {
    status: 500,
    title: 'The data was written by an incompatible version',
    remedy:
      'Start the version that wrote it, or use an empty directory: the node then fetches everything from its peers.',
    retryable: false,
  },
} as const satisfies Record<string, ErrorDefinition>;

export type ErrorCode = keyof typeof catalogue;

/** Whether `value` is a code of the catalogue; for codes that arrive over the wire. */
export function isErrorCode(value: unknown): value is ErrorCode {
  return typeof value === 'string' && Object.hasOwn(catalogue, value);
}
