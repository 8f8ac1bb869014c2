/**
 * A process that receives numbers as messages. For a positive number, it logs that many lines of a kilobyte and
 * replies. 0 ends the process, -1 fills the disk of the directory in its argument, and -2 frees the space.
 */
import { appendFileSync, rmSync } from 'node:fs';
import { exitAfterLog } from './lifecycle.ts';
import { LogOutput } from './log-output.ts';
import { createLogger } from './logging.ts';

const output = new LogOutput(1);
const logger = createLogger({ name: 'test', level: 'info', destination: output });
const ballast = `${process.argv[2]}/ballast`;

function fillDisk(): void {
  for (let bytes = 65_536; bytes >= 1;) {
    try {
      appendFileSync(ballast, new Uint8Array(bytes));
    } catch {
      bytes = Math.floor(bytes / 2);
    }
  }
}

process.on('message', async (count: number) => {
  if (count === 0) await exitAfterLog(logger, process, Number(process.env['EXIT_CODE'] ?? 0));
  if (count === -1) fillDisk();
  if (count === -2) rmSync(ballast);
  for (let line = 0; line < count; line++) output.write(`${JSON.stringify({ line, text: 'x'.repeat(1_000) })}\n`);
  process.send?.('logged');
});
