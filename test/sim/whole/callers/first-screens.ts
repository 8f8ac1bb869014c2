import type { ClusterClient } from '@grapevine/shared/bff/cluster-client/cluster-client.ts';
import { topics } from '../setting.ts';
import { service } from '../world.ts';
import type { StartActivity } from './activity.ts';
import { recentIn } from './publish.ts';

const reader = { identity: { ...service.identity, subject: 'reader' } };

/** A phone asks what is new since its last first screen. A count that calls itself exact must be possible. */
export const firstScreens: StartActivity = (world, ledger) => {
  const topic = topics.kept[0];
  let last: { readonly token: string; readonly endedMs: number } | undefined;
  const look = async (): Promise<void> => {
    const newest = recentIn(world, ledger, topic, 3);
    const request = {
      topics: ['log/*'],
      positions: [{ topic, since: last?.token }],
      consistency: newest?.acknowledged?.token,
    };
    const screen = await world.call('first screen', (bff: ClusterClient) => bff.call(reader, 'readOverview', request));
    if (screen === 'failed') return;
    const item = screen.items.find((one) => one.topic === topic);
    if (item?.last !== undefined) ledger.seen(item.last, 'a first screen');
    const isNew = newest !== undefined && newest.startedMs > (last?.endedMs ?? 0) && ledger.isKept(newest);
    const isHidden =
      isNew && !world.excuses.readsMayLack && (item === undefined || (item.unread.exact && item.unread.count === 0));
    world.story.expect(
      !isHidden,
      'counts are exact when they say so',
      `${newest?.body} is not unread`,
      `${newest?.body}`,
    );
    last = { token: screen.token, endedMs: world.time.nowMs };
  };
  return { run: () => world.repeat(1_500, look) };
};
