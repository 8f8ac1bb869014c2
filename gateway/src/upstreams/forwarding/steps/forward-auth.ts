import { isDeepStrictEqual } from 'node:util';
import type { ForwardAuthConfig } from '@grapevine/shared/config/gateway/route-schema.ts';
import { underscoreNames } from '@grapevine/shared/config/gateway/transparent.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { pathOf } from '@grapevine/shared/http/target-path.ts';
import { noRules } from '@grapevine/shared/routes/route.ts';
import type { RouteTable } from '@grapevine/shared/routes/route-table.ts';
import { subrequestHeaders } from '../../../http/subrequest-headers.ts';
import type { EdgeRequest, EdgeResponse, Step } from '../../../request/request-context.ts';
import { discardBody } from '../../engines/discard-body.ts';
import { ClientDisconnected } from '../../engines/failures.ts';
import type { UpstreamResponse } from '../../engines/upstream-response.ts';
import { deliverResponse } from '../deliver-response.ts';
import { relayedHeaders } from '../forwarded-headers.ts';
import type { Forwarder } from '../forwarder.ts';
import { currentCookies, returnCookies } from '../refreshed-cookies.ts';

/**
 * The service gets these headers whatever the route keeps, because the credential that it checks can be in any of these
 * headers.
 */
const credentialHeaders = ['authorization', 'x-api-key', underscoreNames] as const;

/** Services that were written for Traefik or Caddy read `X-Forwarded-*`, and services for nginx read `X-Original-*`. */
const methodHeaders = ['x-forwarded-method', 'x-original-method'];
const urlHeaders = ['x-forwarded-uri', 'x-original-uri', 'x-original-url'];

/** What a service is asked about a request. */
interface Question {
  readonly service: ForwardAuthConfig;
  /** The request's own method, or the method of its override. */
  readonly method: string;
  /** The only one of the `urlHeaders` that has the query. Default: all these headers have the query. */
  readonly queryHeader?: string;
}

/** RFC 6585 section 5. Authelia sends this status for a head of more than 4 KiB. */
const headersTooLarge = 431;

/**
 * Admits a request only if each service of its verdict responds with 2xx. The client gets the first refusal or
 * redirect. Returns undefined if no route has `forwardAuth`.
 */
export function forwardAuth({ routes, callerHeaders }: RouteTable, forwarder: Forwarder): Step | undefined {
  if (routes.every(({ config }) => config.forwardAuth === undefined)) return undefined;
  const dropped = new Set([...callerHeaders, ...methodHeaders, ...urlHeaders]);
  // A service may exchange the client's key for another key, which it returns in the same header.
  dropped.delete('x-api-key');

  /**
   * Returns the response of a service. Unless the service refuses the request, the body of its response is discarded,
   * which may outlast the request.
   */
  const ask = async (request: EdgeRequest, question: Question): Promise<UpstreamResponse> => {
    const { context } = request;
    const { exchange, response } = forwarder.ask(request, question.service, headersFor(request, question, dropped));
    let isDiscarding = false;
    context.onFinished.push(() => isDiscarding || exchange.cancel());
    // If the request ends here, the access log names this service.
    context.tried = exchange.tried;
    const received = await response;
    if (context.finished) throw new ClientDisconnected('the client went away before it was admitted');
    isDiscarding = admits(received) || canShorten(question, request, received);
    if (isDiscarding) discardBody(received);
    return received;
  };

  /** Returns undefined if all services admit the request. */
  const firstRefusal = async (
    request: EdgeRequest,
    services: readonly ForwardAuthConfig[],
    mayRepeat = true,
  ): Promise<UpstreamResponse | undefined> => {
    const { context } = request;
    const copied = new Map<string, string | string[] | undefined>();
    context.copiedHeaders = copied;
    const firstCookies = currentCookies(request);
    const methods = [request.method].concat(context.verdict?.override?.method ?? []);
    const questions: Question[] = services.flatMap((service) => methods.map((method) => ({ service, method })));
    for (let question = questions.shift(); question !== undefined; question = questions.shift()) {
      const received = await ask(request, question);
      if (canShorten(question, request, received)) {
        questions.unshift(...shorterQuestions(question));
        continue;
      }
      if (!admits(received)) return received;
      returnCookies(received.headers, context);
      for (const name of question.service.copyHeaders) {
        const value = received.headers[name];
        if (copied.has(name) && !isDeepStrictEqual(copied.get(name), value)) {
          // If the session was renewed meanwhile, the earlier responses describe the old session.
          if (mayRepeat && currentCookies(request) !== firstCookies) return firstRefusal(request, services, false);
          throw disputed(name);
        }
        copied.set(name, value);
      }
    }
    context.tried = [];
    return undefined;
  };

  return (request, response, next) => {
    const services = request.context.verdict?.forwardAuth ?? [];
    if (services.length === 0) return next();
    return firstRefusal(request, services).then(
      (refusal) => {
        if (request.context.finished) return;
        if (refusal === undefined) next();
        else deliverRefusal(refusal, request, response);
      },
      (error: unknown) => {
        if (!(error instanceof ClientDisconnected)) throw error;
      },
    );
  };
}

