import type { Readable } from 'node:stream';

/** Interval between two checks whether the client still sends. */
const tickMs = 100;
/** Ticks without data after which the client has stopped: longer than a round trip. */
const maxIdleTicks = 3;
/** Maximum number of ticks to wait, even while data still arrives: 30 s. */
const maxTicks = 300;

/**
 * Discards the rest of a request whose response was sent early, and calls `close` once the client has stopped sending.
 * Many clients can read the response only if they can finish sending first. Other clients, such as Go's, do not send
 * the rest after an error, and wait for the end of the response.
 */
export function afterUpload(stream: Readable, close: () => void): void {
  let ticks = 0;
  let idleTicks = 0;
  const finish = (): void => {
    clearInterval(timer);
    stream.off('end', finish).off('data', onData);
    close();
  };
  const onData = (): void => {
    idleTicks = 0;
  };
  const timer = setInterval(() => {
    ticks++;
    idleTicks++;
    if (idleTicks === maxIdleTicks || ticks === maxTicks) finish();
  }, tickMs);
  stream.on('data', onData).once('end', finish);
  stream.once('close', () => clearInterval(timer));
  stream.resume();
}
