/**
 * Asks for a response without compression. Compression took a fifth of a job's CPU time, in the server and the client
 * together. Use the header only for responses that are about as large as the data that was uploaded for them. Browsers
 * ignore the header.
 */
export const uncompressed = { 'accept-encoding': 'identity' } as const;
