import { generateKeyPairSync, randomUUID } from 'node:crypto';
import type { IncomingMessage, ServerResponse } from 'node:http';
import { p256 } from '@noble/curves/nist.js';
import { readRequest, write } from '../../fakes/aws/faulty-s3.ts';
import { createFakeKms } from '../../fakes/aws/kms.ts';
import type { FakeRds } from '../../fakes/snapshots/rds.ts';
import { decode, encode, respond } from '../../fakes/snapshots/wire.ts';
import { readRequestBody, serve } from '../loopback.ts';
import { getServiceNeed, isServiceRequest } from './ecs-services.ts';
import { createOrganization, DeniedByOrganization, writeDenial } from './organization.ts';
import { listDenials, type Need } from './policies.ts';
import { listRdsNeeds } from './rds.ts';
import { getStackId, type Properties, type Resource } from './resources.ts';
import { createBuckets } from './s3.ts';
import { listPassedRoles } from './service-needs.ts';

/** What the services need from the rest of the test. */
export interface ServiceHooks {
  /** One for each account. */
  readonly rds: readonly FakeRds[];
  /** Values of the secrets that the config names, by ARN. */
  readonly secrets: Readonly<Record<string, string>>;
  /** Accounts by the names of members' buckets. */
  readonly members: Readonly<Record<string, string>>;
  /** The roles whose requests are refused if IAM would deny them, by the end of their paths. Other requests are only recorded. */
  readonly enforced: readonly string[];
  /** The address of the fake that has the nodes' ECS services. */
  readonly ecsServices?: string | undefined;
  /** When the roles were created. */
  readonly deployedAt: Date;
  /** Does the work of a dump task. */
  runTask(environment: Readonly<Record<string, string>>): Promise<void>;
}

export interface Compute {
  start(stateMachineArn: string, input: object, name: string): string;
  listRunning(stateMachineArn: string): string[];
  describe(executionArn: string): object;
  invoke(name: string, input: Properties): Promise<unknown>;
}

const JSON_DENIAL = '{"__type":"AccessDeniedException"}';
const XML_DENIAL = '<Error><Code>AccessDenied</Code></Error>';

/**
 * Serves AWS on loopback, and records the permissions that each request needs. The access key of a request is the name
 * of its role.
 */
