import { z } from 'zod';
import { baseUrl } from './fields.ts';

export const log = z
  .strictObject({
    level: z
      .enum(['silent', 'error', 'warn', 'info', 'debug', 'trace'])
      .default('info')
      .describe('Least severe level to log.'),
  })
  .prefault({})
  .describe('What every process logs.');

export const tracing = z
  .strictObject({
    endpoint: baseUrl
      .optional()
      .describe(
        'OTLP/HTTP endpoint for spans, such as http://127.0.0.1:4318/v1/traces. Without it, tracing is off and costs nothing.',
      ),
    ratio: z
      .number()
      .min(0)
      .max(1)
      .default(0.1)
      .describe(
        'Share of requests to trace. If the client sends a trace context, its sampled flag decides instead. Higher: more work for every process and the collector.',
      ),
  })
  .prefault({})
  .describe('OpenTelemetry traces of requests.');
