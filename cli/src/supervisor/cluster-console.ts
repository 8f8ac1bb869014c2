import type { Output } from '../context.ts';
import type { ClusterFile } from '../files/cluster-file.ts';
import { type Painter, painter } from '../terminal/paint.ts';
import type { ClusterObserver } from './local-cluster.ts';
import type { PartEvent } from './part.ts';

/** Prints events as text. `program` is how the user types this program's name. */
export function textConsole(out: Output, program: string): ClusterObserver {
  const paint = painter(out);
  const line = (text: string): void => void out.write(`${text}\n`);
  return {
    ready: (cluster) => line(banner(cluster, program, paint)),
    event: (event) => {
      if (event.type === 'exited') {
        line(
          paint.yellow(
            `${event.name} ${event.how}; restarting in ${event.restartInMs} ms (pid was ${event.pid ?? '-'})`,
          ),
        );
      } else if (event.type === 'failed') {
        line(paint.yellow(`${event.name} is not running: ${event.reason}\nThe next change of the file tries again.`));
      } else {
        line(paint.green(`${event.name} is ready${event.restarted ? ' again' : ''} (pid ${event.pid})`));
      }
    },
    slowStart: ({ seconds, waitingFor }) => {
      const reasons = Object.entries(waitingFor).map(([name, reason]) => `\n  ${name}: ${reason}`);
      line(`Still starting after ${seconds} s. Not ready yet:${reasons.join('')}`);
    },
    waitingForPredecessor: (pids) => line(`Waiting for processes of the previous run to end: ${pids.join(', ')}`),
    stopping: () => line('\nStopping …'),
    stopped: () => line('Stopped.'),
  };
}

/** Prints one JSON object per line, for programs. `{"event":"ready", …}` has the content of `cluster.json`. */
export function jsonConsole(out: Output): ClusterObserver {
  const line = (value: object): void => void out.write(`${JSON.stringify(value)}\n`);
  return {
    ready: (cluster) => line({ event: 'ready', ...cluster }),
    event: ({ type, ...rest }: PartEvent) => line({ event: `process-${type}`, ...rest }),
    slowStart: (start) => line({ event: 'starting', ...start }),
    waitingForPredecessor: (pids) => line({ event: 'waiting', pids }),
    stopping: () => line({ event: 'stopping' }),
    stopped: () => line({ event: 'stopped' }),
  };
}

function banner(
  { gateway, admin, console, tokens, processes }: ClusterFile,
  program: string,
  { bold }: Painter,
): string {
  const nodes = processes.filter(({ udp }) => udp !== undefined);
  const clients = [
    { name: 'webhooks', page: 'endpoints' },
    { name: 'bridge', page: 'routes' },
  ].flatMap(({ name, page }) => {
    const found = processes.find((one) => one.name === name);
    return found === undefined ? [] : [`\n  ${name.padEnd(8)}  ${found.http}/${page}`];
  });
  const publish = JSON.stringify({
    query: 'mutation { publish(input: {topic: "hello", body: "Hello, vine!"}) { message { id } consistencyToken } }',
  });
  return `
${bold('Grapevine is running.')}

  gateway   ${gateway}
  admin     ${admin}
  web API   ${gateway}/web/graphql
  mobile    ${gateway}/mobile/v1 (documentation: ${gateway}/mobile/v1/docs)
  services  ${gateway}/grapevine.v1.Messages (gRPC and Connect)
  nodes     ${nodes.map(({ name, http }) => `${name} ${http}`).join('\n            ')}${clients.join('')}
  console   ${console}
  GraphiQL  ${gateway}/web/graphql#token=${tokens.web}

${bold('Tokens')} (30 days; for others see: ${program} token --help)
  web       ${tokens.web}
  mobile    ${tokens.mobile}
  operator  ${tokens.operator}

${bold('Publish through the web API')}
  curl -s ${gateway}/web/graphql -H 'authorization: Bearer ${tokens.web}' -H 'content-type: application/json' -d '${publish}'

${bold('Read through the mobile API')}
  curl -s ${gateway}/mobile/v1/topics/hello/messages -H 'authorization: Bearer ${tokens.mobile}'

Ctrl-C stops everything.
`;
}
