/** Up to this size of a body, it is written as one text with its head: copying the bytes costs less than a second write. */
export const oneWriteBytes = 16 * 1024;
