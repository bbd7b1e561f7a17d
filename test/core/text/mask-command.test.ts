import { randomUUID } from 'node:crypto';
import { expect, test } from '@jest/globals';
import { areAddressesKnownToDiffer, assertBackupAllowed } from '#core/restore/backup-guard.ts';
import { maskCommand, maskVia } from '#core/text/mask-command.ts';
import { formatSourceWithoutCredentials, parseConnection } from '#io/postgres/connection.ts';
import { createClassifiedPostgresError } from '#io/postgres/failures.ts';
import { CommandFailed } from '#io/process/command.ts';

const secret = randomUUID();
const url = 'postgres://u@db:5432/shop';

test.each(['./stop.sh', 'docker exec -i db', 'kubectl -n ledger exec -i pg-0 -c db --', 'sudo systemctl stop node'])(
  '`%s` has no room for a password, and stays readable',
  (command) => expect([maskCommand(command), maskVia(command)]).toEqual([command, command]),
);

test.each(['sshpass -p % ssh db', 'docker exec -e KEY=% db', 'docker exec db login %', './enter.sh %'])(
  'the password in `%s` reaches neither a receipt nor an error',
  (pattern) => {
    const via = pattern.replace('%', secret);
    const texts = [
      formatSourceWithoutCredentials({ url, via }),
      new CommandFailed(via, 'it exited with 1').message,
      createClassifiedPostgresError(`bad argument ${secret}`, { ...parseConnection({ url, via }), host: '' }).message,
    ];
    for (const text of texts) expect(text).toContain(`${via.split(' ')[0]} …`);
    expect(texts.join()).not.toContain(secret);
  },
);

test('an address that a release stored with its whole `via` still matches, and only its own server', () => {
  const stored = 'postgres://db:5432/shop by ./enter.sh one';
  const [one = '', two = ''] = ['one', 'two'].map((name) =>
    formatSourceWithoutCredentials({ url, via: `./enter.sh ${name}` }),
  );
  expect(one).toBe('postgres://db:5432/shop by ./enter.sh …b8ff');
  expect([one, two].map((each) => areAddressesKnownToDiffer(stored, each))).toEqual([false, true]);
  const moves = [{ component: 'app' as never, at: two, replaces: [stored], since: '' }];
  const guard = { unfinished: undefined, moves, implied: [], doubted: [] };
  expect(() => assertBackupAllowed('a', guard, () => one)).toThrow(/is replaced/);
  expect(() => assertBackupAllowed('a', guard, () => two)).not.toThrow();
});
