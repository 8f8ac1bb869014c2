import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { rankByWeight } from './ranked-choice.ts';
import { simulateUpstream } from './simulated-upstream.fixture.ts';

const failure = { ms: 0, fails: true };
const takes = (ms) => () => ({ ms });
const good = takes(30);
const fails = (share) => (random) => (random.float() < share ? failure : good());
const load = { seconds: 40, perSecond: 12 };
const seeds = [1, 2, 3];

/** Calls `check` for several seeds, with instances that were sound until now. */
function afterChange(t, behaviours, check, isSticky = false) {
  t.mock.timers.enable({ apis: ['setTimeout'] });
  for (const seed of seeds) {
    const sound = behaviours.map(() => good);
    using upstream = simulateUpstream(t, sound, seed, isSticky);
    upstream.run({ ...load, seconds: 5 });
    upstream.behaviours.splice(0, Infinity, ...behaviours);
    check(upstream);
  }
}

function assertAtMost(actual, most) {
  assert.ok(actual <= most, `${actual} is more than ${most}`);
}

const badInstances = {
  'fails every call': [fails(1)],
  'fails three calls in five': [fails(0.6)],
  'fails one call in five': [fails(0.2)],
  hangs: [takes(Infinity)],
  'takes 1.5 s': [takes(1_500)],
  'fails like two others': [fails(1), fails(1), fails(1)],
};
for (const [name, bad] of Object.entries(badInstances)) {
  describe(`an instance that ${name}`, () => {
    for (const callers of [1, 5, 1_000]) {
      test(`is ejected and spoils few calls of ${callers} callers`, (t) =>
        afterChange(t, [good, ...bad], (upstream) => {
          assertAtMost(upstream.run({ ...load, callers }).bad, 1.7 * bad.length);
          assert.ok(upstream.ejections() >= bad.length);
        }));
    }

    test('has its share back a minute after it has recovered, however long it was bad', (t) =>
      afterChange(t, [good, ...bad], (upstream) => {
        upstream.run({ seconds: 200, perSecond: 2 });
        upstream.behaviours.fill(good);
        upstream.run({ seconds: 60, perSecond: 2 });
        assert.deepEqual(new Set(upstream.states()), new Set(['sound']));
        for (const share of upstream.run(load).shares) assertAtMost(70 / (bad.length + 1), share);
      }));
  });
}

test('an ejected instance returns gradually, and not for one success', (t) =>
  afterChange(t, [good, fails(1)], (upstream) => {
    upstream.run({ ...load, seconds: 5 });
    assert.deepEqual(upstream.states(), ['sound', 'ejected']);
    upstream.behaviours.fill(good);
    while (upstream.states()[1] === 'ejected') upstream.run({ ...load, seconds: 0.5 });
    assert.equal(upstream.states()[1], 'suspect');
    assertAtMost(upstream.run({ ...load, seconds: 5 }).shares[1], 25);
  }));

/** From quick to ten times as slow, as real requests are. */
const spread = (medianMs) => (random) => ({ ms: medianMs * 10 ** (random.float() - random.float()) });
const soundInstances = {
  'is twice as slow': [[good, takes(60)]],
  'is twice as slow, with waits that vary': [[spread(100), spread(200)]],
  'gets some slow requests': [[good, good], (index) => (index % 10 === 0 ? { outcome: { ms: 2_000 } } : undefined)],
  'gets bursts of slow requests': [[good, good], (index) => (index % 100 < 6 ? { outcome: { ms: 3_000 } } : undefined)],
  'gets requests of a slow route': [
    [good, good],
    (index) => (index % 25 === 0 ? { route: 'reports', outcome: { ms: 4_000 } } : undefined),
  ],
  'fails as often as the other': [[fails(0.05), fails(0.05)]],
  'gets requests of one caller that always fail': [
    [good, good],
    (index) => (index % 7 < 4 ? { caller: 'mallory', outcome: failure } : undefined),
  ],
  'gets failing requests of callers that also succeed': [
    [good, good],
    (index) => (index % 50 < 5 ? { outcome: failure } : undefined),
  ],
  'is chosen by two sticky callers for requests that fail or not': [
    [good, good],
    (index) => (index % 3 > 0 ? undefined : { caller: `${index % 2}`, at: 1, outcome: index % 15 ? failure : good() }),
  ],
};
for (const [name, [behaviours, shape]] of Object.entries(soundInstances)) {
  test(`an instance that ${name} keeps its traffic`, (t) =>
    afterChange(t, behaviours, (upstream) => {
      const { shares } = upstream.run({ ...load, shape });
      assert.equal(upstream.ejections(), 0);
      assertAtMost(50 / shares.length, shares[1]);
    }));
}

