import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { App } from 'aws-cdk-lib';
import { parse } from 'yaml';
import { createS3Client } from '#aws/s3/client.ts';
import { createS3Vault } from '#aws/s3/vault.ts';
import { startOAuthServer } from '#cli/demo/network/oauth-server.ts';
import { createDemoParticipant } from '#cli/demo/network/participant.ts';
import { startValidatorEndpoint } from '#cli/demo/network/validator-endpoint.ts';
import { parseConfigForCdkDeploy } from '#config/for-deployment.ts';
import { toSlot } from '#core/time/schedule.ts';
import { createAllStacks } from '#lib/stacks/all-stacks.ts';
import { type FakeService, startFakeEcs } from '../../fakes/ecs.ts';
import type { FakeRds } from '../../fakes/snapshots/rds.ts';
import { createLoopbackCertificate } from '../certificate.ts';
import { deploy } from './deployment.ts';
import { POLICY_ARN, REQUEST_ID } from './organization.ts';
import type { Need } from './policies.ts';
import { getRoleName } from './service-needs.ts';
import { createInstantRds, leaveDumpResult } from './stand-ins.ts';

const FIRST = '111111111111';
const SECOND = '222222222222';
const SECRET = `arn:aws:secretsmanager:eu-central-1:${FIRST}:secret:password-AbCdEf`;
const VPC = '{ id: vpc-0a1b2c3d, subnets: [subnet-0a1b2c3d], securityGroups: [sg-0a1b2c3d] }';
const ROUND_MS = 6 * 3_600_000;
/** A workflow that polls for ever fails after this many steps. */
const MAX_STEPS = 200;

const buildConfig = (validatorUrl: string, tokenUrl: string): string => `
network: acme
aws: { account: '${FIRST}', region: eu-central-1, recoveryWorkflow: true }
secondVault:
  s3: { bucket: second, prefix: acme, region: eu-west-1, account: '${SECOND}' }
  intermediateCopies: true
nodes:
  - name: validator
    protocol: splice
    vpc: ${VPC}
    identities:
      url: ${validatorUrl}
      auth: { tokenUrl: '${tokenUrl}', clientId: backup, clientSecret: { secretsManager: '${SECRET}' }, audience: validator }
    components: { validator-app: { rds: app }, participant: { rdsCluster: participant } }
  - name: dumped
    protocol: canton
    vpc: ${VPC}
    fargate: { cpu: 1024, memory: 2048 }
    components: { participant: { postgres: { url: 'postgres://node@127.0.0.1:9/participant' } } }
  - name: recovered
    protocol: canton
    vpc: ${VPC}
    deployment: { ecs: { region: us-east-1, cluster: ledger, services: [participant] } }
    components: { participant: { rds: recovered } }`;

/** A further permission that a call to S3 needs. It is denied to only one step, because the call itself is denied to each. */
const isPartOfS3Call = ({ action, context }: Need): boolean =>
  action === 's3:PutObjectRetention' || context?.['kms:ViaService'] !== undefined;

/** Resolves to what the user is told of a failure, or to undefined if the work is done. */
export type Work = () => Promise<string | undefined>;

