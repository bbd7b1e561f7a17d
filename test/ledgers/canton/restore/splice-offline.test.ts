import { mkdtempDisposableSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from '@jest/globals';
import type { RecoveredNode } from '#features/restore/deployment/node.ts';
import { buildComposeOfflineStart } from '#ledgers/canton/restore/splice-offline.ts';

const OPEN_ADMIN_API = 'compose-disable-participant-admin-api-auth.yaml';

function build(start: string, filesOfBundle: readonly string[]) {
  using folder = mkdtempDisposableSync(join(tmpdir(), 'ledgerhold-compose-'));
  for (const file of filesOfBundle) writeFileSync(join(folder.path, file), '');

  const sets = [{ manifest: { facts: { 'participant.identity': `PAR::acme-2::1220${'a'.repeat(64)}` } } }];
  const node = { sets, deployment: { compose: { dir: folder.path, start } } };
  const { run = '', why = '' } = buildComposeOfflineStart(node as unknown as RecoveredNode) ?? {};
  return { run, files: run.match(/(?<=-f )\S+\.yaml/g), needsToken: why.includes('token') };
}

test.each([
  ['./start.sh -p acme-1', ['compose-disable-auth.yaml', OPEN_ADMIN_API], false],
  ['./start.sh -wa', [], true],
  ['./start.sh -a --disable-participant-admin-api-auth', [OPEN_ADMIN_API], false],
])('Splice 0.11 starts unconnected with the files and the name that `%s` would give it', (start, files, needsToken) => {
  expect(build(start, [OPEN_ADMIN_API])).toEqual({
    run: expect.stringContaining('PARTICIPANT_IDENTIFIER=acme-2 docker compose'),
    files: ['compose.yaml', ...files],
    needsToken,
  });
});

test('Splice 0.10 has no such file, and needs no token', () => {
  expect(build('./start.sh', [])).toMatchObject({ files: ['compose.yaml', 'compose-disable-auth.yaml'] });
  expect(build('./start.sh -a', [])).toMatchObject({ files: ['compose.yaml'], needsToken: false });
});
