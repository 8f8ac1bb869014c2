import { MalformedResponse, type ResponseHead, type ResponseHeads } from './response-head.ts';

/** Limit for a head, for the line before a chunk, and for all trailers together, in bytes. Node's own parser has the same. */
const maxHeadBytes = 16 * 1024;
const endOfLine = Buffer.from('\r\n');
const endOfHead = Buffer.from('\r\n\r\n');
/** Extensions follow the size. They mean nothing to us (RFC 9112 section 7.1.1). */
const chunkLine = /^0*([\da-f]{1,13})(?:[\t ]*;[\t -~\x80-\xff]*)?\r\n$/i;
const lineFeedAlone = /(?<!\r)\n/;

export interface ResponseListener {
  /** Called for interim responses too. */
  onHead(head: ResponseHead): void;
  /** `chunk` is a view of the bytes that were read. */
  onBody(chunk: Buffer): void;
}

/** What the next bytes are. */
type Part = 'head' | 'body' | 'until-close' | 'chunk-size' | 'chunk' | 'chunk-end' | 'trailer' | 'nothing';

/** Finds the parts of one response in the bytes of a connection (RFC 9112), wherever these are divided. `101` counts as a final response. */
export class ResponseParser {
  readonly #heads: ResponseHeads;
  readonly #method: string;
  readonly #listener: ResponseListener;
  #next: Part = 'head';
  /** Bytes of the body or chunk that have not arrived yet, or that trailers may still take. */
  #left = 0;
  /** The beginning of a head or line. */
  #incomplete: Buffer | undefined = undefined;

  /** `method` is that of the request. */
  constructor(heads: ResponseHeads, method: string, listener: ResponseListener) {
    this.#heads = heads;
    this.#method = method;
    this.#listener = listener;
  }

  /** Whether the response is complete if the server closes the connection now. */
  get endsWithConnection(): boolean {
    return this.#next === 'until-close';
  }

  /**
   * Reads the next bytes. Once the response is complete, returns how many of them follow it; until then, undefined. Throws
   * `MalformedResponse`.
   */
  read(received: Buffer): number | undefined {
    const bytes = this.#incomplete === undefined ? received : Buffer.concat([this.#incomplete, received]);
    this.#incomplete = undefined;
    let at = 0;
    while (at < bytes.length && this.#next !== 'nothing') at = this.#readPart(bytes, at);
    return this.#next === 'nothing' ? bytes.length - at : undefined;
  }

  /** Returns where the next part begins. */
  #readPart(bytes: Buffer, at: number): number {
    const part = this.#next;
    if (part === 'body' || part === 'chunk' || part === 'until-close') return this.#readBody(bytes, at);
    // Some servers send an empty line after a body.
    if (part === 'head' && bytes[at] === endOfLine[0] && bytes[at + 1] === endOfLine[1]) return at + endOfLine.length;
    const ending = part === 'head' ? endOfHead : endOfLine;
    const found = bytes.indexOf(ending, at);
    const end = found === -1 ? bytes.length : found + ending.length;
    if (end - at > maxHeadBytes) throw new MalformedResponse(`more than ${maxHeadBytes} bytes of headers`);
    const text = bytes.toString('latin1', at, end);
    if (found === -1) this.#awaitRest(bytes.subarray(at), text);
    else if (part === 'head') this.#readHead(text);
    else if (part === 'chunk-size') this.#readChunkSize(text);
    else if (part === 'trailer') this.#skipTrailer(text);
    else if (text === '\r\n') this.#next = 'chunk-size';
    else throw new MalformedResponse('a chunk that is longer than its size');
    return end;
  }

  /** A server that speaks another protocol may never send the rest. */
  #awaitRest(bytes: Buffer, text: string): void {
    if (lineFeedAlone.test(text)) throw new MalformedResponse('a line that ends without a carriage return');
    if (this.#next === 'head' && text !== '\r' && !'HTTP/1.'.startsWith(text.slice(0, 'HTTP/1.'.length))) {
      throw new MalformedResponse('an invalid status line');
    }
    this.#incomplete = bytes;
  }

  #readHead(text: string): void {
    const head = this.#heads.read(text, this.#method);
    const { status, body } = head;
    if (status < 200 && status !== 101) this.#next = 'head';
    else if (body === 'chunked') this.#next = 'chunk-size';
    else if (body === 'until-close') this.#expect('until-close', Number.POSITIVE_INFINITY);
    else this.#expect(body === 0 ? 'nothing' : 'body', body);
    this.#listener.onHead(head);
  }

  #readBody(bytes: Buffer, at: number): number {
    const end = Math.min(bytes.length, at + this.#left);
    this.#left -= end - at;
    if (this.#left === 0) this.#next = this.#next === 'chunk' ? 'chunk-end' : 'nothing';
    this.#listener.onBody(bytes.subarray(at, end));
    return end;
  }

  #readChunkSize(line: string): void {
    const digits = chunkLine.exec(line)?.[1];
    if (digits === undefined) throw new MalformedResponse('an invalid size of a chunk');
    const size = Number.parseInt(digits, 16);
    if (size === 0) this.#expect('trailer', maxHeadBytes);
    else this.#expect('chunk', size);
  }

  #skipTrailer(line: string): void {
    this.#left -= line.length;
    if (this.#left < 0) throw new MalformedResponse(`more than ${maxHeadBytes} bytes of trailers`);
    if (line === '\r\n') this.#next = 'nothing';
  }

  #expect(part: Part, bytes: number): void {
    this.#next = part;
    this.#left = bytes;
  }
}
