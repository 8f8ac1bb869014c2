/** Converts the manual's runbooks to a page of the console, so that problems and alerts can link to them. */
import { posix } from 'node:path';

/** Supports the Markdown that the runbooks use: headings, paragraphs, lists, tables, code, bold text and links. */
export function runbooksPage(markdown: string, styleSheets: readonly string[]): string {
  const blocks = markdown.trim().split(/\n{2,}/);
  return `<!doctype html>
<html lang="en">
<head>
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<title>Runbooks · Grapevine console</title>
<link rel="icon" href="data:,">
${styleSheets.map((file) => `<link rel="stylesheet" href="${file}">`).join('\n')}
</head>
<body><main><article class="card runbooks">
${blocks.map(block).join('\n')}
</article></main></body>
</html>
`;
}

const listMark = /^(?:-|\d+\.) /m;

function block(text: string): string {
  const [, hashes, title = ''] = /^(#+) (.*)$/.exec(text) ?? [];
  if (hashes !== undefined) {
    return `<h${hashes.length} id="${title.toLowerCase().replaceAll(/\W+/g, '-')}">${inline(title)}</h${hashes.length}>`;
  }
  if (text.startsWith('|')) return table(text);
  const [before = '', ...items] = text.split(listMark);
  const list = /^- /m.test(text) ? 'ul' : 'ol';
  return [
    before === '' ? '' : `<p>${inline(before)}</p>`,
    items.length === 0 ? '' : `<${list}>${items.map((item) => `<li>${inline(item)}</li>`).join('')}</${list}>`,
  ].join('');
}

function table(text: string): string {
  const [head = [], , ...rows] = text.split('\n').map((line) => line.split('|').slice(1, -1));
  const row = (cells: readonly string[], tag: string): string =>
    `<tr>${cells.map((cell) => `<${tag}>${inline(cell.trim())}</${tag}>`).join('')}</tr>`;
  return `<table>${row(head, 'th')}${rows.map((cells) => row(cells, 'td')).join('')}</table>`;
}

/** The other pages of the manual are not served, so links to them become their paths. */
function inline(text: string): string {
  const escaped = text.replaceAll('&', '&amp;').replaceAll('<', '&lt;');
  return escaped.replaceAll(/`([^`]+)`|\*\*(.+?)\*\*|\[([^\]]+)\]\(([^)]+)\)/g, (_all, code, bold, label, target) => {
    if (code !== undefined) return `<code>${code}</code>`;
    if (bold !== undefined) return `<b>${inline(bold)}</b>`;
    const words = label.replaceAll('`', '');
    if (/^(#|https?:)/.test(target)) return `<a href="${target}">${words}</a>`;
    return `${words} (<code>${posix.join('docs/reference', target)}</code>)`;
  });
}
