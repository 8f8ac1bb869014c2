import { matchesTopic } from '../../contracts/messages/topic-pattern.ts';
import type { Config, OutgoingConfig } from '../schema.ts';

/**
 * Warns of outgoing routes that make different copies of one message for the same place. Redis and NATS recognize a
 * copy by its original, whichever route made it, so they store only the first.
 */
export function sharedCopies({ routes }: Config['bridge']): string[] {
  const outgoing = Object.entries(routes).flatMap(([name, route]) =>
    route.direction === 'out' ? [{ name, route, places: placesOf(route) }] : [],
  );
  return outgoing.flatMap(({ name, route, places }, index) =>
    outgoing
      .slice(index + 1)
      .filter((other) => other.places.some((place) => places.includes(place)))
      .filter((other) => other.route.jsonata?.body !== route.jsonata?.body && shareTopics(other.route, route))
      .map(
        (other) =>
          `bridge.routes.${name} and ${other.name} make different bodies for one stream, which stores only one copy of a message that both pass on. Give them different ${route.redis === undefined ? 'subjects' : 'keys'}.`,
      ),
  );
}

/** Returns a name for the target at each of its servers; none for a topic, which keeps the copies of routes apart. */
function placesOf({ redis, nats }: OutgoingConfig): string[] {
  if (redis !== undefined) {
    const { hostname, port, pathname } = new URL(redis.url);
    return [`redis ${hostname} ${port || 6379} ${pathname.slice(1) || 0} ${redis.key}`];
  }
  if (nats === undefined) return [];
  return nats.servers.map((server) => {
    const { hostname, port } = new URL(server);
    return `nats ${hostname} ${port || 4222} ${nats.stream} ${nats.subject}`;
  });
}

/** Of two patterns with a common topic, one matches the text of the other. */
function shareTopics(a: OutgoingConfig, b: OutgoingConfig): boolean {
  return a.topics.some((one) => b.topics.some((other) => matchesTopic(one, other) || matchesTopic(other, one)));
}
