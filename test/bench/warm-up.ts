interface Loaded {
  measure(part: number): Promise<{ readonly requests: number }>;
}

/**
 * Sends the load of each part until the contenders have served so many requests on average. They take turns: otherwise
 * the first would sit idle for minutes before it is measured, and V8 would drop its optimized code.
 */
export async function warmUp(contenders: readonly Loaded[], parts: number, requests: number): Promise<void> {
  for (let part = 0; part < parts; part++) {
    for (let made = 0; made < requests * contenders.length;) {
      for (const { measure } of contenders) made += (await measure(part)).requests;
    }
  }
}
