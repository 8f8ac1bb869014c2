/** The content type of an encrypted body (docs/how-to/encryption.md). The client library has the same constant. */
export const sealedType = 'application/vnd.grapevine.sealed';
