import * as diskFaults from './disk-faults.ts';
import type { Fault } from './fault.ts';
import * as memberFaults from './member-faults.ts';
import * as networkFaults from './network-faults.ts';
import * as processFaults from './process-faults.ts';

const faults = { ...diskFaults, ...networkFaults, ...processFaults, ...memberFaults };
export type FaultName = keyof typeof faults;
export const allFaults: Readonly<Record<FaultName, Fault>> = faults;
