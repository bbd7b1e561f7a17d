import { expect, test } from '@jest/globals';
import { extractStartSettings, resolveConfigValues } from '#io/postgres/wal/config-values.ts';
import { selectHigherLimits } from '#io/postgres/wal/recovery-limits.ts';

test('the last value of a setting counts: includes in their place, then postgresql.auto.conf, then arguments', () => {
  const files = new Map([
    ['/etc/postgresql.conf', "a = 1\nb 1\ninclude_dir 'conf.d'\nC = 'it''s' # c = 2\n#ssl = on\nd = 1\ne_f = 1"],
    ['/etc/conf.d/2.conf', 'a = 3\nc = 3'],
    ['/etc/conf.d/1.conf', 'a = 2'],
    ['/etc/conf.d/3.old', 'a = 4'],
    ['/data/postgresql.auto.conf', "d = '5'\ne_f = 5"],
  ]);
  const args = ['-D', '/data', '--e-f=6', '-c', 'g=7', '-N', '80'];

  const values = resolveConfigValues({ files, main: '/etc/postgresql.conf', data: '/data', args });

  expect(Object.fromEntries(values)).toEqual({
    a: '3',
    b: '1',
    c: "it's",
    d: '5',
    e_f: '6',
    g: '7',
    max_connections: '80',
  });
});

test('an excerpt has no setting or comment that can hold a secret', () => {
  const text =
    "ssl = on # secret\nssl_passphrase_command = 'echo secret'\nprimary_conninfo = 'password=secret'\ninclude 'a'";
  expect(extractStartSettings(text)).toBe("ssl = on\ninclude 'a'\n");
});

test('a limit is raised only above the configured value, or above the default', () => {
  const logged = [
    ['max_connections', '150'],
    ['max_wal_senders', '10'],
    ['max_prepared_transactions', '5'],
  ] as const;
  expect(selectHigherLimits(logged, new Map([['max_connections', '200']]))).toEqual([logged[2]]);
});
