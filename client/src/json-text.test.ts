import assert from 'node:assert/strict';
import { Readable } from 'node:stream';
import { test } from 'node:test';
import { runInNewContext } from 'node:vm';
import { draftOf } from './message.ts';
import { installNativeClasses } from './native-classes.fixture.ts';
import { asJson } from './presence/signals.ts';
import { progressText, resultText } from './queues/job-values.ts';

/** Every way in which a value of the application becomes JSON. Each returns the text. */
const encoders = {
  body: (value) => draftOf('orders', value, {}).body,
  result: (value) => {
    try {
      return resultText(value);
    } catch (rejection) {
      throw rejection.cause;
    }
  },
  progress: progressText,
  'signal or state': (value) => JSON.stringify(asJson(value)),
};

class Money {
  #cents = 5;
  format() {
    return `${this.#cents} cents`;
  }
}
const names = new WeakMap();
class Person {
  get name() {
    return names.get(this);
  }
}
class Ping {
  describe() {
    return 'ping';
  }
}
class Order extends Money {
  crates = 4;
  ship = () => undefined;
  *[Symbol.iterator]() {}
  get [Symbol.toStringTag]() {
    return 'Order';
  }
}

for (const [name, encode] of Object.entries(encoders)) {
  test(`a ${name} that JSON would change is refused, with what was found and where`, (t) => {
    installNativeClasses(t);
    const values = [
      ['NaN', Number.NaN],
      ['-Infinity', Number.NEGATIVE_INFINITY],
      ['BigInt', 4n],
      ['Invalid Date', new Date(Number.NaN)],
      ['Error', Object.assign(new Error('lost'), { code: 'KEPT' })],
      ['Error', runInNewContext('Object.assign(new Error("lost"), { code: "KEPT" })')],
      ['Map', Object.assign(new Map([[1, 2]]), { name: 'kept' })],
      ['Set', new Set([1])],
      ['RegExp', /lost/],
      ['ArrayBuffer', new ArrayBuffer(1)],
      ['DataView', new DataView(new ArrayBuffer(1))],
      ['Float32Array', Float32Array.of(1)],
      ['Promise', Promise.resolve(1)],
      ['ReadableStream', new ReadableStream()],
      ['Readable', Readable.from(['lost'])],
      ['URLSearchParams', new URLSearchParams('a=1')],
      ['Money', new Money()],
      ['Euros', new (class Euros extends Money {})()],
      ['Person', new Person()],
      ['Blob', new Blob(['lost'])],
      ['File', new File(['lost'])],
      ['FormData', new FormData()],
    ];
    for (const [found, value] of values) {
      const message = `Expected a body that JSON can represent, found ${found}`;
      assert.throws(() => encode(value), { name: 'TypeError', message: `${message}.` });
      assert.throws(() => encode({ a: [{ b: value }] }), { name: 'TypeError', message: `${message} in "b".` });
    }
    for (const list of [new Array(1), [undefined], [() => 1], [Symbol('lost')]]) {
      assert.throws(() => encode({ list }), { name: 'TypeError', message: /in "0"/ });
    }
  });

  test(`a ${name} keeps what JSON represents`, () => {
    const value = {
      absent: undefined,
      time: new Date(0),
      address: new URL('https://example.org'),
      buffer: Buffer.of(1),
      instances: [new Order(), new Ping(), Object.create(null), runInNewContext('({})')],
      error: Object.assign(new Error('kept'), { toJSON: () => 'kept' }),
      likeBlob: { size: 4, type: 'pizza', slice: 2 },
      half: '\ud83d',
      others: [null, false, -1.5, Object(1)],
    };
    assert.equal(encode(value), JSON.stringify(value));
  });
}
