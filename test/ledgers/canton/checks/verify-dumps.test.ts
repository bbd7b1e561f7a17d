import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from '@jest/globals';
import { DumpsJson, toDumpsJson } from '#features/verify/dumps-json.ts';
import { verifyDumpFilesRestorableTogether } from '#ledgers/canton/checks/verify-dumps.ts';
import { createTestContext } from '#test/support/context.ts';
import { assertMatchesSchema } from '#test/support/json-result.ts';
import { renderPlainDump } from '#test/support/sets/canton-dumps.ts';
import { buildAppFacts, buildLedgerFacts, formatStoreOffset } from '#test/support/sets/canton-facts.ts';

const cwd = await mkdtemp(join(tmpdir(), 'ledgerhold-verify-dumps-'));
afterAll(() => rm(cwd, { recursive: true }));
const ctx = createTestContext({ cwd });

test.each([
  [223n, 'proven', []],
  [225n, 'violated', ['POSITIONS_VIOLATED']],
])(
  'verify fails if an app’s dump has newer events than its node’s (app at event %d, node at 224: %s)',
  async (offset, status, codes) => {
    await writeFile(join(cwd, 'app'), renderPlainDump(buildAppFacts(['0', formatStoreOffset(offset)])));
    await writeFile(join(cwd, 'participant'), renderPlainDump(buildLedgerFacts('224')));

    const result = await verifyDumpFilesRestorableTogether(ctx, ['app', 'participant']);

    expect(result.status).toBe(status);
    expect(result.nodes.map(({ reading }) => reading.role)).toEqual(['app', 'participant']);
    expect(result.findings.map(({ code }) => code)).toEqual(codes);
    assertMatchesSchema(DumpsJson, toDumpsJson(result));
  },
);
