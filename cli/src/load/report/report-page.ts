import type { Slice } from '../generator/recorder.ts';
import { escapeHtml, htmlPage } from './html-page.ts';
import type { LoadReport } from './load-report.ts';
import { describeMachine } from './machine.ts';
import {
  describeCapacity,
  describeLoad,
  describeRefusals,
  describeThreshold,
  milliseconds,
  percent,
  printedLatencies,
  stepRows,
} from './summary.ts';
import { type Band, type TimeSeries, timePlot } from './time-plot.ts';

const style = `
:root{--good:light-dark(#2a78c2,#6fb1ef);--bad:light-dark(#b3261e,#ff8a80);--p90:light-dark(#4a8f3a,#86cf76);--p99:light-dark(#c2742a,#f0ae6a);--max:light-dark(#8a3fa0,#d08ce4)}
figure{margin:1.75rem 0}
figure span{font-size:.85rem;white-space:nowrap;margin-left:.5em}
figure>svg{width:calc(100% - 80px);margin-left:68px;font-size:12px;overflow:visible}
svg text{fill:light-dark(#444,#bbb)}
svg line{stroke:#8884}
svg polyline{fill:none;stroke-width:1.75;stroke-linejoin:round;vector-effect:non-scaling-stroke}
svg rect{fill:light-dark(#c2742a28,#f0ae6a2c)}
svg .band{font-size:10px}
.verdict{font-size:1.25rem;font-weight:bold}
.refusal{border-left:4px solid var(--p99);padding-left:.75rem}
ul{list-style:none;padding:0}
.wide{overflow-x:auto}
.figures{display:grid;grid-template-columns:repeat(auto-fit,minmax(6.5rem,1fr));gap:.75rem}
dt{font-size:.85rem}
dd{margin:0;font-weight:bold}
@media (max-width:40rem){body{padding-inline:.75rem;overflow-wrap:break-word}table{font-size:.75rem}th,td{padding-right:.5em}.number{white-space:normal}}
`;

/** The report of one run, as a self-contained page. */
export function reportPage(report: LoadReport): string {
  const { machine, at, target, scenario, capacity, seconds, chaos, passed, interrupted } = report;
  const faults = chaos.length === 0 ? 'without faults' : `with faults (${chaos.join(', ')})`;
  const end = interrupted ? '; ended by Ctrl-C' : '';
  return htmlPage(
    'Grapevine under load',
    style,
    `<h1>Grapevine under load</h1>
<p class="verdict ${passed ? 'met' : 'missed'}">${verdictOf(report)}</p>
${capacity === null ? '' : `<p><strong>${escapeHtml(describeCapacity(capacity))}</strong></p>`}
${describeRefusals(report)
  .map((text) => `<p class="refusal">${escapeHtml(text)}</p>`)
  .join('')}
<p>${escapeHtml(`Scenario ${scenario}: ${describeLoad(report)} for ${Math.round(seconds)} s, ${faults}${end}, on ${target}.`)}<br>
${escapeHtml(`${describeMachine(machine)}, ${at}`)}</p>
${checks(report)}
${figures(report)}
${capacity === null ? '' : table('Steps of the ramp', stepRows(capacity))}
${plots(report)}
${requests(report)}
${errors(report)}
<p>Latencies are those of successful requests, ${escapeHtml(latenciesOf(report))}.</p>`,
  );
}

function verdictOf({ passed, checks: all, thresholds }: LoadReport): string {
  if (passed)
    return all.every((check) => check.passed) ? 'All checks passed' : 'All checks passed that apply to this run';
  const hasFailed = all.some((check) => check.passed === false) || thresholds.some(({ met }) => !met);
  return hasFailed ? 'Some checks failed' : 'Some checks could not run';
}

function latenciesOf({ generatorLateMs }: LoadReport): string {
  if (generatorLateMs === null)
    return 'measured from sending; a client sends no other request while it waits for a response';
  return `measured from the time when each request was due; the generator sent 99 % of them within ${milliseconds(generatorLateMs)} of that time`;
}

function checks({ checks: found, thresholds }: LoadReport): string {
  const marks = { true: ['met', '✔'], false: ['missed', '✘'], undefined: ['', '–'] } as const;
  const lines = [
    ...found.map(({ name, passed, found: what }) => ({ passed, text: `${name}: ${what}` })),
    ...thresholds.map((threshold) => ({ passed: threshold.met, text: describeThreshold(threshold) })),
  ];
  const items = lines.map(({ passed, text }) => {
    const [colour, mark] = marks[`${passed}`];
    return `<li><span class="${colour}">${mark}</span> ${escapeHtml(text)}</li>`;
  });
  return `<ul>${items.join('')}</ul>`;
}

