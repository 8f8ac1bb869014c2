/**
 * A node that waits for the end of another node's time waits longer by this factor, because clocks may differ in speed.
 * Quartz clocks differ by less than 0.1 %.
 */
export const clockTolerance = 1.05;
