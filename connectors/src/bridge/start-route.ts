import type { Grapevine } from '@grapevine/client/connect.ts';
import type { OutgoingConfig, RouteConfig } from '@grapevine/shared/config/schema.ts';
import { IncomingRoute } from './incoming/incoming-route.ts';
import { OutgoingRoute } from './outgoing/outgoing-route.ts';
import { type PatternPorts, PatternRoute } from './outgoing/pattern-route.ts';
import { queueOf } from './outgoing/route-groups.ts';
import { topicTarget } from './outgoing/topic-target.ts';
import type { CopyingPorts } from './route-run.ts';
import { openSource, openTarget } from './systems.ts';

export interface RoutePorts extends CopyingPorts {
  readonly grapevine: Grapevine;
  readonly listGroups: PatternPorts['listGroups'];
}

/** Starts a route as the configuration describes it. */
export function startRoute(
  name: string,
  config: RouteConfig,
  ports: RoutePorts,
): IncomingRoute | OutgoingRoute | PatternRoute {
  if (config.direction === 'in') {
    return new IncomingRoute(name, config, { ...ports, openSource: (...at) => openSource(config, ...at) });
  }
  const isPattern = config.topics.some((topic) => topic.endsWith('*'));
  if (!isPattern) return startOutgoing(name, config, config, ports);
  const startTopic = (part: string, settings: OutgoingConfig): OutgoingRoute =>
    startOutgoing(part, settings, config, { ...ports, logger: ports.logger.child({ part }) });
  return new PatternRoute(name, config, { ...ports, startRoute: startTopic });
}

/**
 * Starts the route for `config`. `whole` is the configured route, of which `config` can be the part for one topic. If
 * the target stream has to be created, it is created for the topics of `whole` too.
 */
function startOutgoing(
  name: string,
  config: OutgoingConfig,
  whole: OutgoingConfig,
  { grapevine, ...ports }: RoutePorts,
): OutgoingRoute {
  const queue = queueOf(name, grapevine);
  return new OutgoingRoute(name, config, {
    ...ports,
    grapevine,
    queue,
    openTarget: async (since, cluster) =>
      config.to === undefined
        ? openTarget({ ...config, topics: [...whole.topics, ...config.topics] }, since)
        : topicTarget(config.to, cluster, grapevine),
  });
}
