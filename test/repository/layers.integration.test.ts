import { spawnSync } from 'node:child_process';
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join, resolve } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';

const ROOT = resolve(import.meta.dirname, '../..');
const SDK = '@aws-sdk/client-s3';
const CDK = 'aws-cdk-lib';

/** A file, what it may import, and what it may not. Targets that end in `.ts` are paths from the root. */
const LAYERS: readonly (readonly [file: string, allowed: readonly string[], forbidden: readonly string[]])[] = [
  ['src/core/sets/x.ts', ['src/core/names.ts', 'zod', 'canonicalize'], ['node:fs', 'src/io/a.ts', SDK, CDK]],
  ['src/io/http/x.ts', ['src/core/a.ts', 'node:fs', 'pg'], ['src/protocols/a.ts', 'src/vault/a.ts', SDK, CDK]],
  ['src/protocols/toy/x.ts', ['src/io/a.ts', 'node:crypto'], ['src/aws/a.ts', 'src/vault/a.ts', 'src/cli/a.ts', SDK]],
  ['src/vault/sets/x.ts', ['src/protocols/a.ts', 'src/io/a.ts'], ['src/local/a.ts', 'src/aws/a.ts', SDK]],
  ['src/config/aws/x.ts', ['src/protocols/a.ts', 'yaml'], ['src/io/a.ts', 'src/features/shared/a.ts', SDK, CDK]],
  ['src/aws/s3/x.ts', ['src/vault/a.ts', SDK], ['src/local/a.ts', 'lib/a.ts', 'src/protocols/a.ts', CDK]],
  ['src/local/disk/x.ts', ['src/protocols/a.ts', 'src/vault/a.ts'], ['src/aws/a.ts', 'lambdas/step/run.ts', SDK]],
  [
    'src/features/backup/x.ts',
    ['src/features/verify/a.ts', 'src/config/a.ts', 'src/aws/a.ts', 'src/local/a.ts'],
    ['src/features/restore/a.ts', 'src/cli/a.ts', 'lambdas/step/run.ts', 'lib/a.ts', 'commander', SDK, CDK],
  ],
  ['src/features/restore/contracts/x.ts', ['src/features/backup/a.ts'], ['src/features/restore/shared/a.ts']],
  [
    'src/features/restore/kinds/x.ts',
    ['src/features/restore/contracts/a.ts', 'src/features/restore/survey/a.ts'],
    ['src/features/restore/steps/a.ts', 'src/features/restore/plan/a.ts', 'src/features/keys/a.ts'],
  ],
  ['src/features/restore/unlisted/x.ts', [], ['src/core/a.ts']],
  ['src/features/backup/runtime/backup.ts', ['lambdas/step/run.ts'], ['lambdas/step/handler.ts']],
  [
    'src/ledgers/lightning/replication/plugin/x.ts',
    ['src/vault/a.ts'],
    ['src/protocols/a.ts', 'src/features/shared/a.ts'],
  ],
  [
    'src/cli/commands/x.ts',
    ['src/features/serve/a.ts', 'src/core/a.ts', 'commander'],
    ['src/vault/a.ts', 'src/aws/a.ts', 'src/local/a.ts', 'src/io/a.ts', 'lib/a.ts', SDK, CDK],
  ],
  ['src/cli/demo/network/x.ts', ['src/io/a.ts'], ['src/cli/a.ts', 'src/vault/a.ts', SDK]],
  ['src/unlisted/x.ts', [], ['src/core/a.ts']],
  // The engine knows no ledger, and no ledger knows another.
  [
    'src/features/restore/plan/x.ts',
    ['src/protocols/registry.ts', 'src/protocols/ethereum/a.ts'],
    ['src/ledgers/canton/a.ts', 'src/ledgers/table.ts', 'src/protocols/canton/a.ts', 'src/protocols/multichain/a.ts'],
  ],
  ['src/features/restore/survey/inventories.ts', ['src/protocols/canton/a.ts'], ['src/ledgers/canton/a.ts']],
  [
    'src/ledgers/canton/x.ts',
    ['src/features/restore/a.ts', 'src/protocols/canton/a.ts'],
    ['src/ledgers/ethereum/a.ts', 'src/ledgers/table.ts', 'src/cli/a.ts'],
  ],
  // The order of the folders within a layer.
  ['src/core/text/x.ts', ['src/core/errors.ts', 'src/core/text/a.ts'], ['src/core/ports.ts', 'src/core/sets/a.ts']],
  ['src/io/process/x.ts', ['src/io/async/a.ts'], ['src/io/postgres/a.ts']],
  ['src/vault/logs/x.ts', ['src/vault/layout/a.ts'], ['src/vault/chain/a.ts']],
  ['src/vault/unlisted.ts', [], ['src/vault/layout/a.ts']],
  ['src/protocols/other/x.ts', ['src/protocols/shared/a.ts'], ['src/protocols/toy/a.ts', 'src/protocols/registry.ts']],
  ['src/features/shared/errors/x.ts', ['src/features/shared/json.ts'], ['src/features/shared/inventory/a.ts']],
  ['lambdas/shared/x.ts', ['lambdas/serve.ts'], ['lambdas/step/contract.ts']],
  ['lib/storage/x.ts', ['lib/permissions/a.ts'], ['lib/copies/a.ts']],
  ['lambdas/step/contract.ts', ['src/core/a.ts', 'zod'], ['src/vault/a.ts', 'node:fs', SDK, CDK]],
  ['lambdas/step/run.ts', ['lambdas/step/a.ts', 'src/vault/a.ts'], ['src/aws/a.ts', 'src/local/a.ts', SDK]],
  ['lambdas/step/handler.ts', ['src/aws/a.ts', SDK], ['lib/a.ts', 'src/features/shared/a.ts', 'src/local/a.ts', CDK]],
  ['lib/sets/x.ts', ['lambdas/step/contract.ts', 'src/config/a.ts', CDK], ['lambdas/step/run.ts', 'src/aws/a.ts', SDK]],
];

