import { type Clock, systemClock } from '@grapevine/shared/ports/clock.ts';
import { createLogger } from '@grapevine/shared/process/logging.ts';
import { Scheduler, type Task } from './scheduler.ts';

/** Runs a task until the result is stopped. */
export function running(task: Task, clock: Clock = systemClock): Scheduler {
  const scheduler = new Scheduler(clock, createLogger({ name: 'test', level: 'silent' }));
  scheduler.start([task]);
  return scheduler;
}