/**
 * The error if two responses of forward auth have different values for a header in `copyHeaders`. The gateway cannot
 * know which service's resource the upstream will serve, so forwarding either value could grant too much.
 */
function disputed(header: string): GrapevineError {
  return new GrapevineError(
    'FORBIDDEN',
    `Several services have to admit this request, and they disagree on ${header}.`,
  );
}

function admits({ status }: UpstreamResponse): boolean {
  return status >= 200 && status < 300;
}

function canShorten({ queryHeader }: Question, { url }: EdgeRequest, { status }: UpstreamResponse): boolean {
  return status === headersTooLarge && queryHeader === undefined && pathOf(url) !== url;
}

/**
 * Returns one question per header of `urlHeaders`, in which only that header has the query. All these questions are
 * asked, because the gateway does not know which header the service reads. Otherwise a client could hide its query from
 * the service by making the query long.
 */
function shorterQuestions(question: Question): Question[] {
  return urlHeaders.map((queryHeader) => ({ ...question, queryHeader }));
}

function headersFor(request: EdgeRequest, { method, queryHeader }: Question, dropped: ReadonlySet<string>): string[] {
  const { context, url } = request;
  const headers = { ...subrequestHeaders(request.headers), cookie: currentCookies(request) };
  const urlIn = (name: string): string => {
    const target = queryHeader === undefined || queryHeader === name ? url : pathOf(url);
    return name === 'x-original-url'
      ? `${context.scheme}://${request.headers.host ?? 'unknown.invalid'}${target}`
      : target;
  };
  return [
    ...relayedHeaders(headers, context, credentialHeaders, dropped),
    ...methodHeaders.flatMap((name) => [name, method]),
    ...urlHeaders.flatMap((name) => [name, urlIn(name)]),
  ];
}

function deliverRefusal(refusal: UpstreamResponse, request: EdgeRequest, response: EdgeResponse): void {
  const { status } = refusal;
  const message = `The service that admits requests responded with the status ${status}.`;
  if (status >= 500) throw new GrapevineError('UPSTREAM_FAILED', message);
  // A WebSocket that has sent its `connectionParams` can only be closed.
  if (request.context.isAccepted) throw new GrapevineError(status === 401 ? 'UNAUTHENTICATED' : 'FORBIDDEN', message);
  // The route's `responseHeaders` were written for the responses of its upstream.
  const rules = { ...noRules, keepsCors: request.context.verdict?.leavesCorsToUpstream === true };
  deliverResponse(
    request.method === 'HEAD' ? { ...refusal, body: Buffer.alloc(0) } : refusal,
    request,
    response,
    rules,
  );
}
