import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { BenchResult } from './result.ts';
import { computeMedian } from './support/rounds.ts';
import { chooseSize } from './support/size.ts';

const ROOT = join(import.meta.dirname, '..');
/** An odd count, so that the median is a measured value. */
const ROUNDS = chooseSize(3, 1);
const NODES = chooseSize(10, 1);

/** The minimum work of any CDK app: import CDK and write a template with one bucket. */
const BARE = `
  const { App, Stack } = await import('aws-cdk-lib');
  const { Bucket } = await import('aws-cdk-lib/aws-s3');
  const app = new App();
  new Bucket(new Stack(app, 'Bare'), 'Bucket');
  app.synth();`;

/** How long a network of 10 nodes takes from its config to its templates, bundles and cdk-nag included. */
export async function run(): Promise<BenchResult> {
  const folder = mkdtempSync(join(tmpdir(), 'ledgerhold-synth-'));
  try {
    const config = join(folder, 'ledgerhold.yaml');
    writeFileSync(config, JSON.stringify(buildNetworkConfig()));
    const context = JSON.stringify({ config });
    // Interleaved, so that other load on the machine affects both equally.
    const rounds = Array.from({ length: ROUNDS }, (_, n) => ({
      ours: measureNodeSeconds(['bin/app.ts'], { CDK_CONTEXT_JSON: context, CDK_OUTDIR: join(folder, `ours-${n}`) }),
      bare: measureNodeSeconds(['--input-type=module', '-e', BARE], { CDK_OUTDIR: join(folder, `bare-${n}`) }),
    }));
    const ours = computeMedian(rounds.map((each) => each.ours));
    const peer = computeMedian(rounds.map((each) => each.bare));
    return {
      name: 'synth',
      unit: 's',
      ours,
      ratio: ours / peer,
      peer: { name: 'a CDK app with one bucket', value: peer },
      limit: { name: `${NODES} nodes within`, value: 15 },
    };
  } finally {
    rmSync(folder, { recursive: true });
  }
}

function buildNetworkConfig() {
  const nodes = Array.from({ length: NODES }, (_, n) => ({
    name: `participant-${n}`,
    protocol: 'canton',
    components: { participant: { rds: `participant-${n}` }, mediator: { rds: `mediator-${n}` } },
  }));
  const storage = { vault: { folder: './vault' }, encryption: 'none', signing: { keyFile: './key.pem' } };
  return { network: 'bench', ...storage, nodes };
}

function measureNodeSeconds(args: readonly string[], env: Record<string, string>): number {
  const start = performance.now();
  const { status, stderr } = spawnSync(process.execPath, args, { cwd: ROOT, env: { ...process.env, ...env } });
  if (status !== 0) throw new Error(`node ${args[0]} exited with ${status}: ${String(stderr)}`);
  return (performance.now() - start) / 1000;
}