function figures({ succeeded, failed, errorRate, perSecond, latencyMs }: LoadReport): string {
  const { p50, p90, p99, p999, max } = printedLatencies(latencyMs);
  const cells = [
    ['requests', (succeeded + failed).toLocaleString('en-US')],
    ['good per s', perSecond.toFixed(1)],
    ['failed', `${failed.toLocaleString('en-US')} (${percent(errorRate)})`],
    ['p50', p50],
    ['p90', p90],
    ['p99', p99],
    ['p99.9', p999],
    ['longest', max],
  ];
  return `<dl class="figures">${cells.map(([name, value]) => `<div><dt>${name}</dt><dd>${value}</dd></div>`).join('')}</dl>`;
}

function plots({ slices: all, sliceSeconds, convergence, faults, errors: codes, seconds }: LoadReport): string {
  // The last interval is usually shortened, and would look like a collapse. The tables include its requests.
  const slices = all.filter(({ at }, i) => i < all.length - 1 || at + sliceSeconds <= seconds + 0.1);
  // Beyond capacity, the slowest responses and the timeouts come after the load.
  const whole = Math.max(seconds, slices.length * sliceSeconds, 1);
  const bands: Band[] = faults.map(({ kind, what, from, to }) => ({ from, to, label: `${kind} ${what}` }));
  const over = (name: string, colour: string, value: (slice: Slice) => number | undefined): TimeSeries => ({
    name,
    colour: `var(--${colour})`,
    drawnAs: 'line',
    // Each point is in the middle of its interval.
    points: slices.map((slice) => ({ x: slice.at + sliceSeconds / 2, y: value(slice) })),
  });
  const failed = ({ failures }: Slice): number => Object.values(failures).reduce((sum, count) => sum + count, 0);
  const colours = ['bad', 'p99', 'max', 'p90', 'good'];
  const held = convergence.flatMap(({ at, ms }) => (ms === null ? [] : [{ x: at, y: ms }]));
  const notHeld = convergence.flatMap(({ at, ms }) => (ms === null ? [{ x: at, y: 30_000 }] : []));
  return [
    {
      title: 'Successful requests per second',
      unit: '',
      isLogarithmic: false,
      series: [
        over('good', 'good', ({ succeeded }) => succeeded / sliceSeconds),
        over('failed', 'bad', (slice) => failed(slice) / sliceSeconds),
      ],
    },
    {
      title: 'Latency',
      unit: ' ms',
      isLogarithmic: true,
      series: [
        over('p50', 'good', ({ latencyMs }) => latencyMs?.p50),
        over('p90', 'p90', ({ latencyMs }) => latencyMs?.p90),
        over('p99', 'p99', ({ latencyMs }) => latencyMs?.p99),
        over('longest', 'max', ({ latencyMs }) => latencyMs?.max),
      ],
    },
    {
      title: 'Convergence: publish until every node has it on disk',
      unit: ' ms',
      isLogarithmic: true,
      series: [
        { name: 'one message', colour: 'var(--good)', drawnAs: 'dots' as const, points: held },
        ...(notHeld.length === 0
          ? []
          : [{ name: 'not confirmed', colour: 'var(--bad)', drawnAs: 'dots' as const, points: notHeld }]),
      ],
    },
    ...(codes.length === 0
      ? []
      : [
          {
            title: 'Failures per second',
            unit: '',
            isLogarithmic: false,
            series: codes
              .slice(0, colours.length)
              .map(({ code }, i) =>
                over(code, colours[i] ?? 'bad', ({ failures }) => (failures[code] ?? 0) / sliceSeconds),
              ),
          },
        ]),
  ]
    .map((plot) => timePlot(plot, whole, bands))
    .join('\n');
}

function requests({ requests: kinds }: LoadReport): string {
  const rows = kinds.map(({ name, succeeded, failed, latencyMs }) => {
    const { p50, p90, p99, max } = printedLatencies(latencyMs);
    return [name, ...[succeeded, failed].map((count) => count.toLocaleString('en-US')), p50, p90, p99, max];
  });
  return table('Requests by kind', [['kind', 'good', 'failed', 'p50', 'p90', 'p99', 'longest'], ...rows]);
}

function errors({ errors: codes }: LoadReport): string {
  if (codes.length === 0) return '';
  return table('Failures by code', [['code', 'count'], ...codes.map(({ code, count }) => [code, `${count}`])]);
}

function table(caption: string, [[first = '', ...others] = [], ...lines]: readonly (readonly string[])[]): string {
  const cell = (text: string, i: number): string =>
    i === 0 ? `<th scope="row">${escapeHtml(text)}</th>` : `<td class="number">${text}</td>`;
  const rows = lines.map((texts) => `<tr>${texts.map(cell).join('')}</tr>`);
  const heads = others.map((head) => `<th scope="col" class="number">${head}</th>`).join('');
  return `<div class="wide"><table><caption>${caption}</caption><thead><tr><th scope="col">${first}</th>${heads}</tr></thead><tbody>${rows.join('\n')}</tbody></table></div>`;
}