export async function serveAws(resources: readonly Resource[], hooks: ServiceHooks, compute: Compute) {
  const needs: Need[] = [];
  const faults: unknown[] = [];
  const denials: string[] = [];
  const organization = createOrganization();
  const buckets = createBuckets(resources, hooks.members);
  const operations = createJsonOperations(resources, hooks, compute);
  const isEnforced = ({ path }: Resource) => hooks.enforced.some((end) => path.endsWith(`/${end}/Resource`));
  const enforced = new Set(resources.filter(isEnforced).map(({ name }) => name));

  const answer = async (request: IncomingMessage, response: ServerResponse) => {
    const [, role = '', service] =
      /Credential=([^/]+)\/\d+\/[^/]+\/([\w-]+)/.exec(request.headers.authorization ?? '') ?? [];
    const record = (...more: Omit<Need, 'role'>[]) => {
      organization.assertAllowed(role, more);
      if (role !== 'test') needs.push(...more.map((need) => ({ role, ...need })));
    };
    const refuses = async (...more: Omit<Need, 'role'>[]) => {
      organization.assertAllowed(role, more);
      if (!enforced.has(role)) return false;
      const denied = await listDenials(
        resources,
        more.map((need) => ({ role, ...need })),
      );
      denials.push(...denied);
      const isJson = service === 'lambda' || 'x-amz-target' in request.headers;
      if (denied.length > 0) response.writeHead(403).end(isJson ? JSON_DENIAL : XML_DENIAL);
      return denied.length > 0;
    };
    if (service === 's3') {
      const s3Request = await readRequest(request);
      if (await refuses(...buckets.listNeeds(s3Request))) return undefined;
      const s3Response = buckets.answer(s3Request);
      // The check of a member's bucket tries what that bucket must refuse.
      if (s3Response.status !== 403 || !(s3Request.bucket in hooks.members)) record(...buckets.listNeeds(s3Request));
      return write(s3Response, response);
    }
    const body = await readRequestBody(request);
    if (service === 'lambda' && request.url?.includes('account-settings')) {
      record({ action: 'lambda:GetAccountSettings', resource: '*' });
      return response.end(JSON.stringify({ AccountLimit: { UnreservedConcurrentExecutions: 10 } }));
    }
    if (service === 'eks') {
      const { account, region } = resources.find(({ name }) => name === role) ?? {};
      const resource = `arn:aws:eks:${region}:${account}:cluster/${request.url?.split('/')[2]}`;
      record({ action: 'eks:DescribeCluster', resource });
      return response.writeHead(404, { 'x-amzn-errortype': 'ResourceNotFoundException' }).end('{}');
    }
    if (service === 'lambda') {
      const name = request.url?.split('/')[3] ?? '';
      const resource = resources.find((each) => each.name === name)?.arn ?? name;
      if (await refuses({ action: 'lambda:InvokeFunction', resource })) return undefined;
      record({ action: 'lambda:InvokeFunction', resource });
      return response.end(JSON.stringify(await compute.invoke(name, JSON.parse(body))));
    }
    const [, operation] = /\.(\w+)$/.exec(String(request.headers['x-amz-target'])) ?? [];
    if (operation !== undefined) {
      const action = `${service}:${operation}`;
      const input = JSON.parse(body);
      if (hooks.ecsServices !== undefined && isServiceRequest(action, input)) {
        record(getServiceNeed(action, input));
        const forwarded = await fetch(hooks.ecsServices, {
          method: 'POST',
          headers: { 'x-amz-target': operation },
          body,
        });
        return response.writeHead(forwarded.status).end(await forwarded.text());
      }
      const handle = operations[action];
      if (handle === undefined) throw new Error(`${action} has no fake`);
      const { on, context, perform, ...output } = handle(input);
      if (await refuses({ action, resource: on, context })) return undefined;
      record({ action, resource: on, context });
      if (action === 'ecs:RunTask') record(...listPassedRoles(on, resources));
      return response.end(JSON.stringify({ ...output, ...(await perform?.()) }));
    }
    const { Action: action, ...params } = decode(body) as Properties;
    const account = resources.find(({ name }) => name === role)?.account ?? '';
    if (action === 'GetCallerIdentity') {
      const Arn = `arn:aws:sts::${account}:assumed-role/${role}/session`;
      return response.end(encode(action, { Account: account, Arn }));
    }
    if (action === 'SimulatePrincipalPolicy') {
      record({ action: `iam:${action}`, resource: params['PolicySourceArn'] });
      return response.end(encode(action, { EvaluationResults: { member: { EvalDecision: 'allowed' } } }));
    }
    if (action === 'DescribeSecurityGroups') {
      record({ action: `ec2:${action}`, resource: '*' });
      return response.end(encode(action, {}));
    }
    if (service === 'sns' && action === 'Publish') {
      record({ action: 'sns:Publish', resource: params['TopicArn'] });
      return response.end(encode(action, { MessageId: 'message' }));
    }
    if (action === 'AssumeRole') {
      record({ action: 'sts:AssumeRole', resource: params['RoleArn'] });
      const AccessKeyId = params['RoleArn'].split('/').at(-1);
      const Expiration = new Date(Date.now() + 3_600_000);
      const Credentials = { AccessKeyId, SecretAccessKey: 'dummy', SessionToken: 'dummy', Expiration };
      return response.end(encode(action, { Credentials }));
    }
    if (action === 'DescribeStacks') {
      const schedule = resources.find(({ path }) => path.endsWith('/Config/Schedule')) as Resource;
      const stackId = getStackId({ ...schedule, name: params['StackName'] });
      if (await refuses({ action: 'cloudformation:DescribeStacks', resource: stackId })) return undefined;
      record({ action: 'cloudformation:DescribeStacks', resource: stackId });
      const config = JSON.stringify(JSON.parse(schedule.properties['Target'].Input).config);
      const output = `<OutputKey>LedgerholdConfig</OutputKey><OutputValue>${config}</OutputValue>`;
      const stack = `<StackId>${stackId}</StackId><Outputs><member>${output}</member></Outputs>`;
      return response.end(
        `<R><DescribeStacksResult><Stacks><member>${stack}</member></Stacks></DescribeStacksResult></R>`,
      );
    }
    if (action === 'GetTemplate') {
      const { region = '' } = resources.find(({ name }) => name === role) ?? {};
      record({
        action: `cloudformation:${action}`,
        resource: getStackId({ account, region, name: params['StackName'] }),
      });
      return response.end(encode(action, { TemplateBody: '{"Resources":{}}' }));
    }
    if (action === 'GetRole') {
      const Arn = `arn:aws:iam::${account}:role/${params['RoleName']}`;
      record({ action: 'iam:GetRole', resource: Arn });
      return response.end(encode(action, { Role: { Arn, CreateDate: hooks.deployedAt } }));
    }
    const rds = hooks.rds.find(({ state }) => state.account === account);
    if (service !== 'rds' || rds === undefined) throw new Error(`${service}:${action} has no fake`);
    if (await refuses(...listRdsNeeds(rds, action, params))) return undefined;
    record(...listRdsNeeds(rds, action, params));
    const { status, text } = await respond(rds.call, body);
    return response.writeHead(status).end(text);
  };
  const server = await serve((request, response) =>
    answer(request, response).catch((error: unknown) => {
      if (error instanceof DeniedByOrganization) return writeDenial(error, request, response);

      faults.push(error);
      response.writeHead(400).end();
    }),
  );
  return Object.assign(server, { needs, denials, faults, buckets, organization });
}

/**
 * Each returns its output, with `on`, the resource of its permission, and that permission's `context`. Changes are made
 * in `perform`, which runs only if the request is allowed, and may return more output.
 */
