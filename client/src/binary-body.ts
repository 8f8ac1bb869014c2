/**
 * Bodies are text. Bytes are stored in base64, with a header that says so (RFC 2045 section 6). The bridge turns them
 * into bytes again.
 */
export const encodingHeader = 'content-transfer-encoding';

/** Bytes in one call of `String.fromCharCode`: engines limit the number of arguments. */
const bytesPerCall = 8_192;

export function toBase64(bytes: Uint8Array): string {
  let characters = '';
  for (let at = 0; at < bytes.length; at += bytesPerCall) {
    characters += String.fromCharCode(...bytes.subarray(at, at + bytesPerCall));
  }
  return btoa(characters);
}

/** React Native's `Blob` has no `arrayBuffer`: only a `FileReader` can read its content. */
export function readBlob(blob: Blob): Promise<ArrayBuffer> {
  if (blob.arrayBuffer !== undefined) return blob.arrayBuffer();
  return new Promise((resolve, reject) => {
    const reader = new FileReader();
    reader.onload = () => resolve(reader.result as ArrayBuffer);
    reader.onerror = () => reject(reader.error);
    reader.readAsArrayBuffer(blob);
  });
}

/** Returns the bytes of a binary body. Undefined for text, also for text that claims to be base64 and is not. */
export function bytesOf(body: string, headers: Readonly<Record<string, string>>): Uint8Array<ArrayBuffer> | undefined {
  return headers[encodingHeader]?.toLowerCase() === 'base64' ? fromBase64(body) : undefined;
}

/** Undefined for text that is not base64. */
export function fromBase64(text: string): Uint8Array<ArrayBuffer> | undefined {
  try {
    const characters = atob(text);
    return new Uint8Array(characters.length).map((_, i) => characters.charCodeAt(i));
  } catch {
    return undefined;
  }
}
