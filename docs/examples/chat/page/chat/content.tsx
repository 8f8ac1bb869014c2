import type { Message } from 'grapevine/client';

export const pictureTypes = ['image/png', 'image/jpeg', 'image/webp', 'image/gif'];

/** Text or a picture. Other users can publish any body, so this checks what it is. */
export function Content({ message }: { message: Pick<Message, 'body' | 'bytes' | 'contentType' | 'headers'> }) {
  const { body, bytes, contentType, headers } = message;
  if (bytes !== undefined && pictureTypes.includes(contentType)) {
    // The body of a binary message has its bytes in base64.
    return <img src={`data:${contentType};base64,${body}`} alt={headers['file-name'] ?? 'A picture'} />;
  }
  return <p className="text">{typeof body === 'string' ? body : JSON.stringify(body)}</p>;
}