function createJsonOperations(
  resources: readonly Resource[],
  { secrets, runTask, rds }: ServiceHooks,
  compute: Compute,
): Readonly<Record<string, (input: Properties) => Properties>> {
  const envelopes = createFakeKms();
  const { publicKey, privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
  const scalar = Buffer.from(privateKey.export({ format: 'jwk' }).d ?? '', 'base64url');
  const PublicKey = publicKey.export({ type: 'spki', format: 'der' }).toString('base64');
  const useKey = (operation: string) => (input: Properties) => {
    const pairs = Object.entries(input['EncryptionContext']);
    const context = Object.fromEntries(pairs.map(([name, value]) => [`kms:EncryptionContext:${name}`, value]));
    return { on: input['KeyId'], context, ...(envelopes[operation]?.(input as never) as object) };
  };
  const findKey = (id: string): string => {
    const alias = resources.find(({ properties }) => id.endsWith(`:${properties['AliasName']}`));
    return alias?.properties['TargetKeyId'] ?? id;
  };
  const isAwsManaged = (key: string): boolean => rds.some(({ state }) => state.defaultKeys.has(key));
  const stages = new Map<string, Record<string, string>>();
  const findResourceArn = (id: string) => resources.find(({ name }) => name === id)?.arn ?? id;
  const setStages = (id: string, version: string, names: readonly string[]) => {
    const on = findResourceArn(id);
    const perform = () =>
      void stages.set(on, { ...stages.get(on), ...Object.fromEntries(names.map((name) => [name, version])) });
    return { on, ARN: on, VersionId: version, perform };
  };
  return {
    'kms:GenerateDataKey': useKey('GenerateDataKey'),
    'kms:Decrypt': useKey('Decrypt'),
    'kms:GetPublicKey': ({ KeyId }) => ({ on: KeyId, PublicKey, KeySpec: 'ECC_NIST_P256', KeyUsage: 'SIGN_VERIFY' }),
    'kms:DescribeKey': ({ KeyId }) => ({
      on: findKey(KeyId),
      KeyMetadata: { KeyState: 'Enabled', KeyManager: isAwsManaged(KeyId) ? 'AWS' : 'CUSTOMER' },
    }),
    'kms:Sign': ({ KeyId, Message }) => {
      const signature = p256.sign(Buffer.from(Message, 'base64'), scalar, { prehash: false, format: 'der' });
      return { on: KeyId, Signature: Buffer.from(signature).toString('base64') };
    },
    'secretsmanager:GetSecretValue': ({ SecretId }) => ({
      on: findResourceArn(SecretId),
      SecretString: secrets[SecretId],
      VersionId: 'first',
    }),
    'secretsmanager:PutSecretValue': ({ SecretId, ClientRequestToken, VersionStages = ['AWSCURRENT'] }) =>
      setStages(SecretId, ClientRequestToken, VersionStages),
    'secretsmanager:UpdateSecretVersionStage': ({ SecretId, MoveToVersionId, VersionStage }) => ({
      ...setStages(SecretId, MoveToVersionId, [VersionStage]),
      context: { 'secretsmanager:VersionStage': VersionStage },
    }),
    'secretsmanager:DescribeSecret': ({ SecretId }) => {
      const on = findResourceArn(SecretId);
      const byVersion = Map.groupBy(Object.entries(stages.get(on) ?? {}), ([, version]) => version);
      const pairs = [...byVersion].map(([version, own]) => [version, own.map(([name]) => name)]);
      return { on, ARN: on, VersionIdsToStages: Object.fromEntries(pairs) };
    },
    'states:StartExecution': ({ stateMachineArn: on, input, name = randomUUID() }) => ({
      on,
      perform: () => ({ executionArn: compute.start(on, JSON.parse(input), name) }),
    }),
    'states:ListExecutions': ({ stateMachineArn: on }) => ({
      on,
      executions: compute.listRunning(on).map((executionArn) => ({ executionArn })),
    }),
    'states:DescribeExecution': ({ executionArn: on }) => ({ on, ...compute.describe(on) }),
    'logs:FilterLogEvents': ({ logGroupName }) => ({ on: findResourceArn(logGroupName), events: [] }),
    'states:GetExecutionHistory': ({ executionArn: on }) => ({ on, events: [] }),
    'ecs:RunTask': ({ cluster, taskDefinition: on, overrides }) => {
      const variables: Properties[] = overrides.containerOverrides[0].environment;
      const perform = () => runTask(Object.fromEntries(variables.map(({ name, value }) => [name, value])));
      const tasks = [{ taskArn: `${cluster.replace(':cluster/', ':task/')}/1` }];
      return { on, context: { 'ecs:cluster': cluster }, tasks, perform };
    },
    'ecs:DescribeTasks': ({ cluster, tasks: [on] }) => ({
      on,
      context: { 'ecs:cluster': cluster },
      tasks: [{ taskArn: on, lastStatus: 'RUNNING' }],
    }),
  };
}
