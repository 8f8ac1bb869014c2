/**
 * Asks for a response without compression, which took a fifth of the CPU time of a job, in the server and the
 * client together. It is for responses that are about as large as what was uploaded for them. Browsers ignore the
 * header.
 */
export const uncompressed = { 'accept-encoding': 'identity' } as const;
