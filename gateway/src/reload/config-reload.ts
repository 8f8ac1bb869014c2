import { hash } from 'node:crypto';
import { isDeepStrictEqual } from 'node:util';
import { type ConfigProblem, type ConfigSources, checkConfig, invalidConfig } from '@grapevine/shared/config/load.ts';
import type { Config } from '@grapevine/shared/config/schema.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import type { Clock } from '@grapevine/shared/ports/clock.ts';
import { exposeGauge } from '@grapevine/shared/telemetry/scraped-metrics.ts';
import { Counter, type Registry } from '@prometheus-io/client';
import type { Logger } from 'pino';
import { type Issuer, issuersOf, qualified } from '../identify/tokens/issuers.ts';
import { type ConfigChange, configChanges } from './config-changes.ts';
import { logWarnings } from './log-warnings.ts';
import { isSet, lostOptions, missing, type WrittenConfig } from './lost-options.ts';
import { logOpenedPaths } from './opened-paths.ts';
import { gatewayPart, waitsForStart, withOptionsAtStart } from './options-at-start.ts';

/** By `iss`. */
type Issuers = ReadonlyMap<string, Issuer>;

/** The result of a reload. */
export interface ReloadReport {
  /** Version of the current configuration. */
  readonly version: number;
  /** Changes that are now in effect. */
  readonly applied: readonly ConfigChange[];
  /** Changes in the file that need a restart. */
  readonly waitingForRestart: readonly ConfigChange[];
}

/** The configuration as the admin listener shows it. */
export interface ConfigStatus extends ReloadReport {
  readonly file: string | undefined;
  /** Equal for gateways with equal options. */
  readonly hash: string;
  readonly inForceSince: string;
  /** The last reload, if it was rejected. */
  readonly refused: { readonly at: string; readonly problems: readonly ConfigProblem[] } | undefined;
}

export interface ConfigReloadOptions {
  readonly sources: ConfigSources;
  /** The configuration with which the process was started. */
  readonly config: Config;
  /** Applies a configuration everywhere or nowhere. Throws `CONFIG_INVALID` when it cannot. */
  readonly apply: (config: Config) => Promise<void>;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly metrics: Registry;
}

/** Reloads the configuration while the gateway runs: either all changes apply, or none. */
export class ConfigReload {
  readonly #options: ConfigReloadOptions;
  readonly #count: Counter<'outcome'>;
  #last: ReloadReport = { version: 1, applied: [], waitingForRestart: [] };
  #current: Config;
  #sinceMs: number;
  #refused: ConfigStatus['refused'];
  /** The file and options behind the current configuration. */
  #written: WrittenConfig;
  /** The text of a valid file that could not be applied, for example because a key file that it names is missing. */
  #unapplied: string | undefined;
  /** Every issuer since the start, by `iss`. Only the operator's reloads add issuers. */
  #issuers: ReadonlyMap<string, Issuer>;
  /** Reloads run one after the other; this is the last reload that was started. */
  #lastCheck: Promise<unknown> = Promise.resolve();

  constructor(options: ConfigReloadOptions) {
    this.#options = options;
    this.#current = options.config;
    this.#issuers = issuersOf(options.config.gateway.auth);
    this.#written = checkConfig(options.sources);
    this.#sinceMs = options.clock.wallMs();
    this.#count = this.#expose(options.metrics);
  }

  /** The current configuration. */
  get current(): Config {
    return this.#current;
  }

