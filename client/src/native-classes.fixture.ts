/** The parts of React Native's `Blob`, `File`, `FileReader` and `FormData` that matter to the library. */

/** Like the original, it has only a handle: no `arrayBuffer`, and no `Symbol.toStringTag`. */
class Blob {
  readonly _data: { readonly blobId: number; readonly type: string };

  constructor([text = '']: readonly string[], { type = '' } = {}) {
    this._data = { blobId: contents.push(new TextEncoder().encode(text)) - 1, type };
  }

  get size(): number {
    return contents[this._data.blobId]?.length ?? 0;
  }

  get type(): string {
    return this._data.type;
  }

  slice(): this {
    return this;
  }

  /** Frees the content, so that reading fails. */
  close(): void {
    contents[this._data.blobId] = undefined;
  }
}

const contents: (Uint8Array | undefined)[] = [];

class File extends Blob {}

class FileReader {
  result: ArrayBufferLike | undefined;
  readonly error = new Error('The blob is closed.');
  onload?: () => void;
  onerror?: () => void;

  readAsArrayBuffer({ _data }: Blob): void {
    this.result = contents[_data.blobId]?.buffer;
    setTimeout(() => (this.result === undefined ? this.onerror : this.onload)?.());
  }
}

class FormData {
  readonly _parts = [];
}

/** Replaces the global classes until the end of the test. */
export function installNativeClasses(t: { after(restore: () => void): void }): void {
  const classes = { Blob, File, FileReader, FormData };
  const originals = Object.fromEntries(Object.keys(classes).map((name) => [name, Reflect.get(globalThis, name)]));
  Object.assign(globalThis, classes);
  t.after(() => void Object.assign(globalThis, originals));
}
