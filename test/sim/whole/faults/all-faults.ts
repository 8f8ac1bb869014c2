import * as clockFaults from './clock-faults.ts';
import * as corruptionFaults from './corruption-faults.ts';
import * as diskFaults from './disk-faults.ts';
import type { Fault } from './fault.ts';
import * as linkFaults from './link-faults.ts';
import * as memberFaults from './member-faults.ts';
import * as networkFaults from './network-faults.ts';
import * as optionFaults from './option-faults.ts';
import * as portFaults from './port-faults.ts';
import * as processFaults from './process-faults.ts';

const faults = {
  ...diskFaults,
  ...networkFaults,
  ...processFaults,
  ...memberFaults,
  ...linkFaults,
  ...portFaults,
  ...clockFaults,
  ...optionFaults,
  ...corruptionFaults,
};
export type FaultName = keyof typeof faults;
export const allFaults: Readonly<Record<FaultName, Fault>> = faults;
