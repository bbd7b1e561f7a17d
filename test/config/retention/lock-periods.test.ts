import { expect, test } from '@jest/globals';
import { findAwsProblems } from '#config/aws/problems.ts';
import { parseConfig } from '#config/parse.ts';
import { findShortLocks } from '#config/retention/lock-periods.ts';
import { DEFAULT_LOCK } from '#core/storage/object-lock.ts';

const bucket = (objectLock?: object) => ({ s3: { bucket: 'backups', objectLock } });
const aws = (objectLock?: object) => ({ account: '111111111111', region: 'eu-central-1', objectLock });
const parse = (settings: object) =>
  parseConfig(
    'ledgerhold.yaml',
    JSON.stringify({
      network: 'acme',
      vault: bucket(),
      encryption: 'none',
      signing: { keyFile: 'key.pem' },
      nodes: [{ name: 'bank', protocol: 'canton', components: { participant: { rds: 'bank-db' } } }],
      ...settings,
    }),
  );
const UNRENEWED = { mode: 'compliance' };
const second = (more: object) => ({ s3: { bucket: 'second', objectLock: UNRENEWED }, ...more });

test.each([
  [{ vault: bucket(UNRENEWED), retention: { monthly: 13 } }, ['vault.s3']],
  [{ vault: bucket(UNRENEWED), retention: { within: '1 year' } }, ['vault.s3']],
  [{ vault: bucket(UNRENEWED), retention: { keepLast: 5000 } }, ['vault.s3']],
  [{ vault: bucket(UNRENEWED) }, ['vault.s3']],
  [{ vault: bucket(UNRENEWED), retention: { daily: 7, weekly: 4 } }, []],
  [{ vault: bucket({ ...UNRENEWED, artifacts: '1 year' }), retention: { monthly: 13 } }, []],
  [{ vault: bucket({ renew: true }), retention: { monthly: 13 } }, []],
  [{ retention: { monthly: 13 } }, []],
  [{ secondVault: second({}), retention: { daily: 7 } }, ['secondVault.s3']],
  [{ secondVault: second({ retention: { daily: 7 } }), retention: { yearly: 7 } }, []],
  [{ vault: bucket({}), retention: { monthly: 13 } }, []],
  [{ aws: aws(), retention: { yearly: 7 } }, []],
  [{ aws: aws({ renew: false }), retention: { yearly: 7 } }, ['aws']],
  [{ aws: aws({ renew: true }), retention: { yearly: 7 } }, []],
  [{ aws: aws({ mode: 'compliance' }), retention: { daily: 7 } }, []],
  [{ aws: aws() }, []],
])('%j keeps backups far longer than it locks them in %j', (settings, sections) => {
  const remedies = findShortLocks(parse(settings)).map(({ remedy }) => remedy);
  expect(remedies).toEqual(sections.map((section) => `Set \`${section}.objectLock.renew: true\`.`));
});

test('synthesis warns of it', () => {
  const problems = findAwsProblems(parse({ aws: aws(UNRENEWED), retention: { yearly: 7 } }), { isDeploying: true });
  expect(problems).toContainEqual(expect.objectContaining({ id: 'short-locks', severity: 'warn' }));
});

test('by default, records are locked for a year and dumps for two weeks, in governance mode', () => {
  const expected = { mode: 'governance', records: 365, artifacts: 14 };
  expect(parse({ vault: bucket({}) }).vault.s3?.objectLock).toMatchObject(expected);
  expect(parse({ aws: aws({}) }).aws?.objectLock).toMatchObject(expected);
  expect(DEFAULT_LOCK).toMatchObject({ mode: 'GOVERNANCE', recordDays: 365, artifactDays: 14 });
});