test('instances at which two calls in five are slow all stay in use', (t) =>
  afterChange(
    t,
    Array(2).fill((random) => ({ ms: random.float() < 0.4 ? 3_000 : 30 })),
    (upstream) => {
      upstream.run({ seconds: 1_000, perSecond: 2, callers: 100 });
      assert.equal(upstream.ejections(), 0);
    },
  ));

test('if all instances fail every call, all stay in use', (t) =>
  afterChange(t, Array(3).fill(fails(1)), (upstream) => {
    for (const share of upstream.run(load).shares) assertAtMost(10, share);
    assert.equal(upstream.ejections(), 0);
  }));

// At first, some of them have not failed yet, and look like the few sound ones among many bad ones.
test('if ten instances begin to fail alike, at most one is ejected, once', (t) =>
  afterChange(t, Array(10).fill(fails(0.3)), (upstream) => {
    upstream.run(load);
    assertAtMost(upstream.ejections(), 1);
    assert.ok(!upstream.states().includes('ejected'));
  }));

test('requests that fail everywhere do not hide a bad instance', (t) =>
  afterChange(t, [good, fails(1)], (upstream) => {
    const shape = (index) => (index % 2 === 0 ? { caller: 'mallory', outcome: failure } : undefined);
    assertAtMost(upstream.run({ ...load, shape }).bad, 2);
  }));

test('several sticky callers eject their instance', (t) =>
  afterChange(t, [good, fails(1)], (upstream) => {
    upstream.run({ seconds: 1, perSecond: 10, callers: 10, shape: (index) => ({ at: index % 2 }) });
    assert.deepEqual(upstream.states(), ['sound', 'ejected']);
  }));

test('a rare route avoids the instance at which it fails, and the other routes do not', (t) =>
  afterChange(t, [good, (_random, { route }) => (route === 'rare' ? failure : good())], (upstream) => {
    const shape = (index) => (index % 50 === 0 ? { route: 'rare' } : undefined);
    const { bad, shares } = upstream.run({ seconds: 20, perSecond: 200, shape });
    // Half of its requests would be 1 %.
    assertAtMost(bad, 0.2);
    assertAtMost(45, shares[1]);
  }));

test('instances that all fail their checks, as those without the path do, are still compared', (t) =>
  afterChange(t, [good, fails(0.6)], (upstream) => {
    upstream.failChecks();
    assertAtMost(upstream.run({ ...load, callers: 1_000 }).bad, 1.7);
  }));

test('a caller whose requests always fail does not keep a recovered instance out', (t) =>
  afterChange(t, [good, fails(1)], (upstream) => {
    upstream.run({ seconds: 100, perSecond: 2 });
    upstream.behaviours.fill(good);
    const ejections = upstream.ejections();
    const shape = (index) => (index % 10 > 0 ? { caller: 'mallory', outcome: failure } : undefined);
    upstream.run({ seconds: 100, perSecond: 4, shape });
    assert.equal(upstream.ejections(), ejections);
  }));

