import { createHash, generateKeyPairSync, type KeyObject } from 'node:crypto';
import type { GatewayDependencies } from '@grapevine/gateway/dependencies.ts';
import type { OpenCredentials } from '@grapevine/gateway/identify/open-credentials.ts';
import { noRevocations } from '@grapevine/gateway/identify/revocations/revocations.ts';
import { fixedTokenKeys } from '@grapevine/gateway/identify/tokens/fixed-token-keys.fixture.ts';
import { parseKeySet } from '@grapevine/gateway/identify/tokens/key-set.ts';
import { memoryPoints } from '@grapevine/gateway/limit/point-store.ts';
import { startSingleProcess } from '@grapevine/gateway/single-process.ts';
import type { Engine } from '@grapevine/gateway/upstreams/engines/upstream.ts';
import { configSchema } from '@grapevine/shared/config/schema.ts';
import { IdentityVerifier } from '@grapevine/shared/identity/identity.ts';
import { fixedKey } from '@grapevine/shared/identity/identity-keys.fixture.ts';
import { identityKeyOf } from '@grapevine/shared/identity/identity-keys.ts';
import { type Clock, ManualClock, systemClock } from '@grapevine/shared/ports/clock.ts';
import { systemRandom } from '@grapevine/shared/ports/random.ts';
import { createLogger } from '@grapevine/shared/process/logging.ts';
import { Registry } from '@prometheus-io/client';
import { SignJWT } from 'jose';
import { patientWaitMs } from '../../fixtures/patient-wait.ts';
import { type RecordingUpstream, startRecordingUpstream } from './recording-upstream.ts';

type GatewayInput = NonNullable<Parameters<typeof configSchema.parse>[0]>;

export interface TokenOptions {
  readonly subject?: string;
  readonly scope?: string;
  readonly issuer?: string;
  readonly audience?: string;
  readonly keyId?: string;
  /** `jti`. */
  readonly tokenId?: string;
  readonly algorithm?: 'EdDSA' | 'HS256';
  /** Signs with this key instead of the default one for `algorithm`. */
  readonly key?: KeyObject | Uint8Array;
  /** Seconds relative to the gateway's clock. */
  readonly expiresIn?: number;
  readonly notBefore?: number;
}

/** One line of the access log or another log line. */
export type LogLine = Readonly<Record<string, unknown>>;

export interface RunningGateway {
  readonly url: string;
  readonly port: number;
  readonly adminUrl: string;
  readonly web: RecordingUpstream;
  readonly mobile: RecordingUpstream;
  readonly clock: ManualClock;
  readonly logs: readonly LogLine[];
  /** Checks identity headers as a BFF does. */
  readonly identities: IdentityVerifier;
  readonly publicKey: KeyObject;
  token(options?: TokenOptions): Promise<string>;
  /** `fetch` with a token that may read and write, unless `init` has its own Authorization header. */
  fetch(path: string, init?: RequestInit): Promise<Response>;
  stop(): Promise<void>;
}

export const edgePassphrase = 'the edge key of the gateway in these tests';
/** The key with which the gateway signs callers' identities in tests. */
export const edgeKeys = fixedKey(identityKeyOf(edgePassphrase, 'edge-identity'));
/** The secret of the HS256 key with the id `hs`. */
export const hmacKey = createHash('sha256').update('token key of the tests').digest();

/** The engines for HTTP/1.1. Only the tests in `engine-contract/` run with each. */
export const engines: readonly Engine[] = ['proxy', 'dispatch'];

/**
 * Starts a real gateway on free ports with two recording upstreams. `settings` override the `gateway` section. `engine`
 * replaces that of all routes by HTTP/1.1; `credentials` replace those of the tests; `points` replace rates in real
 * time.
 */