/** A deployment in two accounts, whose organization can deny any call. */
export async function deployInOrganization() {
  await using stops = new AsyncDisposableStack();
  const folder = mkdtempSync(join(tmpdir(), 'ledgerhold-denied-'));
  stops.defer(() => rmSync(folder, { recursive: true }));

  const tls = await createLoopbackCertificate();
  const password = crypto.randomUUID();
  const login = { clientId: 'backup', clientSecret: password, audience: 'validator' };
  const oauth = await startOAuthServer({ ...login, tls, now: () => new Date() });
  stops.defer(oauth.stop);
  const participant = createDemoParticipant('validator');
  const validator = await startValidatorEndpoint({ participant, tls, accepts: oauth.accepts });
  stops.defer(validator.stop);
  const services: Record<string, FakeService> = { participant: { desired: 1, running: 1, suspended: {} } };
  const ecs = stops.use(await startFakeEcs({ services }));

  const here = createInstantRds(FIRST, 'eu-central-1');
  const there = createInstantRds(SECOND, 'eu-west-1');
  there.state.elsewhere.push(here.state);
  const KmsKeyId = `arn:aws:kms:eu-central-1:${FIRST}:key/default-of-rds`;
  here.state.defaultKeys.add(KmsKeyId);
  here.addInstance('app', { DbiResourceId: 'db-app', KmsKeyId });
  here.addInstance('recovered', { DbiResourceId: 'db-recovered' });
  here.addCluster('participant', { KmsKeyId });

  const yaml = buildConfig(validator.url, oauth.tokenUrl);
  const app = new App({ outdir: join(folder, 'out') });
  createAllStacks(app, parseConfigForCdkDeploy('ledgerhold.yaml', yaml), parse(yaml));
  const deployment = stops.use(
    await deploy(app, {
      rds: [here, there],
      secrets: { [SECRET]: password },
      ecsServices: ecs.env['AWS_ENDPOINT_URL_ECS'],
      members: {},
      enforced: [],
      deployedAt: new Date(0),
      certificate: tls.cert.toString(),
      runTask: (environment): Promise<void> => leaveDumpResult(vault, environment),
    }),
  );
  const { aws, resources, functions, results, state } = deployment;

  // A retry is denied alike, and its pause is real.
  for (const { properties } of resources.filter(({ type }) => type === 'AWS::StepFunctions::StateMachine')) {
    const DefinitionString = properties['DefinitionString'].replaceAll(/"MaxAttempts":\s*\d+/g, '"MaxAttempts":0');
    Object.assign(properties, { DefinitionString });
  }

  const credentials = { accessKeyId: 'test', secretAccessKey: 'dummy' };
  const client = createS3Client({ endpoint: aws.origin, region: 'eu-central-1', credentials });
  const bucket = resources.find(({ path }) => path.endsWith('Storage/Vault/Resource'))?.name ?? '';
  const vault = createS3Vault({ client, bucket, prefix: 'acme' });
  const slot = toSlot(new Date(Math.floor(Date.now() / ROUND_MS) * ROUND_MS));

  /** Disposing of the result reverts all changes to the buckets, the databases and the node's service. */
  function save(): Disposable {
    const saved = new DisposableStack();
    for (const each of [aws.buckets.save(bucket), aws.buckets.save('second'), saveRds(here), saveRds(there)])
      saved.use(each);

    const text = JSON.stringify(services);
    saved.defer(() => void Object.assign(services, JSON.parse(text)));
    return saved;
  }

  async function rehearse(work: Work): Promise<string | undefined> {
    using _changes = save();
    let steps = 0;
    state.fails = () => (steps += 1) > MAX_STEPS;

    return await work().finally(() => (state.fails = () => false));
  }

  const getStep = (role: string): string =>
    functions.find(({ properties }) => getRoleName(properties['Role']) === role)?.step.name ?? 'second account';

  /** Runs the work with one call denied. */
  async function rehearseDenied(denied: Pick<Need, 'role' | 'action'>, work: Work): Promise<string> {
    Object.assign(aws.organization, { denied, count: 0 });
    state.log = '';
    let failure = await rehearse(work);

    // Some calls are made only after a cold start.
    if (aws.organization.count === 0) {
      await deployment.restart(({ properties }) => getRoleName(properties['Role']) === denied.role);
      failure = await rehearse(work);
    }
    aws.organization.denied = undefined;

    if (aws.organization.count === 0) return `not called again: ${failure}`;
    if (failure === undefined) return state.log.includes(REQUEST_ID) ? 'succeeds, and logs it' : 'succeeds';

    const facts = [
      denied.action,
      'service control policy',
      POLICY_ARN,
      REQUEST_ID,
      'administrator of the AWS organization',
    ];
    return facts.every((fact) => failure.includes(fact)) ? 'explained' : `not explained: ${failure}`;
  }

  /** Fires the matching schedules. Resolves to the cause if an execution fails. */
  async function fire(schedule: RegExp): Promise<string | undefined> {
    results.clear();
    await deployment.fireSchedules(slot, (path) => schedule.test(path));

    if (results.size === 0) throw new Error(`${schedule} has started nothing`);
    return [...results.values()].find(({ status }) => status === 'FAILED')?.['cause'];
  }

  async function backUp(node: string): Promise<string | undefined> {
    const failure = await fire(new RegExp(`/Schedules/${node}/`));
    const manifests = await Array.fromAsync(vault.list(`sets/${node}/manifests/`));
    return failure ?? (manifests.length === 0 ? 'there is no backup' : undefined);
  }

  const owned = stops.move();
  return {
    deployment,
    there,
    folder,
    save,
    fire,
    backUp,
    /** Denies each call of the work in turn. Resolves to the outcomes, by step and action. */
    async denyEachCall(work: Work, isMeant = (_step: string) => true): Promise<Record<string, string>> {
      aws.needs.length = 0;
      const failure = await rehearse(work);
      if (failure !== undefined) throw new Error(`it fails although nothing is denied: ${failure}`);

      const meant = aws.needs.filter(({ role }) => isMeant(getStep(role)));
      const getName = (need: Need) => `${isPartOfS3Call(need) ? 'S3' : getStep(need.role)} ${need.action}`;
      const calls = new Map(meant.map((need) => [getName(need), need]));
      const outcomes: Record<string, string> = {};
      for (const [name, need] of calls) outcomes[name] = await rehearseDenied(need, work);
      return outcomes;
    },
    [Symbol.asyncDispose]: () => owned.disposeAsync(),
  };
}

export type OrganizationSite = Awaited<ReturnType<typeof deployInOrganization>>;

/** The calls whose denial is neither survived nor explained. */
export const listUnexplained = (outcomes: Readonly<Record<string, string>>): string[] =>
  Object.entries(outcomes)
    .filter(([, outcome]) => !outcome.startsWith('succeeds') && outcome !== 'explained')
    .map((entry) => entry.join(': '));

function saveRds({ state }: FakeRds): Disposable {
  const maps: Map<string, object>[] = [state.instances, state.clusters, state.snapshots, state.clusterSnapshots];
  const copy = (resource: object) => ({ ...resource, shape: { ...Reflect.get(resource, 'shape') } });
  const saved = maps.map((map) => ({ map, entries: [...map].map(([id, each]) => [id, copy(each)] as const) }));

  return {
    [Symbol.dispose]() {
      state.shared.clear();
      for (const { map, entries } of saved) {
        map.clear();
        for (const [id, each] of entries) map.set(id, each);
      }
    },
  };
}
