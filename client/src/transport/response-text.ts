export interface TextSource {
  /** The package for Node calls `onProgress` whenever a part arrives. An application's own `fetch` may ignore it. */
  text(onProgress: () => void): Promise<string>;
  /** React Native has no streams. */
  readonly body?: Response['body'];
}

/** Returns the text of a response, and calls `onProgress` for each part of it if the response can tell. */
export async function responseText(response: TextSource, onProgress: () => void): Promise<string> {
  // The stream is safe to read only if `text` is the platform's method. An application's wrapper may return other
  // content from `text`.
  const isPlatforms = response.text === globalThis.Response?.prototype.text;
  // An application may have added streams to a platform without `TextDecoder`, such as React Native or jsdom.
  const reader = isPlatforms && globalThis.TextDecoder && response.body?.getReader?.();
  if (!reader) return response.text(onProgress);
  const decoder = new TextDecoder();
  let text = '';
  for (;;) {
    const { done, value } = await reader.read();
    text += decoder.decode(value, { stream: !done });
    if (done) return text;
    onProgress();
  }
}
