const pageReads =
  /^grapevine_http_request_duration_seconds_count\{(?=.*method="GET")(?=.*route="[^"]*topics[^"]*messages").*\} (\d+)$/gm;

/** Returns how many pages the nodes at these URLs have served. */
export async function pageReadsAt(nodeUrls: readonly string[]): Promise<number> {
  const texts = await Promise.all(nodeUrls.map(async (url) => (await fetch(`${url}/metrics`)).text()));
  return texts.flatMap((text) => [...text.matchAll(pageReads)]).reduce((sum, [, count]) => sum + Number(count), 0);
}
