import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from '@jest/globals';
import { ROOT } from '#scripts/emulator/emulator.ts';

const page = readFileSync(join(ROOT, 'docs/stack-changes.md'), 'utf8');
const [, section = ''] = /^## If you remove Ledgerhold\n(.*?)^## /ms.exec(page) ?? [];
const commands = [...section.matchAll(/^ *```sh\n(.*?)^ *```/gms)].map(([, block]) => block).join('\n');

const KEY = 'arn:aws:kms:eu-central-1:111111111111:key';

/** Runs the commands as if pasted into a shell, and returns what they delete. `answers` are branches of a `case`. */
function tearDown(answers: string): string[] {
  const aws = `aws() {
    case "$*" in
      ${answers}
      *delete-*|*schedule-key-deletion*) echo "deletes $4" ;;
      *'filters kms:key '*) echo ${KEY}/one ${KEY}/two ;;
      *list-secrets*) printf 'ledgerhold/acme/bank/identities\\tledgerhold/acme-2/bank/identities\\n' ;;
    esac
  }`;
  const { stdout } = spawnSync('sh', ['-c', `${aws}\n${commands}`], { encoding: 'utf8' });
  return stdout.match(/(?<=^deletes ).*/gm) ?? [];
}

test('a teardown deletes the keys and secrets of its network', () => {
  expect(tearDown('')).toEqual(['ledgerhold/acme/bank/identities', `${KEY}/one`, `${KEY}/two`]);
});

test.each([
  ['a stack with the same tags exists', `*filters\\ lambda*) echo arn:aws:lambda:::function:watchdog ;;`],
  ['that cannot be checked', `*filters\\ lambda*) return 254 ;;`],
])('a teardown deletes nothing if %s', (_, answers) => {
  expect(tearDown(answers)).toEqual([]);
});

test.each(['instances', 'clusters', 'snapshots', 'cluster-snapshots'])('a teardown keeps a key that %s use', (kind) => {
  const deleted = tearDown(`'rds describe-db-${kind}') echo '"KmsKeyId": "${KEY}/one"' ;;`);
  expect(deleted.filter((each) => each.startsWith(KEY))).toEqual([`${KEY}/two`]);
});

test('a teardown deletes no key if RDS does not answer', () => {
  expect(tearDown('rds*) return 254 ;;').filter((each) => each.startsWith(KEY))).toEqual([]);
});
