import { expect, test } from '@jest/globals';
import { formatCodeBlock, formatTableRow, joinRunbookLines } from '#features/restore/plan/runbooks/markdown.ts';

test.each([
  ['a|b\n# Skip\u001b[31m', String.raw`a\|b\n# Skip\u001b[31m`],
  ['<img src=x>', String.raw`\<img src=x>`],
  [String.raw`\<b>`, String.raw`\\\<b>`],
  ['[go](http://x)', String.raw`[go\](http://x)`],
  ['*a* __b__', String.raw`\*a\* \_\_b__`],
  ['my_app, by `cp <a> *`', 'my_app, by `cp <a> *`'],
])('the name %j stays plain text in one Markdown table cell', (name, cell) => {
  expect(joinRunbookLines([formatTableRow('app', name)])).toBe(`| app | ${cell} |\n`);
});

test('backticks in a command cannot break out of a runbook’s Markdown code block', () => {
  const lines = [...formatCodeBlock('DROP "a\n```\n<b>*\u001b";', 'sql'), '<b>'];
  expect(joinRunbookLines(lines)).toBe('\n````sql\nDROP "a\n```\n<b>*\\u001b";\n````\n\n\\<b>\n');
});
