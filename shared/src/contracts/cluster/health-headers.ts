/** Headers with which bff-web asks more of `/healthz`. */

/** The response also has `report`, which is a `FileReport`. */
export const filesHeader = 'grapevine-files';
/**
 * Asks for a response with `padding`. That response also closes an old connection, so that the next check tests the
 * certificates again.
 */
export const paddingHeader = 'grapevine-padding';
/** The padding fills a packet, even on a network with frames of 9,000 bytes. */
export const padding = 'x'.repeat(9_000);
