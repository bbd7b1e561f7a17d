import { expect, test } from '@jest/globals';
import { createAdviceRenderer } from '#cli/render/advice.ts';
import { formatVerifyResult } from '#cli/render/verify.ts';
import type { VerifyResult } from '#features/verify/verify-backups.ts';

const NOT_READ = { status: 'unknown', findings: [{ level: 'note', code: 'SECOND_VAULT_UNREACHABLE' }] };

test.each([
  ['proven', { status: 'proven', findings: [] }, 'Verified 1 backup and the second vault (0 B read).'],
  ['proven', NOT_READ, 'Verified 1 backup (0 B read).'],
  ['violated', NOT_READ, 'FAILED: problems in 1 of 1 backup (bank/1).'],
])(
  'the summary of `verify` mentions the off-site vault only if it was read (case %#)',
  (status, secondVault, verdict) => {
    const sets = [{ set: 'bank/1', status, bytes: 0, findings: [] }];
    const report = { status, sets, chains: [], members: [], findings: [], claimed: [], skipped: [] };
    const result = { mode: 'bytes', secondVault, compared: [], report } as unknown as VerifyResult;
    expect(formatVerifyResult(result, createAdviceRenderer())[0]).toBe(verdict);
  },
);

test('if a chain fails verification, `verify` links to the docs page with the next steps', () => {
  const findings = [{ level: 'violation', code: 'ARTIFACT_MISSING', text: 'a file is missing' }];
  const chains = [{ node: 'main', status: 'violated', findings }];
  const report = { status: 'violated', sets: [], chains, members: [], findings: [], claimed: [], skipped: [] };
  const result = { mode: 'bytes', compared: [], report } as unknown as VerifyResult;
  expect(formatVerifyResult(result, createAdviceRenderer()).at(-1)).toContain('docs/members.md#findings-of-verify');
});

test('with the wrong public key, `verify` blames the key instead of advising a new backup', () => {
  const findings = [{ level: 'violation', code: 'SIGNER_UNTRUSTED', text: 'signed by another key' }];
  const sets = [{ set: 'bank/1', status: 'violated', findings }];
  const report = { status: 'violated', sets, chains: [], members: [], findings: [], claimed: [], skipped: [] };
  const result = { mode: 'bytes', compared: [], report } as unknown as VerifyResult;
  expect(formatVerifyResult(result, createAdviceRenderer()).slice(2)).toEqual([
    expect.stringContaining('the vault’s public key'),
  ]);
});
