import assert from 'node:assert/strict';
import { test } from 'node:test';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { systemClock } from '@grapevine/shared/ports/clock.ts';
import { Registry } from '@prometheus-io/client';
import { pino } from 'pino';
import { StoreHealth } from './store-health.ts';

const full = new GrapevineError('DISK_FULL', 'no room');

async function sample(registry: Registry, series: string): Promise<number> {
  const line = (await registry.metrics()).split('\n').find((one) => one.startsWith(`${series} `));
  return Number(line?.slice(series.length));
}

test('metrics show a hanging disk during the write and after it', async () => {
  const registry = new Registry();
  const health = new StoreHealth(registry, pino({ level: 'silent' }), systemClock);
  const oldest = () => sample(registry, 'grapevine_store_oldest_write_seconds');
  assert.equal(await oldest(), 0);
  health.begun();
  health.begun();
  assert.ok((await oldest()) > 0);
  health.ended(100);
  assert.ok((await oldest()) > 0, 'the second one still waits');
  health.ended(undefined);
  assert.equal(await oldest(), 0);
  assert.equal(await sample(registry, 'grapevine_store_write_seconds_count'), 1, 'failed writes are not measured');
  assert.equal(await sample(registry, 'grapevine_store_written_bytes_total'), 100);
});

test('a failure is visible until the store recovers, and listeners are called each time', async () => {
  const registry = new Registry();
  const health = new StoreHealth(registry, pino({ level: 'silent' }), systemClock);
  let told = 0;
  health.onRecovered(() => told++);
  assert.equal(await sample(registry, 'grapevine_store_writable'), 1);
  for (const times of [1, 2]) {
    health.failed(full);
    assert.equal(health.trouble, full);
    assert.equal(await sample(registry, 'grapevine_store_writable'), 0);
    assert.equal(await sample(registry, 'grapevine_store_failures_total{code="DISK_FULL"}'), times);
    health.recovered();
    assert.equal(health.trouble, undefined);
    assert.equal(await sample(registry, 'grapevine_store_writable'), 1);
    assert.equal(told, times);
  }
});

test('a disk that hangs for long counts as failed until it responds', async () => {
  const registry = new Registry();
  const log = pino({ level: 'silent' });
  const [patient, health] = [
    new StoreHealth(new Registry(), log, systemClock),
    new StoreHealth(registry, log, systemClock, 0),
  ];
  assert.equal(patient.refusal, undefined);
  patient.begun();
  assert.equal(patient.refusal, undefined, 'the write has just started');
  health.begun();
  assert.equal(health.refusal?.code, 'DISK_FAILED');
  assert.match(health.refusal.message, /has not finished a write for 0 s/);
  assert.equal(await sample(registry, 'grapevine_store_writable'), 0);
  health.failed(full);
  assert.equal(health.refusal, full);
});
