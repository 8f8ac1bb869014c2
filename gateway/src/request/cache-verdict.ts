/** What the cache did for a request, for logs and metrics. */
export type CacheVerdict =
  /** Served from the cache, fresh. */
  | 'hit'
  /** Served from the cache, stale. */
  | 'stale'
  /** The upstream confirmed that the cached response is still valid. */
  | 'revalidated'
  /** Shared the response to another request that was in progress. */
  | 'collapsed'
  /** Fetched from the upstream. */
  | 'miss'
  /** The cache was not used. */
  | 'bypass';
