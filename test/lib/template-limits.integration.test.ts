import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from '@jest/globals';
import { App, CfnOutput, CfnResource, Stack } from 'aws-cdk-lib';
import { DatabaseCluster } from 'aws-cdk-lib/aws-rds';
import { Ledgerhold } from '../../lib/cdk.ts';
import { shortenToPrefixes } from '../../lib/operator/fleet-grants.ts';
import { enforceTemplateLimits } from '../../lib/stacks/template-limits.ts';
import { UNBUNDLED } from '../../lib/step-lambda.ts';

const outdir = mkdtempSync(join(tmpdir(), 'ledgerhold-limits-'));
afterAll(() => rmSync(outdir, { recursive: true }));

/** Each item takes 100 bytes, and 6 more with indentation. */
function synthesizeItems(count: number) {
  const app = new App({ outdir });
  const stack = new Stack(app, 'Mine');
  const properties = { Items: Array.from({ length: count }, () => 'x'.repeat(97)) };
  new CfnResource(stack, 'Large', { type: 'Custom::Large', properties });
  enforceTemplateLimits(stack, 'construct');

  const { templateFullPath, messages } = app.synth().getStackByName('Mine');
  return { text: readFileSync(templateFullPath, 'utf8'), levels: messages.map(({ level }) => level) };
}

test('a small template keeps its indentation', () => {
  expect(synthesizeItems(1)).toEqual({ text: expect.stringContaining('\n "Resources"'), levels: [] });
});

test('a template that fits only without indentation is written so, with a note and no warning', () => {
  const { text, levels } = synthesizeItems(9_900);

  expect(text.length).toBeLessThanOrEqual(1_000_000);
  expect(levels).toEqual(['info']);
});

test('a template that cannot fit fails the synthesis, which says what to move', () => {
  expect(() => synthesizeItems(10_000)).toThrow(/Mine has \d+ bytes.*allows 1000000\. Place nodes.*testRestoreStack/);
});

test('synthesis names a stack of databases with too many outputs, and a config that is too large to publish', () => {
  const app = new App({ outdir, context: { [UNBUNDLED]: true } });
  const data = new Stack(app, 'Databases');
  for (let n = 0; n <= 200; n++) new CfnOutput(data, `Output${n}`, { value: 'x' });
  const participant = DatabaseCluster.fromDatabaseClusterAttributes(data, 'Db', { clusterIdentifier: 'db' });
  const program = './'.repeat(70_000);
  const settings = { deployment: { commands: { stop: `${program}stop`, start: `${program}start` } } };
  const nodes = [{ name: 'bank', protocol: 'canton', components: { participant }, settings }];
  new Ledgerhold(new Stack(app, 'Mine'), 'Backup', { network: 'acme', nodes, recoveryWorkflow: true });

  expect(() => app.synth()).toThrow(/Databases has 201 outputs.*between more stacks.*can be published.*two networks/s);
});

test('the stacks of 100 customers are granted by a few prefixes', () => {
  const names = ['Network', ...Array.from({ length: 100 }, (_, n) => `Customer${n}Data`)];

  expect(shortenToPrefixes(names)).toEqual(['Network', 'Customer*']);
});
