import type { IncomingHttpHeaders } from 'node:http';
import type { Socket } from 'node:net';
import { Readable } from 'node:stream';
import { subrequestHeaders } from '../http/subrequest-headers.ts';
import { type EdgeRequest, RequestContext } from '../request/request-context.ts';

const noBody = Readable.from([]);

/**
 * The request for one part: a GET from the same client, with the same credentials. The steps check the credentials
 * again for the part's route.
 */
export class PartRequest implements EdgeRequest {
  readonly context = new RequestContext();
  readonly method = 'GET';
  readonly rawHeaders = [];
  readonly body = noBody;
  readonly hasOpenBody = false;
  readonly complete = true;
  readonly httpVersion: string;
  readonly headers: IncomingHttpHeaders;
  readonly socket: Socket;
  /** Path and query as configured, with placeholders. */
  readonly template: string;
  url: string;

  constructor({ context, headers, httpVersion, socket }: EdgeRequest, template: string, url: string) {
    this.context.composed = context;
    this.context.requestId = context.requestId;
    this.context.address = context.address;
    this.context.scheme = context.scheme;
    this.headers = { ...subrequestHeaders(headers), accept: 'application/json', 'accept-encoding': 'identity' };
    this.httpVersion = httpVersion;
    this.socket = socket;
    this.template = template;
    this.url = url;
  }
}
