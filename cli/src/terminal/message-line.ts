import type { Output } from '../context.ts';
import { painter } from './paint.ts';
import { printableBlock, printableLine } from './printable.ts';

/** Returns a message as `messages` and `tail` print it. `labels`, such as time and author, come before the body. */
export function messageLine(labels: readonly string[], body: string, output: Output): string {
  return `${painter(output).dim(printableLine(labels.join(' ')))}  ${printableBlock(body)}`;
}
