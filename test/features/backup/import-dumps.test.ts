import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from '@jest/globals';
import { OrderViolated } from '#core/sets/positions.ts';
import { importDumps, NewerSetThere } from '#features/backup/import/import-dumps.ts';
import { SetBackupJson, toSetBackupJson } from '#features/backup/sets/json.ts';
import type { Context } from '#features/shared/context.ts';
import { generateSigningKeyFile } from '#local/keys/key-file-signer.ts';
import { loadTestContext } from '../../support/context.ts';
import { assertMatchesSchema } from '../../support/json-result.ts';
import { renderPlainDump } from '../../support/sets/canton-dumps.ts';
import { CANTON_ROLES, loadRecordedFacts } from '../../support/sets/canton-facts.ts';

/** No server listens at these addresses: an import must not connect. */
const CONFIG = `network: acme
timeZone: UTC
vault: { folder: ./vault }
encryption: none
signing: { keyFile: ./signing-key.pem }
nodes:
  - name: sync
    protocol: canton
    components:
${CANTON_ROLES.map((role) => `      ${role}: { postgres: { url: "postgres://node@127.0.0.1:1/${role}" } }`).join('\n')}
`;

let cwd: string;
let ctx: Context;
beforeEach(async () => {
  cwd = await mkdtemp(join(tmpdir(), 'ledgerhold-import-'));
  await generateSigningKeyFile(join(cwd, 'signing-key.pem'));
  await writeFile(join(cwd, 'ledgerhold.yaml'), CONFIG);
  ctx = await loadTestContext({ cwd, clock: { now: () => new Date('2026-11-22T08:00:00Z') } });
});
afterEach(() => rm(cwd, { recursive: true }));

/** An import needs the comment that `pg_dump` writes before each definition. */
const addTableHeaders = (sql: string): string =>
  sql.replace(/^CREATE TABLE public\.(\w+)/gm, '--\n-- Name: $1; Type: TABLE; Schema: public; Owner: node\n--\n\n$&');

/** Set `a` was dumped in the right order, set `b` in the wrong one. */
const writeDumps = (set: 'a' | 'b') =>
  Promise.all(
    CANTON_ROLES.map(async (component) => {
      const file = `${component}.sql`;
      await writeFile(join(cwd, file), addTableHeaders(renderPlainDump(loadRecordedFacts(set)[component])));
      return { component, file };
    }),
  );

describe('importDumps', () => {
  test('existing database dumps can be imported as a backup', async () => {
    const files = await writeDumps('a');
    const observed: string[] = [];
    const backup = await importDumps(ctx, {
      files,
      dumpedAt: '2026-11-22T07:00',
      observeCaptures: async () => ({
        onEvent: (component, { kind }) => void (kind === 'ended' && observed.push(component)),
        close: async () => void observed.push('closed'),
      }),
    });
    expect(backup).toMatchObject({ status: 'SEALED', set: 'sync/1', omitted: [] });
    expect(observed.toSorted()).toEqual([...CANTON_ROLES, 'closed'].toSorted());
    expect(observed.at(-1)).toBe('closed');
    assertMatchesSchema(SetBackupJson, toSetBackupJson(backup));

    await expect(importDumps(ctx, { files, dumpedAt: '2026-11-22T06:00' })).rejects.toThrow(NewerSetThere);
  });

  test('importing existing dumps fails if they are incomplete, or were taken in the wrong order', async () => {
    const files = await writeDumps('b');
    await expect(importDumps(ctx, { files: files.slice(1) })).rejects.toThrow('there is no file for participant');
    await expect(importDumps(ctx, { files })).rejects.toThrow(OrderViolated);
  });
});
