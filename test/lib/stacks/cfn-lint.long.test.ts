import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterAll, expect, test } from '@jest/globals';
import { App } from 'aws-cdk-lib';
import { parseConfigForCdkDeploy } from '#config/for-deployment.ts';
import { runProgram } from '#io/process/program.ts';
import { createAllStacks } from '#lib/stacks/all-stacks.ts';
import { UNBUNDLED } from '#lib/steps/step-lambda.ts';
import { createExampleApp } from '#scripts/document-permissions.ts';
import { DEPLOYABLE } from '../../support/deployment/every-key.ts';
import { describeWithEmulator } from '../../support/emulators/emulator.ts';

const IGNORED_RULES = [
  // The CDK also writes the dependencies that a reference implies.
  'W3005',
  // A group's stack repeats the first stack's vault and key in its outputs, which released programs read.
  'W6001',
];

interface Match {
  readonly Filename: string;
  readonly Rule: { readonly Id: string };
  readonly Message: string;
  readonly Location: { readonly Path: readonly unknown[] | null };
}

describeWithEmulator('cfn-lint', 'cfn-lint', (python) => {
  const folder = mkdtempSync(join(tmpdir(), 'ledgerhold-cfn-lint-'));
  afterAll(() => rmSync(folder, { recursive: true }));

  function createApp(document: object): App {
    const app = new App({ outdir: mkdtempSync(join(folder, 'app-')), context: { [UNBUNDLED]: true } });
    createAllStacks(app, parseConfigForCdkDeploy('ledgerhold.yaml', JSON.stringify(document)), { ...document });
    return app;
  }

  /** Checks the templates against the schemas of one Region. Resolves to a line for each finding. */
  async function lint(region: string, files: readonly string[]): Promise<string[]> {
    const options = ['--format', 'json', '--regions', region, '--ignore-checks', ...IGNORED_RULES];
    const argv = [join(dirname(python), 'cfn-lint'), ...options, '--template', ...files];
    const { stdout } = await runProgram({ argv, environment: {} }, { timeoutSeconds: 1800 });

    const matches: Match[] = JSON.parse(String(stdout));
    return matches.map((each) => `${each.Filename} ${each.Location.Path?.join('.')}: ${each.Rule.Id} ${each.Message}`);
  }

  test('finds a property that a resource does not have', async () => {
    const file = join(folder, 'wrong.json');
    writeFileSync(file, JSON.stringify({ Resources: { Topic: { Type: 'AWS::SNS::Topic', Properties: { No: 1 } } } }));

    expect(await lint('eu-central-1', [file])).toEqual([expect.stringContaining('E3002')]);
  });

  test('finds nothing in the stacks of every config key, in both accounts', async () => {
    const example = createExampleApp({ recoveryWorkflow: true, intermediateCopies: true });
    const stacks = [example.synth(), ...DEPLOYABLE.map((each) => createApp(each).synth())].flatMap(
      (each) => each.stacks,
    );

    const templates = JSON.stringify(stacks.map(({ template }) => template));
    expect(new Set(stacks.map(({ environment }) => environment.account)).size).toBeGreaterThan(1);
    for (const part of ['AWS::ECS::TaskDefinition', 'VpcConfig']) expect(templates.includes(part)).toBe(true);

    const findings: string[] = [];
    for (const [region, ofRegion] of Map.groupBy(stacks, ({ environment }) => environment.region)) {
      const files = ofRegion.map(({ templateFullPath }) => templateFullPath);
      findings.push(...(await lint(region, files)));
    }
    expect(findings).toEqual([]);
  }, 3_600_000);
});
