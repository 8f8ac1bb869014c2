import { isUtf8 } from 'node:buffer';

const newline = 0x0a;

/**
 * Decodes a file that people edit. Accepts UTF-8 and UTF-16 (which Windows calls Unicode), with or without a byte-order
 * mark, and any line endings; the result has `\n`. Throws an `Error` with the line for any other encoding: guessing a
 * code page could silently change names.
 */
export function decodeText(bytes: Uint8Array): string {
  const encoding = encodingOf(bytes);
  if (encoding === 'utf-8' && !isUtf8(bytes)) throw notUtf8(bytes);
  const text = decoded(bytes, encoding);
  if (text.includes('\0')) throw new Error('it contains NUL characters, so it is not a text file');
  return text.replace(/\r\n?/g, '\n');
}

/**
 * All of Grapevine's files begin with an ASCII character; in UTF-16, one of its two bytes is zero (as in RFC 4627
 * section 3).
 */
function encodingOf([first, second]: Uint8Array): 'utf-8' | 'utf-16le' | 'utf-16be' {
  if ((first === 0xff && second === 0xfe) || (first !== 0 && second === 0)) return 'utf-16le';
  if ((first === 0xfe && second === 0xff) || (first === 0 && second !== 0)) return 'utf-16be';
  return 'utf-8';
}

function decoded(bytes: Uint8Array, encoding: string): string {
  try {
    // `TextDecoder` removes the byte-order mark.
    return new TextDecoder(encoding, { fatal: true }).decode(bytes);
  } catch {
    throw new Error('it begins like UTF-16 but contains invalid bytes; save it as UTF-8');
  }
}

/**
 * Returns an error with the first invalid line. Multi-byte characters never contain a newline byte, so lines can be
 * checked separately.
 */
function notUtf8(bytes: Uint8Array): Error {
  let start = 0;
  for (let line = 1; ; line++) {
    const newlineAt = bytes.indexOf(newline, start);
    const end = newlineAt === -1 ? bytes.length : newlineAt;
    if (newlineAt === -1 || !isUtf8(bytes.subarray(start, end))) {
      return new Error(`line ${line} is not UTF-8; save the file as UTF-8`);
    }
    start = end + 1;
  }
}
