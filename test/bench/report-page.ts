import { escapeHtml, htmlPage } from '../../cli/src/load/report/html-page.ts';
import { describeMachine, type Machine } from '../../cli/src/load/report/machine.ts';
import { formatted, goalOf, type Measured, type Report, times } from './harness.ts';

const style = `
.bar{width:35%}
.bar div{height:.8em;background:#8888;border-radius:2px}
.ours .bar div{background:#2a78c2}
.ours th{font-weight:bold}
`;

/** Returns all reports as one self-contained page. */
export function reportPage(reports: readonly Report[], machine: Machine, at: string): string {
  const where = `${escapeHtml(describeMachine(machine))}, ${at}`;
  return htmlPage(
    'Grapevine benchmarks',
    style,
    `<h1>Grapevine benchmarks</h1>
<p>${where}. Medians of interleaved rounds; the other products ran in the same minutes. Only ratios carry over to other machines.</p>
${reports.map(section).join('\n')}`,
  );
}

function section({ name, title, unit, better, rounds, contenders }: Report): string {
  const largest = Math.max(...contenders.map(({ median }) => median));
  const rows = contenders.map((contender, i) => {
    const share = largest === 0 ? 0 : Math.max(0.5, (100 * contender.median) / largest);
    return `<tr${i === 0 ? ' class="ours"' : ''}><th scope="row">${escapeHtml(contender.name)}</th>
<td class="number">${formatted(contender.median)} ${unit}</td><td class="number">${formatted(contender.lowest)}–${formatted(contender.highest)}</td>
<td class="bar"><div style="width:${share.toFixed(1)}%"></div></td>
<td class="number">${i === 0 ? '' : times(contender.ratio)}</td><td class="${contender.met ? 'met' : 'missed'}">${goal(contender, i === 0 ? ` ${unit}` : '×')}</td></tr>`;
  });
  return `<table>
<caption>${escapeHtml(name)}: ${escapeHtml(title)} (median of ${rounds}, ${better} is better)</caption>
<thead><tr><th scope="col">product</th><th scope="col" class="number">median</th><th scope="col" class="number">spread</th><th scope="col"><span hidden>bar</span></th><th scope="col" class="number">Grapevine is better by</th><th scope="col">goal</th></tr></thead>
<tbody>
${rows.join('\n')}
</tbody>
</table>`;
}

/**
 * Returns the content of `test/bench/results.md`: one row per comparison with another product. Users read this
 * document, so it leaves out what only developers need: details, goals and comparisons with earlier releases.
 */
export function resultsDocument(reports: readonly Report[], machine: Machine, at: string): string {
  return `# Results of the benchmarks

Measured on ${at.slice(0, 10)}: ${describeMachine(machine)}.
The figures are medians of interleaved rounds, with the lowest and highest in brackets; the other products ran in the same minutes.
[Performance](../../docs/reference/performance.md) explains the figures. Only the ratios carry over to other machines.
With a ratio above 1, Grapevine is better by this factor. With \`--docs\`, a row's command writes the row again.

| what | Grapevine | compared with | ratio | command |
| --- | ---: | ---: | ---: | --- |
${reports.flatMap(rowsOf).join('\n')}
`;
}

/**
 * Returns `document` with new rows for the benchmarks in `reports`, and a line above the table that says when they are
 * from.
 */
export function updatedDocument(document: string, reports: readonly Report[], machine: Machine, at: string): string {
  const commands = [...new Set(reports.map(commandOf))];
  const replaced = reports.flatMap(({ name }) => [false, true].map((isQuick) => commandOf({ name, isQuick })));
  const lines = document.trimEnd().split('\n');
  const others = lines.filter(
    (line) => !replaced.some((command) => line.endsWith(`${command} |`) || line.startsWith(`The rows of ${command} `)),
  );
  const tableAt = others.findIndex((line) => line.startsWith('|'));
  const [text, header, rows] = [
    others.slice(0, tableAt - 1),
    others.slice(tableAt, tableAt + 2),
    others.slice(tableAt + 2),
  ];
  const notes = commands.map(
    (command) => `The rows of ${command} are from ${at.slice(0, 10)}: ${describeMachine(machine)}.`,
  );
  // Each row ends with its command, and benchmarks are in the order of their names.
  const commandIn = (row: string): string => row.slice(row.lastIndexOf('| `'));
  const sorted = [...rows, ...reports.flatMap(rowsOf)].sort((a, b) => commandIn(a).localeCompare(commandIn(b)));
  return `${[...text, ...notes, '', ...header, ...sorted].join('\n')}\n`;
}

function commandOf({ name, isQuick }: Pick<Report, 'name' | 'isQuick'>): string {
  return `\`npm run bench -- ${name}${isQuick ? ' --quick' : ''}\``;
}

function rowsOf(report: Report): string[] {
  const { title, unit, better, isDetail, contenders } = report;
  const [ours, ...others] = contenders;
  const rivals = others.filter(({ name }) => !name.startsWith('release '));
  const hasOnlyReleases = others.length > 0 && rivals.length === 0;
  if (ours === undefined || isDetail || hasOnlyReleases) return [];
  const own = `${formatted(ours.median)} ${unit} (${formatted(ours.lowest)}–${formatted(ours.highest)})`;
  const what = `${title} (${better} is better)`;
  return (rivals.length === 0 ? [undefined] : rivals).map((rival) =>
    rival === undefined
      ? `| ${what} | ${own} | | | ${commandOf(report)} |`
      : `| ${what} | ${own} | ${rival.name}: ${formatted(rival.median)} ${unit} | ${times(rival.ratio)} | ${commandOf(report)} |`,
  );
}

function goal(measured: Measured, unit: string): string {
  const wanted = goalOf(measured, unit);
  return wanted === '' ? '' : `${wanted}: ${measured.met ? 'met' : 'missed'}`;
}