export async function startRunningGateway(
  { upstreams, ...settings }: { upstreams?: object; [option: string]: unknown } = {},
  engine?: Engine,
  credentials?: OpenCredentials,
  points = memoryPoints,
): Promise<RunningGateway> {
  const [web, mobile] = await Promise.all([startRecordingUpstream(), startRecordingUpstream()]);
  const { publicKey, privateKey } = generateKeyPairSync('ed25519');
  const input: GatewayInput = {
    gateway: {
      port: 0,
      adminPort: 0,
      drainMs: 200,
      // Tests share the machine with other programs.
      load: { maxLoopDelayMs: patientWaitMs },
      // Keeps health checks and the poll for revocations away from tests that count an upstream's requests.
      healthCheck: { intervalMs: 3_600_000 },
      revocations: { upstreams: [] },
      upstreams: { web: [web.url], mobile: [mobile.url], ...upstreams },
      ...settings,
    },
  };
  const whole = configSchema.parse(input);
  const parsed = whole.gateway;
  const routes = parsed.routes.map((route) =>
    engine === undefined || route.engine === 'http2' ? route : { ...route, engine },
  );
  const config = { ...parsed, routes };
  const clock = new ManualClock();
  const logs: LogLine[] = [];
  const logger = createLogger({
    name: 'gateway',
    level: 'info',
    destination: { write: (line) => void logs.push(JSON.parse(line) as LogLine) },
  });
  const dependencies: Omit<GatewayDependencies, 'openPoints'> = {
    tracing: undefined,
    config,
    openCredentials: async () => credentials ?? credentialsOf(publicKey),
    edgeKeys,
    rotateAfterMs: whole.secrets.rotateAfterMs,
    development: true,
    clock,
    random: systemRandom,
    logger,
    metrics: new Registry(),
  };
  const starting = startSingleProcess(dependencies, points, { ...whole, gateway: config }, { environment: {} });
  const gateway = await starting.catch(async (error: unknown) => {
    await Promise.all([web.stop(), mobile.stop()]);
    throw error;
  });
  const url = `http://127.0.0.1:${gateway.port}`;
  const token = (options: TokenOptions = {}): Promise<string> => signToken(options, clock, privateKey);
  return {
    url,
    port: gateway.port,
    adminUrl: `http://127.0.0.1:${gateway.adminPort}`,
    web,
    mobile,
    clock,
    logs,
    identities: new IdentityVerifier(edgeKeys, 'bff', clock),
    publicKey,
    token,
    fetch: async (path, init = {}) => {
      const headers = new Headers(init.headers);
      if (!headers.has('authorization')) headers.set('authorization', `Bearer ${await token()}`);
      return fetch(url + path, { redirect: 'manual', ...init, headers });
    },
    stop: async () => {
      await gateway.stop();
      await Promise.all([web.stop(), mobile.stop()]);
    },
  };
}

async function credentialsOf(publicKey: KeyObject): Promise<OpenCredentials> {
  const keys = [
    { ...publicKey.export({ format: 'jwk' }), alg: 'EdDSA', kid: 'ed' },
    { kty: 'oct', alg: 'HS256', kid: 'hs', k: hmacKey.toString('base64url') },
  ];
  const tokenKeys = fixedTokenKeys(await parseKeySet(JSON.stringify({ keys }), 'the test'));
  const nothing = async (): Promise<void> => {};
  const lasting = {
    name: 'credentials of the tests',
    reload: nothing,
    onChange: nothing,
    staleSources: () => ({}),
    stop: nothing,
  };
  return { tokenKeys, apiKeys: new Map(), revocations: noRevocations, ...lasting };
}

function signToken(options: TokenOptions, clock: Clock, privateKey: KeyObject): Promise<string> {
  const algorithm = options.algorithm ?? 'EdDSA';
  const now = Math.floor(clock.wallMs() / 1_000);
  const jwt = new SignJWT({ scope: options.scope ?? 'messages:read messages:write' })
    .setProtectedHeader({ alg: algorithm, kid: options.keyId ?? (algorithm === 'EdDSA' ? 'ed' : 'hs') })
    .setIssuer(options.issuer ?? 'grapevine')
    .setAudience(options.audience ?? 'grapevine')
    .setSubject(options.subject ?? 'alice')
    .setIssuedAt(now)
    .setExpirationTime(now + (options.expiresIn ?? 3_600));
  if (options.tokenId !== undefined) jwt.setJti(options.tokenId);
  if (options.notBefore !== undefined) jwt.setNotBefore(now + options.notBefore);
  return jwt.sign(options.key ?? (algorithm === 'EdDSA' ? privateKey : hmacKey));
}

/** Returns a token by the real clock, for a gateway that knows `hmacKey` as `hs`. */
export function signWithHmac(subject: string, scope?: string): Promise<string> {
  const { privateKey } = generateKeyPairSync('ed25519');
  return signToken({ subject, algorithm: 'HS256', ...(scope && { scope }) }, systemClock, privateKey);
}
