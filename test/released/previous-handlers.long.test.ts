import { execFileSync, spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { App } from 'aws-cdk-lib';
import * as currentConfig from '#config/for-deployment.ts';
import { toSlot } from '#core/time/schedule.ts';
import * as currentStacks from '#lib/stacks/all-stacks.ts';
import { startFakeEthereumNode } from '../fakes/chain/ethereum-node.ts';
import { createLoopbackCertificate } from '../support/certificate.ts';
import { buildToyChain } from '../support/chain/toy-chain.ts';
import { buildBranch } from '../support/chain/toy-network.ts';
import { deploy } from '../support/deployment/deployment.ts';
import { findBundle, listFunctions } from '../support/deployment/functions.ts';
import { listResources } from '../support/deployment/resources.ts';
import { createInstantRds } from '../support/deployment/stand-ins.ts';
import { buildApiEvent } from '../support/members/api-event.ts';
import { LAST_RELEASE } from '../support/released.ts';

// An update changes a function's variables before its code, and runs in flight keep their workflow. So the code of each
// release runs here in the stacks of the other: with their variables, workflows and schedules' inputs.

const PREVIOUS_RELEASE = LAST_RELEASE.commit;

const ROOT = join(import.meta.dirname, '../..');
const hasHistory = spawnSync('git', ['cat-file', '-e', PREVIOUS_RELEASE], { cwd: ROOT }).status === 0;

const FIRST = { account: '111111111111', region: 'eu-central-1' };
const SECOND = { account: '222222222222', region: 'eu-west-1' };
const MEMBER = '333333333333';
const VPC = { subnets: ['subnet-0a1b2c3d'], securityGroups: ['sg-0a1b2c3d'] };
const ROUND_MS = 6 * 3_600_000;

type Release = typeof currentStacks & typeof currentConfig;

const buildConfig = (rpc: string) => ({
  network: 'acme',
  aws: {
    ...FIRST,
    drills: { every: '1 day' },
    reports: { every: 'day' },
    objectLock: { renew: true },
    recoveryWorkflow: true,
  },
  secondVault: { s3: { bucket: 'second', prefix: 'acme', ...SECOND }, retention: { keepLast: 1 } },
  members: [{ id: 'bank-a', account: MEMBER }],
  nodes: [
    {
      name: 'bank',
      protocol: 'canton',
      retention: { keepLast: 1 },
      pruningWindow: '10 days',
      components: { participant: { rds: 'bank' } },
    },
    {
      name: 'probed',
      protocol: 'canton',
      enabled: false,
      vpc: { id: 'vpc-0a1b2c3d', ...VPC },
      probe: VPC,
      components: {
        participant: {
          rds: 'probed',
          positions: { url: 'postgres://reader@127.0.0.1:9/participant', password: { rdsIam: true } },
        },
      },
    },
    {
      name: 'consortium',
      protocol: 'ethereum',
      client: 'geth',
      enabled: true,
      monitor: { rpc },
      validators: [{ name: 'bank-a', rpc }],
    },
  ],
});

(hasHistory ? describe : describe.skip)('during an update from the previous release', () => {
  const stops = new AsyncDisposableStack();
  const apps: Record<string, App> = {};

  beforeAll(async () => {
    const folder = mkdtempSync(join(tmpdir(), 'ledgerhold-previous-'));
    stops.defer(() => rmSync(folder, { recursive: true, force: true }));

    const source = join(folder, 'source');
    const archive = join(folder, 'source.tar');
    const parts = ['bin', 'lambdas', 'lib', 'src', 'package.json', 'tsconfig.json'];
    mkdirSync(source);
    execFileSync('git', ['archive', '--output', archive, PREVIOUS_RELEASE, ...parts], { cwd: ROOT });
    execFileSync('tar', ['-xf', archive, '-C', source]);
    symlinkSync(join(ROOT, 'node_modules'), join(source, 'node_modules'));

    const { blocks } = await buildToyChain(buildBranch(10, 1));
    const config = buildConfig(stops.use(await startFakeEthereumNode({ blocks })).url);
    const releases: Record<string, Release> = {
      previous: {
        ...(await import(join(source, 'lib/stacks/all-stacks.ts'))),
        ...(await import(join(source, 'src/config/for-deployment.ts'))),
      },
      current: { ...currentStacks, ...currentConfig },
    };

    for (const [name, { createAllStacks, parseConfigForCdkDeploy }] of Object.entries(releases)) {
      apps[name] = new App({ outdir: join(folder, name) });
      createAllStacks(apps[name], parseConfigForCdkDeploy('ledgerhold.yaml', JSON.stringify(config)), config);
    }
  });
  afterAll(() => stops.disposeAsync());

  test.each([
    ['previous', 'current'],
    ['current', 'previous'],
  ])('the %s code backs up, copies, delivers and expires in the %s stacks', async (code, stacks) => {
    const ofCode = apps[code] as App;
    const ofStacks = apps[stacks] as App;
    const bundles = new Map(listFunctions(ofCode, listResources(ofCode)).map((each) => [each.path, findBundle(each)]));

    const here = createInstantRds(FIRST.account, FIRST.region);
    const there = createInstantRds(SECOND.account, SECOND.region);
    there.state.elsewhere.push(here.state);
    here.addInstance('bank', { DbiResourceId: 'db-bank' });

    await using deployment = await deploy(ofStacks, {
      rds: [here, there],
      secrets: {},
      members: { 'bank-a-files': MEMBER },
      enforced: [],
      deployedAt: new Date(0),
      certificate: (await createLoopbackCertificate()).cert.toString(),
      runTask: async () => {},
      findBundle: (target) => bundles.get(target.path) ?? findBundle(target),
    });

    // A retry would fail alike, and its pause is real.
    for (const { properties } of deployment.resources.filter(({ type }) => type.endsWith('::StateMachine'))) {
      const DefinitionString = properties['DefinitionString'].replaceAll(/"MaxAttempts":\s*\d+/g, '"MaxAttempts":0');
      Object.assign(properties, { DefinitionString });
    }

    const callApi = (method: string, path: string, body: object) =>
      deployment.invoke('member-api', buildApiEvent({ account: MEMBER }, method, path, body));
    await callApi('PUT', '/members/bank-a/destination', { bucket: 'bank-a-files', region: FIRST.region });
    await callApi('PATCH', '/members/bank-a', { environmentBackupTarget: true });

    const round = Math.floor(Date.now() / ROUND_MS);
    const getSlot = (roundsAgo: number) => toSlot(new Date((round - roundsAgo) * ROUND_MS));
    await deployment.fireSchedules(getSlot(1), (path) => path.includes('/Schedules/bank/'));
    const [firstSnapshot = 'none'] = here.state.snapshots.keys();
    await deployment.fireSchedules(getSlot(0), (path) => /\/Schedules\/(bank|consortium)\//.test(path));
    await deployment.fireSchedules(getSlot(0), (path) => !path.includes('probed'));
    await deployment.fireSchedules(getSlot(0), (path) => path.includes('Retention'));

    const { functions, outcomes } = deployment;
    const failed = functions.filter(({ path }) => ![undefined, 'ok'].includes(outcomes.get(path)));
    // The reader of restored databases finds none here.
    expect(failed.map(({ step, path }) => `${step.name} ${outcomes.get(path)}`)).toEqual([
      expect.stringMatching(/^drill-read DatabaseUnavailable/),
    ]);

    // No schedule reaches the others. They must still start, which their refusal of an input shows.
    const idle = functions.filter(({ path }) => !outcomes.has(path));
    const ran = new Set(functions.filter(({ path }) => outcomes.has(path)).map(({ step }) => step.name));
    for (const { name } of idle)
      await expect(deployment.invoke(name, null)).rejects.toMatchObject({ name: 'ContractBroken' });

    const deletions = here.log.filter(({ action }) => action === 'DeleteDBSnapshot');
    expect({
      onlyStarted: [...new Set(idle.map(({ step }) => step.name))].filter((name) => !ran.has(name)).sort(),
      deleted: [...new Set(deletions.map(({ params }) => params['DBSnapshotIdentifier']))],
    }).toEqual({
      onlyStarted: ['drill-open', 'explain-alarm', 'fail-run', 'probe', 'recovery'],
      deleted: [firstSnapshot],
    });
  });
});
