import { useCompressedResults } from '@grapevine/bff-core/graphql/compressed-results.ts';
import type { DocumentLimits } from '@grapevine/bff-core/graphql/document-limits.ts';
import { Documents, useDocuments } from '@grapevine/bff-core/graphql/documents.ts';
import { usePlannedExecution } from '@grapevine/bff-core/graphql/execution/execute.ts';
import { serveGraphQL } from '@grapevine/bff-core/graphql/graphql-endpoint.ts';
import { presentResult } from '@grapevine/bff-core/graphql/graphql-errors.ts';
import { useHttpParams } from '@grapevine/bff-core/graphql/http-params.ts';
import { useOperationChecks } from '@grapevine/bff-core/graphql/operation-checks.ts';
import { useResponseSize } from '@grapevine/bff-core/graphql/response-size.ts';
import type { HttpContext, Transport } from '@grapevine/bff-core/graphql/transport.ts';
import { yogaOptions } from '@grapevine/bff-core/graphql/yoga-options.ts';
import type { BffWebConfig } from '@grapevine/shared/config/schema.ts';
import type { Router } from 'express';
import { createYoga, isAsyncIterable, type Plugin } from 'graphql-yoga';
import type { Logger } from 'pino';
import type { ServePorts } from '../serve-endpoint.ts';
import type { MobileContext } from './endpoint-field.ts';
import { schema } from './schema.ts';

const graphqlPath = '/mobile/graphql';

export interface GraphQLPorts {
  /** Both GraphQL APIs have the same limits. */
  readonly graphqlLimits: DocumentLimits & Pick<BffWebConfig, 'maxCost' | 'maxResponseBytes'>;
  readonly logger: Logger;
}

/** Serves the schema for phones. Yoga's plugins are listed in the order in which they see a request. */
export function routeGraphQL(router: Router, ports: ServePorts & GraphQLPorts): void {
  const { graphqlLimits: limits } = ports;
  const yoga = createYoga<{ readonly transport: Transport }, Transport & Pick<MobileContext, 'ports'>>({
    ...yogaOptions,
    schema,
    graphqlEndpoint: graphqlPath,
    context: ({ transport }) => ({ ...transport, ports }),
    plugins: [
      useHttpParams(ports.maxRequestBytes, ports.quotas),
      useDocuments(new Documents(schema, limits), ports.quotas),
      useOperationChecks(limits.maxCost),
      useResponseSize(limits.maxResponseBytes, ports.quotas),
      usePlannedExecution(schema),
      useErrorCodes(ports.logger),
      useCompressedResults(),
    ],
  });
  router
    .route(graphqlPath)
    .options((_request, response) => void response.writeHead(204, { allow: 'GET, HEAD, POST, OPTIONS' }).end())
    .all(serveGraphQL(yoga, ports.verifier, ports.clock));
}

/** Gives errors their codes and status, and logs unexpected errors. */
function useErrorCodes(logger: Logger): Plugin<Transport, HttpContext> {
  return {
    onResultProcess({ result, setResult, serverContext: { transport } }) {
      if (Array.isArray(result) || isAsyncIterable(result)) return;
      const { requestId } = transport.caller;
      const report = (_code: string, cause?: unknown): void => {
        if (cause !== undefined) logger.error({ err: cause, requestId }, 'a GraphQL request failed');
      };
      setResult(presentResult(result, transport.resultType, report));
    },
  };
}
