/** The settings of a group in requests and responses. */
import type { MessageInitShape } from '@bufbuild/protobuf';
import type { EveryField } from '@grapevine/shared/contracts/input/every-field.ts';
import { parseInput } from '@grapevine/shared/contracts/input/parse.ts';
import type { CurrentSettings, GroupChanges } from '@grapevine/shared/contracts/queues/group-settings.ts';
import {
  type GroupSettings,
  groupSettingsSchema,
  withNodeNames,
} from '@grapevine/shared/contracts/queues/queue-api.ts';
import type { DefineRequest, InspectResponseSchema } from '../generated/grapevine/v1/queues_pb.ts';
import { given } from '../given.ts';
import { filterView, givenFilter } from '../messages/filter.ts';

/** Throws `INVALID_ARGUMENT` or `INVALID_TOPIC`. */
export function settingsOf(request: DefineRequest): GroupSettings {
  const { topics, rateLimit, maxDepth, leaseMs } = request;
  const settings = withNodeNames({
    topics: topics.length === 0 ? undefined : topics,
    filter: givenFilter(request.filter),
    ordered: request.ordered,
    orderAcrossAuthors: request.orderAcrossAuthors,
    maxAttempts: given(request.maxAttempts),
    maxInFlight: given(request.maxInFlight),
    rateLimit: rateLimit && (rateLimit.jobs === 0 ? null : { jobs: rateLimit.jobs, perMs: rateLimit.perMs }),
    maxDepth: maxDepth === 0 ? null : maxDepth,
    leaseMs: leaseMs === 0 ? null : leaseMs,
    keepResults: request.keepResults,
    paused: request.paused,
    skipBeforeMs: given(Number(request.skipBeforeMs)),
  } satisfies EveryField<GroupChanges>);
  return parseInput(groupSettingsSchema, settings, 'request');
}

/** The return type makes the compiler fail if a setting is missing from `InspectResponse`. */
export function settingsView(
  settings: CurrentSettings,
): Pick<MessageInitShape<typeof InspectResponseSchema>, keyof CurrentSettings> {
  return {
    topics: settings.topics,
    filter: filterView(settings.filter),
    ordered: settings.ordered,
    orderAcrossAuthors: settings.orderAcrossAuthors,
    maxAttempts: settings.maxAttempts,
    maxInFlight: settings.maxInFlight,
    rateLimit: settings.rateLimit,
    maxDepth: settings.maxDepth,
    leaseMs: settings.leaseMs,
    keepResults: settings.keepResults,
    paused: settings.paused,
  } satisfies EveryField<CurrentSettings>;
}
