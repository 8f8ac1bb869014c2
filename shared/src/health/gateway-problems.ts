import { expiryProblems } from './certificate-problems.ts';
import type { Problem } from './problem.ts';

/** The fields of GraphQL's `Service` that show problems. */
export interface ServiceFacts {
  readonly kind: 'gateway' | 'bff';
  readonly name: string;
  readonly url: string;
  readonly available: boolean;
  readonly certificates: readonly { readonly option: string; readonly expiresAt: string }[];
}

interface InstanceFacts {
  readonly upstream: string;
  readonly url: string;
  readonly state: string;
  readonly inUse: boolean;
  readonly reason: string;
}

/** The fields of GraphQL's `Gateway` that show problems. */
export interface GatewayFacts {
  readonly name: string;
  readonly instances: readonly InstanceFacts[];
  readonly troubles: readonly string[];
}

type LocatedGateway = GatewayFacts & { readonly url: string };

const place = { page: 'gateway' } as const;
const orderFails = 'docs/reference/runbooks.md#grapevinecertificateorderfails';

/** By the values of `Gateway.troubles`. */
const troubleWords = new Map<string, readonly [words: string, runbook: Problem['runbook'], more?: Partial<Problem>]>([
  ['certificate-missing', ['has no valid certificate', orderFails]],
  [
    'certificate-overdue',
    ['is overdue with the renewal of its certificate', orderFails, { rank: 'warning', dueInMs: 0 }],
  ],
  ['certificate-failing', ['cannot obtain a new certificate', orderFails, { rank: 'warning' }]],
  ['config-refused', ['has rejected its configuration file', 'docs/reference/runbooks.md#grapevineconfigrefused']],
  [
    'credentials-stale',
    ['cannot use a source of keys or revocations', 'docs/reference/runbooks.md#grapevinecredentialsstale'],
  ],
  [
    'revocations-stale',
    ['cannot read the revocations of the cluster', 'docs/reference/runbooks.md#grapevinerevocationsstale'],
  ],
  ['rates-not-shared', ['does not share its rate limits', 'docs/reference/runbooks.md#grapevineratesnotshared']],
]);

export function gatewayProblems(
  services: readonly ServiceFacts[],
  gateways: readonly GatewayFacts[],
  nowMs: number,
): Problem[] {
  const unused = gateways.flatMap(({ instances }) => instances.filter(({ inUse }) => !inUse));
  // Several gateways usually see the same fault.
  const byInstance = new Map(unused.map((one) => [`${one.upstream} ${one.url}`, one]));
  const unexplained = services.filter(({ available, name, url }) => !available && !byInstance.has(`${name} ${url}`));
  // `services` and `gateways` list the responding gateways in the same order. The entries are matched by position,
  // because names need not be unique.
  const responding = services.filter(({ kind, available }) => kind === 'gateway' && available);
  const located = gateways.map((one, i) => ({
    ...one,
    url: responding[i]?.name === one.name ? responding[i].url : one.name,
  }));
  return [
    ...unexplained.map(outage),
    ...Array.from(byInstance.values(), (one) => ({ ...instanceProblem(one), ...blameFor(one, located) })),
    ...located.flatMap(troubles),
    ...services.flatMap((service) => expiryProblems(serviceName(service), service.url, service.certificates, nowMs)),
  ];
}

function outage(service: ServiceFacts): Problem {
  const [words, runbook] =
    service.kind === 'gateway'
      ? (['does not respond', 'docs/reference/runbooks.md#grapevinegatewaydown'] as const)
      : (['fails the health checks of a gateway', 'docs/reference/runbooks.md#grapevinebffdown'] as const);
  return {
    headline: service.kind === 'gateway' ? `Gateway ${service.name} ${words}` : `${serviceName(service)} ${words}`,
    sentence: `${serviceName(service)} ${words}`,
    place,
    runbook,
    about: service.url,
  };
}

function instanceProblem({ upstream, url, state, reason }: InstanceFacts): Problem {
  const found = {
    headline: `The instance ${url} of ${upstream} is unavailable`,
    sentence: `the instance ${url} of ${upstream} is unavailable: ${reason}`,
    place,
    about: url,
  };
  if (state === 'distrusting') return { ...found, runbook: 'docs/reference/runbooks.md#grapevineserversdistrust' };
  if (state === 'broken' || state === 'ejected')
    return { ...found, runbook: 'docs/reference/runbooks.md#grapevinebreakeropen', rank: 'effect' };
  const rank = state === 'isolated' ? 'effect' : 'fault';
  return { ...found, runbook: 'docs/reference/runbooks.md#grapevineupstreamunavailable', rank };
}

/**
 * If only a minority of an upstream's gateways complains of an instance, those gateways are the suspects: the other
 * gateways can use the instance, or no longer have the instance in their configuration.
 */
function blameFor(
  { upstream, url }: InstanceFacts,
  gateways: readonly LocatedGateway[],
): Pick<Problem, 'observers' | 'suspects'> {
  const ofUpstream = gateways.filter(({ instances }) => instances.some((one) => one.upstream === upstream));
  const observers = ofUpstream
    .filter(({ instances }) => instances.some((one) => one.upstream === upstream && one.url === url && !one.inUse))
    .map((gateway) => gateway.url);
  return { observers, ...(observers.length < ofUpstream.length / 2 && { suspects: observers }) };
}

function troubles({ name, url, troubles: found }: LocatedGateway): Problem[] {
  return found.map((trouble) => {
    const [kind = '', ...domains] = trouble.split(' ');
    const [words, runbook, more] = troubleWords.get(kind) ?? [`reports ${kind}`, 'docs/reference/runbooks.md#runbooks'];
    const sentence = `gateway ${name} ${words}${domains.length === 0 ? '' : ` for ${domains.join(', ')}`}`;
    return { headline: `Gateway ${name} ${words}`, sentence, suspects: [url], place, runbook, ...more };
  });
}

export function serviceName({ kind, name, url }: ServiceFacts): string {
  return kind === 'gateway' ? `gateway ${name}` : `BFF ${url} (${name})`;
}