/** Other files, and the rule that each line breaks, if any. */
const SAMPLES: Readonly<Record<string, readonly (readonly [line: string, rule?: string])[]>> = {
  'src/cli/render/types.ts': [["export type { A } from '#vault/a.ts';"]],
  'src/vault/checks/reader.ts': [
    ["import { listSetObjects } from '../sets/open-log.ts';", 'no-backup-listings'],
    ['export const list = (vault: Vault) => [listSetObjects, vault.list("sets/a/runs/")];', 'no-backup-listings'],
    ['export const listHolds = (vault: Vault) => vault.list("holds/a/");'],
  ],
  'src/vault/checks/deleter.ts': [
    ["export const a = (ports: ExpirePorts) => ports.janitor.remove('a');", 'no-vault-deletion'],
    ["export const b = (cleaner: VaultJanitor) => cleaner.remove('a');", 'no-vault-deletion'],
    ['export const c = (cleaner: VaultJanitor) => cleaner.sweepUnfinished(now);', 'no-vault-deletion'],
    ['export const { remove } = janitor;', 'no-vault-deletion'],
    ['export const d = (ports: ExpirePorts) => ports.snapshots.remove(snapshot);'],
  ],
  'src/cli/render/searcher.ts': [
    ["export const a = finding.message.includes('down');", 'no-message-search'],
    ['export const b = ({ text }: Finding) => /down/.test(text);', 'no-message-search'],
    ["export const c = getErrorMessage(error).startsWith('Bad');", 'no-message-search'],
    ["export const d = recovery.reason?.split(':');", 'no-message-search'],
    ["export const parse = (text: string) => text.split(',');"],
    ["export const e = finding.nodes.includes('a');"],
  ],
  'src/vault/sets/failures.ts': [
    ["export const Away = defineError('Away', 'external');"],
    ["export const Busy = defineError('Busy', 'external');"],
    ["export const Gone = defineError('Gone', { kind: 'external', means: 'absent' });"],
    ["export const Locked = defineError('Locked', { kind: 'usage', means: 'unread' });"],
    ["export const Taken = defineError('Taken', 'refused');"],
  ],
  'src/vault/sets/reader.ts': [
    ["import { Away, Busy, Gone, Locked, Taken } from './failures.ts';"],
    ['export const a = read().catch(dropFailure(Taken));', 'no-dropped-failure'],
    ['try { read(); } catch (error) { if (!(error instanceof Away)) throw error; }', 'no-dropped-failure'],
    ['try { read(); } catch (error) { if (!(error instanceof Locked)) throw error; }', 'no-dropped-failure'],
    ['try { read(); } catch (error) { if (!(error instanceof Gone || error instanceof Taken)) throw error; }'],
    ['try { read(); } catch (error) { if (error instanceof Busy) throw new Late(); throw error; }'],
    ['export const c = read().catch(ignoreError(NoSuchKey));'],
    ['export const d = readOrElse(read, () => []);', 'no-dropped-failure'],
    ['export const e = readOrElse(read, (failure) => notChecked(failure));'],
    ['const f = await tryRead(read); export const g = f.failure ? [] : f.value;', 'no-dropped-failure'],
    ['const h = await tryRead(read); export const i = h.failure ? h.failure.message : h.value;'],
    ['try { read(); } catch (error) { if (!(error instanceof LedgerholdError)) throw error; }', 'no-dropped-failure'],
    ['try { read(); } catch (error) { if (error instanceof LedgerholdError) warn(error.message); }'],
    ['export const j = await read().catch(() => []);', 'no-dropped-failure'],
    ['export const k = await read().then(Boolean, () => false);', 'no-dropped-failure'],
    ['export async function l() { try { return await read(); } catch { return []; } }', 'no-dropped-failure'],
    ['export function m() { try { return parse(); } catch { return undefined; } }'],
    ['export const n = await read().catch(() => { throw new Unreadable(); });'],
    ['await cleanUp().catch(() => undefined);'],
  ],
  'src/vault/sets/lenient.ts': [
    ['export const askOrWarn = (): Promise<OrUnread<Row>> => readOrElse(read, warn);'],
    ['export const askRow = (): Promise<Row | undefined> => askOrWarn();'],
    ['export const ignoreAway = (error: unknown): OrUnread<never> => warn(error);'],
    ['export const findRow = (): Promise<Row | undefined> => read();'],
  ],
  'src/vault/sets/defaults.ts': [
    ["import { askOrWarn, askRow, findRow, ignoreAway } from './lenient.ts';"],
    ['export const { offsets = [] } = (await askOrWarn()) ?? {};', 'no-dropped-failure'],
    ['export const a = (await askRow())?.offsets ?? [];', 'no-dropped-failure'],
    ['export const b = Boolean((await askRow())?.schedule);', 'no-dropped-failure'],
    ['const c = isWanted && (await askRow()); export const d = c?.count || 0;', 'no-dropped-failure'],
    ['export const e = (await read().catch(ignoreAway)) ?? [];', 'no-dropped-failure'],
    ['const f = await askRow(); export const g = f === undefined ? NOT_CHECKED : (f.offsets ?? []);'],
    ['export const h = (await findRow()) ?? {};'],
  ],
  'src/core/impure.ts': [
    ['export const time = Date.now();', 'no-restricted-properties'],
    ['export const chance = Math.random();', 'no-restricted-properties'],
    ['export const environment = process.env;', 'no-restricted-globals'],
    ['export const network = fetch;', 'no-restricted-globals'],
  ],
  'src/core/sets/cycle-a.ts': [["import type { B } from './cycle-b.ts';", 'no-cycle'], ['export type A = B[];']],
  'src/core/sets/cycle-b.ts': [["import type { A } from './cycle-a.ts';", 'no-cycle'], ['export type B = { a: A };']],
  'src/core/time/cycle-c.ts': [
    ["import type { D } from '#core/time/cycle-d.ts';", 'no-cycle'],
    ['export type C = D[];'],
  ],
  'src/core/time/cycle-d.ts': [
    ["import type { C } from '#core/time/cycle-c.ts';", 'no-cycle'],
    ['export type D = C[];'],
  ],
  'src/io/postgres/dumps/ranges/paths.ts': [
    ["import '../../a.ts';"],
    ["import '../../../async/a.ts';", 'layers'],
    ["import '#io/async/b.ts';"],
  ],
  'src/io/async/paths.ts': [["import '../../core/a.ts';", 'layers']],
  'src/core/folded.ts': [
    ['export const object = { ...{ a: 1, b: 2 }, c: 3 };', 'no-folding'],
    ['export const array = [...[1, 2], 3];', 'no-folding'],
    ['export const [a, b] = [1, 2];', 'no-folding'],
    ['export const [first, second] = array;'],
    ['export const optional = { ...(a > b && { a }) };'],
  ],
  'src/features/restore/run/generic.ts': [
    ["import '../kinds/kinds.ts';"],
    ["import '../kinds/rds/steps.ts';", 'no-variant-names'],
    ["import '#core/kinds/dump.ts';", 'no-variant-names'],
    ["export const lazy = import('../kinds/volume/steps.ts');", 'no-variant-names'],
    ["export const a = part.target?.kind === 'rds';", 'no-variant-names'],
    ["export const b = ['canton'].includes(plan.protocol);", 'no-variant-names'],
    ["export const c = node.protocol.name.startsWith('splice');", 'no-variant-names'],
    ["switch (target.kind) { case 'file': break; }", 'no-variant-names'],
    ['export const d = node.protocol === plan.protocol;'],
    ["export { planLog } from '../kinds/rds/log.ts';", 'no-variant-names'],
    ["export * from '../kinds/dump/plan.ts';", 'no-variant-names'],
    ["export const e = plan.format === 'ledgerhold/chain-restore-plan/1';", 'no-variant-names'],
    ["export const f = plan.format === 'ledgerhold/network-restore-plan/1';"],
  ],
  'src/features/restore/contracts/types.ts': [
    ["export type { A } from '../plan/a.ts';"],
    ["export type { B } from '../../status/b.ts';", 'layers'],
  ],
  'src/core/text/types.ts': [["export type { A } from '../sets/a.ts';", 'layers']],
  'src/features/restore/drill/drill-on-aws.ts': [["import '#core/kinds/rds.ts';", 'no-variant-names']],
  'src/features/restore/kinds/rds/own.ts': [["export const a = target.kind === 'rds';"]],
  'test/match.ts': [
    ['expect(error).toMatchObject({ cause: { message: /older/ } });', 'no-regex-in-match-object'],
    ['expect(error).toMatchObject({ message: expect.stringMatching(/older/) });'],
  ],
};

