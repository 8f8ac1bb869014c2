/** Every service loads this first. Its wall clock is ahead by the milliseconds in the file `clock` of its host. */
import { existsSync, readFileSync } from 'node:fs';
import process from 'node:process';

const file = `${process.env['HOST']}/clock`;
const trueNow = Date.now;
let aheadMs = 0;
Date.now = () => trueNow() + aheadMs;
setInterval(() => {
  if (existsSync(file)) aheadMs = Number(readFileSync(file, 'utf8'));
}, 200).unref();