  status(): ConfigStatus {
    return {
      ...this.#last,
      file: this.#options.sources.file,
      hash: hash('sha256', JSON.stringify(this.#current.gateway)).slice(0, 16),
      inForceSince: new Date(this.#sinceMs).toISOString(),
      refused: this.#refused,
    };
  }

  /** Whether the file is invalid now, or has other options for the gateway than the current configuration. */
  differsFromFile(): boolean {
    const { config } = checkConfig(this.#options.sources);
    return config === undefined || configChanges(gatewayPart(this.#current), gatewayPart(config)).length > 0;
  }

  /** Reads the file now. Throws `RELOAD_REFUSED` with every problem; the current configuration then stays. */
  reload(): Promise<ReloadReport> {
    return this.#checkInTurn(false);
  }

  /**
   * Tries again to apply a valid file that was rejected, because the reason may lie outside the file, such as a missing
   * key file. The same reason is neither logged nor counted again. Never throws.
   */
  async review(): Promise<void> {
    const text = this.#unapplied;
    this.#unapplied = undefined;
    // A file that has changed may be half written. The file watcher will reload that file.
    if (text === undefined || text !== checkConfig(this.#options.sources).text) return;
    await this.#checkInTurn(true).catch(() => {});
  }

  #checkInTurn(isReview: boolean): Promise<ReloadReport> {
    const check = this.#lastCheck.then(() => this.#check(isReview));
    this.#lastCheck = check.catch(() => {});
    return check;
  }

  async #check(isReview: boolean): Promise<ReloadReport> {
    const { logger } = this.#options;
    try {
      const report = await this.#apply();
      this.#last = report;
      this.#refused = undefined;
      const hasChanged = report.applied.length > 0;
      this.#count.inc({ outcome: hasChanged ? 'applied' : 'unchanged' });
      logger.info(report, hasChanged ? 'the configuration has changed' : 'the configuration has not changed');
      if (hasChanged) await logWarnings(this.#current.gateway, logger);
      return report;
    } catch (error) {
      const problems = problemsOf(error);
      const isKnown = isReview && isDeepStrictEqual(problems, this.#refused?.problems);
      if (!isKnown) this.#refuse(problems);
      const lines = problems.map(({ place, message }) => `${place}: ${message}`);
      throw new GrapevineError('RELOAD_REFUSED', lines.join('\n'), {
        extensions: { problems, version: this.#last.version },
        cause: error,
      });
    }
  }

  #refuse(problems: readonly ConfigProblem[]): void {
    const { clock, logger } = this.#options;
    this.#refused = { at: new Date(clock.wallMs()).toISOString(), problems };
    this.#count.inc({ outcome: 'refused' });
    logger.error({ problems }, 'the configuration was rejected; the previous one remains in use');
  }

  async #apply(): Promise<ReloadReport> {
    const { sources, apply, clock, logger } = this.#options;
    this.#unapplied = undefined;
    const written = checkConfig(sources);
    const { config: next } = written;
    if (next === undefined) throw invalidConfig(written.problems);
    const changes = configChanges(gatewayPart(this.#current), gatewayPart(next));
    const applied = changes.filter(({ path }) => !waitsForStart(path));
    const lost = lostOptions(this.#written, written, applied);
    const issuers = issuersOf(next.gateway.auth);
    const problems = lost.length > 0 ? lost : changedIssuers(this.#issuers, issuers, written);
    if (problems.length > 0) throw invalidConfig(problems);
    const waitingForRestart = changes.filter(({ path }) => waitsForStart(path));
    if (applied.length > 0) {
      const effective = withOptionsAtStart(next, this.#current);
      await apply(effective).catch((error: unknown) => {
        this.#unapplied = written.text;
        throw error;
      });
      const before = this.#current;
      this.#current = effective;
      this.#issuers = new Map([...this.#issuers, ...issuers]);
      this.#sinceMs = clock.wallMs();
      await logOpenedPaths(before, effective, logger, clock);
    }
    this.#written = written;
    return { version: this.#last.version + (applied.length > 0 ? 1 : 0), applied, waitingForRestart };
  }

  #expose(metrics: Registry): Counter<'outcome'> {
    exposeGauge(metrics, {
      name: 'grapevine_gateway_config_version',
      help: 'Number of configurations used since the start.',
      samples: () => [[{}, this.#last.version]],
    });
    exposeGauge(metrics, {
      name: 'grapevine_gateway_config_refused',
      help: '1 if the configuration file was rejected when it was last read, else 0.',
      samples: () => [[{}, Number(this.#refused !== undefined)]],
    });
    return new Counter({
      name: 'grapevine_gateway_config_reloads_total',
      help: 'Reloads of the configuration, by result.',
      labelNames: ['outcome'],
      registers: [metrics],
    });
  }
}

function problemsOf(error: unknown): readonly ConfigProblem[] {
  const problems = error instanceof GrapevineError ? error.extensions['problems'] : undefined;
  if (problems !== undefined) return problems as readonly ConfigProblem[];
  return [{ place: 'configuration', message: error instanceof Error ? error.message : String(error) }];
}

/**
 * Returns why the issuers in `next` cannot be applied. Revocations, bans and authors name principals, so users would
 * escape revocations and bans if a reload renamed their principals. `known` has every issuer since the start, with its
 * latest rules. So removing an issuer and adding it again can neither rename its principals nor drop its required
 * claims.
 */
function changedIssuers(known: Issuers, next: Issuers, { options }: WrittenConfig): readonly ConfigProblem[] {
  return [...next].flatMap(([iss, issuer]) => {
    const before = known.get(iss);
    if (before === undefined) return [];
    const place = issuer.name === undefined ? 'gateway.auth' : `gateway.auth.issuers.${issuer.name}`;
    if (before.name !== issuer.name || before.claims.subject !== issuer.claims.subject) {
      const message = `the principals of ${iss} would change from ${principalsOf(before)} to ${principalsOf(issuer)}, which lifts their bans and revocations. If you want that, restart the gateway`;
      return [{ place, message }];
    }
    const required = `${place}.claims.require`;
    return Object.keys(before.claims.require).length > 0 && !isSet(options, required) ? [missing(required)] : [];
  });
}

function principalsOf(issuer: Issuer): string {
  return qualified(`{${issuer.claims.subject}}`, issuer);
}
