import { arch, cpus, platform } from 'node:os';

/** Where something was measured. */
export interface Machine {
  readonly node: string;
  readonly platform: string;
  readonly arch: string;
  readonly cpus: number;
  readonly model: string;
}

/** The machine that this process runs on. `node` is the version of Node. */
export function thisMachine(node: string): Machine {
  const [cpu] = cpus();
  return {
    node,
    platform: platform(),
    arch: arch(),
    cpus: cpus().length,
    model: cpu?.model ?? 'unknown',
  };
}

export function describeMachine(machine: Machine): string {
  return `${machine.cpus} cores (${machine.model}), ${machine.platform} ${machine.arch}, Node ${machine.node}`;
}
