import type { BffRequest } from '@grapevine/bff-core/http/bff-server.ts';
import { clientHas } from '@grapevine/bff-core/http/etag.ts';
import { CachedText } from '@grapevine/bff-core/page-cache/cached-text.ts';
import {
  type CachedResponse,
  maxResponseBytes,
  PageCache,
  type PageCachePorts,
  type PageSource,
} from '@grapevine/bff-core/page-cache/page-cache.ts';
import { consistencyHeader } from '@grapevine/shared/contracts/headers.ts';
import type { Identity } from '@grapevine/shared/identity/identity.ts';
import type { Reply } from './reply.ts';

type PageRequest = Pick<BffRequest, 'headers' | 'originalUrl'>;
type PageHeaders = Readonly<Record<string, string> & { etag: string }>;

export interface PageBody {
  readonly items: readonly { readonly headers?: object | undefined }[];
  readonly token: string;
}

interface ReadPage<Body> {
  readonly headers: PageHeaders;
  readonly body: Body;
  readonly source: PageSource;
  /** Whether the page was read without a cursor. Later pages are rarely read by more than a few callers. */
  readonly isFirst: boolean;
}

interface CachedPage extends CachedResponse {
  readonly headers: PageHeaders;
  /**
   * The page's body. Absent for later pages and for large pages: the cache can then only respond with 304 to a client
   * or gateway that has the page already.
   */
  readonly content?: { readonly body: PageBody; readonly text: CachedText };
}

/** Approximate memory of a page's headers. */
const headerBytes = 1_000;
/** Approximate memory per byte of a page, which is kept as objects, as text and compressed. */
const memoryPerByte = 4;
/** Additional bytes of memory per header of a message, because V8 makes a hidden class for each new header name. */
const memoryPerMessageHeader = 120;

/** Responds to a request for a page without a call to a node, if the page's topic has not changed. */
export class CachedPages {
  readonly #cache: PageCache<CachedPage>;

  constructor(ports: PageCachePorts) {
    this.#cache = new PageCache(ports);
  }

  /** Returns the reply for a page that was just read. */
  keep<Body extends PageBody>(identity: Identity, { originalUrl }: PageRequest, page: ReadPage<Body>): Reply<Body> {
    const { headers, body, source, isFirst } = page;
    const bytes = memoryOf(page);
    if (!isFirst || bytes > maxResponseBytes) {
      this.#cache.keep(identity, originalUrl, { headers, sources: [source], bytes: headerBytes, takesToken: true });
      return { headers, body };
    }
    const text = new CachedText(JSON.stringify(body), [body.token]);
    const { takesToken } = text;
    this.#cache.keep(identity, originalUrl, { headers, content: { body, text }, sources: [source], bytes, takesToken });
    return { headers, body, serialized: text.serialized() };
  }

  /**
   * Returns the cached reply to a request; undefined if there is none. The cast to `Body` is safe, because the cache
   * key contains the URL, which determines the endpoint and so the type of the body.
   */
  async find<Body>(identity: Identity, request: PageRequest, consistency?: string): Promise<Reply<Body> | undefined> {
    const isEnough = ({ content, headers }: CachedPage): boolean =>
      content !== undefined || clientHas(request, headers.etag);
    const hit = await this.#cache.find(identity, request.originalUrl, [consistency], isEnough);
    if (hit === undefined) return undefined;
    const { response: page, laterToken } = hit;
    const headers = laterToken === undefined ? page.headers : { ...page.headers, [consistencyHeader]: laterToken };
    if (page.content === undefined) return { status: 304, headers };
    const { body, text } = page.content;
    const token = laterToken ?? body.token;
    return { headers, body: { ...body, token } as Body, serialized: text.serialized(laterToken) };
  }
}

function memoryOf({ body, source }: ReadPage<PageBody>): number {
  const messageHeaders = body.items.reduce((sum, { headers }) => sum + (headers ? Object.keys(headers).length : 0), 0);
  return headerBytes + memoryPerByte * source.readBytes + memoryPerMessageHeader * messageHeaders;
}
