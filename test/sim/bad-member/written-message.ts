import { hlcMs } from '@grapevine/shared/log/hlc.ts';
import type { LogPosition } from '../../../cluster-node/src/log/log-position.ts';
import type { RetentionRules } from '../../../cluster-node/src/retention/rules.ts';

/** A message that some node has written, and what has happened to it since. */
export interface WrittenMessage extends LogPosition {
  readonly id: string;
  /** The key of its segment on a disk. */
  readonly segmentKey: Uint8Array;
  readonly topic: string;
  readonly key: string | undefined;
  readonly hlc: bigint;
  readonly isEmpty: boolean;
  /** Whether a newer message has its topic and key. */
  hasNewer: boolean;
  /** Those newer messages whose writers showed this one. Others can be pruned before this one meets them. */
  readonly replacements: WrittenMessage[];
  /** Since when sound members have it, in simulated milliseconds. Undefined if none had it, or its disks are gone. */
  securedMs: number | undefined;
  wasArchived: boolean;
  isAskedToErase: boolean;
  /** The record of the request to erase it, once a node has confirmed that. */
  erasure: LogPosition | undefined;
}

/** Whether the rules keep a message at this wall time, and nobody has asked to erase it. */
export function mustStay(message: WrittenMessage, rules: RetentionRules, wallMs: number): boolean {
  if (message.isAskedToErase) return false;
  if (!isOld(message, rules, wallMs)) return true;
  return isKeptByKey(message, rules) && !message.hasNewer && !message.isEmpty;
}

/** Whether the nodes have to erase a message by this wall time: on request, for its age, or because it is replaced. */
export function mustGo(message: WrittenMessage, rules: RetentionRules, wallMs: number): boolean {
  if (message.erasure !== undefined || hasExpired(message, rules, wallMs)) return true;
  return replacementsOf(message, rules, wallMs).length > 0;
}

/** Whether a message is past the age in its rule, and is of a kind that expires for its age alone. */
export function hasExpired(message: WrittenMessage, rules: RetentionRules, wallMs: number): boolean {
  return isOld(message, rules, wallMs) && !isKeptByKey(message, rules);
}

/** The messages that sound members have had, and because of which the rules remove this one at this wall time. */
export function replacementsOf(message: WrittenMessage, rules: RetentionRules, wallMs: number): WrittenMessage[] {
  if (!isOld(message, rules, wallMs) || !isKeptByKey(message, rules)) return [];
  return message.replacements.filter(({ securedMs }) => securedMs !== undefined);
}

/** The age counts from the message's own date, even if a wrong clock has set that. */
function isOld({ topic, hlc }: WrittenMessage, rules: RetentionRules, wallMs: number): boolean {
  return wallMs - hlcMs(hlc) >= (rules.of(topic)?.maxAgeSeconds ?? Number.POSITIVE_INFINITY) * 1_000;
}

function isKeptByKey({ topic, key }: WrittenMessage, rules: RetentionRules): boolean {
  return key !== undefined && rules.of(topic)?.keep !== undefined;
}
