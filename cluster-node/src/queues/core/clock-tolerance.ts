/**
 * A node that waits out a period that another node measures, such as a lease, waits longer by this factor, because the
 * two clocks may differ in speed. Quartz clocks differ by less than 0.1 %.
 */
export const clockTolerance = 1.05;
