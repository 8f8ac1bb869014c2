import { watermarksHeader } from '@grapevine/shared/contracts/headers.ts';
import { leaseCallHeader } from '@grapevine/shared/contracts/queue-api.ts';
import { closeSignal } from '@grapevine/shared/http/disconnect-signal.ts';
import type { HttpResponse } from '@grapevine/shared/http/http-exchange.ts';
import { parseJson } from '@grapevine/shared/http/parse-json.ts';
import type { PlainHandler } from '@grapevine/shared/http/plain-connections.ts';
import { isUsualPost, type PlainRequest } from '@grapevine/shared/http/plain-request.ts';
import { requestIdOf, sendProblem } from '@grapevine/shared/http/problem-handler.ts';
import { type Identity, requireScope } from '@grapevine/shared/identity/identity.ts';
import type { Tracing } from '@grapevine/shared/tracing/tracing.ts';
import { verifyCaller } from './authorize.ts';
import type { BodyBudget } from './body-budget.ts';
import { knownError, type OlderBffs } from './older-bffs.ts';
import { type PublishBatchOptions, publishForEach } from './publish-batch.ts';
import { publishFor } from './publish-request.ts';
import { sendJson } from './routing.ts';
import { type WorkerActions, workerActions } from './worker-actions.ts';

/** Longest body in bytes: larger ones arrive in several parts, and take longer than what this saves. */
export const maxPlainBytes = 64 * 1024;

export interface PlainPostsOptions extends PublishBatchOptions {
  readonly budget: BodyBudget;
  readonly olderBffs: OlderBffs;
  /** Undefined if work queues are off. */
  readonly workers: WorkerActions | undefined;
  readonly tracing?: Tracing | undefined;
}

interface Post {
  readonly request: PlainRequest;
  readonly response: HttpResponse;
  readonly identity: Identity;
}

/** A kind of request. */
interface PostRoute {
  /** As in metrics. */
  readonly route: string;
  respond(post: Post): Promise<void>;
}

/** The requests of workers for a group whose name needs no decoding. */
const workerTarget = /^\/v1\/queues\/([\w-][\w.-]{0,199})\/([a-z]+)$/;

/**
 * Returns a function that handles usual publishes and the requests of workers. For a single message or job, HTTP server and Express, which handle
 * all other requests, need more time than everything else here together. Both ways lead to the same response.
 */
export function handlePosts(options: PlainPostsOptions): PlainHandler {
  const { verifier, clock, failures, requestSeconds, olderBffs, tracing } = options;
  const routes = routesFor(options);
  return (request) => {
    const found = isUsualPost(request, tracing !== undefined) ? routes(request.url) : undefined;
    if (found === undefined) return undefined;
    const { route, respond } = found;
    return (response) => {
      const startedMs = clock.monotonicMs();
      response.once('close', () => {
        if (!response.writableFinished) return;
        const labels = { method: 'POST', route, status: response.statusCode };
        requestSeconds.observe(labels, (clock.monotonicMs() - startedMs) / 1_000);
      });
      const serve = async (): Promise<void> => {
        const identity = verifyCaller(verifier, request);
        olderBffs.note(identity.subject, request.headers[watermarksHeader]);
        await respond({ request, response, identity });
      };
      serve().catch((thrown: unknown) => {
        const about = { requestId: requestIdOf(request), method: 'POST', path: request.url };
        sendProblem(request, response, failures.errorFor(thrown, about));
      });
    };
  };
}

function routesFor(options: PlainPostsOptions): (url: string) => PostRoute | undefined {
  const { service, budget, workers } = options;
  const publish: PostRoute = {
    route: '/v1/messages',
    async respond({ request, response, identity }) {
      requireScope(identity, 'messages:write');
      budget.admit(request.body.length, response);
      try {
        const { status, body } = await publishFor(identity, parseJson(request.body), service);
        sendJson(response, status, body);
      } catch (error) {
        throw knownError(request, error);
      }
    },
  };
  const publishes: PostRoute = {
    route: '/v1/publishes',
    async respond({ request, response }) {
      budget.admit(request.body.length, response);
      sendJson(response, 200, await publishForEach(options, parseJson(request.body)));
    },
  };
  if (workers === undefined) return (url) => [publish, publishes].find(({ route }) => route === url);
  const works: PostRoute = {
    route: '/v1/works',
    async respond({ request, response }) {
      const signal = closeSignal(request.socket);
      const body = await workers.workForEach(parseJson(request.body), signal);
      if (!signal.aborted) sendJson(response, 200, body);
    },
  };
  return (url) => {
    const found = [publish, publishes, works].find(({ route }) => route === url);
    return found ?? workerRoute(workers, url);
  };
}

function workerRoute(workers: WorkerActions, url: string): PostRoute | undefined {
  const [, group, last] = workerTarget.exec(url) ?? [];
  const action = workerActions.find((name) => name === last);
  if (group === undefined || action === undefined) return undefined;
  return {
    route: `/v1/queues/:group/${action}`,
    async respond({ request, response, identity }) {
      requireScope(identity, 'queues:work');
      const signal = closeSignal(request.socket);
      const call = request.headers[leaseCallHeader];
      const body = await workers[action]({ identity, group, body: parseJson(request.body), call, signal });
      if (!signal.aborted) sendJson(response, 200, body);
    },
  };
}
