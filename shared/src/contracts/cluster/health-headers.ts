/** Headers with which bff-web asks more of `/healthz`. */

/** The response also has `report`, which is a `FileReport`. */
export const filesHeader = 'grapevine-files';
/** The response also has `padding`, and closes an old connection, so that the certificates are tried again. */
export const paddingHeader = 'grapevine-padding';
/** It fills a packet, even on a network with frames of 9,000 bytes. */
export const padding = 'x'.repeat(9_000);