test('callers whose requests always fail do not eject the instance with the first priority', (t) =>
  afterChange(t, [good, good], (upstream) => {
    upstream.rank({ priority: 0, weight: 0 }, { priority: 1, weight: 0 });
    const shape = (index) => (index % 7 > 0 ? { outcome: failure, caller: `bad-${index % 7}` } : undefined);
    upstream.run({
      seconds: 100,
      perSecond: 2,
      shape: (index) => (index < 14 * (index % 7) ? undefined : shape(index)),
    });
    assert.equal(upstream.ejections(), 0);
  }));

test('one caller with good and bad requests does not eject the instance with the first priority', (t) =>
  afterChange(t, [good, good], (upstream) => {
    upstream.rank({ priority: 0, weight: 0 }, { priority: 1, weight: 0 });
    const shape = (index) => [{ caller: 'mallory', outcome: failure }, undefined, { caller: 'mallory' }][index % 4];
    upstream.run({ ...load, shape });
    assert.equal(upstream.ejections(), 0);
  }));

for (const callers of [1, 5]) {
  test(`a standby takes over from an instance that fails the calls of ${callers} callers`, (t) =>
    afterChange(t, [fails(1), good], (upstream) => {
      upstream.rank({ priority: 0, weight: 0 }, { priority: 1, weight: 0 });
      // Three ejections, with up to four failures each.
      assertAtMost(upstream.run({ ...load, callers }).bad, 2.5);
    }));
}

test('with weights too, a rare route avoids the instance at which it fails', (t) =>
  afterChange(t, [good, (_random, { route }) => (route === 'rare' ? failure : good())], (upstream) => {
    upstream.rank({ priority: 0, weight: 2 }, { priority: 0, weight: 3 });
    const shape = (index) => (index % 50 === 0 ? { route: 'rare' } : undefined);
    assertAtMost(upstream.run({ seconds: 20, perSecond: 200, shape }).bad, 0.25);
  }));

describe('an instance that sticky callers have ejected', () => {
  const sticky = { seconds: 1, perSecond: 10, callers: 10, shape: (index) => ({ at: index % 2 }) };
  const afterPause = (t, check) =>
    afterChange(t, [good, fails(1)], (upstream) => {
      upstream.run({ ...sticky, seconds: 0.6 });
      upstream.run({ seconds: 11, perSecond: 2, shape: () => ({ at: 0 }) });
      check(upstream);
    });

  test('is ejected again if it fails the same callers', (t) =>
    afterPause(t, (upstream) => {
      upstream.run({ ...sticky, seconds: 0.6 });
      assert.equal(upstream.ejections(), 2);
    }));

  test('is not ejected again by one of them', (t) =>
    afterPause(t, (upstream) => {
      upstream.run({ ...sticky, shape: () => ({ at: 1, caller: 'mallory' }) });
      assert.equal(upstream.ejections(), 1);
    }));
});

const byWeight = (...weights) => weights.map((weight) => rankByWeight(weight));

