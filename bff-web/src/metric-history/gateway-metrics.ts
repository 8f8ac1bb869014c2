import { directFetch } from '@grapevine/shared/http/direct-fetch.ts';
import type { Clock } from '@grapevine/shared/ports/clock.ts';
import { Exposition, type ProcessScrape } from './exposition.ts';
import { type GatewayReport, gatewayIn } from './gateway-list.ts';
import { reused } from './reused.ts';
import { type ServiceReport, servicesIn } from './service-list.ts';

/** Timeout for the metrics of one process in milliseconds. Slower processes are treated as unavailable. */
export const scrapeMs = 2_000;
/** Limit for the metrics of one gateway: ten times as much as a gateway with hundreds of instances exposes. */
const maxExpositionBytes = 4 * 1024 * 1024;

interface RecentScrape {
  readonly scrapes: Promise<readonly ProcessScrape[]>;
  readonly services: Promise<readonly ServiceReport[]>;
}

/** Reads the metrics of all gateways, and of the BFFs that they know. */
export class GatewayMetrics {
  readonly #urls: () => readonly string[];
  readonly #cell: string | undefined;
  readonly #subscribers = new WeakMap<ServiceReport, Promise<number | null>>();
  readonly #recent: () => RecentScrape;

  /** `urls` returns the metrics endpoints. With `cell`, the requests and BFFs of other cells are left out. */
  constructor(urls: () => readonly string[], clock: Clock, cell?: string) {
    this.#urls = urls;
    this.#cell = cell;
    this.#recent = reused(clock, () => {
      const asked = urls();
      const scrapes = this.scrape();
      return { scrapes, services: scrapes.then((all) => servicesIn(asked, all, clock.wallMs())) };
    });
  }

  /** Returns the metrics of the gateways that respond in time. */
  async scrape(signal?: AbortSignal): Promise<ProcessScrape[]> {
    const timeout = AbortSignal.timeout(scrapeMs);
    const limited = signal === undefined ? timeout : AbortSignal.any([signal, timeout]);
    const scrapes = this.#urls().map(async (process) => {
      try {
        return [{ process, exposed: new Exposition(await fetchText(process, limited), this.#cell) }];
      } catch {
        return [];
      }
    });
    return (await Promise.all(scrapes)).flat();
  }

  /** Returns all gateways, and the BFFs that they know, as they are now. */
  services(): Promise<readonly ServiceReport[]> {
    return this.#recent().services;
  }

  /** Returns the routes and instances of the gateways that respond. */
  async reports(): Promise<GatewayReport[]> {
    return (await this.#recent().scrapes).map(gatewayIn);
  }

  /** Returns the metrics of the gateways, and of the BFFs that they know, as far as they respond. */
  async scrapeServices(): Promise<ProcessScrape[]> {
    const [gateways, services] = await Promise.all([this.scrape(), this.services()]);
    const bffs = services.map(async (service) => {
      const exposed = await scrapeBff(service);
      return exposed === undefined ? [] : [{ process: service.url, exposed }];
    });
    return [...gateways, ...(await Promise.all(bffs)).flat()];
  }

  /** Returns the number of subscribers at one of `services()`; `null` if it is no BFF or does not respond. */
  subscribersAt(service: ServiceReport): Promise<number | null> {
    return this.#subscribers.getOrInsertComputed(service, fetchSubscribers);
  }
}

async function fetchSubscribers(service: ServiceReport): Promise<number | null> {
  return (await scrapeBff(service))?.sum('grapevine_feed_subscribers') ?? null;
}

async function scrapeBff({ kind, url, version, available }: ServiceReport): Promise<Exposition | undefined> {
  // Upstreams that report no version are the operator's own services.
  if (kind !== 'bff' || version === null || !available) return undefined;
  try {
    return new Exposition(await fetchText(new URL('/metrics', url).href, AbortSignal.timeout(scrapeMs)));
  } catch {
    return undefined;
  }
}

async function fetchText(url: string, signal: AbortSignal): Promise<string> {
  const response = await directFetch(url, { signal });
  const text = await response.text(maxExpositionBytes);
  if (response.status !== 200) throw new Error(`${url} exposes nothing`);
  return text;
}
