import { formatCount } from '../text/format-count.ts';
import { escapeInvisible } from '../text/printable.ts';
import { needsAttention, sortWorstFirst } from './order.ts';
import { createTimeFormatter, type FormatTime } from './period.ts';
import {
  type Basis,
  type Citation,
  type Control,
  type ControlResult,
  OPTIONAL_CONTROLS,
  RESULT_LABELS,
  type Report,
  type Row,
} from './report.ts';
import { REPORT_STYLE } from './style.ts';

/** Text that is HTML already. */
class Markup {
  readonly text: string;
  constructor(text: string) {
    this.text = text;
  }
}

type Content = string | number | Markup | readonly Content[];

function render(content: Content): string {
  if (content instanceof Markup) return content.text;
  if (typeof content === 'object') return content.map(render).join('');
  return escapeInvisible(String(content)).replace(/[&<>"']/g, (character) => `&#${character.charCodeAt(0)};`);
}

/** Escapes every value that is not itself a result of this tag. */
const markup = (parts: TemplateStringsArray, ...values: readonly Content[]): Markup =>
  new Markup(parts.reduce((text, part, index) => text + render(values[index - 1] ?? '') + part));

/** The name of a signed report's files, and the key that signs it. */
interface Signing {
  readonly name: string;
  readonly fingerprint: string;
}

/** One page without scripts, which loads nothing. */
export function formatReportHtml(report: Report, signing?: Signing): string {
  const { network, from, to, timeZone, controls, limits } = report;
  const formatTime = createTimeFormatter(timeZone);
  const period = `${formatTime(from)} to ${formatTime(to)}`;
  // This goes into CSS, where HTML's escapes do not work.
  const footer = `Backup report, ${network ?? ''}, ${period}`.replace(/[^\w ,:-]/g, '').slice(0, 120);
  const footerStyle = `@page { @bottom-left { content: "${footer}"; font: 8pt Arial, sans-serif; color: #505c6c; } }`;
  return markup`<!doctype html>
<html lang="en">
<head>
<meta charset="utf-8">
<meta http-equiv="Content-Security-Policy" content="default-src 'none'; style-src 'unsafe-inline'; base-uri 'none'; form-action 'none'">
<meta name="viewport" content="width=device-width, initial-scale=1">
<title>Backup report: ${network ?? 'unknown network'}, ${period}</title>
<style>${new Markup(REPORT_STYLE + footerStyle)}</style>
</head>
<body>
<main>
<p class="kicker">Ledgerhold · Backup and recovery report</p>
<h1>${network ?? 'Unknown network'}</h1>
<p class="period">${period} <span class="soft">(all times in ${timeZone})</span></p>
${formatVerdict(report)}
${formatAttention(controls)}
<h2>Controls</h2>
${controls.map((control, index) => formatControl(control, index + 1, report, formatTime))}
${formatUnconfigured(controls)}
${formatEvents(report, formatTime)}
${formatKeyAccess(report)}
${formatScope(report, signing, formatTime)}
${formatFold(markup`<h2>What this report does not show</h2>`, formatLimits(limits))}
${formatFold(markup`<h2>How to read this report</h2>`, formatLegend())}
${formatAuthenticity(signing)}
</main>
</body>
</html>
`.text;
}

function formatVerdict({ result, controls }: Report): Markup {
  const list = (wanted: ControlResult, label: string): string => {
    const numbers = controls.flatMap((control, index) => (control.result === wanted ? [index + 1] : []));
    return numbers.length === 0
      ? ''
      : `${label}: ${numbers.length === 1 ? 'control' : 'controls'} ${numbers.join(', ')}. `;
  };
  const heading = {
    met: 'All applicable controls are met',
    'not-met': 'Not all controls are met',
    unknown: 'The result could not be established',
  }[result];
  const lists = [list('not-met', 'Not met'), list('unknown', 'Unknown'), list('met', 'Met')];
  return markup`<p class="verdict ${result}"><strong>${heading}</strong><span>${lists}</span></p>`;
}

const ICONS: Readonly<Record<ControlResult, string>> = {
  met: 'M4.6 8.3l2.3 2.3 4.5-4.9',
  'not-met': 'M5.2 5.2l5.6 5.6m0-5.6l-5.6 5.6',
  unknown: 'M6 6.4a2 2 0 1 1 2 2v1.1m0 1.2v1.5',
  'not-applicable': 'M4.8 8h6.4',
};

const formatResult = (result: ControlResult): Markup =>
  markup`<span class="result ${result}"><svg viewBox="0 0 16 16" aria-hidden="true"><circle cx="8" cy="8" r="7"/><path d="${ICONS[result]}"/></svg>${RESULT_LABELS[result]}</span>`;

const formatBasis = (basis: Basis): Markup => markup`<span class="basis basis-${basis}">${basis}</span>`;

/** The body follows the `details` element, because a browser does not print the content of a closed one. */
const formatFold = (heading: Markup, body: Markup): Markup =>
  markup`<details><summary>${heading}</summary></details><div class="fold">${body}</div>`;

/** Each control has all its rows below. */
const MAX_ATTENTION_ROWS = 5;

/** The findings that are not met or unknown, worst first. */
function formatAttention(controls: readonly Control[]): Content {
  const open = sortWorstFirst(controls.filter(needsAttention));
  if (open.length === 0) return '';

  const rows = open.map((control) => formatAttentionRow(control, controls.indexOf(control) + 1));
  return markup`<h2>Needs attention</h2>
<table class="attention">
<thead><tr><th scope="col" class="control">Control</th><th scope="col" class="outcome">Result</th><th scope="col">Finding</th></tr></thead>
<tbody>${rows}</tbody>
</table>`;
}

function formatAttentionRow({ id, title, result, rows }: Control, number: number): Markup {
  const open = sortWorstFirst(rows.filter(needsAttention));
  const findings = open.slice(0, MAX_ATTENTION_ROWS).map((row) => {
    const ownResult = row.result === result ? '' : ` (${RESULT_LABELS[row.result]})`;
    // The text of a row may only count its problems.
    const [detail] = row.result === 'not-met' ? row.details : [];
    const example = detail === undefined ? '' : markup`<p class="soft">${detail}</p>`;
    return markup`<p><strong>${row.subject}</strong>${ownResult}: ${row.text}</p>${example}`;
  });
  const more = open.length > MAX_ATTENTION_ROWS ? markup`<p>and ${open.length - MAX_ATTENTION_ROWS} more</p>` : '';

  return markup`<tr><th scope="row"><a href="#${id}">${number}. ${title}</a></th><td>${formatResult(result)}</td><td>${findings}${more}</td></tr>\n`;
}

function formatUnconfigured(controls: readonly Control[]): Content {
  const absent = Object.entries(OPTIONAL_CONTROLS).filter(([id]) => !controls.some((control) => control.id === id));
  if (absent.length === 0) return '';
  return markup`<p class="soft">These controls are not configured: ${absent.map(([, title]) => title).join('; ')}.</p>`;
}

function formatEvents({ events }: Report, formatTime: FormatTime): Content {
  if (events === undefined) return '';
  const heading = markup`<h2 id="events">Recoveries, copies and key changes</h2>`;
  if (events.length === 0) return markup`${heading}<p class="soft">No readable record shows one in this period.</p>`;

  const rows = events.map(({ at, node, by, text, basis, evidence }) => {
    const actor = by === null ? '' : markup`<p class="soft">By ${by}</p>`;
    return markup`<tr><th scope="row">${node}</th><td>${formatTime(at)}</td><td>${formatBasis(basis)}</td><td>${text}${actor}${formatCitations(evidence)}</td></tr>\n`;
  });
  return markup`${heading}
<table>
<thead><tr><th scope="col" class="subject">Node</th><th scope="col" class="outcome">Time</th><th scope="col" class="grade">Basis</th><th scope="col">Event and evidence</th></tr></thead>
<tbody>${rows}</tbody>
</table>`;
}

function formatKeyAccess({ access = [] }: Report): Content {
  if (access.length === 0) return '';

  const rows = access.map(({ node, of, key, count, backups, opensNewest }) => {
    const name = key === null ? 'None is named: not encrypted, or older than this record' : markup`<code>${key}</code>`;
    const unit = of === undefined ? 'backup' : 'stored node file';
    const removed = opensNewest || key === null ? '' : markup`<p class="soft">It does not open the newest ${unit}.</p>`;
    return markup`<tr><th scope="row">${node}</th><td>${name}</td><td>${formatCount(count, unit)}: ${backups}${removed}</td></tr>\n`;
  });
  return markup`<h2 id="access">Keys that open the kept backups</h2>
<table>
<thead><tr><th scope="col" class="subject">Node</th><th scope="col">Recipient or KMS key</th><th scope="col">Backups in this vault</th></tr></thead>
<tbody>${rows}</tbody>
</table>`;
}

function formatCitations(evidence: readonly Citation[]): Markup {
  const cited = evidence.map(({ key, sha256 }) => markup`<code title="${sha256}">${key} ${sha256.slice(0, 16)}</code>`);
  return markup`<p class="cited">${cited}</p>`;
}

const formatLimits = (limits: readonly string[]): Markup =>
  markup`<ul>${limits.map((limit) => markup`<li>${limit.split('`').map((part, index) => (index % 2 === 0 ? part : markup`<code>${part}</code>`))}</li>`)}</ul>`;

const formatLegend = (): Markup => markup`<dl>
<dt>${formatBasis('verified')}</dt><dd>From documents whose signatures and digests were checked for this report.</dd>
<dt>${formatBasis('recorded')}</dt><dd>Depends on the config, on unsigned records, or on the absence of a record.</dd>
<dt>${formatBasis('unknown')}</dt><dd>Could not be established. It never counts as met.</dd>
<dt>Evidence</dt><dd>Keys in the vault, with the first 16 digits of their SHA-256; the JSON file has all 64. Each manifest has the digest of the one before it, so it also pins all earlier ones.</dd>
</dl>`;

const formatScope = (
  { vault, createdAt, createdBy, trustedKeys }: Report,
  signing: Signing | undefined,
  formatTime: FormatTime,
): Markup => markup`<h2>Scope</h2>
<dl>
<dt>Vault</dt><dd><code>${vault}</code></dd>
<dt>Created</dt><dd>${formatTime(createdAt)} by ${createdBy}</dd>
<dt>Verified with</dt><dd>${trustedKeys.length === 0 ? 'No public key was given.' : trustedKeys.map((key) => markup`<code>${key}</code> `)}</dd>
<dt>Signed with</dt><dd>${signing === undefined ? 'This report is not signed.' : markup`<code>${signing.fingerprint}</code>`}</dd>
</dl>`;

function formatControl(control: Control, number: number, report: Report, formatTime: FormatTime): Markup {
  const { id, title, criterion, result, summary, rows } = control;
  const table = markup`<table>
<thead><tr><th scope="col" class="subject">${id === 'members' ? 'Member' : 'Node'}</th><th scope="col" class="outcome">Result</th><th scope="col" class="grade">Basis</th><th scope="col">Finding and evidence</th></tr></thead>
<tbody>${sortWorstFirst(rows).map((row) => formatRow(row, report, formatTime))}</tbody>
</table>`;
  const heading = markup`<h3>${number}. ${title}</h3><span class="soft">${summary}</span>${formatResult(result)}`;
  const body = markup`<p class="criterion soft">${criterion}</p>
${rows.length === 0 ? '' : table}`;
  return markup`<section id="${id}">${formatFold(heading, body)}</section>\n`;
}

function formatRow(row: Row, report: Report, formatTime: FormatTime): Markup {
  const { subject, result, basis, text, details, evidence } = row;
  const list = details.length === 0 ? '' : markup`<ul>${details.map((detail) => markup`<li>${detail}</li>`)}</ul>`;
  return markup`<tr><th scope="row">${subject}</th><td>${formatResult(result)}</td><td>${formatBasis(basis)}</td>
<td>${text}${formatTimeline(row, report, formatTime)}${list}${formatCitations(evidence)}</td></tr>
`;
}

/** A short gap must stay visible in a long period. */
const MIN_GAP_WIDTH = 3;

function formatTimeline({ gaps, basis, evidence }: Row, { from, to }: Report, formatTime: FormatTime): Content {
  if (gaps === undefined || evidence.length === 0) return '';
  const toX = (time: string) => (1000 * (Date.parse(time) - Date.parse(from))) / (Date.parse(to) - Date.parse(from));
  const bars = gaps.map((gap) => {
    const width = Math.max(MIN_GAP_WIDTH, toX(gap.to) - toX(gap.from));
    const x = Math.min(toX(gap.from), 1000 - width);
    return markup`<rect class="${gap.kind}" x="${x.toFixed(1)}" width="${width.toFixed(1)}" height="1"/>`;
  });
  return markup`<svg class="timeline" viewBox="0 0 1000 1" preserveAspectRatio="none" aria-hidden="true"><rect class="${basis === 'unknown' ? 'unknown' : 'kept'}" width="1000" height="1"/>${bars}</svg><div class="axis"><span>${formatTime(from)}</span><span>${formatTime(to)}</span></div>`;
}

const formatAuthenticity = (signing: Signing | undefined): Markup =>
  signing === undefined
    ? markup`<h2>Authenticity</h2>
<p>This report is not signed, so nothing shows whether it was changed. The operator writes a signed one with <code>ledgerhold report</code>.</p>`
    : markup`<h2>Authenticity</h2>
<p class="criterion">A page cannot vouch for itself. Keep it with its <code>.json</code> and <code>.sig</code> files, get the public key from the operator by another way, and run:</p>
<pre>ledgerhold verify --report ${signing.name}.html --public-key operator.pem</pre>`;