for (const perSecond of [0.1, 2, 50]) {
  describe(`at ${perSecond} requests a second`, () => {
    const requests = (count) => ({ seconds: count / perSecond, perSecond });

    test('an instance that fails every call spoils few', (t) =>
      afterChange(t, [good, fails(1)], (upstream) => assertAtMost(upstream.run(requests(200)).bad, 5)));

    for (const [weights, least, most] of [
      [[98, 2], 1, 4],
      [[49, 49, 2], 1, 4],
      [[3, 1], 20, 30],
      [[1, 0], 0, 0.5],
    ]) {
      test(`the weights ${weights} hold if all instances fail alike`, (t) =>
        afterChange(t, Array(weights.length).fill(fails(0.05)), (upstream) => {
          upstream.rank(...byWeight(...weights));
          const share = upstream.run(requests(1_000)).shares.at(-1);
          assertAtMost(least, share);
          assertAtMost(share, most);
        }));
    }

    test('a canary that fails half of its calls is ejected within 30 of them', (t) =>
      afterChange(t, [fails(0.05), fails(0.5)], (upstream) => {
        upstream.rank(...byWeight(98, 2));
        for (let calls = 0; upstream.ejections() === 0; assertAtMost(calls, 30)) {
          calls += upstream.run(requests(10)).shares[1] / 10;
        }
        assert.notEqual(upstream.states()[0], 'ejected');
      }));

    test('a canary takes over from an instance that fails every call', (t) =>
      afterChange(t, [fails(1), good], (upstream) => {
        upstream.rank(...byWeight(98, 2));
        assertAtMost(upstream.run(requests(300)).bad, 8);
      }));

    test('a new instance gets nothing until it has passed a check, or the other is gone', (t) =>
      afterChange(t, [good], (upstream) => {
        const health = upstream.add(good);
        health.checks.readiness = 'unknown';
        assert.deepEqual(upstream.run(requests(50)).shares, [100, 0]);
        assert.deepEqual(upstream.states(), ['sound', 'starting']);
        upstream.instances[0].host.away = true;
        assert.deepEqual(upstream.run(requests(10)).shares, [0, 100]);
        upstream.instances[0].host.away = false;
        health.checked(true, false);
        assertAtMost(0.1, upstream.run(requests(200)).shares[1]);
      }));

    test('a cold instance is not ejected, and reaches its share', (t) =>
      afterChange(t, [good], (upstream) => {
        let calls = 0;
        upstream.add(() => (++calls <= 20 ? { ms: 2_500 } : good()));
        upstream.run(requests(Math.max(80, 80 * perSecond)));
        assertAtMost(40, upstream.run(requests(200)).shares[1]);
        assert.equal(upstream.ejections(), 0);
      }));

    for (const [name, outcome] of Object.entries({ slow: { ms: 3_000 }, hangs: { ms: Infinity }, fails: failure })) {
      test(`a page that ${name === 'slow' ? 'is slow' : name} everywhere ejects no sticky instance`, (t) => {
        const report = { at: 0, path: '/reports/7', outcome };
        const shape = (index) => (index % 2 === 0 ? report : { at: 1 });
        const check = (upstream) => {
          upstream.run({ ...requests(100), shape });
          assert.equal(upstream.ejections(), 0);
        };
        afterChange(t, [good, good], check, true);
      });
    }

    for (const name of ['fails every call', 'hangs']) {
      test(`a sticky instance that ${name} is ejected`, (t) => {
        const shape = (index) => ({ at: index % 2, path: `/orders/${index}` });
        const check = (upstream) => {
          upstream.run({ ...requests(Math.max(20, 10 * perSecond)), shape });
          assertAtMost(1, upstream.ejections());
        };
        afterChange(t, [good, ...badInstances[name]], check, true);
      });
    }
  });
}

test('the share of a new instance grows from a small one, also with weights', (t) => {
  for (const weights of [[], [2, 3]]) {
    afterChange(t, [good], (upstream) => {
      upstream.add(good);
      upstream.rank(...byWeight(...weights));
      assertAtMost(upstream.run({ seconds: 4, perSecond: 25 }).shares[1], 22);
      upstream.run({ seconds: 26, perSecond: 2 });
      assertAtMost(42, upstream.run({ seconds: 4, perSecond: 50 }).shares[1]);
    });
    t.mock.timers.reset();
  }
});

for (const name of ['fails every call', 'hangs', 'takes 1.5 s']) {
  test(`a new instance that ${name} for good is ejected`, (t) =>
    afterChange(t, [good], (upstream) => {
      upstream.add(badInstances[name][0]);
      upstream.run({ ...load, seconds: name === 'takes 1.5 s' ? 150 : 20 });
      assertAtMost(1, upstream.ejections());
    }));
}

