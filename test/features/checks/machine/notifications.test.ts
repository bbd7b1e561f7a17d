import { expect, test } from '@jest/globals';
import { parseConfig } from '#config/parse.ts';
import { findUnservedReceivers } from '#features/checks/machine/notifications.ts';

function listProblems(more: object): string[] {
  const components = { participant: { postgres: { url: 'postgres://ledger@127.0.0.1/participant' } } };
  const config = {
    network: 'acme',
    aws: { account: '111111111111', region: 'eu-central-1' },
    vault: { s3: { bucket: 'acme-vault', prefix: 'acme' } },
    encryption: { kms: 'alias/backups' },
    signing: { kms: 'alias/signing' },
    notify: { emails: ['ops@example.com'] },
    nodes: [{ name: 'bank', protocol: 'canton', components, ...more }],
  };
  return findUnservedReceivers(parseConfig('ledgerhold.yaml', JSON.stringify(config))).map(({ problem }) => problem);
}

test('a node of a stack’s machine needs no mail server, unlike one that the stack does not watch', () => {
  expect(listProblems({ machine: { role: 'bank-machine' } })).toEqual([]);
  expect(listProblems({})).toEqual(['MAIL_SERVER_MISSING']);
});
