/** Names of HTTP headers that only Grapevine uses, in lower case as `node:http` reports them. */

/**
 * Consistency token for reading one's own writes. In a request, it covers what the response must include; in a
 * response, it covers what the response contains. Clients see this header and the next two; the other headers are
 * internal.
 */
export const consistencyHeader = 'grapevine-consistency';

/**
 * Makes the gateway accept its session cookie. The value is the tag of the user that the page expects to be signed in,
 * or `any`.
 */
export const sessionHeader = 'grapevine-session';

/** With the value `true`, no item of an outbox overtakes an item whose queue is full. */
export const inOrderHeader = 'grapevine-in-order';

/** With the value `true`, the items of an outbox are stored together or not at all. */
export const atomicHeader = 'grapevine-atomic';

/**
 * The caller's signed identity, which the gateway sends to BFFs and BFFs send to nodes. The gateway removes this header
 * from requests of clients.
 */
export const identityHeader = 'grapevine-identity';

/**
 * Milliseconds until the caller stops waiting for the response. The time is relative, so clocks may differ; each hop
 * sends the time that remains. The gateway removes this header from requests of clients.
 */
export const timeLeftHeader = 'grapevine-time-left';

/**
 * Cost of a request as a whole number. A BFF reports the cost in its response, and the gateway charges the cost to the
 * caller's rate limit.
 */
export const costHeader = 'grapevine-cost';

/**
 * Marks a response whose status is below 500 although the server has failed, such as a GraphQL result with the error
 * `UNAVAILABLE`. The gateway counts such a response against the instance, and removes the header.
 */
export const failureHeader = 'grapevine-failure';

/**
 * Marks an error that affects only a part of an API and that every instance would return, such as an error of one work
 * queue. The gateway does not count such an error against the instance.
 */
export const partialFailureHeader = 'grapevine-partial-failure';
/**
 * The value of `partialFailureHeader` if nothing has failed, and only this caller has to slow down. The gateway does
 * not retry the request, and counts the response like a 429.
 */
export const backpressure = 'backpressure';
/**
 * The value of `partialFailureHeader` if the instance, or a node behind it, has shed the request. The gateway counts
 * the response neither for nor against the instance, and may try another instance.
 */
export const shed = 'shed';

/**
 * How the gateway may cache a response. This header replaces `Cache-Control` and `Expires`, which then apply only to
 * other caches (RFC 9213). The gateway removes this header from the response.
 */
export const gatewayCacheHeader = 'grapevine-cache-control';

/**
 * How far the reader of a topic has read each log (see `watermarks.ts`). BFFs take this value from the cursor and send
 * it to nodes. It is empty if the cursor has no watermarks.
 */
export const watermarksHeader = 'grapevine-watermarks';

/**
 * The name of a node that a BFF cannot reach. If only that node can serve the request, as the owner of its group, the
 * receiver forwards the request to that node.
 */
export const forwardHeader = 'grapevine-forward-to';

/**
 * Marks a response of a node that has no spare CPU time. The BFF then attributes delays to load, and keeps publishing
 * at that node. Nodes of 0.7.0 do not send this header.
 */
export const busyHeader = 'grapevine-busy';

/**
 * Maximum size of the headers that BFFs accept: the gateway accepts 16 KiB from clients and adds up to 12 KiB with the
 * caller's identity.
 */
export const maxForwardedHeaderBytes = 32 * 1024;