interface Diagnostic {
  readonly code: string;
  readonly filename: string;
  readonly labels: readonly { readonly span: { readonly line: number } }[];
}

test('no file of the recovery is exempt from the limit of 20 on complexity', () => {
  const { rules, overrides } = JSON.parse(readFileSync(join(ROOT, '.oxlintrc.json'), 'utf8')) as {
    rules: Record<string, unknown>;
    overrides: { files: string[]; rules: Record<string, unknown> }[];
  };
  const exempt = overrides.filter((each) => 'complexity' in each.rules).flatMap(({ files }) => files);

  expect(rules['complexity']).toEqual(['error', 20]);
  expect(exempt.filter((file) => /^src\/.*(restore|recover)|\*/.test(file))).toEqual([]);
});

describe('lint', () => {
  const folder = mkdtempSync(join(tmpdir(), 'ledgerhold-layers-'));
  let diagnostics: readonly Diagnostic[] = [];

  const writeLines = (file: string, lines: readonly string[]) => {
    mkdirSync(dirname(join(folder, file)), { recursive: true });
    writeFileSync(join(folder, file), `${lines.join('\n')}\n`);
  };
  const listProblems = (file: string) =>
    diagnostics
      .filter(({ filename }) => filename === file)
      .map(({ code, labels }) => ({ line: labels[0]?.span.line ?? 0, rule: /\((.*)\)/.exec(code)?.[1] }))
      .toSorted((a, b) => a.line - b.line);

  beforeAll(() => {
    for (const path of ['.oxlintrc.json', 'package.json', 'scripts/lint']) {
      cpSync(join(ROOT, path), join(folder, path), { recursive: true });
    }
    for (const [file, allowed, forbidden] of LAYERS) {
      const specifiers = [...allowed, ...forbidden].map((target) =>
        target.endsWith('.ts') ? `#${target.replace(/^src\//, '')}` : target,
      );
      const lazy = `export const lazy = import('${specifiers.at(-1)}');`;
      writeLines(file, [...specifiers.map((specifier) => `export * from '${specifier}';`), lazy]);
    }
    for (const [file, sample] of Object.entries(SAMPLES))
      writeLines(
        file,
        sample.map(([line]) => line),
      );
    const argv = [join(ROOT, 'node_modules/oxlint/bin/oxlint'), '--format', 'json', '.'];
    const { stdout } = spawnSync(process.execPath, argv, { cwd: folder, encoding: 'utf8' });
    ({ diagnostics } = JSON.parse(stdout));
  });
  afterAll(() => rmSync(folder, { recursive: true, force: true }));

  test.each(LAYERS)(
    'the linter rejects imports in %s that break the source code’s layering, dynamic ones included',
    (file, allowed, forbidden) => {
      const expected = [...forbidden, 'lazy'].map((_, index) => ({ line: allowed.length + index + 1, rule: 'layers' }));
      expect(listProblems(file)).toEqual(expected);
    },
  );

  test.each(Object.entries(SAMPLES))(
    'the linter reports exactly the forbidden imports in the fixture %s',
    (file, sample) => {
      const expected = sample.flatMap(([, rule], index) => (rule === undefined ? [] : [{ line: index + 1, rule }]));
      expect(listProblems(file)).toEqual(expected);
    },
  );
});
