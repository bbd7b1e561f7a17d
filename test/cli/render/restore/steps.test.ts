import { expect, test } from '@jest/globals';
import { formatForeseenFixCommands } from '../../../../src/cli/render/restore/steps.ts';

test('a restore plan does not mix advice about an unreachable database server into its SQL commands', () => {
  const item = { component: 'app', when: 'before' } as const;
  const foreseen = [
    { ...item, what: 'a connection to the server', why: 'refused', make: '-- Start it.\n-- Or make a new one.' },
    { ...item, what: 'the role app', why: 'it is missing', make: 'CREATE ROLE app;' },
  ];
  expect(formatForeseenFixCommands(foreseen, 'before')).toEqual([
    '',
    'The restore needs:',
    '  - a connection to the server, for app: refused. Start it. Or make a new one.',
    '',
    'Run this on the server first, as a superuser:',
    '  # app needs the role app: it is missing',
    '  CREATE ROLE app;',
  ]);
});
