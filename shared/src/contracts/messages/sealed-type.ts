/** The content type of an encrypted body (docs/build/encryption.md). The client library has the same constant. */
export const sealedType = 'application/vnd.grapevine.sealed';
