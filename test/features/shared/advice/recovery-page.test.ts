import { expect, test } from '@jest/globals';
import { NetworkName } from '#core/names.ts';
import { formatRecoveryPage, type PageSource, REHEARSAL_HEADING } from '#features/shared/advice/recovery-page.ts';

const formatPage = (encryption: PageSource['config']['encryption'], more: object = {}): Promise<string> =>
  formatRecoveryPage({
    configFile: 'ledgerhold.yaml',
    path: (path) => path,
    fingerprint: 'f'.repeat(64),
    config: {
      network: NetworkName.parse('acme'),
      vault: { folder: '/vault' },
      encryption,
      signing: { keyFile: 'key.pem' },
      nodes: [],
      ...more,
    },
  });

test('the recovery page says that standard tools can restore the backups', async () => {
  const page = await formatPage({ recipients: ['age1example'] });

  expect(page).toMatch(/Standard tools.*pg_restore.*\n.*spec\/formats\/vault-v1\.md/);
  expect(page).not.toContain('kms-envelope');
});

test('the recovery page names the format that age cannot open, if only KMS encrypts the backups', async () => {
  expect(await formatPage({ kms: 'alias/backups' })).toContain('spec/formats/kms-envelope-v1.md');
});

test('the standard tools follow the part that decides whether a stored page is outdated', async () => {
  const [compared] = (await formatPage('none')).split(`\n${REHEARSAL_HEADING}`);

  expect(compared).not.toContain('Standard tools');
});

test('the recovery page of a deployment says that the stack’s KMS key opens the backups beside the recipients', async () => {
  const aws = { account: '111111111111', region: 'eu-central-1' };
  const byAge = { recipients: ['age1example'] };

  expect(await formatPage(byAge, { aws })).toMatch(
    /^Also opened by +the stack’s KMS key Backups, with --identity kms/m,
  );
  expect(await formatPage(byAge)).not.toContain('KMS key');
  expect(await formatPage({ kms: 'alias/backups' }, { aws })).not.toContain('Also opened by');
});
