import type { TokenKey } from '../proxies/bearers.ts';

export interface StackProcess {
  readonly name: string;
  readonly pid: number;
}

/** A complete API: everything from the gateway to the disks. */
export interface Stack {
  readonly name: string;
  /** Port of its gateway. */
  readonly port: number;
  /** Signs tokens that its gateway accepts. */
  readonly tokenKey: TokenKey;
  /** Contains one of the three copies of all messages. */
  readonly copyFolder: string;
  readonly processes: readonly StackProcess[];
  close(): Promise<void>;
}
