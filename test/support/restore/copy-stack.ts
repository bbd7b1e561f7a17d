import { SecretsManagerClient } from '@aws-sdk/client-secrets-manager';
import { createCopyJanitor } from '#aws/drills/copy-janitor.ts';
import { createSnapshotJanitor } from '#aws/snapshots/janitor.ts';
import { parseStepInput } from '#core/step.ts';
import { retainNode } from '#lambdas/retain-node/contract.ts';
import { run } from '#lambdas/retain-node/run.ts';
import { getProtocol } from '#protocols/registry.ts';
import { MemoryVault } from '../../fakes/memory-vault.ts';
import { parseIdParam } from '../../fakes/snapshots/state.ts';
import { type Answer, type Params, serveQueryProtocol } from '../../fakes/snapshots/wire.ts';
import { ServiceFault, serveAwsJson } from '../aws-json.ts';
import { createDeletionHandlers } from '../drills/deletions.ts';
import { readRequestBody, serve } from '../loopback.ts';
import { deployToFakeRds } from './deployed-rds.ts';

const NODE =
  '  - { name: bank, protocol: canton, components: { participant: { KIND: ledger }, app: { rds: apps } } }\n';

/** The node `bank` on a fake RDS, with a backup that is an hour old, and the real retention step behind a fake Lambda. */
export async function startCopyStack({ isCluster = false } = {}) {
  const network = await deployToFakeRds(NODE.replace('KIND', isCluster ? 'rdsCluster' : 'rds'));
  const { rds, vault, keys, now } = network;
  network.shiftClock(-3_600_000);
  const production = { TagList: [{ Key: 'backup-plan', Value: 'daily' }], DeletionProtection: true };
  if (isCluster) {
    rds.addCluster('ledger', { DBClusterMembers: [{ DBInstanceIdentifier: 'writer', IsClusterWriter: true }] });
    rds.addInstance('writer');
  } else rds.addInstance('ledger', production);
  rds.addInstance('apps', production);
  await network.backUp('bank');
  network.shiftClock(3_600_000);

  const deletions = createDeletionHandlers(new Map());
  const rdsServer = await serveQueryProtocol(async (action: string, params: Params): Promise<Answer> => {
    const kind = /^DeleteDB(Instance|Cluster)$/.exec(action)?.[1];
    if (kind === undefined) return rds.call(action, params);

    stack.onDelete();
    deletions[action]?.(params, rds.state);
    (kind === 'Cluster' ? rds.state.clusters : rds.state.instances).delete(parseIdParam(params, `DB${kind}Identifier`));
    return {};
  });

  const secrets = new Map<string, string>();
  const secretsServer = await serveAwsJson({
    CreateSecret: async ({ Name, SecretString }: Record<'Name' | 'SecretString', string>) => {
      await stack.onCreateSecret(Name);
      if (secrets.has(Name)) throw new ServiceFault('ResourceExistsException');
      secrets.set(Name, SecretString);
      return {};
    },
    GetSecretValue: ({ SecretId }: { SecretId: string }) => ({ SecretString: secrets.get(SecretId) }),
    DeleteSecret: ({ SecretId }: { SecretId: string }) => {
      if (!secrets.delete(SecretId)) throw new ServiceFault('ResourceNotFoundException');
      return {};
    },
  });

  const client = rds.client({ requestHandler: undefined as never, endpoint: rdsServer.origin });
  const retain = (input: unknown = { node: 'bank' }) =>
    run(parseStepInput(retainNode, input), {
      vault,
      network: 'acme',
      janitor: new MemoryVault(),
      signer: keys.signer,
      clock: { now },
      snapshots: createSnapshotJanitor(client, 'acme', vault),
      copyJanitor: createCopyJanitor(client, new SecretsManagerClient({ endpoint: secretsServer.origin })),
      policy: { scheduled: ['bank'], keep: {}, timeZone: 'UTC' },
      lookupProtocol: getProtocol,
    });
  const lambda = await serve(async (request, response) => {
    const answer = await retain(JSON.parse(await readRequestBody(request))).catch((error: Error) => ({
      errorMessage: error.message,
    }));
    response.end(JSON.stringify(answer));
  });

  const formation = await serve((_, response) => {
    const output = `<member><OutputKey>${stack.outputKey}</OutputKey><OutputValue>retain</OutputValue></member>`;
    const result = `<Stacks><member><Outputs>${output}</Outputs></member></Stacks>`;
    response.end(
      `<DescribeStacksResponse><DescribeStacksResult>${result}</DescribeStacksResult></DescribeStacksResponse>`,
    );
  });
  Object.assign(process.env, {
    AWS_ENDPOINT_URL_CLOUDFORMATION: formation.origin,
    AWS_ENDPOINT_URL_LAMBDA: lambda.origin,
    AWS_ENDPOINT_URL_SECRETS_MANAGER: secretsServer.origin,
  });

  const stack = {
    ...network,
    secrets,
    retain,
    outputKey: 'RetentionCopyRemover1234ABCD',
    /** A test may throw a `Refusal` here. */
    onDelete: (): void => {},
    onCreateSecret: async (_name: string): Promise<void> => {},
    json: async (...args: readonly string[]) => (await network.cli('--json', ...args)).json(),
    listDatabases: (): string[] => [...rds.state.clusters.keys(), ...rds.state.instances.keys()],
    [Symbol.asyncDispose]: async () => {
      for (const each of [rdsServer, secretsServer, lambda, formation, network]) await each[Symbol.asyncDispose]();
    },
  };
  return stack;
}

export type CopyStack = Awaited<ReturnType<typeof startCopyStack>>;
