import { expect, test } from '@jest/globals';
import { toInstant } from '#core/names.ts';
import { formatReportHtml } from '#core/reports/html.ts';
import { buildControl, buildRow, type Control, type ControlResult } from '#core/reports/report.ts';

function createControl(id: Control['id'], ...results: ControlResult[]): Control {
  const rows = results.map((result, n) => buildRow(`node-${n}`, { result, basis: 'verified', text: `${id} ${n}` }));
  return buildControl({ id, title: id, criterion: '' }, rows);
}

function formatPage(...controls: Control[]): string {
  const at = toInstant(new Date('2026-11-03T00:00:00Z'));
  const scope = { network: 'acme', vault: 'vault', from: at, to: at, timeZone: 'UTC', createdAt: at, createdBy: 'a' };
  return formatReportHtml({
    format: 'ledgerhold/report/1',
    ...scope,
    trustedKeys: [],
    result: 'not-met',
    controls,
    limits: [],
  });
}

const listAttentionFindings = (page: string) =>
  /<h2>Needs attention.*?<\/table>/s.exec(page)?.[0].match(/(?<=: )[\w-]+ \d|and \d+ more/g);

test('the report begins with the findings that are not met, and then those that are unknown', () => {
  const page = formatPage(
    createControl('integrity', 'met'),
    createControl('rpo', 'met', 'unknown'),
    createControl('encryption', 'unknown', 'met', 'not-met'),
  );

  expect(page.match(/(?<=<h2>)[^<]+/)?.[0]).toBe('Needs attention');
  expect(listAttentionFindings(page)).toEqual(['encryption 2', 'encryption 0', 'rpo 1']);
  expect(page).toContain('<a href="#encryption">3. encryption</a>');
});

test('a finding at the top of the report comes with its first detail', () => {
  const row = buildRow('a', { result: 'not-met', text: '2 problems', details: ['a/1 is damaged', 'a/2 is damaged'] });

  const page = formatPage(buildControl({ id: 'integrity', title: 'integrity', criterion: '' }, [row]));

  expect(page).toMatch(/2 problems.*a\/1 is damaged.*<h2>Controls.*a\/2 is damaged/s);
});

test('the report lists five findings of a control at its top, and all of them below', () => {
  const page = formatPage(createControl('rpo', ...Array<ControlResult>(8).fill('not-met')));

  expect(listAttentionFindings(page)).toEqual(['rpo 0', 'rpo 1', 'rpo 2', 'rpo 3', 'rpo 4', 'and 3 more']);
  expect(page).toContain('rpo 7');
});

test('a report whose controls are met has nothing that needs attention, and keeps their findings', () => {
  const page = formatPage(createControl('integrity', 'met'), createControl('members'));

  expect(page).not.toContain('Needs attention');
  expect(page).toContain('integrity 0');
});