test('at one request a second, a cold instance has its even share within 90 s', (t) =>
  afterChange(t, [good], (upstream) => {
    let calls = 0;
    upstream.add(() => (++calls <= 20 ? { ms: 2_500 } : good()));
    upstream.run({ seconds: 70, perSecond: 1 });
    assertAtMost(20, calls);
    assertAtMost(40, upstream.run({ seconds: 100, perSecond: 1 }).shares[1]);
  }));

for (const [weights, most] of [
  [[1, 0], 0],
  [[98, 2], 4],
  [[49, 49, 2], 4],
]) {
  const changes = {
    'the hosts of the large instances are being tested': ({ host }) => Object.assign(host, { shouldAvoid: true }),
    'the large instances warm up': ({ health }) => health.warmUp.begin(),
  };
  for (const [name, change] of Object.entries(changes)) {
    test(`the weights ${weights} hold while ${name}`, (t) =>
      afterChange(t, Array(weights.length).fill(good), (upstream) => {
        upstream.rank(...byWeight(...weights));
        for (const instance of upstream.instances.slice(0, -1)) change(instance);
        assertAtMost(upstream.run({ seconds: 5, perSecond: 100 }).shares.at(-1), most);
      }));
  }
}

test('at a service without the path of the check, an instance whose checks hang is not preferred', (t) =>
  afterChange(t, [good, takes(Infinity)], (upstream) => {
    const [rejecting, silent] = upstream.instances.map(({ health }) => health);
    [rejecting.checks.readiness, silent.checks.readiness] = ['unready', 'unknown'];
    assertAtMost(upstream.run({ ...load, seconds: 10 }).bad, 10);
  }));

describe('a sticky page that used to work', () => {
  const afterUse = (t, second, check) => {
    const use = (upstream) => {
      upstream.run({ ...load, seconds: 2, shape: (index) => ({ at: index % 2, path: '/report' }) });
      upstream.behaviours[1] = second;
      check(upstream);
    };
    afterChange(t, [good, good], use, true);
  };
  const failsReports = (_random, { path }) => (path === '/report' ? failure : good());
  const visits = (pages) => ({ ...load, callers: 31, shape: (index) => pages[index % pages.length] });
  const report = { at: 1, path: '/report' };

  test('moves no client while no other instance has shown that it serves it', (t) =>
    afterUse(t, failsReports, (upstream) => {
      upstream.run(visits([report, { at: 0 }, report, { at: 1 }]));
      assert.equal(upstream.ejections(), 0);
    }));

  test('ejects the instance at which it fails while another one serves it', (t) =>
    afterUse(t, failsReports, (upstream) => {
      upstream.run({ ...visits([report, { ...report, at: 0 }, { at: 1 }]), seconds: 2 });
      assert.equal(upstream.ejections(), 1);
    }));

  test('ejects an instance that fails every call, even if the others have no clients', (t) =>
    afterUse(t, fails(1), (upstream) => {
      upstream.run({ seconds: 30, perSecond: 1, shape: () => ({ at: 1, outcome: good() }) });
      upstream.run({ ...visits([report]), seconds: 2 });
      assert.equal(upstream.ejections(), 1);
    }));
});

test('a canary with a tenth of the weight that fails half of its calls is ejected within 30 of them', (t) => {
  t.mock.timers.enable({ apis: ['setTimeout'] });
  for (let seed = 1; seed <= 30; seed++) {
    using upstream = simulateUpstream(t, [fails(0.05), fails(0.5)], seed);
    upstream.rank(...byWeight(90, 10));
    for (let calls = 0; upstream.instances[1].health.ejections === 0; assertAtMost(calls, 30)) {
      calls += upstream.run({ seconds: 1, perSecond: 10, callers: 30 }).shares[1] / 10;
    }
  }
});

test('an instance that warms up gets no more than its share where many requests are open', (t) =>
  afterChange(t, [takes(400)], (upstream) => {
    upstream.add(takes(400));
    upstream.run({ seconds: 24, perSecond: 20 });
    assertAtMost(upstream.run({ seconds: 6, perSecond: 20 }).shares[1], 52);
  }));
