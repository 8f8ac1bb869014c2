import { archiveFailure } from '@grapevine/cluster-node/archive/archive-failure.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import type { Trouble } from '../machine/faulty-ports.ts';
import { injectedFailure } from '../machine/node-host.ts';
import type { Fault, Occurrence } from './fault.ts';

const throwing = (error: () => Error) => (): never => {
  throw error();
};

/** How the contracts of the ports let their methods fail, by the first pattern that matches the path. */
const failures: readonly (readonly [RegExp, Trouble['fail']])[] = [
  // These only compute, or let go of something.
  [/^(clock|lastingClock|random|verifier|logger|metrics)\.|\.(registry|identityKeys)\./, undefined],
  [/\.(pathOf|onDatagram|close|release)$/, undefined],
  // These read mapped memory, so a failure kills the process.
  [/^database\.(data\.get|data\.range|database\.sizes)$/, undefined],
  [/^directory\.space$|\.datagrams\.send$/, () => undefined],
  [/^directory\.(?!open)/, throwing(() => new GrapevineError('DATA_DIR_UNUSABLE', injectedFailure))],
  [/^(directory|database)\./, throwing(() => new GrapevineError('DISK_FAILED', injectedFailure))],
  [/^openArchive/, throwing(() => archiveFailure(injectedFailure))],
  [/./, throwing(() => Object.assign(new Error(injectedFailure), { code: 'EIO' }))],
];

/** Some method of some port stalls, slows down or fails. */
export const troubledPort: Fault = {
  weight: 4,
  async occur(occurrence) {
    const { world, node, last } = occurrence;
    const { methods, troubles } = node.faultyPorts;
    // Methods that wait for something outside have more ways to go wrong, and each port gets its share.
    const isAsync = world.random.float() < 0.7;
    const paths = methods.keys().filter((path) => methods.get(path)?.isAsync === isAsync);
    const byPort = Map.groupBy(paths, (path) => path.replace(/\.?\w+$/, ''));
    const path = world.pick(world.pick([...byPort.values()]));
    const ended = Promise.withResolvers<void>();
    const { what, ...trouble } = drawTrouble(occurrence, path, ended.promise);
    using _harm = path.startsWith('openNetwork') ? world.excuses.begin('cut off') : undefined;
    troubles.add(trouble);
    // Many methods are called only while a node starts or stops.
    const restarts = !path.includes('.') || world.random.float() < 0.3;
    const restarted = restarts ? node.restartWith({}) : undefined;
    await last(`${path} of ${node.name} ${what}${restarts ? ', during a restart' : ''}`);
    troubles.delete(trouble);
    ended.resolve();
    await restarted;
  },
};

function drawTrouble({ world }: Occurrence, path: string, ended: Promise<void>): Trouble & { what: string } {
  const ms = world.pick([100, 700, 1_800, 4_000, 9_000]);
  const [, fail] = failures.find(([paths]) => paths.test(path)) ?? [];
  return world.pick([
    { path, what: 'stalls', wait: () => ended },
    { path, what: `takes ${ms} ms`, wait: () => Promise.race([world.time.sleep(ms), ended]) },
    ...(fail === undefined ? [] : [{ path, what: 'fails', fail }]),
  ]);
}
