// Usage: node scripts/record-interface.ts FOLDER COMMIT
// Writes test/fixtures/released/FOLDER/interface.txt from the source of COMMIT.
import { execFileSync } from 'node:child_process';
import { globSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { CloudAssembly } from 'aws-cdk-lib/cx-api';
import { listCdkItems, listOutputItems, listResultItems } from './public-interface.ts';

const ROOT = join(import.meta.dirname, '..');
const RELEASED = join(ROOT, 'test/fixtures/released');

const readText = (...path: string[]): string => readFileSync(join(...path), 'utf8');

async function listResults(checkout: string): Promise<string[]> {
  const script = join(checkout, 'scripts/result-types.ts');
  await (await import(script)).writeResultTypes(checkout);
  return listResultItems(JSON.parse(readText(checkout, 'results.schema.json')).$defs);
}

/** Synthesizes the release's CDK app, and its configs that have an `aws` section. */
function listOutputs(checkout: string, examples: string): string[] {
  const synthesize = (example: string, app: string, config?: string): string[] => {
    const outdir = join(checkout, `cdk.out.${example}`);
    const context = JSON.stringify({ 'ledgerhold:unbundled': true, config });
    const env = { ...process.env, CDK_OUTDIR: outdir, CDK_CONTEXT_JSON: context };
    execFileSync(process.execPath, [app], { cwd: checkout, env });
    return listOutputItems(example, new CloudAssembly(outdir));
  };
  const configs = globSync(join(examples, '*.yaml')).filter((file) => /^aws:/m.test(readText(file)));
  const outputs = configs.flatMap((file) => synthesize(basename(file, '.yaml'), 'bin/app.ts', file));
  const app = join(examples, 'cdk-app.ts.txt');
  writeFileSync(join(checkout, 'cdk-app.ts'), readText(app).replace("'ledgerhold/cdk'", "'./lib/cdk.ts'"));
  return [...outputs, ...synthesize('cdk-app', 'cdk-app.ts')];
}

async function recordInterface(folder: string, commit: string): Promise<void> {
  const target = join(RELEASED, folder, 'interface.txt');
  const checkout = mkdtempSync(join(tmpdir(), 'ledgerhold-release-'));
  try {
    const archive = join(checkout, 'source.tar');
    execFileSync('git', ['archive', `--output=${archive}`, commit, '--', '.', ':!test'], { cwd: ROOT });
    execFileSync('tar', ['-xf', archive], { cwd: checkout });
    symlinkSync(join(ROOT, 'node_modules'), join(checkout, 'node_modules'));
    const outputs = listOutputs(checkout, join(RELEASED, folder, 'examples'));
    const items = new Set([...(await listResults(checkout)), ...listCdkItems(checkout), ...outputs]);
    writeFileSync(target, `${[...items].toSorted().join('\n')}\n`);
  } finally {
    rmSync(checkout, { recursive: true });
  }
}

const [folder, commit] = process.argv.slice(2);
if (folder === undefined || commit === undefined) throw new Error('usage: record-interface.ts FOLDER COMMIT');
await recordInterface(folder, commit);
